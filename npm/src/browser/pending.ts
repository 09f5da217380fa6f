// The edits that the room has not acknowledged, in order, and the document that they give on top of the confirmed state.
import { Confirmed } from './confirmed.js'
import { kindOf, usableValue } from './kinds.js'
import type { MergeRules } from './kinds.js'
import {
  applyEntry,
  componentNameOf,
  deltaOf,
  entityOf,
  equal,
  isEmpty,
  isSingleton,
  joinEntries,
  mapValues,
  omit,
  pick,
  sizeOf,
} from './patch.js'
import type { Fields, Patch } from './patch.js'
import { fieldChangesOf, rulesOf } from './rebase.js'
import type { Change, FieldChange } from './rebase.js'
import { migrate, migrateEntry, upgradeFor } from './schema.js'
import type { Schema } from './schema.js'
import type { Refusal } from './types.js'

export interface Edit extends Change {
  /**
   * The tab that made the edit, and the edit's sequence number in that tab. The room applies no number twice, so other users must not learn
   * a tab's id.
   */
  tab: string
  number: number
  /** The lowest number under which a part of it has been stored or sent. */
  firstNumber?: number
  /** Names a piece of an edit that was too long, or the initial state. The room treats each piece as a separate tab. */
  piece?: string
  /** Whether other edits have taken its place: its pieces, or one that it has joined. */
  replaced?: boolean
  /** Whether no later change may join it, because another tab may send it as it is. */
  sealed?: boolean
  /** The computer's time at the edit's last change, which orders the edits of different tabs. */
  time: number
  /** The store's initial state, if the edit was made on top of it. A sender without the store needs it for an empty room. */
  initialState?: Patch
  /** Whether the patch is the Woven Canvas editor's. */
  fromEditor?: boolean
  /** The `_version` of its values, by the name of the component. */
  versions: Record<string, string | null>
  /** The confirmed timestamp when the edit was made, and when it was first sent. */
  madeAt: number
  sentAt?: number
  /** Whether another tab may have sent it without telling this one. */
  shared?: boolean
  /** How often other people's changes have been merged into it. */
  merges?: number
  /** Whether the room may have applied it, or a part of it, without a receipt that covers it. */
  unreceipted?: boolean
}

export const editIdOf = ({ tab, piece = '', number }: Edit): string => `${tab}${piece}.${number}`

export const firstNumberOf = ({ number, firstNumber = number }: Edit): number => firstNumber

/** Reports whether the room may have an edit. Only an ack can tell. */
export const isInDoubt = ({ sentAt, shared = false }: Edit): boolean => sentAt !== undefined || shared

/** An edit of this size takes no further components. So storing it stays cheap, and little is lost if it exceeds a limit of the room. */
const maxEditBytes = 32_000

const isFull = (edit: Edit, patch: Patch) =>
  Object.keys(patch).some((key) => !edit.patch[key]) && sizeOf(edit.patch) + sizeOf(patch) > maxEditBytes

/** Reports whether an edit goes on from another's values. It may not if an edit of another tab has been between them. */
function buildsOn(edit: Edit, earlier: Edit): boolean {
  const goesOn = ({ key, field, base }: FieldChange) => earlier.patch[key]?.[field] === undefined || equal(earlier.patch[key][field], base)
  return Object.keys(edit.patch).every((key) => fieldChangesOf(edit, key).every(goesOn))
}

const hasRemovedWords = (edit: Edit, key: string) =>
  fieldChangesOf(edit, key).some(({ rule, base, mine }) => mine !== undefined && kindOf(rule).hasRemoved?.(base, mine))

/** Returns the base of a component's entry in an edit that a later change has joined. */
function joinBases(first: Change, second: Change, key: string): Fields | undefined {
  const [firstEntry, firstBase, secondBase] = [first.patch[key], first.bases?.[key], second.bases?.[key]]
  if (!firstEntry) return secondBase
  if ('_exists' in firstEntry && !firstBase?._exists) return firstBase
  // An update may still have the base of a field that has been dropped from it.
  const base = { ...secondBase, ...pick(firstBase ?? {}, (name) => '_exists' in firstEntry || name in firstEntry) }
  const isNewComponent = second.patch[key]!._exists && secondBase?._exists !== false
  return isNewComponent ? omit(base, '_exists') : base
}

