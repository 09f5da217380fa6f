// The edits that the room has not acknowledged, in order, and the document that they give on top of the confirmed state.
import type { Confirmed } from './confirmed.js'
import { applyEntry, deletion, deltaOf, equal, isEmpty, isSingleton, joinEntries, componentNameOf, pick, sizeOf } from './patch.js'
import type { Fields, Patch } from './patch.js'
import { migrate, migrateEntry, upgradeFor } from './schema.js'
import type { Schema } from './schema.js'

export interface Edit {
  /**
   * The tab that made the edit, and the edit's sequence number in that tab. The room applies no number twice, so other users must not learn
   * a tab's id.
   */
  tab: string
  number: number
  /** Names a piece of an edit that was too long, or the initial state. The room treats each piece as a separate tab. */
  piece?: string
  /** Whether such pieces have taken this edit's place. */
  split?: boolean
  /** The computer's time at the edit's last change, which orders the edits of different tabs. */
  time: number
  /** It has whole lists, so that it fits any later state of the room. */
  patch: Patch
  /**
   * The values that the patch has replaced. A deleted component is here as a whole, with `_exists`. A component that an undo has
   * brought back is here as a deletion, and any other new component is missing. Release 0.6 stored no bases.
   */
  bases?: Patch
  /** The store's initial state, if the edit was made on top of it. A sender without the store needs it for an empty room. */
  initialState?: Patch
  /** Whether the patch is the Woven Canvas editor's. */
  fromEditor?: boolean
  /**
   * By key, the words that have lost a conflict, or an empty string for a deletion. The user is notified only at the ack, since the room
   * may have them already.
   */
  lost?: Record<string, string>
  /** By key, a text as it was last sent, if a merge has changed it in the patch since. */
  sentTexts?: Record<string, { base: string; mine: string }>
  /** The `_version` of its values, by the name of the component. */
  versions: Record<string, string | null>
  /** The confirmed timestamp when the edit was made, and when it was first sent. */
  madeAt: number
  sentAt?: number
  /** Whether it was ever sent to a server that keeps no receipts. */
  unreceipted?: boolean
}

export const editIdOf = ({ tab, piece = '', number }: Edit): string => `${tab}${piece}.${number}`

/** An edit of this size takes no further components. So storing it stays cheap, and little is lost if it exceeds a limit of the room. */
const maxEditBytes = 32_000

export class Pending {
  edits: Edit[] = []
  /** The store's initial state, which stands in for the document until that has arrived from the room. */
  placeholder: Patch = {}
  /** The state that an empty room gets. After a store connects again, `placeholder` has more than this, possibly another user's work. */
  initialState: Patch = {}
  #lastNumber = 0
  /** The edits up to this number take no further changes. */
  #sealedUpTo = 0

  constructor(
    public tab: string,
    readonly confirmed: Confirmed,
    readonly schema: Schema,
    readonly onChange: (key: string) => void,
    readonly fromEditor = false,
  ) {}

  /** Returns a component with the pending edits, up to `end` if that is given. It throws if the component cannot be migrated. */
  view(key: string, end?: Edit): Fields | undefined {
    const stored = this.confirmed.timestamp ? this.confirmed.get(key) : this.placeholder[key]
    const def = this.schema(key)?.def
    let data = stored && def ? migrate(def, stored) : stored
    for (const edit of this.edits) {
      if (edit === end) break
      if (edit.patch[key]) data = applyEntry(key, data, edit.patch[key])
    }
    return data
  }

  /** Like `view`, but returns null for a component that cannot be migrated. */
  tryView(key: string, end?: Edit): Fields | undefined | null {
    try {
      return this.view(key, end)
    } catch {
      return null
    }
  }

  /** Adds the changes of a frame. They join the last edit if that is unsent, under a new number: another tab may have sent its stored form. */
  add(patch: Patch, isUndo = false): void {
    let edit = this.edits.at(-1)
    // The clock may have been set back, and only the time orders the edits of different tabs.
    const time = Math.max(Date.now(), (edit?.time ?? 0) + (edit?.tab === this.tab ? 0 : 1))
    if (edit?.tab !== this.tab || edit.piece || edit.sentAt !== undefined || edit.number <= this.#sealedUpTo || this.#isFull(edit, patch)) {
      this.edits.push(
        (edit = { tab: this.tab, number: 0, time, patch: {}, fromEditor: this.fromEditor, versions: {}, madeAt: this.confirmed.timestamp }),
      )
    }
    if (this.#showsInitialState && !this.edits.some(({ initialState }) => initialState)) edit.initialState = this.initialState
    edit.number = ++this.#lastNumber
    edit.time = time
    for (const [key, entry] of Object.entries(patch)) {
      this.#recordBase(edit, key, entry, isUndo)
      edit.patch[key] = joinEntries(edit.patch[key], entry)
      edit.versions[componentNameOf(key)] = this.schema(key)?.def.currentVersion ?? null
      this.onChange(key)
    }
  }

  get #showsInitialState(): boolean {
    return !this.confirmed.timestamp && !isEmpty(this.placeholder) && !isEmpty(this.initialState)
  }

