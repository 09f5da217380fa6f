// The two applications of the typists: one with the components of the editor, and one with a field of each kind.
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import type { AnyCanvasComponentDef } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import type { Options } from '../../../../npm/src/browser/types'
import type { Fields } from '../view'

/** A field in which people type. */
export interface TextField {
  component: string
  name: string
  store(text: string): string
  read(value: unknown): string
}

export interface App {
  name: string
  components: Record<string, AnyCanvasComponentDef>
  options: Pick<Options, 'editor' | 'merge'>
  texts: TextField[]
  /** The key of a component with `likes` and `tags`, which nobody deletes. */
  tally?: string
}

const block = defineCanvasComponent({ name: 'block', sync: 'document' }, { parentId: field.ref(), position: field.tuple(field.float64(), 2) })

const plain = (component: string, name: string): TextField => ({ component, name, store: (text) => text, read: (value) => (value as string | undefined) ?? '' })

export const editorApp: App = {
  name: 'editor',
  components: { block, text: defineCanvasComponent({ name: 'text', sync: 'document' }, { content: field.string().max(10_000) }) },
  options: { editor: {} },
  texts: [
    {
      component: 'text',
      name: 'content',
      store: (text) => text && text.split('\n').map((line) => `<p>${line}</p>`).join(''),
      read: (html) => (html as string).replaceAll('</p><p>', '\n').replace(/<[^>]*>/g, ''),
    },
  ],
}

export const ownApp: App = {
  name: 'own',
  components: {
    block,
    note: defineCanvasComponent({ name: 'note', sync: 'document' }, { text: field.string().max(4000), title: field.string().max(4000) }),
    tally: defineCanvasComponent({ name: 'tally', sync: 'document' }, { likes: field.int32(), tags: field.array(field.string().max(8), 64) }),
  },
  options: { merge: { 'note.text': 'text', 'tally.likes': 'counter', 'tally.tags': 'set' } },
  texts: [plain('note', 'text'), plain('note', 'text'), plain('note', 'title')], // the title has the default for long strings
  tally: 'votes/tally',
}

/** Returns the components of a shape whose first text is given. */
export function shapeOf({ texts: [first] }: App, id: string, text: string): Record<string, Fields> {
  return { [`${id}/block`]: { position: [0, 0] }, [`${id}/${first.component}`]: { [first.name]: first.store(text) } }
}