/** Makes an edit the same as itself followed by a later change. */
function join(edit: Edit, later: Change & Pick<Edit, 'versions'>): void {
  const bases = { ...edit.bases }
  for (const key in later.patch) {
    const base = joinBases(edit, later, key)
    if (base) bases[key] = base
    else delete bases[key]
  }
  edit.undone = [...(edit.undone ?? []).filter((key) => !(key in later.patch)), ...(later.undone ?? [])]
  if (later.emptied?.length) edit.emptied = [...new Set([...(edit.emptied ?? []), ...later.emptied])]
  if (edit.claims?.length) {
    const isAdded = (key: string) => later.patch[key]!._exists && !(key in edit.patch)
    const added = Object.keys(later.patch).filter(isAdded)
    const created = new Set(added.length > 0 ? edit.claims.map(entityOf) : [])
    edit.claims = [...edit.claims, ...added.filter((key) => created.has(entityOf(key)))]
  }
  if (later.claims?.length) {
    const touched = new Set(Object.keys(edit.patch).map(entityOf)) // the user replaces these
    edit.claims = [...(edit.claims ?? []), ...later.claims.filter((key) => !touched.has(entityOf(key)))]
  }
  if (later.hasUndo) edit.hasUndo = true
  if (later.blind?.length) edit.blind = [...new Set([...(edit.blind ?? []), ...later.blind])]
  const deleted = pick(
    edit.patch,
    (key, entry) => later.patch[key]?._exists === false && !('_exists' in entry) && !later.undone?.includes(key),
  )
  if (!isEmpty(deleted) || later.discarded) edit.discarded = { ...edit.discarded, ...deleted, ...later.discarded }
  edit.bases = bases
  edit.patch = { ...edit.patch, ...mapValues(later.patch, (entry, key) => joinEntries(edit.patch[key], entry)) }
  edit.merge = { ...edit.merge, ...later.merge }
  edit.versions = { ...edit.versions, ...later.versions }
}

export class Pending {
  edits: Edit[] = []
  /** The store's initial state, which stands in for the document until that has arrived from the room. */
  placeholder: Patch = {}
  /** The state that an empty room gets. After a store connects again, `placeholder` has more than this, possibly another user's work. */
  initialState: Patch = {}
  /** The text in which the user has typed last, and the `performance.now` of that. */
  lastTyped?: { key: string; at: number }
  #lastNumber = 0

  constructor(
    readonly tab: string,
    readonly confirmed: Confirmed,
    readonly schema: Schema,
    readonly onChange: (key: string) => void,
    readonly fromEditor = false,
    /** The application's rules. A sender without the store has only those of each edit. */
    readonly merge?: MergeRules,
  ) {}

  /** Returns a copy that no longer follows the room, and whose further edits are those of another tab. */
  fork(tab: string): Pending {
    const confirmed = Object.assign(new Confirmed(() => {}), {
      components: new Map(this.confirmed.components),
      timestamp: this.confirmed.timestamp,
    })
    const { placeholder, initialState } = this
    const edits = this.edits.map((edit) => ({ ...edit, patch: { ...edit.patch } }))
    return Object.assign(new Pending(tab, confirmed, this.schema, this.onChange, this.fromEditor, this.merge), {
      edits,
      placeholder,
      initialState,
    })
  }

  /** Returns a component with the pending edits, up to `end` if that is given. It throws if the component cannot be migrated. */
  view(key: string, end?: Edit): Fields | undefined {
    const stored = this.confirmed.timestamp ? this.confirmed.get(key) : this.placeholder[key]
    const def = this.schema(key)?.def
    return this.#withEdits(key, stored && def ? migrate(def, stored) : stored, end)
  }

  /** Returns a component as the room will have it when it gets to an edit. */
  unmigratedView(key: string, end: Edit): Fields | undefined {
    return this.#withEdits(key, this.confirmed.get(key), end)
  }

  #withEdits(key: string, data: Fields | undefined, end?: Edit): Fields | undefined {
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

