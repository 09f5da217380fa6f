// Routes the editor's uploads through the room's queue, whichever asset provider the editor has. The editor's own queue is shared by all
// rooms and users, and waits for a socket that the module has replaced.
import { FileError } from '../files/error.js'
import type { Files } from '../files/index.js'
import { predatesErasure } from '../files/outbox.js'
import { preparePhoto } from '../files/photos.js'
import { isFileId } from '../files/remote.js'
import type { UploadHooks } from '../files/uploads.js'
import { entityOf } from '../patch.js'
import type { Fields, Patch } from '../patch.js'
import { waitAtMost } from '../timers.js'
import { assetKeysOf, isAsset, setUploadState } from './assets.js'
import { isBlock } from './fields.js'
import { contentsOf } from './host.js'
import type { Host } from './host.js'
import { ImageLoader } from './loader.js'
import { LocalImages } from './local-images.js'
import type { AssetManager } from './manager.js'
import { attach } from './provider.js'
import { Spinners, isWaiting } from './spinners.js'

/** In milliseconds. A storage that hangs must not keep the user from hearing of a refusal. */
const maxKeepWait = 3000

export class Images implements UploadHooks {
  readonly provider: UploadHooks['provider']
  /** The latest photo, once it is ready for its upload. Photos are prepared one after the other, since each takes much memory. */
  preparing?: Promise<Blob>
  readonly #maxPhotoSide?: number
  readonly #loader: ImageLoader
  readonly #spinners: Spinners
  /** The editor's local provider, whose place the room's files have taken. */
  readonly #local?: LocalImages
  /** Whether the files are the room's, and not those of the application's own provider. */
  readonly #usesRoomFiles: boolean
  /** How this page's uploads have ended, which the undo history does not know. */
  readonly #outcomes = new Map<string, 'complete' | 'failed'>()
  /** The uploads whose images the editor has yet to put on the board. A quick upload ends before that. */
  readonly #unplaced = new Set<string>()
  /** The stalled uploads of images, which end if the user deletes the image. */
  readonly #stalled = new Set<string>()
  /** The uploads of which the manager's listeners have been notified. */
  readonly #notified = new Set<string>()

