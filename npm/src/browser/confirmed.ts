// The room's document at one timestamp, exactly as the room has it: unmigrated, and without the page's pending edits.
import { applyEntry, deletion, equal, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'

export interface Component {
  /** Undefined for a tombstone. */
  data?: Fields
  /** For each field, the timestamp at which the page learned of its last write. */
  stamps: Record<string, number>
}

export class Confirmed {
  components = new Map<string, Component>()
  timestamp = 0
  /** Whether the document must be fetched again, because a server without Weft's protocol additions has supplied a part of it. */
  inexact = false

  constructor(
    readonly onChange: (key: string) => void,
    /** Called while a component that is being deleted can still be read. */
    readonly beforeDeletion?: (key: string) => void,
  ) {}

  get(key: string): Fields | undefined {
    return this.components.get(key)?.data
  }

  /** Applies a change. With `isState`, the patches describe the room, so an entry with `_exists` is all of its component. */
  apply(patches: Patch[], timestamp: number, isState = false): void {
    for (const [key, entry] of patches.flatMap((patch) => Object.entries(patch))) {
      if (entry._exists === false && this.get(key)) this.beforeDeletion?.(key)
      const whole = isState && '_exists' in entry
      const old: Component | undefined = whole ? { data: {}, stamps: {} } : this.components.get(key)
      const data = applyEntry(key, old?.data, entry)
      if (!data && entry._exists !== false) continue
      const stamps = data && old?.data ? { ...old.stamps } : {}
      for (const name in entry) stamps[name] = timestamp
      this.components.set(key, { data, stamps })
      this.onChange(key)
    }
    this.timestamp = Math.max(this.timestamp, timestamp)
  }

  /**
   * Replaces the whole document. A value that the page already had at `agreedUpTo` keeps its stamp, unless a patch in `rewritten` has
   * written it since.
   */
  replace(patches: Patch[], timestamp: number, agreedUpTo: number, rewritten: Patch[]): void {
    const before = this.components
    this.components = new Map()
    this.timestamp = 0
    this.apply(patches, timestamp, true)
    for (const [key, old] of before) {
      const { data, stamps = {} } = this.components.get(key) ?? {}
      const isUntouched = (name: string) =>
        equal(old.data?.[name], data?.[name]) && rewritten.every((patch) => patch[key]?.[name] === undefined)
      Object.assign(
        stamps,
        pick(old.stamps, (name, stamp) => name in stamps && stamp <= agreedUpTo && isUntouched(name)),
      )
      this.onChange(key)
    }
  }

  /** Returns the part of a component that was written after a timestamp. */
  writtenAfter(key: string, timestamp: number): Fields {
    const { data = deletion, stamps = {} } = this.components.get(key) ?? {}
    const isLater = (name: string) => (stamps[name] ?? 0) > timestamp
    return isLater('_exists') ? data : pick(data, isLater)
  }
}
