// The application that every page runs: its components, its template, and its rules.
import { defineCanvasComponent, defineCanvasSingleton } from '@woven-ecs/canvas-store'
import type { AnyCanvasComponentDef } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import type { Mode } from './modes'
import type { Fields, Patch } from './patch'

const text = () => field.string().max(16)
const point = () => field.tuple(field.float64(), 2)
const tags = () => field.array(field.string().max(8), 3)
const frame = { parent: field.ref(), position: point(), level: field.uint8(), shape: field.enum({ Oval: 'oval', Square: 'square' }), name: text() }

/** The components of the document, by kind. */
export const components: Record<string, AnyCanvasComponentDef> = {
  Note: defineCanvasComponent({ name: 'Note', sync: 'document' }, { x: field.float64(), y: field.float64(), text: text() }),
  // An older version of the application stored the width in centimetres.
  Box: defineCanvasComponent(
    { name: 'Box', sync: 'document', migrations: [{ name: 'mm', upgrade: (box) => ({ ...box, width: Number(box.width) * 10 }) }] },
    { width: field.float64(), text: text() },
  ),
  Stroke: defineCanvasComponent({ name: 'Stroke', sync: 'document' }, { points: field.buffer(field.float64()).size(8), x: field.float64() }),
  Pin: defineCanvasComponent({ name: 'Pin', sync: 'document' }, { to: field.ref(), text: text() }),

  // For roles: a layer, and the place of an entity in a layer.
  Layer: defineCanvasComponent({ name: 'Layer', sync: 'document' }, { locked: field.boolean(), text: text() }),
  Place: defineCanvasComponent({ name: 'Place', sync: 'document' }, { to: field.ref(), x: field.float64() }),
  // For roles too: the room sets its author.
  Remark: defineCanvasComponent({ name: 'Remark', sync: 'document' }, { author: text(), text: text() }),

  // For rules: a field of every type.
  Frame: defineCanvasComponent({ name: 'Frame', sync: 'document' }, frame),
  Card: defineCanvasComponent(
    { name: 'Card', sync: 'document' },
    { html: field.string().max(96), link: field.string().max(48), tags: tags(), points: field.buffer(field.float64()).size(4), done: field.boolean() },
  ),
  Badge: defineCanvasComponent({ name: 'Badge', sync: 'document', migrations: [{ name: 'same', upgrade: (badge) => badge }] }, { level: field.uint8() }),
}

/** A careless build of the application. Its world can hold values that the schema does not allow. */
export const laxComponents: typeof components = {
  ...components,
  Frame: defineCanvasComponent({ name: 'Frame', sync: 'document' }, { ...frame, level: field.float64(), shape: text().default('oval'), name: field.string().max(64) }),
}

/** Values that break the rules, and that the careless build writes, by field. */
export const laxValues: Record<string, unknown[]> = {
  html: ['<img src=x onerror="alert(1)">kept', '<p onclick="alert(1)">kept</p>', '<script>alert(1)</script>', '<a href="javascript:alert(1)">kept</a>'],
  link: ['javascript:alert(1)', ' Java\tScript:alert(1)', 'data:text/html,x'],
  level: [-1, 0.5, 256],
  shape: ['', 'star'],
  name: ['x'.repeat(17), 'é'.repeat(20)],
}

export const Cursor = defineCanvasComponent({ name: 'Cursor', sync: 'ephemeral' }, { position: point(), tags: tags() })
const User = defineCanvasComponent({ name: 'User', sync: 'ephemeral' }, { userId: text() })

export const Board = defineCanvasSingleton({ name: 'Board', sync: 'document' }, { text: text(), x: field.float64() })
export const boardKey = 'SINGLETON/Board'
/** A page shows these values for a board that nobody has set. */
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

function described(def: AnyCanvasComponentDef | typeof Board) {
  const fields = Object.entries(def.schema as Record<string, { def: Def }>).flatMap(([name, { def }]) => (name.startsWith('_') ? [] : [[name, def] as const]))
  return { sync: def.sync, singleton: def === Board, versions: def.migrations.map(({ name }) => name), fields: Object.fromEntries(fields) }
}

/** The schema, by kind. It is a copy, because a world adds to the definitions. */
export const schema = structuredClone(Object.fromEntries([...Object.values(components), Cursor, User, Board].map((def) => [def.name, described(def)])))

export interface Role {
  create?: boolean
  change?: 'all' | 'own'
  delete?: 'all' | 'own'
  unlock?: boolean
  components?: string[]
  onlyOwn?: string[]
}

export const roles: Record<string, Role | undefined> = {
  teacher: { create: true, change: 'all', delete: 'all', unlock: true },
  student: { create: true, change: 'own', delete: 'own' },
  commenter: { create: true, change: 'own', delete: 'own', components: ['Note', 'Remark'] },
  assistant: { change: 'all', delete: 'own' },
  cleaner: { create: true, delete: 'all' },
  member: { create: true, change: 'all', delete: 'all', onlyOwn: ['Note', 'Remark'] },
}
export const defaultRole = 'student'

/** Returns on whose entities a role may change or delete a kind of component. */
export function scopeOf(role: Role | undefined, right: 'change' | 'delete', kind: string): Role['change'] {
  return role?.[right] === 'all' && role.onlyOwn?.includes(kind) ? 'own' : role?.[right]
}

/** The rules in which the files of two nodes differ, as they do during a rollout. */
export const ruleVariants = [
  { maxEntities: 11, unknown: 'accept' },
  { maxEntities: 14, unknown: 'refuse' },
]

/** Returns the content of a node's rules file, if the mode has one. */
export function rulesFile(mode: Mode, variant: number): string | undefined {
  if (!mode.rules && !mode.roles) return undefined
  return JSON.stringify({
    schema: { components: schema },
    ...(mode.rules && { trees: ['Frame.parent'], html: ['Card.html'], urls: ['Card.link'], ...ruleVariants[variant] }),
    ...(mode.roles && { roles, defaultRole, locks: [{ field: 'Layer.locked', covers: 'Place.to' }], follows: ['Pin.to'], authors: ['Remark.author'], identity: { 'User.userId': 'sub' } }),
  })
}