  constructor(
    readonly manager: AssetManager,
    element: EventTarget,
    readonly host: Host,
    readonly files: Files,
  ) {
    const access = attach(manager.provider, files)
    this.#local = manager.provider.storage === 'local' ? new LocalImages(manager.provider) : undefined
    this.provider = this.#local ? { upload: (blob, id) => files.remote.send({ id, blob }) } : manager.provider
    this.#usesRoomFiles = !!access || !!this.#local
    this.#maxPhotoSide = host.maxPhotoSide ?? access?.maxPhotoSide
    this.#loader = new ImageLoader(host, files)
    this.#spinners = new Spinners(host, files)
    files.uploads.hooks = this
    this.#patchManager()
    for (const type of ['copy', 'cut']) element.addEventListener(type, () => this.#cacheSelected(), { signal: files.whileOpen })
  }

  #patchManager(): void {
    const { manager } = this
    const { uploads, downloads } = this.files
    const original = Object.getPrototypeOf(manager) as AssetManager
    manager.upload = (id, blob, metadata) => {
      this.#outcomes.delete(id)
      if (this.#keysOf(id).length === 0) this.#unplaced.add(id)
      const stored = uploads.put(id, this.#prepared(blob), this.#usesRoomFiles ? undefined : { ...metadata })
      // An upload outlasts the closing of its board, which the editor would log as a failure.
      return stored.catch(() => (this.files.whileOpen.aborted && uploads.find(id) ? new Promise<void>(() => {}) : stored))
    }
    manager.getDisplayUrl = (id, size) =>
      uploads.find(id) || (this.#local && isFileId(id))
        ? downloads.url(id).catch(() => null)
        : original.getDisplayUrl.call(manager, id, size)
    manager.hasPendingUpload = (id) => this.#showsUpload(id) || original.hasPendingUpload.call(manager, id)
    manager.isUploading = (id) => !!uploads.find(id) || original.isUploading.call(manager, id)
    manager.cancelUpload = (id) => {
      this.#cancel(id)
      return original.cancelUpload.call(manager, id)
    }
    manager.resumePendingUploads = () => {
      uploads.sender.reset()
      uploads.sender.send()
      return original.resumePendingUploads.call(manager)
    }
  }

  /** Reports whether the editor can show an upload's own file, in place of a spinner. */
  #showsUpload(id: string): boolean {
    const upload = this.files.uploads.find(id)
    return !!upload && !(upload.isCopy && !upload.blob) && !this.#loader.isPending(id)
  }

  #prepared(blob: Blob): Promise<Blob> {
    this.preparing = Promise.resolve(this.preparing).then(() => preparePhoto(blob, this.#maxPhotoSide))
    return this.preparing
  }

  async localFile(id: string): Promise<Blob | undefined> {
    return this.#local?.get(id)
  }

  /** If the server stores no files, the user's image stays in this browser. */
  async onRefused(id: string, blob: Blob, refusal: FileError): Promise<FileError> {
    const isImage = this.#unplaced.has(id) || this.#keysOf(id).length > 0
    if (refusal.rule !== 'filesOff' || !isImage) return refusal
    await waitAtMost(maxKeepWait, Promise.all([this.files.cache.put(id, blob), this.#local?.put(id, blob)]))
    return new FileError(`the image stays in this browser, and nobody else sees it: ${refusal.message}`, refusal.rule)
  }

  #cancel(id: string): void {
    const upload = this.files.uploads.find(id)
    if (upload) this.files.uploads.cancel(upload)
    this.#stalled.delete(id)
  }

  #keysOf(id: string): string[] {
    return assetKeysOf(this.files.owner.pending, id)
  }

  #waitsFor(id: string): boolean {
    return this.#keysOf(id).some((key) => isWaiting(this.host.view(key)!))
  }

  /** Caches the files of the selected images on a copy or a cut. The board on which the user pastes reads them from the cache. */
  #cacheSelected(): void {
    const { world } = this.host
    const selected = Object.keys(world.state)
      .filter(isBlock)
      .map(entityOf)
      .filter((id) => world.has(id, 'selected'))
    for (const id of selected.flatMap((id) => [id, ...contentsOf(id, this.host)])) {
      const file = world.state[`${id}/asset`]?.identifier
      if (this.#usesRoomFiles && isFileId(file)) void this.files.copies.add(file)
    }
  }

  /** Makes sure that the room has the files of the unsent images. A prune removes a file that no shape in the room names. */
  onJoined(): void {
    const { owner, uploads } = this.files
    const { canWrite, erased } = owner.joinedSession!
    if (!this.#usesRoomFiles || canWrite === false) return
    for (const { patch } of owner.pending.edits.filter((edit) => !predatesErasure(edit, erased))) {
      for (const key of Object.keys(patch).filter((key) => isAsset(key) && patch[key]!.identifier)) {
        const { identifier: id, uploadState } = owner.pending.tryView(key) ?? {}
        if (isFileId(id) && uploadState === 'complete' && !uploads.find(id)) uploads.copy(id)
      }
    }
  }

  /** The board may have been drawn before its uploads were read. */
  onQueued(id: string): void {
    if (this.#usesRoomFiles) this.#spinners.startHeartbeat()
    for (const key of this.#keysOf(id)) this.host.world.edit(key, {})
  }

  onStarted(id: string): void {
    this.#notify(this.manager.startListeners, id)
  }

  onEnded(id: string, error?: FileError): string | undefined {
    const { owner } = this.files
    const outcome = error ? 'failed' : 'complete'
    this.host.capture()
    this.#outcomes.set(id, outcome)
    const keys = this.#keysOf(id)
    for (const key of keys) this.host.redraw(key)
    if (owner.joinedSession?.canWrite !== false) setUploadState(owner.pending, id, outcome)
    this.#notify(error ? this.manager.errorListeners : this.manager.completeListeners, id, error)
    if (error && !error.rule && (keys.length > 0 || !this.#usesRoomFiles)) this.#stalled.add(id)
    else this.#stalled.delete(id)
    this.#cancelUnusedUploads()
    return keys[0]
  }

  /**
   * Notifies the manager's listeners. The editor's own ones write an upload's state only in a later frame, and `classify` drops those
   * writes.
   */
  #notify(listeners: AssetManager['startListeners'], id: string, error?: Error): void {
    this.#notified.add(id)
    for (const listener of listeners ?? []) queueMicrotask(() => listener(id, error))
  }

  #cancelUnusedUploads(): void {
    if (!this.files.owner.joinedSession) return // an undo may bring the image back before the outage ends
    for (const id of this.#stalled) if (this.#keysOf(id).length === 0) this.#cancel(id)
  }

  /** Returns the world's changes as the room must have them, and copies the files of pasted images. */
  classify(changes: Patch): Patch {
    const result = { ...changes }
    for (const key of Object.keys(changes).filter(isAsset)) {
      const entry = changes[key]!
      const isOnlyState = Object.keys(entry).join() === 'uploadState'
      if (isOnlyState && this.#notified.has(String(this.host.shown(key)?.identifier))) delete result[key]
      else if (typeof entry.identifier === 'string') result[key] = { ...entry, ...this.#stateForAdded(entry.identifier) }
    }
    return result
  }

  /** Returns the upload state for an image that the user has added, if the state from the clipboard may be wrong. */
  #stateForAdded(id: string): Fields | undefined {
    const { uploads } = this.files
    const isKnown = this.#loader.isPending(id) || this.files.downloads.has(id)
    const upload = uploads.find(id)
    const isFirstImage = this.#unplaced.delete(id)
    if (isFirstImage && this.#outcomes.has(id)) return { uploadState: this.#outcomes.get(id) }
    if (upload && !(upload.isCopy && isKnown)) return { uploadState: this.#stalled.has(id) ? 'failed' : 'pending' }
    if (!this.#usesRoomFiles) return this.#outcomes.has(id) ? { uploadState: this.#outcomes.get(id) } : undefined
    if (!isFileId(id)) return undefined
    const duplicate = this.#keysOf(id)
      .map((key) => this.host.view(key)!)
      .find(({ uploadState }) => uploadState !== 'failed')
    if (duplicate) return { uploadState: duplicate.uploadState ?? 'pending' }
    if (!upload) uploads.copy(id) // even a file that the room had may have been pruned since
    return { uploadState: isKnown ? 'complete' : 'pending' }
  }

  /** An undo or a redo brings an image back with a state that may be out of date. This corrects the changes. */
  onUndo(changes: Patch): void {
    for (const key of Object.keys(changes).filter(isAsset)) {
      const entry = changes[key]!
      if (typeof entry.identifier === 'string') changes[key] = { ...entry, ...this.#stateForAdded(entry.identifier) }
    }
  }

  show(key: string, data: Fields): Fields {
    if (!isAsset(key)) return data
    if (!this.#usesRoomFiles) return this.#reloadedAfterFailure(key, data)
    const uploadState = this.#stateInRoom(key, data)
    return uploadState === data.uploadState ? data : { ...data, uploadState }
  }

  /** An `<img>` whose address has failed stays broken. One frame with a spinner replaces that element. */
  #reloadedAfterFailure(key: string, data: Fields): Fields {
    if (data.uploadState !== 'complete' || this.host.shown(key)?.uploadState !== 'failed') return data
    queueMicrotask(() => this.host.redraw(key))
    return { ...data, uploadState: 'uploading' }
  }

  /**
   * Returns the upload state to show. The editor shows a spinner while a file is being uploaded. For a failed file it still requests the
   * URL, and shows a message only if there is none.
   */
  #stateInRoom(key: string, data: Fields): unknown {
    const { identifier: id, uploadState } = data
    if (!isFileId(id) || (isWaiting(data) && this.files.uploads.find(id))) return uploadState
    // No upload may be on its way to this room, as after a copy of the board during one.
    if (isWaiting(data) && !this.#outcomes.has(id)) void this.files.uploads.supply(id, () => this.#waitsFor(id))
    if (this.#spinners.isOverdue(key, data) || (isWaiting(data) && this.#outcomes.has(id))) return 'failed'
    if (uploadState === 'complete-local') return 'failed' // only one browser has it
    return uploadState === 'complete' ? this.#loader.stateOf(key, id) : uploadState
  }

  /** Begins a frame that draws these keys. */
  beginFrame(keys: Set<string>): void {
    if (this.#stalled.size > 0 && [...keys].some(isAsset)) this.#cancelUnusedUploads()
  }

  /** Ends a frame that has written these keys into the world. */
  endFrame(keys: Set<string>): void {
    this.#loader.endFrame(keys.size > 0)
  }
}
