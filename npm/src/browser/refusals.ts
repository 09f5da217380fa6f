// Hands back to the user what the room has not taken of an edit.
import { kindOf } from './kinds.js'
import { equal, omit, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Edit, Pending } from './pending.js'
import {
  dropField,
  fieldChangesOf,
  isConditional,
  isCreation,
  keysByEntity,
  refusalOf,
  setBase,
  turnIntoUpdates,
  typedWords,
  valueIn,
} from './rebase.js'
import type { FieldChange } from './rebase.js'
import type { Refusal } from './types.js'

/** A refusal as the room reports it. */
export type Reason = Omit<Refusal, 'values'>

type EditedField = FieldChange & { edit: Edit }

/** Returns the conditional updates of the pending edits, in order. */
function updatesIn(pending: Pending, keys: (edit: Edit) => string[]): EditedField[] {
  return pending.edits.flatMap((edit) =>
    keys(edit)
      .filter((key) => edit.patch[key] && !('_exists' in edit.patch[key]))
      .flatMap((key) => fieldChangesOf(edit, key).map((change) => ({ ...change, edit })))
      .filter(isConditional),
  )
}

function drop(pending: Pending, changes: EditedField[]): void {
  for (const change of changes) {
    dropField(change.edit, change)
    pending.onChange(change.key)
  }
}

/** A guarded value that a rule or a filter has rewritten is still the user's own, so the next change of it is no conflict. */
export function followRewrites(pending: Pending, edit: Edit, applied: Patch[]): void {
  for (const { edit: next, key, field, rule, base } of updatesIn(pending, () => applied.flatMap(Object.keys))) {
    const entry = applied.find((patch) => field in (patch[key] ?? {}))?.[key]
    if (entry && kindOf(rule).isGuarded && equal(base, edit.patch[key]?.[field])) setBase(next, key, { [field]: entry[field] })
  }
}

/** Takes the later keystrokes in a refused text out of the pending edits, and returns the change with them. Alone they would be scraps. */
function withLaterTyping(pending: Pending, change: FieldChange): FieldChange {
  const later = updatesIn(pending, () => [change.key]).filter(({ field }) => field === change.field)
  drop(pending, later)
  return { ...change, mine: later.at(-1)?.mine ?? change.mine }
}

/**
 * Adds the user's values and words to the reasons for which parts of an edit were refused. The edit must have left the pending edits.
 * A text for which `awaitsPause` is true is not reported yet. It stays on the screen as a new edit, so that the user gets it back whole.
 */
export function explainRefusals(
  pending: Pending,
  edit: Edit,
  reasons: Reason[],
  applied: Patch[] = [],
  awaitsPause: (key: string) => boolean = () => false,
): Refusal[] {
  /** The texts that an earlier reason has covered, and whether they wait. */
  const covered = new Map<string, boolean>()
  return reasons.flatMap((reason) => {
    const { key } = reason
    const entry = edit.patch[key] ?? {}
    const isCovered = (field: string) => !reason.field || field === reason.field
    const isTaken = (field: string, value: unknown) => applied.some((patch) => equal(patch[key]?.[field], value))
    const isRefused = (field: string, value: unknown) => isCovered(field) && !isTaken(field, value)
    const values: Fields = entry._exists === false ? entry : pick(omit(entry, '_exists', '_version'), isRefused)
    if (reason.rule === 'html') return { ...reason, values } // only markup was removed

    const words: string[] = []
    let waits = false
    for (const sent of fieldChangesOf(edit, key)) {
      const { field, rule, base } = sent
      if (!isCovered(field) || !kindOf(rule).wordsOf || sent.mine === undefined) continue
      const id = JSON.stringify([key, field])
      if (!covered.has(id)) {
        const isRewritten = applied.some((patch) => field in (patch[key] ?? {}))
        const change = isRewritten ? sent : withLaterTyping(pending, sent)
        values[field] = change.mine
        // The room has yet to judge a later value, which may be a correction.
        covered.set(id, !isRewritten && !('_exists' in entry) && (awaitsPause(key) || !equal(change.mine, sent.mine)))
        if (covered.get(id)) setBase(pending.add({ [key]: values }), key, { [field]: base })
        words.push(typedWords(change) ?? '')
      }
      waits ||= covered.get(id)!
    }
    const typed = words.filter(Boolean).join('\n')
    return waits ? [] : { ...reason, values, ...(typed && { words: typed }) }
  })
}

/**
 * Settles the stale edits that the room may have applied all the same, since it has lost their receipts, or another tab has sent an earlier
 * form of them. Unless the room's value shows what has happened, the user gets the change back: merging it again could double it.
 */
export function settleUnreceipted(pending: Pending, stale: Edit[]): Refusal[] {
  const refusals: Refusal[] = []
  const unknown = stale.filter(({ unreceipted }) => unreceipted)
  const keys = [...new Set(unknown.flatMap(({ patch }) => Object.keys(patch)))]
  for (const edit of unknown) {
    edit.claims = undefined // an entity with its id is taken for its own
    const keysOf = keysByEntity(edit.patch)
    for (const key of Object.keys(edit.patch))
      if (isCreation(edit, key) && fieldChangesOf(edit, key).length > 0)
        turnIntoUpdates(edit, keysOf(key), (key) => pending.tryView(key, edit))
  }
  keys.forEach(pending.onChange)
  const isUnknown = ({ edit }: EditedField) => unknown.includes(edit)
  const runs = new Map<string, EditedField[]>()
  for (const change of updatesIn(pending, () => keys)) {
    const id = JSON.stringify([change.key, change.field])
    runs.set(id, [...(runs.get(id) ?? []), change])
  }
  for (const run of runs.values()) {
    const first = run[0]!
    const data = pending.tryView(first.key, first.edit)
    if (!data || !run.some(isUnknown)) continue
    const theirs = valueIn(data, first)
    const { isRelative } = kindOf(first.rule)
    const applied = run.map((change) => isUnknown(change) && equal(change.mine, theirs)).lastIndexOf(true)
    // A merge has made the room's value the base, even if that has the change.
    const isUnapplied = equal(first.base, theirs) && !run.some(({ edit }) => edit.merges)
    if (!isRelative && (applied >= 0 || isUnapplied)) {
      drop(pending, run.slice(0, applied + 1))
      continue
    }
    const lost = isRelative ? run.filter(isUnknown) : run
    const whole = { ...lost[0]!, mine: lost.at(-1)!.mine }
    drop(pending, lost)
    refusals.push(refusalOf(whole, 'conflict', 'it is unknown whether the room has this change, so it was not repeated', typedWords(whole)))
  }
  return refusals
}
