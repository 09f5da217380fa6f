// The editor's fields that need more care than "the later value wins".
import type { MergeRules } from '../kinds.js'
import { componentNameOf, entityOf } from '../patch.js'
import type { Def } from '../schema.js'

export const isEditorStore = (defs: Def[]): boolean => ['block', 'text', 'held'].every((name) => defs.some((def) => def.name === name))

/** Without its editor, the module would call a board saved while its words and photos are only on the screen. */
export function validateEditor(editor: unknown, defs: Def[]): void {
  if (editor || editor === null || !isEditorStore(defs)) return
  throw new TypeError(
    "weft: this store has the components of Woven Canvas, so connect() needs the option editor: pass onReady's editor, or null where there is none, as in a test or a worker",
  )
}

/** Reports whether a component is one of the editor's that have long strings or buffers. */
export const isEditorComponent = (name: string): boolean =>
  ['asset', 'elbowArrow', 'embed', 'frame', 'image', 'layer', 'penStroke', 'shape', 'text'].includes(name)

/** The deltas of two arrow routes would mix into a route that nobody has drawn. */
export const isSentWhole = (component: string): boolean => component === 'elbowArrow'

/** The fields that people type. */
export const editorRules: MergeRules = {
  text: { content: { kind: 'html', blank: '', max: 10_000 } },
  frame: { label: { kind: 'text', blank: 'Frame', max: 128 } },
}

export interface TextField {
  name: string
  isHtml: boolean
  maxBytes: number
}

/** Returns the field of a component that people type. */
export function textFieldOf(key: string): TextField | undefined {
  const [name, rule] = Object.entries(editorRules[componentNameOf(key)] ?? {})[0] ?? []
  return name === undefined ? undefined : { name, isHtml: rule!.kind === 'html', maxBytes: rule!.max! }
}

export const isBlock = (key: string): boolean => componentNameOf(key) === 'block'

/** A position is relative to the parent. */
export const placementFields = ['parentId', 'position']

const channels = ['Red', 'Green', 'Blue', 'Alpha']

/** A component's name or key, and the name of one of its fields. */
type FieldPath = [component: string, field: string]

const pathsIn = (component: string, fields: string[]) => fields.map((field): FieldPath => [component, field])

const shapeColor = (part: string) => channels.map((channel) => part + channel)

/** The fields of an entity that are one value. Two people's changes of their parts would mix into a value that nobody has chosen. */
const fieldGroups = [
  pathsIn('block', placementFields),
  pathsIn('color', ['red', 'green', 'blue', 'alpha']),
  pathsIn('shape', shapeColor('stroke')),
  pathsIn('shape', shapeColor('fill')),
  // From Woven Canvas 2.1 on, the block of an image has the size of its cropped region.
  [...pathsIn('block', ['size']), ...pathsIn('image', ['crop'])],
]

/** Returns the keys and the fields that change together with one field, including that one. The entity may lack some of them. */
export function fieldGroupOf(key: string, field: string): FieldPath[] {
  const own = componentNameOf(key)
  const group = fieldGroups.find((paths) => paths.some(([component, name]) => name === field && component === own))
  return group?.map(([component, name]) => [`${entityOf(key)}/${component}`, name]) ?? [[key, field]]
}

/** The editor locks the shapes that its user has selected with this component of presence. */
export const isSelectionLock = (key: string): boolean => componentNameOf(key) === 'held'
