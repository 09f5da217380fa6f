// The application that every page runs: its components, its template, and what it shows of a stored document.
import { isDeepStrictEqual } from 'node:util'
import { defineCanvasComponent, defineCanvasSingleton, migrateComponentData } from '@woven-ecs/canvas-store'
import type { AnyCanvasComponentDef } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'

export type Fields = Record<string, unknown>
/** Fields by key, with _exists and _version: a patch, or the state of a document. */
export type Patch = Record<string, Fields>
/** What a person sees: the components that exist and that the application knows, migrated, without _exists and _version. */
export type View = Record<string, Fields>

export const strokeLength = 8

export const components: Record<string, AnyCanvasComponentDef> = {
  Note: defineCanvasComponent({ name: 'Note', sync: 'document' }, { x: field.float64(), y: field.float64(), text: field.string().max(16) }),
  // An older version of the application stored the width in centimetres.
  Box: defineCanvasComponent(
    { name: 'Box', sync: 'document', migrations: [{ name: 'mm', upgrade: (box) => ({ ...box, width: Number(box.width) * 10 }) }] },
    { width: field.float64(), text: field.string().max(16) },
  ),
  Stroke: defineCanvasComponent({ name: 'Stroke', sync: 'document' }, { points: field.buffer(field.float64()).size(strokeLength), x: field.float64() }),
  // In a view, a reference is the id of its entity.
  Pin: defineCanvasComponent({ name: 'Pin', sync: 'document' }, { to: field.ref(), text: field.string().max(16) }),
}

/** The stories with roles have these too: a layer, and the place of an entity in one. */
export const allComponents: typeof components = {
  ...components,
  Layer: defineCanvasComponent({ name: 'Layer', sync: 'document' }, { locked: field.boolean(), text: field.string().max(16) }),
  Place: defineCanvasComponent({ name: 'Place', sync: 'document' }, { to: field.ref(), x: field.float64() }),
}

export const Board = defineCanvasSingleton({ name: 'Board', sync: 'document' }, { text: field.string().max(16), x: field.float64() })
export const boardKey = 'SINGLETON/Board'
/** What a page shows of a board that nobody has set. */
export const blankBoard: Fields = { text: '', x: 0 }

export const template: Patch = {
  'title/Note': { _exists: true, _version: null, x: 1, y: 2, text: 'title' },
  'frame/Box': { _exists: true, _version: null, width: 3, text: 'frame' },
  'line/Stroke': { _exists: true, _version: null, points: [1, 2, 3, 4, 5, 6, 7, 8], x: 4 },
}

/** The client's own definition of a field. */
export interface Def {
  type: string
  length?: number
  size?: number
  values?: string[]
}

export function fieldsOf({ schema }: { schema: unknown }): Record<string, Def> {
  return Object.fromEntries(Object.entries(schema as Record<string, { def: Def }>).flatMap(([name, { def }]) => (name.startsWith('_') ? [] : [[name, def]])))
}

export const idOf = (key: string) => key.slice(0, key.indexOf('/'))
export const kindOf = (key: string) => key.slice(key.indexOf('/') + 1)

export const hasEntity = (view: View, id: unknown) => typeof id === 'string' && Object.keys(allComponents).some((kind) => `${id}/${kind}` in view)

/** Returns a view in which a reference to an entity that is gone is none. */
function resolved(view: View): View {
  return Object.fromEntries(Object.entries(view).map(([key, fields]) => [key, 'to' in fields && !hasEntity(view, fields.to) ? { ...fields, to: null } : fields]))
}

/** Returns the fields of a component or an update as a person sees them. Only whole components are migrated. */
export function seen(key: string, { _exists, _version, ...fields }: Fields): Fields {
  if (_exists !== true) return fields
  return migrateComponentData(fields, (_version ?? null) as string | null, components[kindOf(key)]?.migrations ?? []).data
}

export function viewOf(state: Patch): View {
  const live = Object.entries(state).filter(([key, data]) => data._exists !== false && (key === boardKey || kindOf(key) in allComponents))
  return Object.fromEntries(live.map(([key, data]) => [key, seen(key, { ...(key === boardKey && blankBoard), ...data, _exists: true })]))
}

export const show = (fields: Fields | undefined) => (fields ? JSON.stringify(fields, Object.keys(fields).sort()) : 'nothing')

/** Describes how the view of `who` differs from the document's, or returns '' if it does not. */
export function difference(who: string, view: View, document: View, other = 'the document has'): string {
  const [a, b] = [view, document].map((v): View => ({ [boardKey]: blankBoard, ...resolved(v) }))
  return Object.keys({ ...a, ...b })
    .filter((key) => !isDeepStrictEqual(a[key], b[key]))
    .map((key) => `${key}: ${who} shows ${show(a[key])}, ${other} ${show(b[key])}`)
    .join('\n')
}
