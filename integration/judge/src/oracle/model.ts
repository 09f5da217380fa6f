// The model: the document that the edits which were really made must give.
//
// Edits are numbered in the order in which they reach the server. The room and every page have a Copy, which knows
// the edit behind each value. When the store loses edits, the room's copy goes back to an earlier copy. When a writer
// returns, the later edit wins for every value. So an edit is gone only if no writer that holds it ever returns.
import { materializeFields } from '@woven-ecs/canvas-store'
import { blankBoard, boardKey } from '../app'
import { equal, isKnown, mapValues, seen } from '../view'
import type { Fields, Patch, View } from '../view'

export interface Component {
  /** Nothing, if the component does not exist. */
  readonly values?: Fields
  /** The number of the edit that wrote each field. Under _exists, it is the last edit that has named the component. */
  readonly edits: Readonly<Record<string, number>>
}

export interface Copy {
  readonly components: Readonly<Record<string, Component | undefined>>
  /** The latest edit that it has. */
  readonly latest: number
  /** The latest edit that replaced the whole document. No earlier loss comes back. */
  readonly replaced: number
}

export const emptyCopy: Copy = { components: {}, latest: 0, replaced: 0 }
const never: Component = { edits: { _exists: 0 } }

export const componentOf = (copy: Copy, key: string): Component => copy.components[key] ?? never
export const lastEdit = (c: Component): number => Math.max(...Object.values(c.edits))

/** Returns c after an edit. An update of a missing component has no effect, and a singleton is never deleted. */
function edited(key: string, c: Component, data: Fields, edit: number): Component {
  if (data._exists === false) return key === boardKey ? c : { edits: { _exists: edit } }
  if (!data._exists && !c.values && key !== boardKey) return c
  const fields = materializeFields(c.values ?? (key === boardKey ? blankBoard : {}), data)
  // A page migrates only a whole component.
  const values = seen(key, data._exists ? fields : { ...fields, _version: 'mm' })
  // A creation also writes the defaults of the fields that it lacks. A singleton has had its defaults since its deletion.
  const unnamed = c.values ? 0 : key === boardKey ? c.edits._exists : edit
  return { values, edits: mapValues({ _exists: true, ...values }, (_, name) => (name in data || name === '_exists' ? edit : (c.edits[name] ?? unnamed))) }
}

/** Returns two versions of a component as one, with the later value of each field. */
export function merged(a: Component, b: Component): Component {
  if (a === b || !a.values || !b.values) return lastEdit(b) > lastEdit(a) ? b : a
  const later = (name: string) => (b.edits[name] > a.edits[name] ? b : a)
  return { values: mapValues(a.values, (_, name) => later(name).values![name]), edits: mapValues(a.edits, (_, name) => later(name).edits[name]) }
}

/** Returns a component with these values. A value keeps its edit if one of the `sources` has it. */
function rewritten(values: Fields | undefined, edit: number, sources: Component[]): Component {
  if (!values) return sources.find((c) => !c.values) ?? { edits: { _exists: edit } }
  const source = (name: string) => sources.find((c) => c.values && equal(c.values[name], values[name]))
  return { values, edits: mapValues({ _exists: true, ...values }, (_, name) => source(name)?.edits[name] ?? edit) }
}

export class Model {
  /** To model a loss, set it to an earlier copy. */
  room = emptyCopy
  #edits = 0

  get view(): View {
    const view: View = {}
    for (const key in this.room.components) {
      const { values } = this.room.components[key]!
      if (values) view[key] = values
    }
    return view
  }

  #change(keys: string[], change: (c: Component, key: string, edit: number) => Component): void {
    const [components, latest] = [{ ...this.room.components }, ++this.#edits]
    for (const key of keys) if (isKnown(key)) components[key] = change(componentOf(this.room, key), key, latest)
    this.room = { ...this.room, components, latest }
  }

  /** By default, an edit is later than all others. */
  edit(patch: Patch, number?: number): void {
    this.#change(Object.keys(patch), (c, key, edit) => edited(key, c, patch[key], number ?? edit))
  }

  /** A writer has returned with its copy. */
  fillIn(held: Copy): void {
    const stale = held.latest < this.room.replaced
    this.#change(Object.keys(held.components), (c, key) => (stale ? c : merged(c, componentOf(held, key))))
  }

  /** Gives some components the values that they have in a view. */
  rewrite(keys: string[], view: View): void {
    this.#change(keys, (c, key, edit) => rewritten(view[key], edit, [c]))
  }

  /** Takes components as the room has them, against the model. A page's older value that has won counts as just later than the value that it replaced. */
  adopt(keys: string[], view: View, before: Copy, held = before): void {
    this.#change(keys, (c, key, edit) => {
      const [was, supplied] = [componentOf(before, key), componentOf(held, key)]
      const edits = mapValues(supplied.edits, (own, name) => Math.max(own, (name === '_exists' ? lastEdit(was) : (was.edits[name] ?? 0)) + 0.01))
      return rewritten(view[key], held === before ? edit : held.latest, [c, was, { ...supplied, edits }])
    })
  }

  /** The room was restored to a view. A singleton that the view lacks stays, since no page could remove it. */
  restore(view: View): void {
    this.rewrite(Object.keys({ ...this.room.components, ...view }).filter((key) => key !== boardKey || key in view), view)
    this.room = { ...this.room, replaced: this.#edits }
  }

  /** The room was deleted and created anew with a view. */
  create(view: View): void {
    this.rewrite(Object.keys(this.room.components), {})
    this.restore(view)
  }
}
