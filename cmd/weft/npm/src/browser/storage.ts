// One user's data of one room in the browser. The keys below USER/ROOM/ are:
//
//   edits/ID          a pending edit. It belongs to the tab that holds the lock named by its `tab`.
//   copy/head         the timestamp of the confirmed document, which all tabs share
//   copy/parts/KEY    a component of that document
//   local             the components that are never sent, such as the camera
import type { Component } from './confirmed.js'
import type { Fields } from './patch.js'
import { idOf } from './pending.js'
import type { Edit, Pending } from './pending.js'
import type { Disk, Platform, Writes } from './platform.js'

interface Head {
  timestamp: number
  inexact: boolean
}

export const prefixOf = (...names: string[]): string => `users/${names.map((name) => `${encodeURIComponent(name)}/`).join('')}`
const mostPassed = 4096

export class Storage {
  /** The keys whose confirmed state has changed since the copy was written. */
  readonly #dirty = new Set<string>()
  /** The timestamps that the confirmed state has had since then. The dirty keys bring a copy of any of them up to date. */
  readonly #passed = new Set<number>()
  #replaced = false
  #keepsCopy = true
  /** The stored form of each edit. */
  readonly #stored = new Map<Edit, Edit>()
  readonly #locks = new Map<string, (() => void) | undefined>()
  #closed = false

  constructor(
    readonly platform: Platform,
    readonly disk: Disk,
    readonly prefix: string,
    readonly pending: Pending,
  ) {}

  /** Reads the stored document, if it is still `wanted` by then, and the edits of closed tabs. It returns the local components. */
  async load(wanted: () => boolean): Promise<[string, Fields][]> {
    const { confirmed, tab, edits, changed } = this.pending
    const claims = [...new Set([tab, ...edits.map((edit) => edit.tab)])].map((name) => this.claim(name))
    const [[head, ...parts], [local]] = await Promise.all([this.disk.read(`${this.prefix}copy/`), this.disk.read(`${this.prefix}local`), ...claims])
    if (head && wanted()) {
      confirmed.components = new Map(parts.map(([, part]) => part as [string, Component]))
      Object.assign(confirmed, head[1])
      for (const key of [...confirmed.components.keys(), ...Object.keys(this.pending.placeholder)]) changed(key)
      this.pass()
    } else this.#replaced = confirmed.timestamp > 0
    await this.adopt()
    return (local?.[1] ?? []) as [string, Fields][]
  }

  /** Takes a lock until the storage is closed, and reports whether this call has got it. */
  async claim(name: string): Promise<boolean> {
    if (this.#locks.has(name)) return false
    const release = this.platform.lock ? await this.platform.lock(name) : () => {}
    if (this.#closed) release?.()
    else if (release) this.#locks.set(name, release)
    return !!release && !this.#closed
  }

  #release(name: string): void {
    this.#locks.get(name)?.()
    this.#locks.delete(name)
  }

  /** Takes over the edits of closed tabs. They may build on each other, so one tab takes them all. */
  async adopt(): Promise<void> {
    const read = async (start: string) => (await this.disk.read(`${this.prefix}edits/${start}`)).map(([, edit]) => edit as Edit)
    const tabs = new Set((await read('')).map(({ tab }) => tab).filter((tab) => !this.#locks.has(tab)))
    if (tabs.size === 0 || !(await this.claim(this.prefix))) return
    const left: Edit[][] = []
    try {
      for (const tab of tabs) if (await this.claim(tab)) left.push((await read(tab)).filter((edit) => edit.tab === tab).sort((a, b) => a.number - b.number))
    } finally {
      this.#release(this.prefix)
    }
    for (const edits of left) {
      try {
        this.pending.adopt(edits)
        for (const edit of edits) this.#stored.set(edit, { ...edit })
      } catch {
        this.#locks.get(edits[0]!.tab)?.() // for a tab with a newer build
      }
    }
  }

  /** Gives back the edits of other tabs. */
  disown(): void {
    for (const edit of this.pending.edits.filter(({ tab }) => tab !== this.pending.tab)) {
      this.pending.remove(edit)
      this.#stored.delete(edit)
      this.#release(edit.tab)
    }
  }

  touch(key: string): void {
    this.#dirty.add(key)
  }

  /** Notes the confirmed timestamp. After `replaced`, no earlier copy can be brought up to date. */
  pass(replaced = false): void {
    if ((this.#replaced ||= replaced) || this.#passed.size >= mostPassed) this.#passed.clear()
    else this.#passed.add(this.pending.confirmed.timestamp)
  }

  /** The document of a deleted room must not stay in the browser. */
  keepCopy(keeps: boolean): void {
    if (keeps !== this.#keepsCopy) this.pass(true)
    this.#keepsCopy = keeps
  }

  #keyOf(edit: Edit): string {
    return `${this.prefix}edits/${idOf(edit)}`
  }

  /** Writes the edits that have changed, and the local components if they are given. */
  async saveEdits(local?: Map<string, Fields>): Promise<void> {
    const writes: Writes = local ? [[`${this.prefix}local`, [...local]]] : []
    for (const edit of this.pending.edits) {
      const old = this.#stored.get(edit)
      if (old?.number === edit.number && old.sentAt === edit.sentAt && old.unreceipted === edit.unreceipted) continue
      if (old) writes.push([this.#keyOf(old)])
      writes.push([this.#keyOf(edit), edit])
      this.#stored.set(edit, { ...edit })
    }
    for (const [edit, old] of this.#stored) if (edit.split && this.#stored.delete(edit)) writes.push([this.#keyOf(old)])
    if (writes.length > 0) await this.disk.write(writes)
  }

  /** Writes the confirmed document, and with it deletes the edits that are no longer pending. */
  async saveCopy(): Promise<void> {
    const finished = () => [...this.#stored].filter(([edit]) => !this.pending.edits.includes(edit))
    if (this.#dirty.size === 0 && !this.#replaced && finished().length === 0) return
    await this.disk.update(`${this.prefix}copy/head`, (head) => {
      const writes = this.#copyWrites(head as Head | undefined)
      for (const [edit, old] of finished()) if (this.#stored.delete(edit)) writes.push([this.#keyOf(old)])
      return writes
    })
  }

  #copyWrites(head?: Head): Writes {
    const [{ components, timestamp, inexact }, copy] = [this.pending.confirmed, `${this.prefix}copy/`]
    if (!this.#keepsCopy) return [[copy]]
    if (head && head.timestamp > timestamp && !this.#replaced) return [] // another tab is ahead
    const continues = head?.inexact === inexact && this.#passed.has(head.timestamp)
    const writes: Writes = continues ? [] : [[copy]]
    for (const key of continues ? this.#dirty : components.keys()) writes.push([`${copy}parts/${JSON.stringify(key)}`, [key, components.get(key)]])
    writes.push([`${copy}head`, { timestamp, inexact }])
    this.#dirty.clear()
    this.#passed.clear()
    this.#replaced = false
    this.pass()
    return writes
  }

  close(): void {
    this.#closed = true
    for (const release of this.#locks.values()) release?.()
  }
}
