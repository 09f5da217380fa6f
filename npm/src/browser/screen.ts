// The user changes what the screen shows, which lags behind the room by up to a frame, and an undo restores what it once showed. This
// follows the fields that have a rule, so that neither overwrites other people's changes.
import type { StoreInternals } from './internals.js'
import { kindOf, usableValue } from './kinds.js'
import { changedFields, entityOf, equal, expandDeltas, isEmpty, isSingleton, mapValues, omit, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Pending } from './pending.js'
import { fieldChangesOf, rebase, rebaseEntry, rulesOf } from './rebase.js'
import type { Change } from './rebase.js'
import type { Refusal } from './types.js'

/** Begins the name under which a step's entry keeps a conflict until the step is applied. The store joins steps, and keeps only fields. */
const conflictMark = 'weft:conflict:'

const isConflictMark = (name: string) => name.startsWith(conflictMark)

export class Screen {
  /** By key, the values on which the user's next change builds. */
  readonly #known = new Map<string, Fields>()
  /** By key, what must be done to the history once it has the user's latest changes. */
  readonly #due = new Map<string, (() => void)[]>()

  constructor(
    readonly world: StoreInternals,
    readonly owner: { readonly pending: Pending },
  ) {}

  get pending(): Pending {
    return this.owner.pending
  }

  /** Records a component that the user is about to see. Other people's changes to it are merged into the undo history. */
  beforeShow(key: string, data: Fields | undefined): void {
    const rules = rulesOf(this.pending, key)
    if (isEmpty(rules)) return
    for (const fit of this.#due.get(key) ?? []) fit()
    this.#due.delete(key)
    if (!data && !isSingleton(key)) {
      // If it comes back with other people's changes, the steps that have it must get those.
      if (!this.world.steps().some((patch) => key in patch)) this.#known.delete(key)
      return
    }
    const known = this.#known.get(key)
    const shown = mapValues(rules, (_, field) => data?.[field])
    this.#known.set(key, shown)
    if (!known || equal(known, shown)) return
    this.#rebaseSteps(key, known, shown)
    // The store drops the open step if it ends with the values that its undo would restore.
    const open = this.world.stepEntry(key) ?? {}
    for (const field in shown) if (field in open) open[field] = shown[field]
  }

  #rebaseSteps(key: string, from: Fields, to: Fields): void {
    for (const patch of this.world.steps()) {
      if (!patch[key] || patch[key]._exists) continue
      const isDeletion = patch[key]._exists === false && this.world.isRedo(patch)
      const conflicts = rebaseEntry({ patch, bases: { [key]: from }, merge: this.pending.merge }, key, to, !isDeletion)
      for (const conflict of conflicts) patch[key] = { [conflictMark + conflict.field]: conflict, ...patch[key] }
    }
  }

  /** Records that the values under a change of the user have moved. An element that someone else has added too is not the user's to undo. */
  onMerged(key: string, from: Fields = {}, to: Fields = {}): void {
    const rules = rulesOf(this.pending, key)
    const moved = pick(from, (name, value) => rules[name] && kindOf(rules[name]).isIdempotent && name in to && !equal(value, to[name]))
    const found = pick(to, (name) => name in moved)
    if (!isEmpty(moved)) this.#beforeNextShow(key, () => this.#rebaseSteps(key, moved, found))
  }

