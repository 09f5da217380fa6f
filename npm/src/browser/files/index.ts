// The files of a client's room. It tells the uploads and the downloads what the storage and the connection allow.
import type { Disk } from '../disk.js'
import type { Platform } from '../platform.js'
import { Conditions, Timer, waitAtMost } from '../timers.js'
import { FileCache, trimCache } from './cache.js'
import type { FilesContext, FilesOwner } from './context.js'
import { Copies } from './copies.js'
import { Downloads } from './downloads.js'
import { Outbox } from './outbox.js'
import type { Upload } from './outbox.js'
import { RemoteFiles } from './remote.js'
import type { BoardStorage } from './stored.js'
import { Uploads } from './uploads.js'

/** In milliseconds. An upload that could not be stored is retried after `storeRetryInterval`. */
const durations = { adoptionInterval: 2000, readTimeout: 3000, storeRetryInterval: 10_000 }

export class Files implements FilesContext {
  readonly cache = new FileCache(
    () => this.#boardStorage,
    () => this.owner.persistence.isStalled,
  )
  readonly conditions = new Conditions()
  readonly outbox: Outbox
  readonly remote: RemoteFiles
  readonly downloads: Downloads
  readonly uploads: Uploads
  readonly copies: Copies
  readonly #adoptionTimer = new Timer()
  readonly #retryTimer = new Timer()
  /** The storage connection whose uploads are being loaded, and a promise that resolves when they are. */
  #disk?: Disk
  #uploadsLoaded = Promise.resolve()
  #erased = 0
  #isJoined = false

  constructor(
    readonly owner: FilesOwner,
    readonly platform: Platform,
    address: URL,
    readonly signal: AbortSignal,
    readonly whileOpen: AbortSignal,
  ) {
    this.outbox = new Outbox({
      boardStorage: () => this.#boardStorage,
      freeSpace: (disk) => trimCache(disk, 0),
      onChange: () => owner.update(),
    })
    this.remote = new RemoteFiles(
      platform,
      address,
      () => this.#token(),
      signal,
      () => owner.connection.renewToken(),
    )
    this.downloads = new Downloads(
      this.cache,
      { queuedUpload: (id) => this.#queuedUpload(id), download: (id) => this.remote.get(id) },
      signal,
    )
    this.uploads = new Uploads(this)
    this.copies = new Copies(this)
    signal.addEventListener('abort', () => [this.#adoptionTimer, this.#retryTimer].forEach((timer) => timer.clear()))
  }

  /** Whether transfers are under way or waiting. A closed room goes on until they have ended. */
  get isBusy(): boolean {
    return this.uploads.owned.length > 0 || this.copies.isBusy
  }

  /** When a file was last on its way, by `performance.now`. */
  get lastTransferAt(): number {
    return Math.max(this.uploads.sender.lastSentAt, this.remote.lastProgressAt)
  }

  get #boardStorage(): BoardStorage | undefined {
    const { isAvailable, storage } = this.owner.persistence
    return isAvailable ? storage : undefined
  }

  async #token(): Promise<string | undefined> {
    const { connection } = this.owner
    await connection.awaitToken()
    await this.conditions.until(() => connection.token !== undefined || connection.state !== 'connecting')
    return connection.token
  }

  async #queuedUpload(id: string): Promise<Blob | undefined> {
    const { persistence, connection } = this.owner
    await this.conditions.until(() => persistence.isAvailable !== undefined || connection.state !== 'connecting')
    await this.#uploadsLoaded
    return this.uploads.blobOf(id)
  }

  #adopt(isWanted?: (upload: Upload) => Promise<boolean>): Promise<void> {
    return waitAtMost(
      durations.readTimeout,
      this.outbox.adopt(isWanted).then(() => this.owner.update()),
    )
  }

  /** Reports whether an upload's tab is closed or suspended. */
  async #isAbandoned({ tab }: Upload): Promise<boolean> {
    const release = await this.platform.lock?.(tab)
    release?.()
    return release !== undefined
  }

  /** Loads the stored uploads that a new session has to send, and resets all backoffs. */
  async onJoined(erased = 0): Promise<void> {
    const { persistence } = this.owner
    this.uploads.sender.reset()
    if (persistence.user !== undefined) await persistence.open(persistence.user)
    if (erased > this.#erased) void this.cache.clearAfterErasure(erased)
    this.#erased = erased
    this.outbox.save(true)
    this.downloads.retryNow()
    await this.#adopt()
  }

  /** Runs after every change of the client. */
  update(): void {
    const disk = this.#boardStorage?.disk
    if (disk !== this.#disk) {
      this.#disk = disk
      this.#uploadsLoaded = this.#adopt()
      void this.downloads.evictUnreadable()
      void this.copies.resume()
    }
    const wasJoined = this.#isJoined
    this.#isJoined = !!this.owner.joinedSession
    if (this.#isJoined && !wasJoined) this.uploads.hooks?.onJoined()
    if (this.owner.joinedSession && this.platform.lock && !this.#adoptionTimer.isSet && !this.signal.aborted) {
      this.#adoptionTimer.set(durations.adoptionInterval, () => this.#adopt((upload) => this.#isAbandoned(upload)))
    }
    if (this.outbox.hasFailed && !this.#retryTimer.isSet && !this.signal.aborted)
      this.#retryTimer.set(durations.storeRetryInterval, () => this.outbox.save(true))
    this.outbox.save()
    this.uploads.update()
    this.conditions.check()
  }
}
