// The editor's fields that need more care than "the later value wins".
import type { TextKind } from '../merge.js'
import { componentNameOf } from '../patch.js'
import type { Def } from '../schema.js'
import { cleanHtml } from './html.js'

/** Without its editor, the module would call a board saved while its words and photos are only on the screen. */
export function validateEditor(editor: unknown, defs: Def[]): void {
  if (editor || editor === null || !['block', 'text', 'held'].every((name) => defs.some((def) => def.name === name))) return
  throw new TypeError(
    "weft: this store has the components of Woven Canvas, so connect() needs the option editor: pass onReady's editor, or null where there is none, as in a test or a worker",
  )
}

/** These components are always sent whole, because the deltas of two arrow routes would mix into a route that nobody has drawn. */
export const componentsWithoutDeltas = ['elbowArrow']

export interface TextField extends TextKind {
  name: string
  /** Returns a text of the room as the user sees it, and so as the user's changes build on it. */
  clean: (text: string) => string
}

const textFields = new Map<string, TextField>([
  ['text', { name: 'content', isHtml: true, maxBytes: 10_000, clean: cleanHtml }],
  ['frame', { name: 'label', isHtml: false, maxBytes: 128, clean: (text) => text }],
])

/** Returns the field of a component that people type. */
export const textFieldOf = (key: string): TextField | undefined => textFields.get(componentNameOf(key))

export const isBlock = (key: string): boolean => componentNameOf(key) === 'block'

/** The fields of a block that are one value, because a position is relative to the parent. */
export const placementFields = ['parentId', 'position']

/** The editor locks the shapes that its user has selected with this component of presence. */
export const isSelectionLock = (key: string): boolean => componentNameOf(key) === 'held'
