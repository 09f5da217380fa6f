// All that the module knows of the Woven Canvas editor. A client with the option `editor` calls it at each step of a frame.
// docs/reference/editor-faults.md lists the faults of the editor that this folder works around.
import type { Files } from '../files/index.js'
import { wordsOf } from '../merge.js'
import { isEmpty } from '../patch.js'
import type { Fields, Patch } from '../patch.js'
import { Arrows } from './arrows.js'
import { Composition } from './composition.js'
import { confineTexts } from './confine.js'
import { fieldGroupOf, textFieldOf } from './fields.js'
import { FrameGuard } from './guard.js'
import type { FrameLoop } from './guard.js'
import { HiddenFrames } from './hidden-frames.js'
import type { Host } from './host.js'
import { Images } from './images.js'
import { ImageInput } from './image-input.js'
import { checkCompatibility } from './compatibility.js'
import { canvasPartsOf, elementOf } from './manager.js'
import type { Editor } from './manager.js'
import { Orphans } from './orphans.js'
import { ignorePalm } from './palm.js'
import { updateQueries } from './queries.js'
import { sanitize } from './sanitize.js'
import { Selection } from './selection.js'
import { Titles } from './titles.js'
import { Typing } from './typing.js'

export class WovenEditor {
  readonly #arrows: Arrows
  readonly #composition: Composition
  readonly #guard: FrameGuard
  readonly #hiddenFrames?: HiddenFrames
  readonly #imageInput?: ImageInput
  readonly #images?: Images
  readonly #orphans: Orphans
  readonly #selection: Selection
  readonly #titles?: Titles
  readonly #typing?: Typing
  /** It is reported in the first frame, by when the application has added its listeners. */
  #compatibilityError?: Error
  #hasHadFrame = false

