// Drops the changes that the user has made and then undone before they were sent, so that they overwrite nobody's work.
import { fieldGroupOf } from './editor/fields.js'
import { equal, omit, pick } from './patch.js'
import type { Fields } from './patch.js'
import { isInDoubt } from './pending.js'
import type { Edit, Pending } from './pending.js'
import { isConditional, rulesOf, setEntry } from './rebase.js'

/** Returns the edits of each key, in order. */
function editsByKey(edits: Edit[]): Map<string, Edit[]> {
  const chains = new Map<string, Edit[]>()
  for (const edit of edits) for (const key in edit.patch) chains.set(key, [...(chains.get(key) ?? []), edit])
  return chains
}

/** None of the edits may be in flight. */
export function dropUndoneChanges(pending: Pending, edits: Edit[]): void {
  for (const [key, chain] of editsByKey(edits)) {
    const before = chain.map(({ patch }) => patch[key])
    const stored = pending.confirmed.get(key)
    const mayHaveDeleted = !stored && chain.some((edit) => isInDoubt(edit) && '_exists' in edit.patch[key]!)
    if (!mayHaveDeleted) dropUndoneDeletions(key, chain)
    dropUndoneUpdates(
      key,
      chain.filter(({ patch }) => key in patch),
      stored,
    )
    if (chain.some(({ patch }, i) => patch[key] !== before[i])) pending.onChange(key)
  }
}

/** Turns a deletion and its undo into an update. */
function dropUndoneDeletions(key: string, chain: Edit[]): void {
  let deleted: Fields | undefined
  let deletions: Edit[] = []
  for (const edit of chain) {
    const entry = edit.patch[key]!
    const base = edit.bases?.[key]
    if (base?._exists) deleted ??= base
    if (entry._exists === false) deletions.push(edit)
    if (!entry._exists) continue
    if (deleted && base && '_exists' in base) {
      for (const deletion of deletions) delete deletion.patch[key]
      edit.patch[key] = omit(entry, '_exists', '_version')
      edit.bases![key] = omit(deleted, '_exists', '_version')
    }
    deleted = undefined
    deletions = []
  }
}

function dropUndoneUpdates(key: string, chain: Edit[], stored?: Fields): void {
  if (chain.length === 0 || chain.some(({ patch, bases }) => '_exists' in patch[key]! || !bases?.[key])) return
  const first = Object.assign({}, ...chain.map(({ patch, bases }) => pick(bases![key]!, (name) => name in patch[key]!)).reverse()) as Fields
  const last = Object.assign({}, ...chain.map(({ patch }) => patch[key])) as Fields
  const mayBeStored = (name: string) =>
    !equal(stored?.[name], last[name]) && chain.some((edit) => isInDoubt(edit) && equal(edit.patch[key]![name], stored?.[name]))
  // Others may have built on an earlier edit of such a field, and its undo overwrites nothing.
  const isMerged = (name: string) => {
    const rule = rulesOf(chain[0]!, key)[name]
    return rule !== undefined && (chain.length > 1 || isInDoubt(chain[0]!)) && isConditional({ rule })
  }
  const isReverted = (name: string) => !(name in last) || (equal(first[name], last[name]) && !mayBeStored(name) && !isMerged(name))
  const groupOf = (name: string) => (chain[0]!.fromEditor ? fieldGroupOf(key, name) : [name])
  const undone = Object.keys(last).filter((name) => groupOf(name).every(isReverted))
  if (undone.length > 0) for (const edit of chain) setEntry(edit, key, omit(edit.patch[key]!, ...undone))
}