  /** Puts an initial state before all edits, if the room has never had a change. */
  seedEmptyRoom(patch: Patch): void {
    if (this.confirmed.timestamp || isEmpty(patch)) return
    this.edits.unshift({ tab: this.tab, piece: '-initial', number: 1, time: 0, patch, versions: {}, madeAt: 0 })
  }

  #recordBase(edit: Edit, key: string, entry: Fields, isUndo: boolean): void {
    const bases = (edit.bases ??= {})
    if (entry._exists) {
      if (!isUndo) delete bases[key]
      else if (!edit.patch[key]) bases[key] = deletion
      return
    }
    const before = this.tryView(key)
    if (!before || '_exists' in (edit.patch[key] ?? {})) return
    const whole = { ...this.schema(key)?.def.default(), ...before, _exists: true }
    bases[key] = { ...(entry._exists === false ? whole : pick(whole, (name) => name in entry)), ...bases[key] }
  }

  /** Makes later changes start a new edit, because another tab or sender may now send the existing ones. */
  seal(): void {
    this.#sealedUpTo = this.#lastNumber
  }

  /** Reports whether another tab may send an edit without telling this one. */
  isSealed(edit: Edit): boolean {
    return edit.tab === this.tab && edit.number <= this.#sealedUpTo
  }

  /** Reports whether the room may have an edit. */
  mayBeSent(edit: Edit): boolean {
    return edit.sentAt !== undefined || this.isSealed(edit)
  }

  #isFull(edit: Edit, patch: Patch): boolean {
    return Object.keys(patch).some((key) => !edit.patch[key]) && sizeOf(edit.patch) + sizeOf(patch) > maxEditBytes
  }

  /** Takes the edits of another tab, and sorts them among the unsent edits. It throws if they are from a newer build. */
  adopt(edits: Edit[]): void {
    for (const { patch, bases, versions } of edits) {
      const originalVersions = { ...versions }
      for (const [key, entry] of Object.entries(patch)) {
        const def = this.schema(key)?.def
        if (!def) continue
        versions[def.name] = def.currentVersion
        const version = def.name in originalVersions ? originalVersions[def.name] : def.currentVersion
        patch[key] = migrateEntry(def, entry, version, this.confirmed.get(key))
        if (version !== def.currentVersion) delete bases?.[key]
        this.onChange(key)
      }
    }
    let at = this.edits.map(({ sentAt }) => sentAt !== undefined).lastIndexOf(true) + 1
    for (const edit of edits) {
      const precedes = ({ tab, time }: Edit) => time < edit.time || (time === edit.time && tab !== this.tab)
      while (this.edits[at] && precedes(this.edits[at]!)) at++
      this.edits.splice(at++, 0, edit)
    }
  }

  /** Replaces an edit that the room has not applied by its pieces. */
  split(edit: Edit, patches: Patch[]): void {
    const pieces = patches.map((patch, i) => ({
      ...edit,
      patch,
      lost: i === 0 ? edit.lost : undefined,
      piece: `${edit.piece ?? ''}-${i.toString(36)}`,
      sentAt: undefined,
    }))
    this.edits.splice(this.edits.indexOf(edit), 1, ...pieces)
    edit.split = true
  }

  remove(edit: Edit): void {
    this.edits = this.edits.filter((other) => other !== edit)
    Object.keys(edit.patch).forEach(this.onChange)
  }

  /**
   * Prepares to resend an edit that may have been applied, to a room that cannot detect duplicates. It drops the fields that were written
   * in the room since the edit was sent, unless the room's value comes from one of the page's own `earlier` patches.
   */
  dropOverwrittenFields(edit: Edit, earlier: Patch[]): void {
    const kept: Patch = {}
    for (const [key, entry] of Object.entries(edit.patch)) {
      const written = this.confirmed.writtenAfter(key, edit.sentAt!)
      const later = pick(written, (name, value) => !earlier.some((patch) => equal(patch[key]?.[name], value)))
      const rest = '_exists' in entry && !isEmpty(later) ? {} : pick(entry, (name) => !(name in later))
      if (!isEmpty(rest)) kept[key] = rest
      this.onChange(key)
    }
    edit.patch = kept
  }

  /** Returns an entry of an edit as the room needs it now, or nothing if the room needs none. It throws like `view`. */
  encode(edit: Edit, key: string, withDeltas: boolean): Fields | undefined {
    const entry = edit.patch[key]!
    const info = this.schema(key)
    const stored = this.confirmed.get(key)
    const base = this.view(key, edit)
    if (entry._exists === false && !base && !this.confirmed.components.has(key)) return undefined
    if ('_exists' in entry || !info) return entry
    if (isSingleton(key) && !stored) return { ...info.def.default(), ...base, ...entry }
    const upgrade = stored && base ? upgradeFor(info.def, stored, base, entry) : {}
    const update = { ...upgrade, ...entry }
    if (withDeltas && isEmpty(upgrade))
      for (const name of info.buffers) if (name in entry) update[name] = deltaOf(base?.[name], entry[name])
    return update
  }
}
