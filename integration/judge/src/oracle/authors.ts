// An entity belongs to the subject that first created it, for good. A lost author comes back with that subject's page.
import { boardKey } from '../app'
import { backendClient } from '../backend'
import type { Snapshot } from '../backend'
import { Failure } from '../failure'
import { idOf, viewOf } from '../view'
import type { Cause, Moment, Timeline } from './timeline'

/** Reports whether the room got an entity from a resync, and has not been restored or deleted since, which ends all recovery. */
function wasResent(id: string, { parent, kind, copy }: Moment): boolean {
  if (copy.replaced !== parent?.copy.replaced) return false
  return Object.keys(parent.snapshot.state).some((key) => idOf(key) === id) ? wasResent(id, parent) : kind === 'resync'
}

/** Throws unless a change has left every entity with the right author. */
export function judgeAuthors(timeline: Timeline, { state, authors = {} }: Snapshot, { kind, author, held }: Cause): void {
  const before = timeline.now.snapshot
  const known = new Set(Object.keys(before.state).map(idOf))
  for (const id of new Set([...Object.keys(viewOf(state)).map(idOf), ...Object.keys({ ...before.authors, ...authors })])) {
    let expected = before.authors?.[id]
    if (!known.has(id) && id !== idOf(boardKey) && kind === 'edit' && author !== backendClient) expected = author
    if (kind === 'resync' && held?.snapshot.authors?.[id] === author && (!known.has(id) || wasResent(id, timeline.now))) expected ??= author
    if (authors[id] === expected) continue
    // A restored document names its authors. In a new room, they replace the deleted room's authors.
    const broughtBack = kind === 'create' || (!expected && (kind === 'restore' || kind === 'revert' || (kind === 'resync' && authors[id] === author)))
    if (broughtBack && timeline.moments.some(({ snapshot }) => snapshot.authors?.[id] === authors[id])) continue
    throw new Failure('authors', `${id} belongs to ${authors[id] ?? 'nobody'}, and was created by ${expected ?? 'nobody'}`)
  }
}
