// The application of the stories under rules: its components, the rules that are made from them, and what must hold of a room.
import fs from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import type { AnyCanvasComponentDef } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { Board, blankBoard, boardKey, fieldsOf, idOf, kindOf, show } from '../app'
import type { Def, Fields, Patch, View } from '../app'

const frame = { parent: field.ref(), position: field.tuple(field.float64(), 2), level: field.uint8(), shape: field.enum({ Oval: 'oval', Square: 'square' }), name: field.string().max(16) }
const card = { html: field.string().max(96), link: field.string().max(48), tags: field.array(field.string().max(8), 3), points: field.buffer(field.float64()).size(4), done: field.boolean() }

export const components: Record<string, AnyCanvasComponentDef> = {
  Frame: defineCanvasComponent({ name: 'Frame', sync: 'document' }, frame),
  Card: defineCanvasComponent({ name: 'Card', sync: 'document' }, card),
  Badge: defineCanvasComponent({ name: 'Badge', sync: 'document', migrations: [{ name: 'same', upgrade: (badge) => badge }] }, { level: field.uint8() }),
  Cursor: defineCanvasComponent({ name: 'Cursor', sync: 'ephemeral' }, { position: field.tuple(field.float64(), 2), tags: card.tags }),
}

/** A careless build of the application. Its world can hold values that the schema does not allow. */
export const laxComponents: typeof components = {
  ...components,
  Frame: defineCanvasComponent({ name: 'Frame', sync: 'document' }, { ...frame, level: field.float64(), shape: field.string().max(16).default('oval'), name: field.string().max(64) }),
}

export const documentKinds = Object.keys(components).filter((kind) => components[kind].sync === 'document')

/** The rules in which the files of two nodes differ. One node has the first. */
export const files = [
  { maxEntities: 8, unknown: 'accept' },
  { maxEntities: 11, unknown: 'refuse' },
]

/** Returns the schema of some components and the board. It is a copy, because a world adds to the definitions. */
export function schemaOf(defs: AnyCanvasComponentDef[]) {
  const described = (def: AnyCanvasComponentDef | typeof Board) => ({
    sync: def.sync,
    singleton: def === Board,
    versions: def.migrations.map(({ name }) => name),
    fields: fieldsOf(def),
  })
  return structuredClone({ components: Object.fromEntries([...defs, Board].map((def) => [def.name, described(def)])) })
}

const schema = schemaOf(Object.values(components))

/** Writes the schema and the rules files into a folder, and returns the latter's names. */
export function writeRules(folder: string): string[] {
  fs.writeFileSync(path.join(folder, 'schema.json'), JSON.stringify(schema))
  return files.map((own, i) => {
    const name = path.join(folder, `rules-${i}.yaml`)
    fs.writeFileSync(name, JSON.stringify({ schema: 'schema.json', trees: ['Frame.parent'], html: ['Card.html'], urls: ['Card.link'], ...own }))
    return name
  })
}

const live = (state: Patch) => Object.entries(state).filter(([, data]) => data._exists !== false)

/** Returns the ids for which a page needs an entity. It needs one for a component that it does not know, too. */
export const entitiesOf = (state: Patch) => new Set(live(state).flatMap(([key]) => (key.startsWith('SINGLETON/') ? [] : [idOf(key)])))

/** Returns a value as a page shows it, if it suits its field. Any other is returned as it is, so no page can agree with it. */
function shown({ type, length, size, values }: Def, value: unknown): unknown {
  const count = length ?? size
  if (count && value !== null && typeof (value ??= []) === 'object') {
    const numbers = Object.values(value as object).map((n: unknown) => n ?? 0)
    return [...numbers, ...Array<number>(Math.max(0, count - numbers.length)).fill(0)]
  }
  if (type === 'number') return value ?? 0
  return value !== undefined ? value : { string: '', boolean: false, ref: null, array: [], enum: values?.[0] }[type]
}

/** Returns what every page must show of a document. */
export function viewOf(state: Patch): View {
  const view: View = { [boardKey]: blankBoard }
  for (const [key, data] of live(state)) {
    const def = key === boardKey ? Board : documentKinds.includes(kindOf(key)) && components[kindOf(key)]
    if (def) view[key] = Object.fromEntries(Object.entries(fieldsOf(def)).map(([name, field]) => [name, shown(field, data[name])]))
  }
  return view
}

/** Returns a view without presence, in which a parent that is gone is none. */
function comparable(whole: View): View {
  const view = Object.entries(whole).filter(([key]) => key === boardKey || documentKinds.includes(kindOf(key)))
  const ids = new Set<unknown>(view.flatMap(([key]) => (key === boardKey ? [] : [idOf(key)])))
  return Object.fromEntries(view.map(([key, fields]) => [key, 'parent' in fields && !ids.has(fields.parent) ? { ...fields, parent: null } : fields]))
}

/** Describes how the view of `who` differs from the room's. */
export function differences(who: string, view: View, room: View): string[] {
  const [a, b] = [view, room].map(comparable)
  return Object.keys({ ...a, ...b })
    .filter((key) => !isDeepStrictEqual(a[key], b[key]))
    .map((key) => `${key}: ${who} shows ${show(a[key])}, the room has ${show(b[key])}`)
}

/** Returns an entity's parent, the parent's parent, and so on, each once. */
export function ancestors(view: View, id: string): string[] {
  const found: string[] = []
  for (let at = view[`${id}/Frame`]?.parent; typeof at === 'string' && !found.includes(at); at = view[`${at}/Frame`]?.parent) found.push(at)
  return found
}

/** Returns an entity that is its own ancestor, if there is one. */
export const inCycle = (view: View) => Object.keys(view).map(idOf).find((id) => ancestors(view, id).includes(id))

function isHarmful({ html, link }: Fields): boolean {
  const scheme = URL.canParse(String(link)) ? new URL(String(link)).protocol : 'https:'
  return /<script|<[^>]*(\son\w+=|javascript:)/i.test(String(html)) || !['http:', 'https:'].includes(scheme)
}

/** Describes what a document has that the rules forbid, other than values that no page can agree with. */
export function breaches(state: Patch, maxEntities: number): string[] {
  const [view, { size }] = [viewOf(state), entitiesOf(state)]
  return [
    ...(inCycle(view) ? [`in the room, ${inCycle(view)} is its own ancestor`] : []),
    ...(size > maxEntities ? [`the room has ${size} entities, and may have ${maxEntities}`] : []),
    ...Object.keys(view).flatMap((key) => (isHarmful(view[key]) ? [`${key} would run in a page: ${show(view[key])}`] : [])),
  ]
}
