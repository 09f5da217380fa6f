// Opens the user's browser storage for a room, and schedules the writes to it. If the storage fails, the page keeps working, and retries
// with a backoff.
import { deletionOf, evict, evictableCopies, isClearedBy, keyPrefixOf, maxStoredCopies, openBoard } from './boards.js'
import type { BoardName } from './boards.js'
import type { Disk } from './disk.js'
import { trimCache } from './files/cache.js'
import { Locks } from './locks.js'
import { expandDeltas } from './patch.js'
import type { Fields } from './patch.js'
import type { Edit, Pending } from './pending.js'
import type { Platform } from './platform.js'
import { applyTo } from './presence.js'
import { Storage } from './storage.js'
import { Timer, waitAtMost, backoff } from './timers.js'
import type { Refusal } from './types.js'
import { Watchdog } from './watchdog.js'

/** In milliseconds. A storage that hangs delays the join by at most `readTimeout`, and is reopened after `callTimeout`. */
const durations = {
  saveEditsDelay: 30,
  saveCopyDelay: 500,
  adoptionInterval: 2000,
  readTimeout: 3000,
  callTimeout: 30_000,
  minBackoff: 100,
  maxBackoff: 5000,
}

/**
 * By prefix, the value of `clearCount` when this page last cleared it. Closed clients are not notified of a clearing, so they check this.
 */
const clearedAt = new Map<string, number>()
let clearCount = 0

/** Drops the edits that the closed clients of some users still hold in memory. */
export function dropUnstoredEdits(prefix: string): void {
  clearedAt.set(prefix, ++clearCount)
}

export class Persistence {
  user?: string
  storage?: Storage
  /** It is undefined until the user's storage has been opened or has failed. */
  isAvailable?: boolean
  /** The components that are never sent. */
  readonly local = new Map<string, Fields>()
  #localChanged = false
  /** Resolves when the queued reads have finished. They run one after the other. */
  #readChain = Promise.resolve()
  #loaded = false
  #suspended = false
  /** Once the application has closed the room, this has the store's further edits, which this client neither stores nor sends. */
  #late?: Pending
  #closed = false
  #discarded = false
  /** Set once the edits from before `close` need no other client to send them. */
  #editsAreSafe = false
  /** The attempts to resume since the storage last worked. */
  #retries = 0
  /** Whether the last failure was for lack of space. */
  #quotaExceeded = false
  readonly #openedAt = clearCount
  readonly #disk: Promise<Disk>
  /** Watches the latest connection. */
  #watchdog?: Watchdog
  readonly #timers = { edits: new Timer(), copy: new Timer(), adoption: new Timer(), retry: new Timer() }

  constructor(
    readonly platform: Platform,
    readonly board: { room: string; server: string; formerServers: string[] },
    readonly pending: Pending,
    readonly page: { isConnected(): boolean; canSend(): boolean; onRefused(refusals: Refusal[]): void; onChange(): void },
    /** By user, the store's previous `Persistence`, once it has stored what it could. All clients of a store share the map. */
    readonly predecessors = new Map<string, Promise<Persistence>>(),
  ) {
    this.#disk = this.#connect()
    void this.#catchFailure(this.#disk)
  }

  get name(): BoardName {
    return { user: this.user ?? '', room: this.board.room, server: this.board.server }
  }

