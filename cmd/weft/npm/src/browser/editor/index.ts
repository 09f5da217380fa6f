// All that the module knows of the Woven Canvas editor. A client with the option `editor` calls it at each step of a frame.
import type { Files } from '../files/index.js'
import type { Fields, Patch } from '../patch.js'
import { Arrows } from './arrows.js'
import type { Host } from './host.js'
import { Images } from './images.js'
import { Removals } from './removals.js'
import { Typing } from './typing.js'

/** The deltas of two routes would mix into a route that nobody has drawn. */
export const sentWhole = ['elbowArrow']

export class WovenEditor {
  readonly #arrows: Arrows
  readonly #images?: Images
  readonly #removals: Removals
  readonly #typing: Typing

  constructor(editor: object, host: Host, files: Files, signal: AbortSignal) {
    this.#arrows = new Arrows(host)
    this.#images = Images.of(editor, host, files)
    this.#removals = new Removals(host)
    this.#typing = new Typing(editor, host, signal)
  }

  /** Whether the user's step of undo goes on, however long the world stays unchanged. */
  get continuesStep(): boolean {
    return this.#typing.isOpen
  }

  /** Writes into the world what the editor has only on the screen. */
  beforeCapture(): void {
    this.#typing.save()
  }

  /** Divides the world's changes into those that the user has made, and those that follow from them. It keeps all others back. */
  sort(changes: Patch): { made: Patch; following: Patch } {
    return this.#arrows.sort(this.#images?.sort(changes) ?? changes)
  }

  /** Notes the changes of an undo or a redo, and corrects them. */
  undone(changes: Patch): void {
    this.#images?.undone(changes)
    this.#arrows.undone(changes)
  }

  /** Returns the changes that were kept back and are worth sending. Unless they are wanted `now`, they must have come to rest. */
  takeSettled(now: boolean): Patch {
    return { ...this.#arrows.takeSettled(now), ...this.#typing.takeGrowth() }
  }

  /** Begins a frame, and reports whether it may draw these keys. */
  mayDraw(keys: Set<string>): boolean {
    this.#arrows.beginFrame(keys)
    this.#images?.beginFrame(keys)
    return this.#removals.mayDraw(keys)
  }

  /** Returns a component of the document as the world must have it. */
  show(key: string, data: Fields): Fields {
    return this.#arrows.show(key, this.#typing.show(key, this.#images?.show(key, data) ?? data))
  }

  /** Notes the keys that a frame has written into the world. */
  drew(keys: Set<string>): void {
    this.#arrows.drew(keys)
  }
}
