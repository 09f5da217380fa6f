// Decides whose storage a page uses, and when it is written. If the storage fails, the page goes on without it.
import { expanded } from './patch.js'
import type { Fields } from './patch.js'
import type { Pending } from './pending.js'
import type { Disk, Platform } from './platform.js'
import { applyTo } from './presence.js'
import { Storage, lastUserKey, prefixOf } from './storage.js'

/** In milliseconds. */
const times = { edits: 30, copy: 500, adoption: 2000, loading: 3000 }

export class Keeper {
  user?: string
  storage?: Storage
  works = true
  /** The components that are never sent. */
  readonly local = new Map<string, Fields>()
  #localChanged = false
  /** Whether `user` is only the browser's last user, because the page has opened without a token. */
  #guessed = false
  #loaded?: Promise<void>
  #closed = false
  readonly #disk: Promise<Disk>
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>()

  constructor(
    readonly platform: Platform,
    readonly room: string,
    readonly pending: Pending,
    readonly isConnected: () => boolean,
    readonly changed: () => void,
  ) {
    void this.#guard((this.#disk = platform.disk()))
  }

  async #guard(work?: Promise<unknown>): Promise<void> {
    try {
      await work
    } catch {
      this.works = false
      this.storage = undefined // its locks stay, since this tab still sends the edits
      this.changed()
    }
  }

  #later(name: keyof typeof times, work: () => Promise<unknown> | undefined): void {
    if (this.#timers.has(name) || this.#closed) return
    this.#timers.set(name, setTimeout(() => this.#timers.delete(name) && void this.#guard(work()), times[name]))
  }

  /** Opens a user's storage. It returns nothing if the page has another user's data, and must not go on. */
  identify(user: string): Promise<void> | undefined {
    if (this.user !== user) void this.#guard(this.#disk.then((disk) => disk.write([[lastUserKey, user]])))
    if ((this.user ?? user) === user) {
      this.#guessed = false
      return this.#open(user)
    }
    if (!this.#guessed) return undefined
    void this.save()
    void this.#guard(this.storage?.moveEdits(prefixOf(user, this.room)))
    this.storage?.close()
    this.storage = undefined
    this.works = false
  }

  /** Opens the storage of the browser's last user, unless the user is known. */
  guess(): void {
    const open = async (disk: Disk) => {
      const [last] = await disk.read(lastUserKey)
      if (!last || this.user !== undefined) return
      this.#guessed = true
      await this.#open(last[1] as string)
    }
    if (this.user === undefined && this.works) void this.#guard(this.#disk.then(open))
  }

  #open(user: string): Promise<void> {
    this.user = user
    return (this.#loaded ??= new Promise((resolve) => {
      this.#later('loading', () => void resolve()) // a storage that hangs must not keep the page out of its room
      void this.#guard(this.#load(user)).then(resolve)
    }))
  }

  async #load(user: string): Promise<void> {
    const storage = new Storage(this.platform, await this.#disk, prefixOf(user, this.room), this.pending)
    if (this.#closed) return
    this.storage = storage
    for (const [key, data] of await storage.load(() => !this.isConnected() && !this.pending.confirmed.timestamp)) {
      this.local.set(key, data)
      this.pending.changed(key)
    }
    // Without locks an open tab looks like a closed tab, so only a page that loads takes over edits.
    if (this.platform.lock) this.#keepAdopting()
    this.changed()
  }

  #keepAdopting(): void {
    this.#later('adoption', async () => {
      if (this.isConnected()) await this.storage?.adopt()
      this.changed()
      this.#keepAdopting()
    })
  }

  /** Takes over the published client's unsent work. Its deltas need the room's document. */
  inherit(): void {
    const { pending, platform, room } = this
    const take = async () => {
      const { storage } = this
      if (!storage || !(await storage.claim(`published/${room}`))) return
      await platform.inherit(room, async (patch, madeAt) => {
        const tab = platform.id()
        await storage.claim(tab)
        for (const [key, entry] of Object.entries(patch)) patch[key] = expanded(pending.confirmed.get(key), entry)
        pending.adopt([{ tab, number: 1, patch, versions: {}, madeAt }])
        await storage.saveEdits()
        this.changed()
      })
    }
    this.#loaded?.then(take).catch(() => {}) // the work stays where it is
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

  save(): Promise<void> {
    const local = this.#localChanged ? this.local : undefined
    this.#localChanged = false
    return this.#guard(Promise.all([this.storage?.saveEdits(local), this.storage?.saveCopy()]))
  }

  async close(): Promise<void> {
    const [{ storage }, saved] = [this, this.save()]
    this.#closed = true
    this.storage = undefined
    this.#timers.forEach((timer) => clearTimeout(timer))
    await saved
    storage?.close()
  }
}
