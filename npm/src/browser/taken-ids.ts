// Keeps a new entity out of the room if someone else's has got its id first. ids.ts does so for the entities that the page has already.
import { entityOf, joinEntries, pick } from './patch.js'
import type { Patch } from './patch.js'
import type { Edit, Pending } from './pending.js'
import { explainRefusals } from './refusals.js'
import type { Refusal } from './types.js'

export const takenId =
  'another entity has the same id, so this one is not synced. canvas-store cuts an id to 36 bytes; give each entity an id of its own, of at most 36 bytes'

/** Returns the new entities of an edit for which the room has a claimed component already. */
export const takenIdsIn = (pending: Pending, edit: Edit): Set<string> =>
  new Set(edit.claims?.filter((key) => pending.unmigratedView(key, edit)).map(entityOf))

/** Takes new entities out of the edit that creates them, and out of all later ones. It returns their entries as they were in the end. */
export function dropEntities(pending: Pending, ids: Set<string>, first: Edit): Patch {
  const dropped: Patch = {}
  const isKept = (key: string) => !ids.has(entityOf(key))
  for (const edit of pending.edits.slice(pending.edits.indexOf(first))) {
    for (const [key, entry] of Object.entries(edit.patch)) if (!isKept(key)) dropped[key] = joinEntries(dropped[key], entry)
    edit.patch = pick(edit.patch, isKept)
    edit.claims &&= edit.claims.filter(isKept)
  }
  Object.keys(dropped).forEach(pending.onChange)
  return dropped
}

/** Returns one key for each entity of a patch. */
export const keyOfEach = (patch: Patch): string[] => [
  ...new Map(
    Object.keys(patch)
      .reverse()
      .map((key) => [entityOf(key), key]),
  ).values(),
]

/** Hands back what the user had in the entities that have been dropped from an edit. */
export function refusalsOf(pending: Pending, edit: Edit, dropped: Patch): Refusal[] {
  const keys = Object.keys(dropped).filter((key) => dropped[key]!._exists !== false)
  const reasons = keys.map((key) => ({ key, rule: 'conflict', problem: takenId }))
  return explainRefusals(pending, { ...edit, patch: dropped, merge: pending.merge ?? edit.merge }, reasons)
}

/** Drops those of some keys' entities that the pending edits create, and returns their keys. */
export function dropClaimed(pending: Pending, keys: string[]): string[] {
  return pending.edits.flatMap((edit) => {
    const claimed = new Set(edit.claims?.map(entityOf))
    const own = keys.filter((key) => claimed.has(entityOf(key)))
    if (own.length > 0) dropEntities(pending, new Set(own.map(entityOf)), edit)
    return own
  })
}