  /**
   * Adds the changes of a frame, and returns their edit. They join the last edit if that is unsent, under a new number: another tab may
   * have sent its stored form. An undo or a redo has `undone`.
   */
  add(patch: Patch, intent: Pick<Change, 'undone' | 'hasUndo' | 'emptied' | 'claims'> = {}): Edit {
    const { undone } = intent
    const sealed = undone ? this.sealedEdits : []
    const blind = Object.keys(patch).filter((key) => sealed.some((edit) => hasRemovedWords(edit, key)))
    const change = { ...intent, patch, bases: {} as Patch, merge: this.#rulesFor(patch), versions: {} as Edit['versions'], blind }
    for (const [key, entry] of Object.entries(patch)) {
      const base = this.#baseOf(key, entry, undone !== undefined)
      if (base) change.bases[key] = base
      change.versions[componentNameOf(key)] = this.schema(key)?.def.currentVersion ?? null
    }
    let edit = this.edits.at(-1)
    // The clock may have been set back, and only the time orders the edits of different tabs.
    const time = Math.max(Date.now(), (edit?.time ?? 0) + (edit?.tab === this.tab ? 0 : 1))
    const number = ++this.#lastNumber
    if (edit?.tab !== this.tab || edit.piece || edit.sentAt !== undefined || edit.sealed || isFull(edit, patch)) {
      edit = { tab: this.tab, number, time, patch: {}, fromEditor: this.fromEditor, versions: {}, madeAt: this.confirmed.timestamp }
      this.edits.push(edit)
    }
    if (this.#showsInitialState && !this.edits.some(({ initialState }) => initialState)) edit.initialState = this.initialState
    Object.assign(edit, { firstNumber: firstNumberOf(edit), number, time })
    join(edit, change)
    Object.keys(patch).forEach(this.onChange)
    return edit
  }

  /** Records that a part of an edit has lost a conflict. Words that it has removed in vain are back, so no later edit may restore them. */
  onLost({ key, field = '', values }: Refusal, edit: Edit, base: Fields): void {
    const rule = rulesOf(edit, key)[field]
    if (!rule || !(field in values) || !kindOf(rule).hasRemoved?.(usableValue(rule, base[field]), values[field])) return
    for (const later of this.edits.slice(this.edits.indexOf(edit) + 1))
      if (key in later.patch) later.blind = [...new Set([...(later.blind ?? []), key])]
  }

  /** Joins the edits that the room surely lacks, as far as they are neighbors from one tab. */
  joinUnsent(): void {
    const edits: Edit[] = []
    for (const edit of this.edits) {
      const last = edits.at(-1)
      const canJoin = last?.tab === edit.tab && !last.sealed && [last, edit].every((part) => !part.piece && !isInDoubt(part))
      if (!canJoin || !buildsOn(edit, last) || isFull(last, edit.patch)) {
        edits.push(edit)
        continue
      }
      const { number, time, sealed, initialState = last.initialState } = edit
      const joined = { ...last, firstNumber: firstNumberOf(last), number, time, sealed, initialState, merges: last.merges ?? edit.merges }
      join(joined, edit)
      last.replaced = edit.replaced = true
      edits[edits.length - 1] = joined
    }
    this.edits = edits
  }

  /** A deletion has all rules, since the words in any component of its entity hold it up. */
  #rulesFor(patch: Patch): MergeRules {
    if (Object.values(patch).some(({ _exists }) => _exists === false)) return { ...this.merge }
    const names = new Set(Object.keys(patch).map(componentNameOf))
    return pick(this.merge ?? {}, (name) => names.has(name))
  }

  get #showsInitialState(): boolean {
    return !this.confirmed.timestamp && !isEmpty(this.placeholder) && !isEmpty(this.initialState)
  }

  /** Puts an initial state before all edits, if the room has never had a change. Like an undo, it leaves the components alone that exist. */
  seedEmptyRoom(patch: Patch, merge = this.#rulesFor(patch)): void {
    if (this.confirmed.timestamp || isEmpty(patch)) return
    const bases = mapValues(patch, (entry) => ({ ...entry, _exists: false }))
    this.edits.unshift({ tab: this.tab, piece: '-initial', number: 1, time: 0, patch: { ...patch }, bases, merge, versions: {}, madeAt: 0 })
  }

