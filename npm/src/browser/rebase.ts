// The one step by which a change meets other people's: a three-way merge of each field that has a rule (kinds.ts). It serves the user's
// changes to a screen that lags, the pending edits, and the steps of the undo history.
import { conflictWith, kindOf, usableValue } from './kinds.js'
import type { FieldRule, Merged, MergeRules } from './kinds.js'
import { changedFields, componentNameOf, entityOf, equal, isEmpty, isSingleton, omit } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Refusal } from './types.js'

export interface Change {
  /** It has whole lists, so that it fits any later state of the room. */
  patch: Patch
  /**
   * The values that the patch has replaced. A deleted component is here as a whole, with `_exists`. One that an undo has brought back
   * is here as it came back, with `_exists: false`. Any other new component is missing. Release 0.6 stored no bases.
   */
  bases?: Patch
  /** The rules of its components. */
  merge?: MergeRules
  /** The keys whose deletion is an undo. If such a component must stay, the user's own words still go. */
  undone?: string[]
  /** Whether an undo or a redo is a part of it. */
  hasUndo?: boolean
  /** The keys in which it may take back the removals of an earlier edit. That edit is merged apart, so they may have lost. */
  blind?: string[]
  /** The entities that it leaves without a component, as far as its user has seen. */
  emptied?: string[]
  /** The keys that the room must lack, or else another entity has the id of one that the user has created. */
  claims?: string[]
  /** By key, the unsent entry that a deletion has replaced. If the component must stay, the user gets its words back. */
  discarded?: Patch
}

/** The change of one field that has a rule. In a deletion, `mine` is undefined. */
export interface FieldChange {
  key: string
  field: string
  rule: FieldRule
  base: unknown
  mine: unknown
}

/** Returns a component as it is without the change, or null if it cannot be read. */
type Current = (key: string) => Fields | undefined | null

export const rulesOf = ({ merge }: Pick<Change, 'merge'>, key: string): Record<string, FieldRule> => merge?.[componentNameOf(key)] ?? {}

/** For a deletion, this returns the fields that can hold it up. */
export function fieldChangesOf(change: Change, key: string): FieldChange[] {
  const entry = change.patch[key] ?? {}
  const bases = change.bases?.[key] ?? {}
  return Object.entries(rulesOf(change, key)).flatMap(([field, rule]) => {
    const kind = kindOf(rule)
    const isChanged = entry._exists === false ? kind.hasUnseenWords !== undefined : kind.accepts(entry[field])
    const hasBase = field in bases || '_exists' in entry
    const base = usableValue(rule, bases[field])
    return isChanged && hasBase && base !== undefined ? [{ key, field, rule, base, mine: entry[field] }] : []
  })
}

export const isConditional = ({ rule }: Pick<FieldChange, 'rule'>): boolean => !kindOf(rule).isDelta

/** Reports whether a change adds a component that its user did not have. */
export function isCreation({ patch, bases }: Change, key: string): boolean {
  return patch[key]?._exists === true && (bases?.[key] === undefined || bases[key]._exists === false)
}

/** Returns the value that a component has in the field of a change. */
export const valueIn = (data: Fields | undefined, { field, rule, base }: FieldChange): unknown => usableValue(rule, data?.[field]) ?? base

export const hasUnseenWords = (data: Fields, change: FieldChange): boolean =>
  kindOf(change.rule).hasUnseenWords?.(change.base, valueIn(data, change)) ?? false

const addsWords = ({ rule, base, mine }: FieldChange): boolean => kindOf(rule).hasUnseenWords?.(base, mine) ?? false

export function setEntry({ patch }: Change, key: string, entry: Fields): void {
  if (isEmpty(entry)) delete patch[key]
  else patch[key] = entry
}

export function dropField(change: Change, { key, field }: FieldChange): void {
  setEntry(change, key, omit(change.patch[key] ?? {}, field))
}

function replaceBase(change: Change, key: string, base: Fields): void {
  change.bases ??= {}
  change.bases[key] = base
}

