// The lifecycle of an upload in an open room: it is added, waits in the queue, and is finally stored or refused.
import type { FilesContext } from './context.js'
import { FileError, toFileError } from './error.js'
import { checkErasure } from './outbox.js'
import type { Upload } from './outbox.js'
import { Sender } from './sender.js'
import type { RetryPolicy, SenderOwner } from './sender.js'

/** The callbacks through which the editor's images follow the uploads. */
export interface UploadHooks {
  /** The application's own provider, which gets the uploads that have `metadata`. */
  readonly provider: Partial<RetryPolicy> & { upload(blob: Blob, id: string, metadata?: object): Promise<unknown> }
  /** Runs before a new session sends the pending edits. */
  onJoined(): void
  /** Runs when an upload is added, and again when a pasted one has found its file. */
  onQueued(id: string): void
  onStarted(id: string): void
  /** Returns a file that only this browser has. It does not reject. */
  localFile(id: string): Promise<Blob | undefined>
  /** Runs before a refused file is dropped, and returns the refusal to report. It does not reject. */
  onRefused(id: string, blob: Blob, refusal: FileError): Promise<FileError>
  /** Records in the document how an upload has ended, and returns the key of a component that shows the file. */
  onEnded(id: string, error?: FileError): string | undefined
}

/** More concurrent uploads would only share the same bandwidth, and delay the edits. */
const weftRetryPolicy: RetryPolicy = { maxConcurrent: 2, retryDelay: 500, maxRetries: 7, maxBackoff: 10_000, stallTimeout: 30_000 }

/** These match the editor's own defaults. The module cannot abort a provider's call that hangs, so such a call must not block any other. */
const providerRetryPolicy: RetryPolicy = {
  maxConcurrent: Infinity,
  retryDelay: 5000,
  maxRetries: 3,
  maxBackoff: 60_000,
  stallTimeout: Infinity,
}

/** A `File` only points to the user's disk, in a private window even after it is stored. The user may delete it before it is sent. */
async function snapshotOf(file: File): Promise<File> {
  const { name, type, lastModified } = file
  return new File([await new Response(file.stream()).blob()], name, { type, lastModified })
}

/** The editor's ids. Any other id may name different files on two boards, or be guessed by a writer who must not see the file. */
const isRandomId = (id: string) => /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id)

export class Uploads implements SenderOwner {
  hooks?: UploadHooks
  readonly sender: Sender
  readonly #announced = new WeakSet<Upload>()
  readonly #refusals = new WeakMap<Upload, FileError>()
  /** The promises that resolve once an upload has its file. */
  readonly #blobLoads = new WeakMap<Upload, Promise<unknown>>()
  /** The pasted files that the room has turned out to lack. */
  readonly #lacking = new WeakSet<Upload>()
  /** The ids for which `supply` is looking. */
  readonly #sought = new Set<string>()

  constructor(readonly files: FilesContext) {
    this.sender = new Sender(this, files.signal)
  }

  /** The uploads that this page has to send. Like edits, those of other tabs wait for a writer. */
  get owned(): Upload[] {
    const { owner, outbox } = this.files
    const isReader = owner.joinedSession?.canWrite === false
    return outbox.uploads.filter(({ tab, metadata }) => tab === owner.pending.tab || (!isReader && (!metadata || this.hooks)))
  }

  find(id: string): Upload | undefined {
    return this.files.outbox.uploads.find((upload) => upload.id === id)
  }

  async blobOf(id: string): Promise<Blob | undefined> {
    const upload = this.find(id)
    if (!upload) return this.hooks?.localFile(id)
    await this.#blobLoads.get(upload)
    await this.files.outbox.restore(upload).catch(() => {}) // the upload reports that
    return upload.blob
  }

