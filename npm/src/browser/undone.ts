// Drops the changes that the user has made and then undone before they were sent, so that they overwrite nobody's work.
import { fieldGroupOf } from './editor/fields.js'
import { equal, isEmpty, omit, pick } from './patch.js'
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
  const chains = editsByKey(edits)
  /** By key, the fields that end as they began. */
  const reverted = new Map<string, string[]>()
  for (const [key, chain] of chains) {
    const before = chain.map(({ patch }) => patch[key])
    const stored = pending.confirmed.get(key)
    const mayHaveDeleted = !stored && chain.some((edit) => isInDoubt(edit) && '_exists' in edit.patch[key]!)
    if (!mayHaveDeleted) dropUndoneDeletions(pending, key, chain)
    if (chain.some(({ patch }, i) => patch[key] !== before[i])) pending.onChange(key)
    const updates = chain.filter(({ patch }) => key in patch)
    chains.set(key, updates)
    reverted.set(key, revertedFields(key, updates, stored))
  }
  const lasts = ([key, name]: [string, string]) =>
    !reverted.get(key)?.includes(name) && !!chains.get(key)?.some(({ patch }) => patch[key]?.[name] !== undefined)
  for (const [key, chain] of chains) {
    const undone = reverted.get(key)!.filter((name) => !chain[0]!.fromEditor || !fieldGroupOf(key, name).some(lasts))
    if (undone.length === 0) continue
    for (const edit of chain) setEntry(edit, key, omit(edit.patch[key]!, ...undone))
    pending.onChange(key)
  }
}

/** Reports whether another tab may send an edit without a later one. */
function isSealedApart({ edits }: Pending, edit: Edit, later: Edit): boolean {
  return edits.slice(edits.indexOf(edit), edits.indexOf(later)).some(({ sealed }) => sealed)
}

/** Turns a deletion and its undo into an update. If the deletion may arrive alone, both stay, and the undo gets the room's latest values. */
function dropUndoneDeletions(pending: Pending, key: string, chain: Edit[]): void {
  let deleted: Fields | undefined
  let deletions: Edit[] = []
  for (const edit of chain) {
    const entry = edit.patch[key]!
    const base = edit.bases?.[key]
    if (base?._exists) deleted ??= base
    if (entry._exists === false) deletions.push(edit)
    if (!entry._exists) continue
    const apart = deletions.find((deletion) => isSealedApart(pending, deletion, edit))
    if (apart && deleted && base && '_exists' in base) {
      const [seen, last] = [deleted, pending.tryView(key, apart) ?? {}]
      const latest = pick(
        last,
        (name, value) => equal(entry[name], base[name]) && equal(base[name], seen[name]) && !equal(value, seen[name]),
      )
      if (!isEmpty(latest))
        [edit.patch[key], edit.bases![key]] = [
          { ...entry, ...latest },
          { ...base, ...latest },
        ]
    } else if (deleted && base && '_exists' in base) {
      for (const deletion of deletions) delete deletion.patch[key]
      edit.patch[key] = omit(entry, '_exists', '_version')
      edit.bases![key] = omit(deleted, '_exists', '_version')
    }
    deleted = undefined
    deletions = []
  }
}

function revertedFields(key: string, chain: Edit[], stored?: Fields): string[] {
  if (chain.length === 0 || chain.some(({ patch, bases }) => '_exists' in patch[key]! || !bases?.[key])) return []
  const first = Object.assign({}, ...chain.map(({ patch, bases }) => pick(bases![key]!, (name) => name in patch[key]!)).reverse()) as Fields
  const last = Object.assign({}, ...chain.map(({ patch }) => patch[key])) as Fields
  const mayBeStored = (name: string) =>
    !equal(stored?.[name], last[name]) && chain.some((edit) => isInDoubt(edit) && equal(edit.patch[key]![name], stored?.[name]))
  // Others may have built on an earlier edit of such a field, and its undo overwrites nothing.
  const isMerged = (name: string) => {
    const rule = rulesOf(chain[0]!, key)[name]
    return rule !== undefined && (chain.length > 1 || isInDoubt(chain[0]!)) && isConditional({ rule })
  }
  return Object.keys(last).filter((name) => equal(first[name], last[name]) && !mayBeStored(name) && !isMerged(name))
}