export function setBase(change: Change, key: string, fields: Fields): void {
  replaceBase(change, key, { ...change.bases?.[key], ...fields })
}

/** Returns the user's words in a change, unless it has changed only their markup, as an editor may do when a text is merely opened. */
export function typedWords({ rule, base, mine }: FieldChange): string | undefined {
  const kind = kindOf(rule)
  const words = mine === undefined ? undefined : kind.wordsOf?.(mine)
  return words && words !== kind.wordsOf?.(base) ? words : undefined
}

export function refusalOf(
  { key, field, rule: fieldRule, base, mine }: FieldChange,
  rule: string,
  problem: string,
  words?: string,
): Refusal {
  const refusal: Refusal = { key, field, rule, problem, values: { [field]: mine } }
  if (words !== undefined) refusal.words = words
  if (kindOf(fieldRule).isRelative) refusal.difference = Number(mine) - Number(base)
  return refusal
}

type KeysOfEntity = (key: string) => string[]

/** Groups a patch's keys by entity when they are first asked for. */
export function keysByEntity(patch: Patch): KeysOfEntity {
  let groups: Map<string, string[]> | undefined
  return (key) => {
    if (!groups) {
      groups = new Map()
      for (const other in patch) groups.set(entityOf(other), [...(groups.get(entityOf(other)) ?? []), other])
    }
    return groups.get(entityOf(key)) ?? []
  }
}

/** Merges a change into the current components, in place. It returns the parts that have lost. */
export function rebase(change: Change, current: Current): Refusal[] {
  const refusals: Refusal[] = []
  const keysOf = keysByEntity(change.patch)
  for (const entity of change.emptied ?? []) refusals.push(...keepForAddedWords(change, keysOf(`${entity}/`), current))
  for (const key of Object.keys(change.patch)) {
    const changes = fieldChangesOf(change, key).filter(isConditional)
    const data = changes.length > 0 ? current(key) : null
    if (data === null) continue
    if (!data && !isSingleton(key)) {
      if (!('_exists' in change.patch[key]!)) refusals.push(...dropUpdate(change, changes))
      continue
    }
    if (data && isCreation(change, key)) turnIntoUpdates(change, keysOf(key), current)
    refusals.push(...rebaseEntry(change, key, data ?? {}, false, keysOf))
    if ('_exists' in (change.patch[key] ?? {})) continue
    for (const merged of fieldChangesOf(change, key)) if (equal(merged.mine, merged.base)) dropField(change, merged)
  }
  rebaseDeltas(change, current)
  return refusals
}

/** Drops the deletions among an entity's keys, because of the words in one field. */
function dropDeletion(change: Change, keys: string[], key: string, field: string): Refusal {
  const deleted = keys.filter((other) => change.patch[other]?._exists === false)
  const words = deleted.flatMap((other) => discardedWords(change, other)).join('\n')
  for (const other of deleted) delete change.patch[other]
  const problem = 'someone else has written in it, so it was not deleted'
  return { key, field, rule: 'conflict', problem, values: { _exists: false }, words }
}

/** Drops the deletion of an entity to which someone else has added a component with words. */
function keepForAddedWords(change: Change, keys: string[], current: Current): Refusal[] {
  const deleted = keys.filter((key) => change.patch[key]?._exists === false && current(key))
  if (deleted.length === 0) return []
  for (const [name, rules] of Object.entries(change.merge ?? {})) {
    const key = `${entityOf(deleted[0]!)}/${name}`
    const data = !(key in change.patch) && current(key)
    const hasWords = ([field, rule]: [string, FieldRule]) => data && hasUnseenWords(data, { key, field, rule, base: '', mine: undefined })
    const [field] = Object.entries(rules).find(hasWords) ?? []
    if (field) return [dropDeletion(change, deleted, key, field)]
  }
  return []
}

