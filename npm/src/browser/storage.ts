// One user's data of one room in the browser. The keys below the board's prefix (boards.ts) are:
//
//   edits/ID          a pending edit. It belongs to the tab that holds the lock named by its `tab`.
//   lost/ID           what the room has refused while the board was not open
//   copy/head         the timestamp of the confirmed document, which all tabs share
//   copy/parts/KEY    a component of that document
//   used              the time at which that document was last opened or written
//   local             the components that are never sent, such as the camera
//   uploads/, cache/  the room's files: see files/outbox.ts and files/cache.ts
import { StoredCopy } from './copy.js'
import type { Head } from './copy.js'
import type { Disk, Writes } from './disk.js'
import type { Locks } from './locks.js'
import { copyOf, isEmpty } from './patch.js'
import type { Fields } from './patch.js'
import { editIdOf } from './pending.js'
import type { Edit, Pending } from './pending.js'
import { sealedEdits } from './seals.js'
import { upgradeEdits } from './stored-edits.js'
import type { Refusal } from './types.js'

export async function storedEdits(disk: Disk, prefix: string): Promise<Edit[]> {
  return (await disk.read(`${prefix}edits/`)).map(([, edit]) => edit as Edit)
}

export interface LostWords {
  time: number
  refusals: Refusal[]
}

/** Release 0.10 stored no `values`. */
function lostWordsIn(stored: unknown): LostWords {
  const { time, refusals } = stored as LostWords
  return { time, refusals: refusals.map(({ values = {}, ...refusal }) => ({ ...refusal, values })) }
}

export async function storedLostWords(disk: Disk, prefix: string): Promise<LostWords[]> {
  return (await disk.read(`${prefix}lost/`)).map(([, lost]) => lostWordsIn(lost))
}

export class Storage {
  readonly copy: StoredCopy
  /** The stored form of each edit. */
  readonly #stored = new Map<Edit, Edit>()
  /** The keys of edits that a write was to delete, until it has succeeded. */
  readonly #obsolete = new Set<string>()
  /** The tabs whose edits need a newer build. */
  readonly #tabsOfNewerBuild = new Set<string>()
  #suspended = false

  constructor(
    readonly locks: Locks,
    public disk: Disk,
    readonly prefix: string,
    readonly pending: Pending,
  ) {
    this.copy = new StoredCopy(`${prefix}copy/`, pending.confirmed)
  }

