// The oracle: what a room must hold, given the edits that people and the backend really made.
//
// Edits are numbered in the order in which they reach the server. The room and every page have a Copy, which knows
// the edit behind each value. When the store loses edits, the room's copy goes back to an earlier one. When a writer
// returns, the later edit wins for every value. So an edit is gone only if no writer that holds it ever returns.
import { isDeepStrictEqual } from 'node:util'
import { applyBufferDelta, isBufferDelta } from '@woven-ecs/canvas-store'
import { blankBoard, boardKey, seen, show } from './app'
import type { Fields, Patch, View } from './app'

/**
 * A value and the number of the edit that wrote it. That is a range if the value was written at `from` and confirmed
 * at `to`, by a restore or a new room that left it as it was. A lost edit from in between may come back or not.
 */
interface Write<T = unknown> {
  readonly value: T
  readonly from: number
  readonly to: number
}

export interface Component {
  readonly exists: Write<boolean>
  readonly fields: Readonly<Record<string, Write>>
}

export interface Copy {
  readonly components: Readonly<Record<string, Component>>
  /** The last edit that confirmed the absence of all other components. */
  readonly confirmed: number
  /** The edits at which writers have returned to it. */
  readonly returns?: readonly number[]
}

export interface Edit {
  readonly author: string
  readonly patch: Patch
}

export const emptyCopy: Copy = { components: {}, confirmed: 0 }

const always = <T>(value: T): Write<T> => ({ value, from: 0, to: 0 })
const unsetBoard: Component = { exists: always(true), fields: mapValues(blankBoard, always) }

export function componentOf(copy: Copy, key: string): Component {
  return copy.components[key] ?? { exists: { value: false, from: 0, to: copy.confirmed }, fields: {} }
}

function mapValues<A, B>(record: Readonly<Record<string, A>>, f: (value: A, name: string) => B): Record<string, B> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, f(value, name)]))
}

export const valuesOf = (c: Component): Fields | undefined => (c.exists.value ? mapValues(c.fields, (w) => w.value) : undefined)

/** Returns c after an edit. An update of a component that does not exist has no effect, but a singleton always exists. */
export function edited(key: string, c: Component, data: Fields, edit: number): Component {
  const write = <T>(value: T): Write<T> => ({ value, from: edit, to: edit })
  if (data._exists === false) return key === boardKey ? c : { exists: write(false), fields: {} }
  if (data._exists !== true && !c.exists.value) return key === boardKey ? edited(key, unsetBoard, data, edit) : c
  const fields = mapValues(seen(key, data), (value, name) =>
    write(isBufferDelta(value) ? applyBufferDelta(c.fields[name].value as number[], value) : value),
  )
  return { exists: data._exists ? write(true) : c.exists, fields: { ...c.fields, ...fields } }
}

/** Returns c after a restore or a revert has given it these values, or none. */
function rewritten(key: string, c: Component, values: Fields | undefined, edit: number): Component {
  const now = valuesOf(c)
  if (!values) return now ? edited(key, c, { _exists: false }, edit) : c
  const fields = mapValues(values, (value, name): Write => (now && isDeepStrictEqual(now[name], value) ? c.fields[name] : { value, from: edit, to: edit }))
  return { exists: now ? c.exists : { value: true, from: edit, to: edit }, fields }
}

function confirmed(c: Component, edit: number): Component {
  const confirm = <T>(w: Write<T>): Write<T> => ({ ...w, to: Math.max(w.to, edit) })
  return { exists: confirm(c.exists), fields: mapValues(c.fields, confirm) }
}

/** Returns the one of a and b that was written later, or both if either may win. */
function later<T>(a: T, b: T, range: (x: T) => { from: number; to: number }): T[] {
  if (range(a).from > range(b).to) return [a]
  return range(b).from > range(a).to ? [b] : [a, b]
}

function lastEdit(c: Component) {
  const writes = [c.exists, ...Object.values(c.fields)]
  return { from: Math.max(...writes.map((w) => w.from)), to: Math.max(...writes.map((w) => w.to)) }
}

/** Returns all that may come of two versions of a component. */
function merged(a: Component, b: Component): Component[] {
  if (a === b) return [a]
  if (!a.exists.value || !b.exists.value) return later(a, b, lastEdit)
  let results = later(a.exists, b.exists, (w) => w).map((exists): Component => ({ exists, fields: {} }))
  for (const name of Object.keys(a.fields)) {
    const writes = later(a.fields[name], b.fields[name], (w) => w)
    results = results.flatMap((c) => writes.map((w) => ({ ...c, fields: { ...c.fields, [name]: w } })))
  }
  return results
}

/** Joins versions that look the same into one, which may stem from any of their edits. */
function joined(versions: Component[]): Component {
  const join = <T>(writes: Write<T>[]): Write<T> => ({
    value: writes[0].value,
    from: Math.min(...writes.map((w) => w.from)),
    to: Math.max(...writes.map((w) => w.to)),
  })
  if (versions.length === 1) return versions[0]
  return { exists: join(versions.map((c) => c.exists)), fields: mapValues(versions[0].fields, (_, name) => join(versions.map((c) => c.fields[name]))) }
}