/** Returns the texts in which the user had typed unsent words before deleting their component. */
function discardedWords(change: Change, key: string): string[] {
  const discarded = fieldChangesOf(change, key).map((field) => ({ ...field, mine: change.discarded?.[key]?.[field.field] ?? field.base }))
  return discarded.flatMap((field) => (addsWords(field) && typedWords(field)) || [])
}

/** Merges only the changes that travel as deltas. That is right even if the room may have the change already. */
export function rebaseDeltas(change: Change, current: Current): void {
  for (const [key, entry] of Object.entries(change.patch)) {
    const changes = '_exists' in entry ? [] : fieldChangesOf(change, key).filter((field) => !isConditional(field))
    const data = changes.length > 0 && current(key)
    if (data) for (const field of changes) mergeField(change, field, data, false)
  }
}

/** Merges an update or a deletion into a component that exists. With `isUndo`, the entry restores earlier values. */
export function rebaseEntry(change: Change, key: string, data: Fields, isUndo = false, keysOf = keysByEntity(change.patch)): Refusal[] {
  const changes = fieldChangesOf(change, key)
  if (change.patch[key]?._exists !== false) return changes.flatMap((field) => mergeField(change, field, data, isUndo) ?? [])

  const written = changes.find((field) => hasUnseenWords(data, field))
  if (!written) return []
  const refusal = dropDeletion(change, keysOf(key), key, written.field)
  if (isUndo || change.undone?.includes(key)) {
    change.patch[key] = Object.fromEntries(changes.map(({ field, rule }) => [field, rule.blank]))
    replaceBase(change, key, Object.fromEntries(changes.map(({ field, base }) => [field, base])))
    rebaseEntry(change, key, data, true)
  }
  return [refusal]
}

function mergeField(change: Change, fieldChange: FieldChange, data: Fields, isUndo: boolean): Refusal | undefined {
  const { key, field, base } = fieldChange
  const theirs = valueIn(data, fieldChange)
  if (theirs === base) return undefined
  setBase(change, key, { [field]: theirs }) // also for an equal list, so that the next comparison is quick
  if (equal(theirs, base)) return undefined
  const { value, conflict } = mergeValues(change, fieldChange, theirs, isUndo)
  change.patch[key] = { ...change.patch[key], [field]: value }
  return conflict && refusalOf(fieldChange, 'conflict', conflict.problem, conflict.words)
}

/** Words that an undo brings back may be in the room already: their removal has lost, or someone else has made and undone it too. */
function mergeValues(change: Change, fieldChange: FieldChange, theirs: unknown, isUndo: boolean): Merged<unknown> {
  const { key, rule, base, mine } = fieldChange
  const kind = kindOf(rule)
  if (change.blind?.includes(key) && addsWords(fieldChange) && !equal(mine, theirs))
    return conflictWith(theirs, 'someone else has changed the text that the undo builds on', typedWords(fieldChange))
  const merged = kind.merge(base, mine, theirs, rule, isUndo)
  if ((isUndo || change.hasUndo) && kind.hasAddedTwice?.(base, mine, theirs, merged.value))
    return conflictWith(theirs, 'someone else has brought back the same words', typedWords(fieldChange))
  return merged
}

/** Drops the changes to a component that someone has deleted, and returns those that had words. */
function dropUpdate(change: Change, changes: FieldChange[]): Refusal[] {
  for (const field of changes) dropField(change, field)
  return changes.flatMap((field) => {
    const words = typedWords(field)
    return words ? [refusalOf(field, 'deleted', 'someone else has deleted it', words)] : []
  })
}

/** The room has the entity that a change adds or brings back. Of its components, only what the user has changed is left. */
export function turnIntoUpdates(change: Change, keys: string[], current: Current): void {
  for (const other of keys) {
    if (!isCreation(change, other) || !current(other)) continue
    const bases = omit(change.bases?.[other] ?? {}, '_exists')
    for (const { field, base } of fieldChangesOf(change, other)) bases[field] = base
    replaceBase(change, other, bases)
    setEntry(change, other, changedFields(bases, omit(change.patch[other]!, '_exists', '_version')))
  }
}