  #connect(): Promise<Disk> {
    this.#watchdog = new Watchdog(
      this.platform.disk(() => this.#onFailure()),
      durations.callTimeout,
      () => this.page.onChange(),
    )
    return this.#watchdog.disk
  }

  /** Whether the storage has left its calls unanswered for a while. The writes wait for it, but nothing else should. */
  get isStalled(): boolean {
    return this.#watchdog?.isStalled ?? false
  }

  /** The storage, unless it has failed and has not been reopened yet. */
  get #availableStorage(): Storage | undefined {
    return this.isAvailable === false ? undefined : this.storage
  }

  async #catchFailure(work?: Promise<unknown>): Promise<void> {
    await work?.catch((error: Error | null) => this.#onFailure(error))
  }

  #onFailure(error?: Error | null): void {
    this.isAvailable = false
    this.#quotaExceeded ||= error?.name === 'QuotaExceededError'
    const delay = backoff(this.#retries, durations.minBackoff, durations.maxBackoff)
    this.#schedule(this.#timers.retry, delay, () => this.#enqueueRead(() => this.#resume()))
    this.page.onChange()
  }

  #schedule(timer: Timer, milliseconds: number, work: () => Promise<unknown> | undefined): void {
    if (!timer.isSet && !this.#closed) timer.set(milliseconds, () => this.#catchFailure(work()))
  }

  #enqueueRead(read: () => Promise<void> | undefined): Promise<void> {
    const done = this.#catchFailure(this.#readChain.then(read)).then(() => this.page.onChange())
    this.#readChain = waitAtMost(durations.readTimeout, done)
    return this.#readChain
  }

  /** Opens the storage of the first user that is named. */
  open(user: string): Promise<void> {
    if (this.user !== undefined) return this.#readChain
    this.user = user
    this.#readChain = this.predecessors.get(user)?.then(({ unstoredEdits }) => this.pending.adopt(unstoredEdits)) ?? this.#readChain
    return this.#enqueueRead(async () => {
      await this.#attachDisk(await this.#disk)
      this.isAvailable ??= true
    })
  }

  /** Makes room for the board, and returns its prefix. The site's data may have been cleared since the last call. */
  async #openBoard(disk: Disk): Promise<string> {
    if (this.#quotaExceeded) await this.#freeSpace(disk)
    const prefix = await openBoard(disk, this.name, this.board.formerServers, this.platform)
    const isTaken = this.storage?.prefix === keyPrefixOf(this.name.user, this.name.room) && prefix !== this.storage.prefix
    if (isTaken) throw new Error('weft: the room of another server has taken the place of this one in the storage')
    return prefix
  }

  async #attachDisk(disk: Disk): Promise<void> {
    if (this.#closed) return disk.close()
    const prefix = await this.#openBoard(disk).catch((error: unknown) => {
      disk.close()
      throw error
    })
    if (this.#closed) return disk.close()
    this.storage?.disk.close()
    this.storage?.resume(disk)
    const storage = (this.storage ??= new Storage(new Locks(this.platform), disk, prefix, this.pending))
    if (this.#suspended) await storage.setSuspended(true)
    if (this.#loaded) return
    for (const [key, data] of await storage.load(() => !this.page.isConnected() && !this.pending.confirmed.timestamp)) {
      if (this.isAvailable === false && this.local.has(key)) continue // the user has changed it meanwhile
      this.local.set(key, data)
      this.pending.onChange(key)
    }
    this.#loaded = true
    await this.#reportLostWords()
    // If this fails, the next board that is opened tries again.
    evictableCopies(disk, storage.prefix)
      .then((evictable) => evict(disk, evictable.slice(0, 1 - maxStoredCopies)))
      .catch(() => {})
  }

  async #resume(): Promise<void> {
    if (this.isAvailable !== false || this.user === undefined || this.#closed) return
    this.#retries++
    await this.#attachDisk(await this.#connect())
    await this.storage?.saveEdits(this.local.size > 0 ? this.local : undefined)
    await this.storage?.saveCopy()
    this.isAvailable = !this.#closed
    this.#retries = 0
  }

  /**
   * Evicts the cached files, or else the older half of the other boards. If there are none, it evicts this board's document to free space
   * for its edits.
   */
  async #freeSpace(disk: Disk): Promise<void> {
    const { storage } = this
    if (await trimCache(disk, 0)) {
      this.#quotaExceeded = false
      return
    }
    const evictable = await evictableCopies(disk, storage?.prefix)
    if (storage) storage.copy.fitsQuota &&= evictable.length > 0 || this.#retries < 3
    await evict(disk, storage?.copy.fitsQuota === false ? [storage.prefix] : evictable.slice(0, Math.ceil(evictable.length / 2)))
    this.#quotaExceeded = false
  }

  /**
   * Loads the stored work that a new session has to send. A read-only session leaves the work of other tabs for a session that may write.
   */
  onJoined(canWrite: boolean): Promise<void> {
    void this.#enqueueRead(() => (canWrite ? this.#importPublishedWork() : this.#releaseAdopted()))
    return this.adopt()
  }

  /** Releases the edits of other tabs. It stores them first, since an earlier client of the store may have left them only in memory. */
  async #releaseAdopted(): Promise<void> {
    await this.#availableStorage?.saveEdits()
    await this.#availableStorage?.releaseAdopted()
  }

  /** Takes over the edits of closed tabs, now and at intervals. Without locks an open tab looks closed, so only a page that loads does that. */
  adopt(): Promise<void> {
    if (!this.platform.lock) return this.#readChain
    this.#schedule(this.#timers.adoption, durations.adoptionInterval, () => this.adopt())
    return this.#enqueueRead(async () => {
      if (this.isStalled) return
      if (this.#late) await this.#availableStorage?.noteSentEdits()
      if (!this.page.canSend()) return
      await this.#availableStorage?.adopt()
      await this.#reportLostWords()
    })
  }

  /** Reports the refusals that were kept while the board was not open. */
  async #reportLostWords(): Promise<void> {
    await this.storage?.takeLostWords((refusals) => {
      if (!this.#late) this.page.onRefused(refusals)
      return !this.#late
    })
  }

  /** Keeps a refusal until the board is open again, and reports whether it can. */
  keepRefusal(refusal: Refusal): boolean {
    const kept = this.#availableStorage?.saveLostWords([refusal], this.platform.id())
    void this.#catchFailure(kept)
    return kept !== undefined
  }

  /** Takes over the published client's unsent work. Its deltas need the room's document. */
  async #importPublishedWork(): Promise<void> {
    const { pending, platform } = this
    const { room } = this.board
    const storage = this.#availableStorage
    if (!storage || !(await storage.locks.tryAcquire(`published/${room}`))) return
    const imported = platform.importPublishedWork(room, async (patch, madeAt) => {
      const tab = platform.id()
      await storage.locks.tryAcquire(tab)
      for (const [key, entry] of Object.entries(patch)) patch[key] = expandDeltas(pending.confirmed.get(key), entry)
      pending.adopt([{ tab, number: 1, patch, versions: {}, madeAt, time: 0 }])
      await storage.saveEdits()
    })
    await imported.catch(() => {}) // the work stays where it is
  }

  /** While a tab is suspended, other tabs may send its stored edits. */
  setSuspended(suspended: boolean): void {
    if (suspended || this.#suspended) this.pending.seal()
    this.#suspended = suspended
    void this.#catchFailure(this.storage?.setSuspended(suspended))
  }

  onSealRequest(prefix: string): void {
    if (prefix !== this.storage?.prefix) return
    this.pending.seal()
    void this.saveWork()
  }

  editLocal(key: string, entry: Fields): void {
    applyTo(this.local, key, entry)
    this.#localChanged = true
  }

  scheduleSave(): void {
    if (!this.#availableStorage) return
    if (this.pending.edits.length > 0 || this.#availableStorage.hasEdits)
      this.#schedule(this.#timers.edits, durations.saveEditsDelay, () => this.#availableStorage?.saveEdits())
    this.#schedule(this.#timers.copy, durations.saveCopyDelay, () => this.save())
  }

  /** Stores all but the document, in a transaction that ends even if the tab is frozen or closed right away. */
  async saveWork(): Promise<void> {
    if (!this.#availableStorage) return
    const local = this.#localChanged ? this.local : undefined
    this.#localChanged = false
    await this.#catchFailure(this.#availableStorage.saveEdits(local))
  }

  async save(): Promise<void> {
    await Promise.all([this.saveWork(), this.#catchFailure(this.#availableStorage?.saveCopy())])
  }

  /** Stores nothing more, and deletes the data that this tab has written while the user's storage was being cleared. */
  discard(): void {
    const storage = this.#stop()
    void this.#catchFailure(storage?.disk.write(deletionOf(storage.prefix)))
    storage?.locks.close()
    storage?.disk.close()
    this.isAvailable = false
    this.#discarded = true
  }

  /** Whether the user's work has been deleted on purpose, as at a logout. */
  get isCleared(): boolean {
    return this.#discarded || [...clearedAt].some(([prefix, count]) => count > this.#openedAt && isClearedBy(prefix, this.name))
  }

  /** The edits that the store has made since `leave`. */
  get lateEdits(): Edit[] {
    return this.#late?.edits.filter(({ tab }) => tab === this.#late!.tab) ?? []
  }

  /** The edits that are lost unless the store's next client takes them. */
  get unstoredEdits(): Edit[] {
    if (this.isCleared) return []
    return this.#editsAreSafe ? this.lateEdits : [...this.pending.edits, ...this.lateEdits]
  }

  /** Records that the application has closed the room, and returns the pending edits on which its store goes on. */
  leave(): Pending {
    // Another tab may send the stored edits after the later ones, and the room skips a tab's edit once it has one with a higher number.
    return (this.#late = this.pending.fork(this.platform.id()))
  }

  /** Stores the work of a closed room that goes on sending it. Any tab that opens the board may send it too. */
  async release(): Promise<void> {
    this.setSuspended(true)
    await waitAtMost(durations.readTimeout, this.#whenOpen()?.then(() => this.#saveAll()) ?? this.#saveAll())
  }

  /** Waits for a storage that is being opened, or tries one again that has failed. */
  #whenOpen(): Promise<void> | undefined {
    if (this.isAvailable === undefined) return this.#readChain
    return this.isAvailable ? undefined : this.#enqueueRead(() => this.#resume())
  }

  /** The empty write ends after all earlier writes. */
  #saveAll(): Promise<unknown> {
    return Promise.all([this.save(), this.#catchFailure(this.storage?.disk.write([]))])
  }

  async close(): Promise<void> {
    const closed = waitAtMost(durations.readTimeout, this.#closeStorage())
    if (this.user !== undefined)
      this.predecessors.set(
        this.user,
        Promise.all([closed, this.#readChain]).then(() => this),
      )
    await closed
  }

  async #closeStorage(): Promise<void> {
    const opening = this.#whenOpen()
    if (opening) await opening
    this.pending.seal()
    const saved = this.#saveAll()
    const storage = this.#stop()
    await saved
    if (storage && this.isAvailable !== false) this.#editsAreSafe = true
    storage?.locks.close()
    storage?.disk.close()
  }

  /** Stops all scheduled writes, and returns the storage so that the caller can finish and close it. */
  #stop(): Storage | undefined {
    const { storage } = this
    this.#closed = true
    this.storage = undefined
    for (const timer of Object.values(this.#timers)) timer.clear()
    return storage
  }
}
