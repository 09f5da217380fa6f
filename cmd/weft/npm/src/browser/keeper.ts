// Decides whose storage a page uses, and when it is written. If the storage fails, the page goes on without it.
import { expanded } from './patch.js'
import type { Fields } from './patch.js'
import type { Edit, Pending } from './pending.js'
import type { Disk, Platform } from './platform.js'
import { applyTo } from './presence.js'
import { Storage, prefixOf } from './storage.js'

/** In milliseconds. */
const times = { edits: 30, copy: 500, adoption: 2000, reading: 3000 }

/** When this page last cleared each prefix, as a count of its clearings. Closed clients hear of no clearing. */
const clearedAt = new Map<string, number>()
let clearings = 0

/** Drops the edits that the closed clients of some users still hold in memory. */
export function dropUnstored(prefix: string): void {
  clearedAt.set(prefix, ++clearings)
}

/** A storage that hangs must not keep the page out of its room. */
function atMostBriefly(work: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, times.reading)
    void work.then(() => clearTimeout(timer)).then(resolve)
  })
}

export class Keeper {
  user?: string
  storage?: Storage
  /** It is undefined until the user's storage has been opened or has failed. */
  works?: boolean
  /** The components that are never sent. */
  readonly local = new Map<string, Fields>()
  #localChanged = false
  /** The end of the reads so far, which run one after the other. */
  #read = Promise.resolve()
  #closed = false
  /** Set once the pending edits need no other client to send them. */
  #settled = false
  readonly #openedAt = clearings
  readonly #disk: Promise<Disk>
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>()

  constructor(
    readonly platform: Platform,
    readonly room: string,
    readonly pending: Pending,
    readonly page: { isConnected(): boolean; canSend(): boolean; changed(): void },
    /** By user, the store's last keeper of that user, once it has stored what it could. All clients of a store share the map. */
    readonly leftovers = new Map<string, Promise<Keeper>>(),
  ) {
    void this.#guard((this.#disk = platform.disk()))
  }

  async #guard(work?: Promise<unknown>): Promise<void> {
    try {
      await work
    } catch {
      this.works = false
      this.storage = undefined // its locks stay, since this tab still sends the edits
      this.page.changed()
    }
  }

  #later(name: keyof typeof times, work: () => Promise<unknown> | undefined): void {
    if (this.#timers.has(name) || this.#closed) return
    this.#timers.set(name, setTimeout(() => this.#timers.delete(name) && void this.#guard(work()), times[name]))
  }

  #readNext(read: () => Promise<void>): Promise<void> {
    return (this.#read = atMostBriefly(this.#guard(this.#read.then(read)).then(() => this.page.changed())))
  }

  /** Opens the storage of the first user that is named. */
  open(user: string): Promise<void> {
    if (this.user !== undefined) return this.#read
    this.user = user
    this.#read = this.leftovers.get(user)?.then(({ unstored }) => this.pending.adopt(unstored)) ?? this.#read
    return this.#readNext(async () => {
      const storage = new Storage(this.platform, await this.#disk, prefixOf(user, this.room), this.pending)
      if (this.#closed || this.works === false) return
      this.storage = storage
      for (const [key, data] of await storage.load(() => !this.page.isConnected() && !this.pending.confirmed.timestamp)) {
        this.local.set(key, data)
        this.pending.changed(key)
      }
      this.works ??= true
    })
  }

  /** Gathers the work that a new session has to send. A reader's session leaves the work of other tabs for a writer. */
  joined(canWrite: boolean): Promise<void> {
    void this.#readNext(() => (canWrite ? this.#inherit() : this.#disown()))
    return this.adopt()
  }

  /** The edits that an earlier client of the store has left in memory must be stored first. */
  async #disown(): Promise<void> {
    await this.storage?.saveEdits()
    this.storage?.disown()
  }

  /** Takes over the edits of closed tabs, now and at intervals. Without locks an open tab looks closed, so only a page that loads does that. */
  adopt(): Promise<void> {
    if (!this.platform.lock) return this.#read
    this.#later('adoption', () => this.adopt())
    return this.#readNext(async () => (this.page.canSend() ? this.storage?.adopt() : undefined))
  }

  /** Takes over the published client's unsent work. Its deltas need the room's document. */
  async #inherit(): Promise<void> {
    const { pending, platform, room, storage } = this
    if (!storage || !(await storage.claim(`published/${room}`))) return
    const inherited = platform.inherit(room, async (patch, madeAt) => {
      const tab = platform.id()
      await storage.claim(tab)
      for (const [key, entry] of Object.entries(patch)) patch[key] = expanded(pending.confirmed.get(key), entry)
      pending.adopt([{ tab, number: 1, patch, versions: {}, madeAt, time: 0 }])
      await storage.saveEdits()
    })
    await inherited.catch(() => {}) // the work stays where it is
  }

  editLocal(key: string, entry: Fields): void {
    applyTo(this.local, key, entry)
    this.#localChanged = true
  }

  saveSoon(): void {
    if (!this.storage) return
    if (this.pending.edits.length > 0) this.#later('edits', () => this.storage?.saveEdits())
    this.#later('copy', () => this.save())
  }

  async save(): Promise<void> {
    if (!this.storage) return
    const local = this.#localChanged ? this.local : undefined
    this.#localChanged = false
    await this.#guard(Promise.all([this.storage.saveEdits(local), this.storage.saveCopy()]))
  }

  /** Stores nothing more, and deletes the data that this tab has written while the user's storage was being cleared. */
  discard(): void {
    void this.#guard(this.storage?.disk.write([[this.storage.prefix]]))
    this.storage?.close()
    this.storage = undefined
    this.works = false
    this.#settled = true
  }

  /** The edits that are lost unless the store's next client takes them. */
  get unstored(): Edit[] {
    const cleared = [prefixOf(), prefixOf(this.user ?? '')].some((prefix) => (clearedAt.get(prefix) ?? 0) > this.#openedAt)
    return this.#settled || cleared ? [] : this.pending.edits
  }

  async close(): Promise<void> {
    const closed = atMostBriefly(this.#closeStorage())
    if (this.user !== undefined) this.leftovers.set(this.user, Promise.all([closed, this.#read]).then(() => this))
    await closed
  }

  async #closeStorage(): Promise<void> {
    if (this.works === undefined) await this.#read
    const [{ storage }, saved] = [this, this.save()]
    this.#closed = true
    this.storage = undefined
    this.#timers.forEach((timer) => clearTimeout(timer))
    await Promise.all([saved, this.#guard(storage?.disk.write([]))]) // the empty write ends after all earlier writes
    if (storage && this.works !== false) this.#settled = true
    storage?.close()
  }
}