  constructor(
    editor: Editor & FrameLoop,
    readonly host: Host,
    files: Files,
    signal: AbortSignal,
  ) {
    const root = elementOf(editor)
    const { manager, render } = canvasPartsOf(editor)
    this.#compatibilityError = checkCompatibility({ editor, root, manager, render, world: host.world })
    this.#guard = FrameGuard.of(editor)
    this.#guard.owner = {
      onError: (error) => host.onError(error),
      onChange: () => host.onChange(),
      onDeferred: () => this.hasWaitingFiles && this.#hiddenFrames?.request(),
    }
    signal.addEventListener('abort', () => (this.#guard.owner = undefined))
    this.#arrows = new Arrows(host)
    this.#composition = new Composition(host)
    this.#orphans = new Orphans(host)
    this.#selection = new Selection(host)
    if (!root) return
    root.addEventListener('keydown', (event) => this.#selection.onKeyDown(event), { signal, capture: true })
    ignorePalm(root, signal)
    confineTexts(root)
    this.#titles = new Titles(root, host, signal)
    this.#typing = new Typing(root, host, signal)
    if (manager) this.#images = new Images(manager, root, host, files)
    this.#imageInput = new ImageInput(root, host, () => this.#images?.preparing, signal)
    this.#hiddenFrames = render && new HiddenFrames(root, render, this.#guard, host, signal)
    // The editor writes a title in the frame after its blur, which a browser may report after the hiding.
    root.addEventListener('focusout', () => this.#hiddenFrames?.request(), { signal })
  }

  get hasWaitingFiles(): boolean {
    return this.#imageInput?.hasWaitingFiles ?? false
  }

  /** Runs a frame for a tab that is being hidden. A tab that has opened in the background has nothing to finish. */
  runHiddenFrame(): void {
    if (this.#hasHadFrame) this.#hiddenFrames?.run()
  }

  get isFailing(): boolean {
    return this.#guard.isFailing
  }

  /** Whether the current undo step stays open, however long the world is unchanged. */
  get continuesStep(): boolean {
    return this.#typing?.isOpen ?? false
  }

  /**
   * Writes an open text from the DOM into the world, and returns the changes that bypass the world, such as an open title. An input
   * method's unfinished word counts only if the user `isLeaving` the text or the page.
   */
  beforeCapture(isLeaving: boolean): Patch {
    this.#typing?.save()
    return { ...this.#composition.begin(isLeaving ? undefined : this.#typing?.composingKey), ...this.#titles?.takeChange(isLeaving) }
  }

  /** Splits the world's changes into the user's own and those derived from them. All others are not sent now. */
  classify(changes: Patch): { userChanges: Patch; derivedChanges: Patch } {
    this.#endStepBeforeDeletion(changes)
    this.#imageInput?.onChanges(changes)
    const typed = this.#typing?.classify(changes) ?? changes
    const { userChanges, derivedChanges } = this.#arrows.classify(this.#images?.classify(typed) ?? typed)
    return { userChanges: this.#withWholeGroups(userChanges), derivedChanges: this.#withWholeGroups(derivedChanges) }
  }

  /** Ends the undo step before a deletion of words that were typed in it. Otherwise the undo would bring the shape back without them. */
  #endStepBeforeDeletion(changes: Patch): void {
    const { world } = this.host
    for (const [key, { _exists }] of Object.entries(changes)) {
      const field = textFieldOf(key)
      const typed = field && _exists === false && world.stepEntry(key)?.[field.name]
      if (field && typeof typed === 'string' && wordsOf(typed, field.isHtml)) world.endStep()
    }
  }

  #withWholeGroups(changes: Patch): Patch {
    const whole = { ...changes }
    const paths = Object.entries(changes).flatMap(([key, entry]) => Object.keys(entry).flatMap((name) => fieldGroupOf(key, name)))
    for (const [key, name] of paths) {
      const value = this.host.world.state[key]?.[name]
      if (value !== undefined && whole[key]?.[name] === undefined && whole[key]?._exists !== false)
        whole[key] = { ...whole[key], [name]: value }
    }
    return whole
  }

  /** Records the changes of an undo or a redo, and corrects them in place. */
  onUndo(changes: Patch): void {
    this.#images?.onUndo(changes)
    this.#arrows.onUndo(changes)
  }

  /** Returns the captured changes in the form in which they are sent to the room. */
  afterCapture(edit: Patch): Patch {
    this.#orphans.onCapture(edit)
    return this.#composition.withhold(edit)
  }

  /**
   * Returns the derived changes that were delayed and are worth sending. Unless they are wanted `now`, their shapes must have stopped
   * moving.
   */
  takeSettled(now: boolean): Patch {
    return this.#withWholeGroups({ ...this.#arrows.takeSettled(now), ...this.#typing?.takeResize() })
  }

  /** Begins a frame that draws these keys. */
  beginFrame(keys: Set<string>): void {
    if (this.#compatibilityError) this.host.onError(this.#compatibilityError)
    this.#compatibilityError = undefined
    this.#hasHadFrame = true
    this.#guard.markSync()
    const places = this.#orphans.placementsFor(keys)
    if (!isEmpty(places)) this.host.edit(places)
    this.#arrows.beginFrame(keys)
    this.#images?.beginFrame(keys)
    this.#typing?.beginFrame()
    this.#selection.beginFrame(keys)
  }

  /** Reports whether a component of presence has to stay out of the world. */
  hides(key: string): boolean {
    return this.#selection.hides(key)
  }

  /** Returns a component of the document as the world must have it. */
  show(key: string, stored: Fields): Fields {
    const data = sanitize(key, stored)
    this.#orphans.beforeShow(key, data)
    const text = textFieldOf(key)?.name
    const isComposing = this.#typing?.composingKey === key || this.#titles?.isComposing(key)
    if (text && isComposing) return { ...data, [text]: this.host.world.state[key]?.[text] }
    this.host.beforeShow(key, data)
    if (!text) return this.#arrows.show(key, this.#images?.show(key, data) ?? data)
    const titled = this.#titles?.show(key, data) ?? data
    return this.#typing?.show(key, titled) ?? titled
  }

  /** Ends a frame that has written these keys into the world. */
  endFrame(keys: Set<string>): void {
    this.#selection.endFrame(keys)
    this.#arrows.endFrame(keys)
    this.#images?.endFrame(keys)
    updateQueries(this.host.world)
  }
}