  #beforeNextShow(key: string, fit: () => void): void {
    this.#due.set(key, [...(this.#due.get(key) ?? []), fit])
  }

  /** Takes an entity out of the history. */
  forget(id: string): void {
    this.world.endStep()
    for (const patch of this.world.steps()) for (const key of Object.keys(patch)) if (entityOf(key) === id) delete patch[key]
  }

  /** Lets an undo bring a component back as the room had it last. Call it before the deletion reaches the confirmed state. */
  beforeDeletion(key: string): void {
    const { pending } = this
    const steps = this.world.steps().filter((patch) => patch[key]?._exists)
    const own = pending.edits.find(({ patch }) => patch[key]?._exists === false)
    const last = steps.length > 0 && pending.tryView(key, own)
    if (!last) return
    for (const patch of steps) {
      const entry = omit(patch[key]!, '_exists', '_version')
      const base = own?.bases?.[key] ?? entry
      const change: Change = { patch: { [key]: changedFields(base, entry) }, bases: { [key]: base }, merge: pending.merge }
      rebaseEntry(change, key, last)
      patch[key] = { ...patch[key], ...pick(last, (name) => name in entry), ...change.patch[key] }
    }
  }

  /** Fits the history to a change that has lost a conflict. `base` is what it had built on, and `found` is what the room had instead. */
  onConflict({ key, field = '', values }: Refusal, change: Change, base: Fields, found: Fields): void {
    if (values._exists !== false) this.#forgetRemoval(key, field, base[field], values[field])
    else if (change.undone?.includes(key)) this.#onKept(key, base, found, change.patch[key])
  }

  /** The words that the user has removed in vain are back, so no undo may add them again. */
  #forgetRemoval(key: string, field: string, base: unknown, mine: unknown): void {
    const rule = rulesOf(this.pending, key)[field]
    const hasRemoved = (old: unknown) => rule && old !== undefined && kindOf(rule).hasRemoved?.(usableValue(rule, old), mine)
    if (!hasRemoved(base)) return
    for (const patch of this.world.steps())
      if (patch[key] && !patch[key]._exists && hasRemoved(patch[key][field])) patch[key] = omit(patch[key], field)
  }

  /** Lets a redo bring the user's words back after an undo could not delete their component. `left` is the entry that takes them out. */
  #onKept(key: string, base: Fields, found: Fields, left: Fields = {}): void {
    const rules = rulesOf(this.pending, key)
    for (const patch of this.world.steps()) {
      const entry = patch[key]
      if (!entry || entry._exists === false) continue
      if (entry._exists) {
        for (const other of Object.keys(patch)) if (entityOf(other) === entityOf(key) && patch[other]!._exists) delete patch[other]
        patch[key] = pick(entry, (name) => name in left)
      }
      rebaseEntry({ patch, bases: { [key]: base }, merge: this.pending.merge }, key, found)
    }
    this.#known.set(
      key,
      mapValues(rules, (_, field) => left[field] ?? found[field]),
    )
  }

  /** A refused difference must not be undone as well. */
  onRefused({ key, values }: Refusal): void {
    const relative = Object.keys(pick(rulesOf(this.pending, key), (field, rule) => field in values && kindOf(rule).isRelative))
    if (relative.length === 0) return
    for (const patch of this.world.steps()) if (patch[key] && !('_exists' in patch[key])) patch[key] = omit(patch[key], ...relative)
  }

  /** Returns a change of the world with whole lists. The world's own may be rounded, which is no change by the user. */
  withWholeLists(key: string, entry: Fields): Fields {
    const lists = pick(this.#known.get(key) ?? {}, (_, value) => Array.isArray(value)) as Record<string, number[]>
    return mapValues(expandDeltas({ ...this.world.state[key], ...lists }, entry), (value, field) => {
      const known = lists[field]
      return known && Array.isArray(value) ? value.map((cell: unknown, i) => (cell === Math.fround(known[i]!) ? known[i] : cell)) : value
    })
  }

  /** Takes the conflicts out of the patch of an undo or a redo. */
  takeConflicts(patch: Patch): Refusal[] {
    return Object.entries(patch).flatMap(([key, entry]) => {
      patch[key] = pick(entry, (name) => !isConflictMark(name))
      if (isEmpty(patch[key])) delete patch[key]
      return Object.values(pick(entry, isConflictMark)) as Refusal[]
    })
  }

  /** Returns the keys whose creation the patch of an undo or a redo takes back. */
  undoneIn(patch: Patch): string[] {
    return Object.keys(patch).filter((key) => patch[key]!._exists === false && !this.world.hasDeleted(key))
  }

  /** Merges the room's changes that the screen does not show yet into the user's, in place. It returns the parts that have lost. */
  merge(patch: Patch, isUndo: boolean, created: Set<string>): Refusal[] {
    const { pending } = this
    const bases: Patch = {}
    const change: Change = { patch, bases, merge: pending.merge, hasUndo: isUndo, undone: isUndo ? this.undoneIn(patch) : [] }
    for (const [key, entry] of Object.entries(patch)) {
      const known = this.#known.get(key)
      if (isUndo && entry._exists) bases[key] = { ...entry, _exists: false }
      else if (known) bases[key] = known
      const fields = fieldChangesOf(change, key)
      if (!isUndo && fields.some(({ rule }) => kindOf(rule).isTyped)) pending.lastTyped = { key, at: performance.now() }
      if (!isUndo || !entry._exists) this.#follow(key, entry)
    }
    const merged = { ...change, bases: { ...bases } }
    const refusals = rebase(merged, (key) => (created.has(entityOf(key)) ? null : pending.tryView(key)))
    for (const key in bases) this.onMerged(key, bases[key], merged.bases[key])
    for (const refusal of refusals.filter(({ rule }) => rule === 'conflict')) {
      const { key, field = '', values } = refusal
      this.onConflict(refusal, change, bases[key] ?? {}, pending.tryView(key) ?? {})
      // The history has yet to record this very change.
      if (values._exists !== false) this.#beforeNextShow(key, () => this.#forgetRemoval(key, field, bases[key]?.[field], values[field]))
    }
    return refusals
  }

  #follow(key: string, entry: Fields): void {
    const rules = rulesOf(this.pending, key)
    const known = this.#known.get(key)
    if (entry._exists !== false && !isEmpty(rules) && (known || entry._exists))
      this.#known.set(
        key,
        mapValues(rules, (_, field) => entry[field] ?? known?.[field]),
      )
  }
}