  #baseOf(key: string, entry: Fields, isUndo: boolean): Fields | undefined {
    if (entry._exists && isUndo) return { ...entry, _exists: false }
    const before = this.tryView(key)
    const rules = rulesOf(this, key)
    if (!before && ('_exists' in entry || isEmpty(rules))) return undefined
    const whole = { ...this.schema(key)?.def.default(), ...before, _exists: true }
    if (entry._exists === false) return whole
    return pick(whole, (name) => name in entry && (name in rules || (before && !entry._exists)))
  }

  /** The edits that no later change joins. */
  get sealedEdits(): Edit[] {
    return this.edits.slice(0, this.edits.map(({ sealed }) => sealed).lastIndexOf(true) + 1)
  }

  /** Makes later changes start a new edit, because another tab or sender may now send the existing ones. */
  seal(): void {
    for (const edit of this.edits) edit.shared = true
    const last = this.edits.filter(({ tab }) => tab === this.tab).at(-1)
    if (last) last.sealed = true
  }

  /** Takes the edits of another tab, and sorts them among the unsent edits. It throws if they are from a newer build. */
  adopt(edits: Edit[]): void {
    for (const edit of edits) {
      const { patch, bases, versions } = edit
      const originalVersions = { ...versions }
      for (const [key, entry] of Object.entries(patch)) {
        const def = this.schema(key)?.def
        if (!def) continue
        versions[def.name] = def.currentVersion
        const version = def.name in originalVersions ? originalVersions[def.name] : def.currentVersion
        const stored = this.confirmed.get(key)
        patch[key] = migrateEntry(def, entry, version, stored)
        const base = version !== def.currentVersion && bases?.[key]
        if (base) {
          const whole = migrate(def, { ...(stored ?? def.default()), ...base, _exists: true, _version: version })
          bases[key] = '_exists' in base ? { ...whole, _exists: base._exists } : pick(whole, (name) => name in patch[key]!)
        }
        this.onChange(key)
      }
      if (this.merge && bases) edit.merge = this.#rulesFor(patch)
      edit.shared = true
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
    const claimsIn = (ids: Set<string>) => edit.claims?.filter((key) => ids.has(entityOf(key)))
    const pieces = patches.map((patch, i) => ({
      ...edit,
      patch,
      claims: claimsIn(new Set(Object.keys(patch).map(entityOf))),
      piece: `${edit.piece ?? ''}-${i.toString(36)}`,
      sentAt: undefined,
    }))
    this.edits.splice(this.edits.indexOf(edit), 1, ...pieces)
    edit.replaced = true
  }

  remove(edit: Edit): void {
    const previous = this.edits[this.edits.indexOf(edit) - 1]
    if (edit.sealed && previous?.tab === edit.tab) previous.sealed = true
    this.edits = this.edits.filter((other) => other !== edit)
    Object.keys(edit.patch).forEach(this.onChange)
  }

  /**
   * Prepares to resend an edit that may have been applied, to a room that cannot detect duplicates. It drops the fields that were written
   * in the room since the edit was sent, unless the room's value comes from one of the page's own `earlier` patches. A field with a rule
   * stays, since it overwrites nothing.
   */
  dropOverwrittenFields(edit: Edit, earlier: Patch[]): void {
    const laterFields = mapValues(edit.patch, (_, key) => {
      const written = this.confirmed.writtenAfter(key, edit.sentAt!)
      return pick(written, (name, value) => !earlier.some((patch) => equal(patch[key]?.[name], value)))
    })
    const isKept = (key: string) => edit.patch[key]!._exists === false && this.confirmed.get(key) && !isEmpty(laterFields[key]!)
    const keptEntities = new Set(Object.keys(edit.patch).filter(isKept).map(entityOf))
    const kept: Patch = {}
    for (const [key, entry] of Object.entries(edit.patch)) {
      const later = laterFields[key]!
      const isOutdated = entry._exists === false ? keptEntities.has(entityOf(key)) || !isEmpty(later) : entry._exists && !isEmpty(later)
      const rest = isOutdated ? {} : pick(entry, (name) => !(name in later) || name in rulesOf(edit, key))
      if (!isEmpty(rest)) kept[key] = rest
      this.onChange(key)
    }
    edit.patch = kept
  }

  /** Returns an entry of an edit as the room needs it now, or nothing if the room needs none. It throws like `view`. */
  encode(edit: Edit, key: string): Fields | undefined {
    const entry = edit.patch[key]!
    const def = this.schema(key)?.def
    const stored = this.confirmed.get(key)
    const before = this.view(key, edit)
    if (entry._exists === false && !before && !this.confirmed.components.has(key)) return undefined
    if ('_exists' in entry) return entry
    if (def && isSingleton(key) && !stored) return { ...def.default(), ...before, ...entry }
    const upgrade = def && stored && before ? upgradeFor(def, stored, before, entry) : {}
    const update = { ...upgrade, ...entry }
    for (const { field, rule, base, mine } of isEmpty(upgrade) ? fieldChangesOf(edit, key) : [])
      if (kindOf(rule).isDelta && Array.isArray(before?.[field])) update[field] = deltaOf(base as unknown[], mine as unknown[])
    return update
  }
}