  /** Reads the stored document, if `shouldRestore` still says so by then, and the edits of closed tabs. It returns the local components. */
  async load(shouldRestore: () => boolean): Promise<[string, Fields][]> {
    const { confirmed, onChange } = this.pending
    const [copy, [local]] = await Promise.all([this.disk.read(this.copy.prefix), this.disk.read(`${this.prefix}local`), this.#syncLocks()])
    if (copy.length > 0 && shouldRestore()) {
      this.copy.restore(copy)
      for (const key of [...confirmed.components.keys(), ...Object.keys(this.pending.placeholder)]) onChange(key)
    } else if (confirmed.timestamp > 0) {
      this.copy.invalidate()
    }
    await this.adopt()
    if (copy.length > 0) await this.disk.write([[`${this.prefix}used`, Date.now()]])
    return (local?.[1] ?? []) as [string, Fields][]
  }

  get hasEdits(): boolean {
    return this.#stored.size > 0
  }

  /** Continues with a new connection after a failure. It is unknown which writes have succeeded, so the next ones rewrite everything. */
  resume(disk: Disk): void {
    this.disk = disk
    for (const old of this.#stored.values()) this.#obsolete.add(this.#keyOf(old))
    this.#stored.clear()
    if (this.pending.confirmed.timestamp > 0) this.copy.invalidate()
  }

  /**
   * A suspended tab, which the browser may freeze, holds no lock, so that other tabs can send its edits. The room applies each edit once.
   */
  setSuspended(suspended: boolean): Promise<void> {
    this.#suspended = suspended
    return this.#syncLocks()
  }

  /** Acquires the locks of the tabs whose edits this tab is responsible for, and releases all others. */
  async #syncLocks(): Promise<void> {
    const edits = [...this.pending.edits, ...this.#stored.keys()]
    const tabs = new Set(this.#suspended ? [] : [this.pending.tab, ...edits.map(({ tab }) => tab)])
    this.locks.release((name) => !tabs.has(name))
    await Promise.all([...tabs].map((tab) => this.locks.tryAcquire(tab)))
  }

  /** Takes over the edits of closed and suspended tabs. They may build on each other, so one tab takes them all. */
  async adopt(): Promise<void> {
    try {
      const tabs = new Set((await this.#editsOfOthers()).map(({ tab }) => tab))
      if (tabs.size === 0 || !(await this.locks.tryAcquire(this.prefix))) return
      for (const tab of tabs) if (!(await this.locks.tryAcquire(tab))) tabs.delete(tab)
      const abandoned = tabs.size > 0 ? await this.#abandonedEdits() : []
      abandoned.sort((a, b) => a.number - b.number)
      for (const tab of tabs) {
        const edits = abandoned.filter((edit) => edit.tab === tab)
        const lost = upgradeEdits(edits)
        this.#adoptTab(tab, edits)
        if (lost.length > 0) await this.saveLostWords(lost, tab)
      }
    } finally {
      await this.#syncLocks()
    }
  }

  /** Returns the edits of other tabs with their last writes. Without locks, such a tab may be in use. */
  #abandonedEdits(): Promise<Edit[]> {
    const { platform } = this.locks
    return platform.lock ? this.#editsOfOthers() : sealedEdits(platform, this.prefix, () => this.#editsOfOthers())
  }

  #adoptTab(tab: string, edits: Edit[]): void {
    try {
      this.pending.adopt(edits)
      for (const edit of edits) this.#stored.set(edit, { ...edit })
    } catch {
      this.#tabsOfNewerBuild.add(tab)
    }
  }

  /** Returns the stored edits that this tab does not have. It also notes which of its edits another tab has sent and deleted. */
  async #editsOfOthers(): Promise<Edit[]> {
    const written = [...this.#stored]
    const known = new Set([...this.#obsolete, ...[...this.pending.edits, ...this.#stored.values()].map((edit) => this.#keyOf(edit))])
    const edits = await storedEdits(this.disk, this.prefix)
    const found = new Set(edits.map(editIdOf))
    for (const [edit, old] of written) if (edit.number === old.number && !found.has(editIdOf(old))) edit.sentAt ??= edit.madeAt
    return edits.filter((edit) => edit.tab !== this.pending.tab && !this.#tabsOfNewerBuild.has(edit.tab) && !known.has(this.#keyOf(edit)))
  }

  /** Notes which of this tab's edits another tab has sent, and takes over none. */
  async noteSentEdits(): Promise<void> {
    await this.#editsOfOthers()
  }

  /** Keeps refused words for the next tab that has the board open. */
  saveLostWords(refusals: Refusal[], id = this.pending.tab): Promise<void> {
    return this.disk.write([[`${this.prefix}lost/${id}`, { time: Date.now(), refusals } satisfies LostWords]])
  }

  /** Offers the kept words to `report`, and deletes them if it returns true. */
  async takeLostWords(report: (refusals: Refusal[]) => boolean): Promise<void> {
    for (const [key, lost] of await this.disk.read(`${this.prefix}lost/`)) {
      if (report(lostWordsIn(lost).refusals)) await this.disk.write([[key]])
    }
  }

  /** Releases the edits that were adopted from other tabs. */
  releaseAdopted(): Promise<void> {
    for (const edit of this.pending.edits.filter(({ tab }) => tab !== this.pending.tab)) {
      this.pending.remove(edit)
      this.#stored.delete(edit)
    }
    return this.#syncLocks()
  }

  #keyOf(edit: Edit): string {
    return `${this.prefix}edits/${editIdOf(edit)}`
  }

  /** Marks the stored form of an edit for deletion by the next write. */
  #markObsolete(edit: Edit): void {
    const old = this.#stored.get(edit)
    if (old) this.#obsolete.add(this.#keyOf(old))
    this.#stored.delete(edit)
  }

  /**
   * Returns the writes that update the stored edits to match this tab's. A deletion is always in the same transaction as the edit that
   * replaces it.
   */
  #takeEditWrites(): Writes {
    const writes: Writes = []
    // An edit that the user has undone must not wait for the copy, or another tab could still send its stored form.
    const isUndone = (edit: Edit) => isEmpty(edit.patch) && !this.pending.edits.includes(edit)
    for (const edit of this.#stored.keys()) if (edit.replaced || isUndone(edit)) this.#markObsolete(edit)
    for (const edit of this.pending.edits) {
      const old = this.#stored.get(edit)
      if (old && (['number', 'sentAt', 'unreceipted', 'sealed', 'merges'] as const).every((name) => old[name] === edit[name])) continue
      this.#markObsolete(edit)
      this.#stored.set(edit, { ...edit })
      this.#obsolete.delete(this.#keyOf(edit))
      writes.push([this.#keyOf(edit), copyOf(edit)])
    }
    for (const key of this.#obsolete) writes.push([key])
    return writes
  }

  #confirmWrites(writes: Writes): void {
    for (const [key, value] of writes) if (value === undefined) this.#obsolete.delete(key)
  }

  /** Writes the edits that have changed, and the local components if they are given. */
  async saveEdits(local?: Map<string, Fields>): Promise<void> {
    const writes = this.#takeEditWrites()
    if (local) writes.push([`${this.prefix}local`, copyOf([...local])])
    if (writes.length > 0) await this.disk.write(writes)
    this.#confirmWrites(writes)
  }

  /** Writes the confirmed document, and with it deletes the edits that are no longer pending. */
  async saveCopy(): Promise<void> {
    // An edit that finishes later may have a write queued behind this transaction, which would bring it back.
    const finished = [...this.#stored].filter(([edit]) => !edit.replaced && !this.pending.edits.includes(edit))
    if (!this.copy.isStale && finished.length === 0) return
    let writes: Writes = []
    await this.disk.update(`${this.copy.prefix}head`, (head) => {
      writes = this.copy.takeWrites(head as Head | undefined)
      writes.push([`${this.prefix}used`, this.copy.isStored ? Date.now() : undefined])
      for (const [edit, old] of finished) {
        this.#markObsolete(edit)
        writes.push([this.#keyOf(old)])
      }
      return writes
    })
    this.#confirmWrites(writes)
  }
}