export class Model {
  #edits = 0
  /** The room as it was last judged. */
  #room = emptyCopy
  /** What may have become of components since. */
  #allowed = new Map<string, Component[]>()
  /** The edits since takeEdits. It is undefined if anything else has changed the room. */
  #latest?: Edit[]

  get room(): Copy {
    return this.#room
  }

  /** The number of the latest edit. */
  get edits(): number {
    return this.#edits
  }

  /** Returns one of the outcomes of each component that may have changed since the room was judged. */
  expected(): [string, Fields | undefined][] {
    return [...this.#allowed].map(([key, [first]]) => [key, valuesOf(first)])
  }

  #change(key: string, f: (c: Component) => Component[]) {
    this.#allowed.set(key, (this.#allowed.get(key) ?? [componentOf(this.#room, key)]).flatMap(f))
  }

  /** Somebody's edit has reached the server. */
  edit(author: string, patch: Patch) {
    this.#latest?.push({ author, patch: structuredClone(patch) })
    const edit = ++this.#edits
    for (const [key, data] of Object.entries(patch)) this.#change(key, (c) => [edited(key, c, data, edit)])
  }

  /** An edit may have reached the server, or not. */
  mayEdit(patch: Patch) {
    const edit = ++this.#edits
    for (const [key, data] of Object.entries(patch)) this.#change(key, (c) => [c, edited(key, c, data, edit)])
  }

  takeEdits(): Edit[] | undefined {
    const edits = this.#latest
    this.#latest = []
    return edits
  }

  /** The room's history may have changes that are nobody's edits. */
  loseTrack() {
    this.#latest = undefined
  }

  /**
   * A writer has returned with its copy. If that copy has seen a return that the room has lost in turn, the room
   * no longer knows how old its values are, and may take them for as recent as that return.
   */
  fillIn(held: Copy) {
    const { returns = [] } = this.#room
    const lost = Math.max(0, ...(held.returns ?? []).filter((edit) => !returns.includes(edit)))
    for (const [key, c] of Object.entries(held.components)) this.#change(key, (mine) => merged(mine, lost > 0 ? confirmed(c, lost) : c))
    this.#room = { ...this.#room, returns: [...returns, ++this.#edits] }
  }

  /** The store has lost all that followed an earlier copy. */
  goBack(copy: Copy) {
    this.loseTrack()
    this.#room = copy
    this.#allowed.clear()
  }

  /** The room was restored to a view. A singleton that the view lacks stays, since no page could remove it. */
  restore(view: View) {
    const edit = ++this.#edits
    const keys = mapValues({ ...this.#room.components, ...view }, (_, key) => rewritten(key, componentOf(this.#room, key), view[key], edit))
    this.#confirm(keys, edit)
  }

  /** A restore or a revert has given each of these components one of its outcomes, and has not touched the others. */
  rewrite(outcomes: Record<string, (Fields | undefined)[]>) {
    const edit = ++this.#edits
    this.loseTrack()
    for (const [key, list] of Object.entries(outcomes)) this.#change(key, (c) => list.map((values) => confirmed(rewritten(key, c, values, edit), edit)))
  }

  /** The room was deleted and created anew with a view. */
  create(view: View) {
    const edit = ++this.#edits
    const write = <T>(value: T): Write<T> => ({ value, from: edit, to: edit })
    const components = mapValues(this.#room.components, (c, key) => (c.exists.value ? edited(key, c, { _exists: false }, edit) : c))
    delete components[boardKey]
    for (const [key, fields] of Object.entries(view)) components[key] = { exists: write(true), fields: mapValues(fields, write) }
    this.#confirm(components, edit)
  }

  #confirm(components: Copy['components'], edit: number) {
    this.goBack({ components: mapValues(components, (c) => confirmed(c, edit)), confirmed: edit, returns: this.#room.returns })
  }

  /** Throws unless the document is one that the edits allow. */
  judge(document: View) {
    const components = { ...this.#room.components }
    const wrong: string[] = []
    for (const key of new Set([...Object.keys(components), ...this.#allowed.keys(), ...Object.keys(document)])) {
      const allowed = this.#allowed.get(key) ?? [componentOf(this.#room, key)]
      const matching = allowed.filter((c) => isDeepStrictEqual(valuesOf(c), document[key]))
      if (matching.length > 0) components[key] = joined(matching)
      else wrong.push(`${key}: the document has ${show(document[key])}, the edits made give ${[...new Set(allowed.map((c) => show(valuesOf(c))))].join(' or ')}`)
    }
    if (wrong.length > 0) throw new Error(wrong.join('\n'))
    this.#room = { ...this.#room, components }
    this.#allowed.clear()
  }
}