  #isFinished(upload: Upload): boolean {
    return !this.files.outbox.uploads.includes(upload)
  }

  #add(file: Pick<Upload, 'id' | 'isCopy' | 'metadata'>): Upload {
    const { owner, outbox, platform } = this.files
    const { tab, confirmed } = owner.pending
    const upload = { ...file, key: platform.id(), tab, time: Date.now(), madeAt: confirmed.timestamp }
    outbox.add(upload)
    return upload
  }

  /** Settles when the file is stored or refused, or when the room is closed. A promise of the file must not reject. */
  async put(id: string, file: Blob | Promise<Blob>, metadata?: object): Promise<void> {
    const { owner, outbox, conditions, whileOpen } = this.files
    if (whileOpen.aborted) throw new FileError('the room is closed: left', 'closed')
    const earlier = this.find(id)
    if (earlier?.isCopy) outbox.remove(earlier) // the application has added the image first, and its file now
    const upload = this.#add({ id, metadata })
    const fill = (blob: Blob) => {
      outbox.setBlob(upload, blob)
      if (blob instanceof File)
        snapshotOf(blob).then(
          (copy) => outbox.setBlob(upload, copy),
          () => {},
        ) // the original is tried instead
    }
    if (file instanceof Promise) this.#blobLoads.set(upload, file.then(fill))
    else fill(file)
    owner.update()
    await conditions.until(() => this.#isFinished(upload) || owner.reason !== undefined)
    if (!this.#isFinished(upload)) throw new FileError(`the room is closed: ${owner.reason}`, 'closed')
    const refusal = this.#refusals.get(upload)
    if (refusal) throw refusal
  }

  /** Makes sure that the room has a file which the user has seen on some board. */
  copy(id: string): void {
    const upload = this.#add({ id, isCopy: true })
    this.#blobLoads.set(upload, this.#findCopy(upload))
  }

  /** Gives a pasted upload its file. If that is still on its way from another board, it returns the error with which to retry. */
  async #findCopy(upload: Upload): Promise<FileError | undefined> {
    const { copies, downloads, outbox, owner } = this.files
    const found = downloads.inMemory(upload.id) ?? (await copies.find(upload.id).catch(toFileError))
    if (!found || found instanceof FileError) return found
    outbox.setBlob(upload, found)
    this.#announced.delete(upload)
    queueMicrotask(() => owner.update())
    return undefined
  }

  /**
   * Uploads a file for which the room waits, if the user may write and this browser has it. Nobody has asked for that, so the file must
   * come from the same server.
   */
  async supply(id: string, isNeeded: () => boolean): Promise<void> {
    const { cache, conditions, outbox, owner, whileOpen } = this.files
    if (this.#sought.has(id)) return
    this.#sought.add(id)
    await conditions.until(() => (!!owner.joinedSession && owner.joinedSession.canWrite !== false) || whileOpen.aborted)
    const { user, room, server } = owner.persistence.name
    let blob = await cache.get(id)
    if (!blob && isRandomId(id)) blob = await cache.search(user, id, (board) => board.server === server && board.room !== room)
    this.#sought.delete(id)
    if (!blob || whileOpen.aborted || this.find(id) || !isNeeded()) return
    outbox.setBlob(this.#add({ id, isCopy: true }), blob)
    owner.update()
  }

  cancel(upload: Upload): void {
    this.#refusals.set(upload, new FileError('the upload was cancelled', 'cancelled'))
    this.files.outbox.remove(upload)
    queueMicrotask(() => this.onChange())
  }

  /** Waits for the uploads so far, or until the room is closed. It throws if one has stalled although the room is connected. */
  async saved(): Promise<void> {
    const { owner, conditions } = this.files
    const isClosed = () => owner.reason !== undefined
    await conditions.until(() => owner.joinedSession !== undefined || isClosed())
    for (const upload of this.owned) {
      const stall = () => (owner.joinedSession && !this.#isFinished(upload) ? this.sender.stallErrorOf(upload) : undefined)
      await conditions.until(() => !this.owned.includes(upload) || stall() !== undefined || isClosed())
      const error = stall()
      if (error) throw error
    }
  }

  update(): void {
    for (const upload of this.files.outbox.uploads) {
      if (!this.#announced.has(upload)) this.hooks?.onQueued(upload.id)
      this.#announced.add(upload)
    }
    this.sender.send()
  }

  sendable(): Upload[] {
    const { joinedSession, connection, pending } = this.files.owner
    if (joinedSession) return this.owned
    if (connection.reason) return []
    // The application's own server may be reachable. Older uploads wait until the room has confirmed who the user is.
    return this.owned.filter((upload) => upload.metadata && upload.tab === pending.tab && !this.sender.stallErrorOf(upload))
  }

  retryPolicy({ metadata }: Upload): RetryPolicy {
    if (!metadata) return weftRetryPolicy
    const { retryDelay = providerRetryPolicy.retryDelay, maxRetries = providerRetryPolicy.maxRetries } = this.hooks!.provider
    return { ...providerRetryPolicy, maxRetries, retryDelay: Math.max(retryDelay, 1) }
  }

  async transfer(upload: Upload): Promise<unknown> {
    const { owner, outbox, remote } = this.files
    const { id, metadata } = upload
    await this.#blobLoads.get(upload)
    checkErasure(upload, owner.joinedSession?.erased)
    if (owner.joinedSession?.canWrite === false) throw new FileError('the user may only read this board', 'readonly')
    const delay = upload.isCopy && !upload.blob && (await this.#findCopy(upload))
    if (delay) {
      if (!this.#lacking.has(upload) && (await remote.has(id))) return
      this.#lacking.add(upload)
      throw delay
    }
    await outbox.restore(upload)
    this.hooks?.onStarted(id)
    return metadata ? this.hooks!.provider.upload(upload.blob!, id, metadata) : remote.send(upload)
  }

  async settle(upload: Upload, refusal?: FileError): Promise<void> {
    const { owner, outbox, cache, downloads, signal } = this.files
    const { id, blob, metadata } = upload
    if (blob && !refusal && !metadata) void cache.put(id, blob)
    // The edit that has added the image may be among the work that the same tab has left.
    if (upload.tab !== owner.pending.tab) await owner.persistence.adopt()
    if (blob && refusal && this.hooks) refusal = await this.hooks.onRefused(id, blob, refusal)
    if (signal.aborted || this.#isFinished(upload)) return
    const key = this.hooks?.onEnded(id, refusal) ?? ''
    void owner.persistence.saveWork() // before the upload is deleted, or a crash would leave the image waiting for it
    outbox.remove(upload)
    if (refusal || metadata) downloads.evict(id)
    if (!refusal) return
    this.#refusals.set(upload, refusal)
    owner.emit('refused', { key, file: id, rule: refusal.rule!, problem: refusal.message, values: {} })
  }

  onStalled(upload: Upload, error: FileError): void {
    if (this.#isFinished(upload)) return
    const key = this.hooks?.onEnded(upload.id, error) ?? ''
    if (this.files.owner.joinedSession) this.files.owner.emit('error', { key, file: upload.id, error })
  }

  onChange(): void {
    this.files.owner.update()
  }
}
