// The files that a user drops, pastes or picks. The editor ignores a pasted image, ends a drop at the first file that it cannot
// read, and never says so. This gives its drop zone one file at a time.
import type { Patch } from '../patch.js'
import { sleep } from '../timers.js'
import { isAsset } from './assets.js'
import type { Host } from './host.js'

const zoneSelector = '.wov-image-drop-zone'

/**
 * The editor reports no failure to add a file, so a file stops counting as waiting after this many seconds. They are counted one by one, so
 * that a frozen tab does not use them up.
 */
const maxAddingSeconds = 30

type PointerPosition = Pick<MouseEvent, 'clientX' | 'clientY'>

const isImage = ({ type }: File) => type.startsWith('image/')

/** Reports whether the browser can decode a file as an image. It uses the same test as the editor. */
function canRead(file: File): Promise<boolean> {
  if (!isImage(file)) return Promise.resolve(false)
  const image = new Image()
  return new Promise<boolean>((resolve) => {
    image.onload = () => resolve(true)
    image.onerror = () => resolve(false)
    image.src = URL.createObjectURL(file)
  }).finally(() => URL.revokeObjectURL(image.src))
}

export class ImageInput {
  readonly #ownDrops = new WeakSet<Event>()
  #pointer?: PointerPosition
  /** The number of drops and pastes with files that the editor has not been given yet. */
  #openBatches = 0
  /** The files that the editor has been given and has not put on the board yet, oldest first. It takes two frames for each. */
  readonly #adding = new Set<File>()

  constructor(
    readonly root: HTMLElement,
    readonly host: Host,
    /** Waits until the images so far are ready for their uploads, so that a closed tab loses few. */
    readonly waitForPhotos: () => Promise<unknown> | undefined,
    readonly signal: AbortSignal,
  ) {
    const options = { signal, capture: true }
    root.addEventListener('pointermove', ({ clientX, clientY }) => (this.#pointer = { clientX, clientY }), options)
    root.addEventListener('pointerleave', () => (this.#pointer = undefined), { signal })
    root.addEventListener('drop', (event) => this.#onDrop(event), options)
    root.addEventListener('paste', (event) => this.#onPaste(event), options)
    root.addEventListener('change', ({ target }) => this.#onPick(target as HTMLInputElement), options)
  }

  get hasWaitingFiles(): boolean {
    return !this.signal.aborted && (this.#openBatches > 0 || this.#adding.size > 0)
  }

  /** Notes the images that the world's changes have added. */
  onChanges(changes: Patch): void {
    for (const [key, entry] of Object.entries(changes)) {
      const [oldest] = this.#adding
      if (oldest && isAsset(key) && entry._exists) this.#adding.delete(oldest)
    }
  }

  async #trackAdding(file: File): Promise<void> {
    this.#adding.add(file)
    this.host.onChange()
    for (let seconds = 0; seconds < maxAddingSeconds && this.#adding.has(file); seconds++) await sleep(1000, this.signal)
    this.#untrack(file)
  }

  #untrack(file: File): void {
    if (this.#adding.delete(file)) this.host.onChange()
  }

  #onDrop(event: DragEvent): void {
    const files = Array.from(event.dataTransfer?.files ?? [])
    if (this.#ownDrops.has(event) || !(event.target as Element).matches(zoneSelector)) return
    if (files.some(isImage)) {
      event.preventDefault()
      event.stopPropagation()
      this.#dispatchDrop([], event) // ends the zone's highlight
    }
    void this.#addFiles(files, event)
  }

  #onPaste(event: ClipboardEvent): void {
    const { files, types = [] } = event.clipboardData ?? {}
    const images = Array.from(files ?? []).filter(isImage)
    const isTyping = (event.target as Element).closest('input, textarea, [contenteditable=true]')
    // An office program puts a picture of the copied text beside that text.
    const isText = types.includes('text/plain') && types.includes('text/html')
    if (images.length === 0 || isTyping || isText || !this.root.querySelector(zoneSelector)) return
    event.preventDefault()
    event.stopPropagation()
    const { x, y, width, height } = this.root.getBoundingClientRect()
    void this.#addFiles(images, this.#pointer ?? { clientX: x + width / 2, clientY: y + height / 2 })
  }

  #onPick(input: HTMLInputElement): void {
    const file = input.matches('.wov-toolbar-button > input[accept="image/*"]') && input.files?.[0]
    if (!file) return
    void this.#trackAdding(file)
    void this.#validate(file).then((isReadable) => isReadable || this.#untrack(file))
  }

  async #validate(file: File): Promise<boolean> {
    if (await canRead(file)) return true
    this.host.onRefused({
      key: '',
      file: file.name,
      rule: 'fileType',
      problem: `"${file.name}" is not an image that this browser can show`,
      values: {},
    })
    return false
  }

  async #addFiles(files: File[], position: PointerPosition): Promise<void> {
    if (files.length === 0) return
    this.#openBatches++
    this.host.onChange()
    try {
      for (const file of files) {
        const [isReadable] = await Promise.all([this.#validate(file), this.waitForPhotos()])
        if (this.signal.aborted) return
        if (isReadable && this.#dispatchDrop([file], position)) void this.#trackAdding(file)
      }
    } finally {
      this.#openBatches--
      this.host.onChange()
    }
  }

  /** Reports whether the editor has taken the drop. A read-only editor takes none. */
  #dispatchDrop(files: File[], { clientX, clientY }: PointerPosition): boolean {
    const dataTransfer = new DataTransfer()
    for (const file of files) dataTransfer.items.add(file)
    const event = new DragEvent('drop', { clientX, clientY, bubbles: true, cancelable: true })
    Object.defineProperty(event, 'dataTransfer', { value: dataTransfer }) // Firefox empties one that the constructor gets
    this.#ownDrops.add(event)
    this.root.querySelector(zoneSelector)?.dispatchEvent(event)
    return event.defaultPrevented
  }
}
