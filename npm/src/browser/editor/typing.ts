// The editor writes a text into the world only when its editing ends. This writes it after every keystroke.
//
// The editor replaces an open text, and loses the caret, whenever the world's text changes to anything else. So while a text is open,
// the world has exactly that text's HTML, and the room's changes go into the open text first.
import { byteLength } from '../merge.js'
import { equal, pick } from '../patch.js'
import type { Fields, Patch } from '../patch.js'
import { textFieldOf } from './fields.js'
import { shapeIdOf, reactionFrames } from './host.js'
import type { Host } from './host.js'
import { truncateToFit, setHtml } from './richtext.js'
import type { Doc, Tiptap } from './richtext.js'

interface OpenText {
  id: string
  text: Tiptap
  /** The element that grows with the text. A shape has none. */
  box: Element | null
  /** The state that the world has. */
  saved: Doc
  /** Whether the room has changed the text since its size was measured. */
  rewritten?: boolean
}

type Pair = [number, number]

/** Returns the changes that give a block the size of its element. A block rotates around its center, which moves as it grows. */
function fitToElement(block: Fields, box: Element): Fields | undefined {
  const { size, position, rotateZ, flip } = block as { size: Pair; position: Pair; rotateZ: number; flip: [boolean, boolean] }
  const style = getComputedStyle(box)
  const width = parseFloat(style.width)
  const height = parseFloat(style.height)
  const right = (width - size[0]) / 2
  const down = (height - size[1]) / 2
  if (!(Math.abs(right) > 0.25 || Math.abs(down) > 0.25)) return undefined
  const x = flip[0] ? -right : right
  const y = flip[1] ? -down : down
  const shiftX = x * Math.cos(rotateZ) - y * Math.sin(rotateZ) - right
  const shiftY = x * Math.sin(rotateZ) + y * Math.cos(rotateZ) - down
  return { size: [width, height], position: [position[0] + shiftX, position[1] + shiftY] }
}

export class Typing {
  #open?: OpenText
  /** The text that was closed in the last frames, as the world had it then. */
  #closed?: { key: string; content: unknown; frames: number }

  constructor(
    root: HTMLElement,
    readonly host: Host,
    signal: AbortSignal,
  ) {
    for (const type of ['focusin', 'keydown', 'beforeinput', 'paste'])
      root.addEventListener(type, (event) => this.#track(event), { signal, capture: true })
    // A phone's keyboard composes every word, and a tap on the toolbar may delete the text before that ends.
    root.addEventListener('pointerdown', () => this.composingKey && host.capture(true), { signal, capture: true })
  }

  get isOpen(): boolean {
    return this.#open !== undefined
  }

  #track({ target }: Event): void {
    const element = (target as Partial<Element>).closest?.<Element & { editor?: Tiptap }>('.wov-editable-text .ProseMirror')
    const text = element?.editor
    if (!text || text === this.#open?.text) return
    const id = shapeIdOf(element, this.host)
    if (id === undefined) return
    this.#close()
    this.#open = { id, text, box: element.closest('.wov-sticky-note, .wov-text-block'), saved: text.state.doc }
    // Placing a note and writing on it are one step.
    if (!this.host.world.stepEntry(`${id}/block`)?._exists) this.host.world.endStep()
    text.on('update', () => queueMicrotask(() => this.host.capture()))
    // Both the user's word and the room's text have waited for the input method, whose next word may begin before the next frame.
    element.addEventListener('compositionend', () => {
      queueMicrotask(() => this.host.capture())
      this.host.redraw(`${id}/text`)
    })
  }

  #close(): void {
    if (!this.#open) return
    const key = `${this.#open.id}/text`
    this.#closed = { key, content: this.host.world.state[key]?.content, frames: 0 }
    this.host.redraw(key)
    // The editor has yet to clear or remove a blank text, which belongs to the same step.
    if (this.#open.saved.textContent.trim()) this.host.world.endStep()
    this.#open = undefined
  }

  beginFrame(): void {
    if (this.#closed && ++this.#closed.frames > reactionFrames) this.#closed = undefined
  }

  /** Drops the write that the editor repeats some frames after a text was closed. It would revert what the room has changed in between. */
  classify(changes: Patch): Patch {
    const closed = this.#closed
    return closed ? pick(changes, (key, entry) => key !== closed.key || !equal(entry, { content: closed.content })) : changes
  }

  /** Writes the open text into the world, if it has changed. */
  save(): void {
    if (this.#open?.text.isDestroyed) this.#close()
    const open = this.#open
    if (!open || open.saved === open.text.state.doc) return
    const { id, text } = open
    const { world } = this.host
    const { maxBytes } = textFieldOf(`${id}/text`)!
    if (byteLength(text.getHTML()) > maxBytes) {
      if (text.view.composing) return
      const values = { content: text.getHTML() }
      truncateToFit(text, open.saved, maxBytes)
      this.host.onRefused({
        key: `${id}/text`,
        field: 'content',
        rule: 'length',
        problem: `may have at most ${maxBytes} bytes of HTML`,
        values,
      })
      if (byteLength(text.getHTML()) > maxBytes) {
        open.saved = text.state.doc
        return // its own markup makes a text too long that was stored without it
      }
    }
    open.saved = text.state.doc
    world.edit(`${id}/text`, { content: text.getHTML() })
    const resize = this.#resizeFor(open)
    if (resize) world.edit(`${id}/block`, resize)
  }

  #resizeFor({ id, box }: OpenText): Fields | undefined {
    const { world } = this.host
    return box && world.has(id, 'block') ? fitToElement(world.state[`${id}/block`]!, box) : undefined
  }

  /** Returns the size for a text that the room has changed. Otherwise the editor would write it at the end, as the user's step. */
  takeResize(): Patch {
    const open = this.#open
    if (!open?.rewritten) return {}
    open.rewritten = false
    const resize = this.#resizeFor(open)
    return resize ? { [`${open.id}/block`]: resize } : {}
  }

  /** The key of the text that has an input method's unfinished word. The room's change of it has to wait. */
  get composingKey(): string | undefined {
    const open = this.#open
    return open && !open.text.isDestroyed && open.text.view.composing ? `${open.id}/text` : undefined
  }

  show(key: string, data: Fields): Fields {
    const open = this.#open
    if (!open || key !== `${open.id}/text`) return data
    const shown = this.host.world.state[key]?.content
    const content = data.content ?? ''
    if (content === shown || typeof content !== 'string') return data
    setHtml(open.text, content)
    open.rewritten ||= open.saved !== open.text.state.doc
    open.saved = open.text.state.doc
    return { ...data, content: open.text.getHTML() }
  }
}
