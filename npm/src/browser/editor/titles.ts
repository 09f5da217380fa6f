// The editor writes a frame's title into the world only when the title loses the focus. This saves it after every keystroke.
//
// The editor replaces the title's element, and loses the caret, whenever the world's title changes. So while a title is open, the
// world keeps the title from before, and this file syncs the element with the document directly.
import { mutationOf, origins } from '../internals.js'
import { byteLength, mergeText, mapCaret } from '../merge.js'
import type { Fields, Patch } from '../patch.js'
import { textFieldOf } from './fields.js'
import { shapeIdOf } from './host.js'
import type { Host } from './host.js'

interface OpenTitle {
  key: string
  element: HTMLElement
  /** The title that the document has. */
  saved: string
  /** The title without what the user has typed. */
  withoutTyping: string
  isComposing: boolean
}

/** Returns an element's title as the editor reads it. */
const titleIn = ({ textContent }: HTMLElement) => textContent?.trim() || 'Frame'

/** Replaces an element's text. The caret stays at its word. */
function rewrite(element: HTMLElement, text: string): void {
  const old = element.textContent ?? ''
  const selection = element.ownerDocument.getSelection()
  const caret = selection?.focusNode?.parentNode === element ? selection.focusOffset : old.length
  element.textContent = text
  if (element.firstChild) selection?.collapse(element.firstChild, mapCaret(old, text, caret))
}

export class Titles {
  #open?: OpenTitle

  constructor(
    root: HTMLElement,
    readonly host: Host,
    signal: AbortSignal,
  ) {
    const listen = (type: string, listener: (open: OpenTitle) => void) =>
      root.addEventListener(type, ({ target }) => this.#track(target as HTMLElement) && listener(this.#open!), { signal, capture: true })
    listen('focusin', () => {})
    listen('input', () => host.capture())
    listen('compositionstart', (open) => (open.isComposing = true))
    listen('compositionend', (open) => {
      open.isComposing = false
      host.capture()
      host.redraw(open.key)
    })
    listen('focusout', (open) => this.#close(open))
  }

  /** Reports whether an element is a frame's title, and if so tracks it as the open one. */
  #track(element: HTMLElement): boolean {
    if (element === this.#open?.element) return true
    const id = element.matches?.('.wov-frame-label') ? shapeIdOf(element, this.host) : undefined
    if (id === undefined) return false
    const key = `${id}/frame`
    const saved = String(this.host.world.state[key]?.label)
    this.#open = { key, element, saved, withoutTyping: saved, isComposing: false }
    return true
  }

  /** Stops tracking a title. The editor then writes it into the world, which makes it one undo step. */
  #close(open: OpenTitle): void {
    const { key, element, withoutTyping } = open
    open.isComposing = false
    this.host.capture()
    this.#open = undefined
    this.host.world.pushToHistory([mutationOf({ [key]: { label: withoutTyping } }, origins.room)])
    if (element.textContent !== titleIn(element)) element.textContent = titleIn(element)
    this.host.redraw(key)
  }

  /** Returns the change that was typed since the last call. */
  takeChange(isLeaving: boolean): Patch {
    const open = this.#open
    if (!open || titleIn(open.element) === open.saved) return {}
    if (open.isComposing && !isLeaving) return {}
    const { key, element } = open
    const { name, maxBytes } = textFieldOf(key)!
    if (byteLength(titleIn(element)) > maxBytes) {
      if (open.isComposing) return {}
      const values = { [name]: titleIn(element) }
      const letters = [...titleIn(element)].slice(0, maxBytes)
      while (byteLength(letters.join('')) > maxBytes) letters.pop()
      rewrite(element, letters.join(''))
      this.host.onRefused({ key, field: name, rule: 'length', problem: `may have at most ${maxBytes} bytes`, values })
    }
    open.saved = titleIn(element)
    return { [key]: { [name]: open.saved } }
  }

  /** Reports whether the room's change of a component has to wait for the input method. */
  isComposing(key: string): boolean {
    return this.#open?.key === key && this.#open.isComposing
  }

  show(key: string, data: Fields): Fields {
    const open = this.#open
    if (open && !open.element.isConnected) this.#open = undefined // its frame was removed
    if (!open || key !== this.#open?.key) return data
    if (typeof data.label === 'string' && data.label !== open.saved) {
      const field = textFieldOf(key)!
      open.withoutTyping = mergeText(open.saved, open.withoutTyping, data.label, field, true).text
      rewrite(open.element, mergeText(open.saved, open.element.textContent ?? '', data.label, field).text) // with a space that was just typed
      open.saved = titleIn(open.element)
    }
    return { ...data, label: this.host.world.state[key]?.label }
  }
}
