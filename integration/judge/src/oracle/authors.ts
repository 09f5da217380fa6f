// An entity belongs to the subject that first created it, for good. A lost author comes back with that subject's page.
import { boardKey, roles } from '../app'
import { backendClient } from '../backend'
import type { Snapshot } from '../backend'
import type { Client } from '../browser/network'
import { Failure } from '../failure'
import type { Frame } from '../site/site'
import { hasEntity, idOf, isMark, viewOf } from '../view'
import type { Cause, Moment, Timeline } from './timeline'

/** Which entities a page knows to be its user's. It must know all of them, unless it has been a reader. */
export class Marks {
  readonly #spared = new Set<Client>()
  #sent: string[] = []

  /** Notes a client's rights, and the message that the room has just handled. */
  note(client: Client, { documentPatches = [] }: Partial<Frame> = {}): void {
    if (!client.writes || !roles[client.role]) this.#spared.add(client)
    this.#sent = documentPatches.flatMap((patch) => Object.keys(patch).filter(isMark).map(idOf))
  }

  has(client: Client, id: string): boolean {
    return !this.#spared.has(client) || this.#sent.includes(id)
  }
}

/** Returns the name that a deleted remark had when a page deleted it, or null if a page has deleted a remark that had never existed. */
export function signatureOf(key: string, { parent, snapshot, author }: Moment): string | null | undefined {
  if (!parent || snapshot.state[key]?._exists !== false) return undefined
  const before = parent.snapshot
  if (before.state[key]?._exists === false && before.timestamps?.[key]?._exists === snapshot.timestamps?.[key]?._exists) return signatureOf(key, parent)
  if (!author || author === backendClient) return undefined
  if (!(key in before.state)) return null
  return before.state[key]._exists === false ? signatureOf(key, parent) : ((before.state[key].author as string | undefined) ?? '')
}

/** Reports whether the room got an entity from a resync, and has not been restored or deleted since, which ends all recovery. */
function wasResent(id: string, { parent, kind, copy }: Moment): boolean {
  if (copy.replaced !== parent?.copy.replaced) return false
  return Object.keys(parent.snapshot.state).some((key) => idOf(key) === id) ? wasResent(id, parent) : kind === 'resync'
}

/** Throws unless a change has left every entity with the right author. */
export function judgeAuthors(timeline: Timeline, { state, authors = {} }: Snapshot, { kind, author, held, role = '' }: Cause, marked: (id: string) => boolean): void {
  const before = timeline.now.snapshot
  const known = new Set(Object.keys(before.state).map(idOf))
  for (const id of new Set([...Object.keys(viewOf(state)).map(idOf), ...Object.keys({ ...before.authors, ...authors })])) {
    let expected = before.authors?.[id]
    if (!known.has(id) && id !== idOf(boardKey) && kind === 'edit' && author !== backendClient) expected = author
    const claims = marked(id) && (roles[role]?.create || hasEntity(timeline.now.view, id))
    if (claims && held?.snapshot.authors?.[id] === author && (!known.has(id) || wasResent(id, timeline.now))) expected ??= author
    if (authors[id] === expected) continue
    // A restored document names its authors. In a new room, they replace the deleted room's authors.
    const broughtBack = kind === 'create' || (!expected && (kind === 'restore' || kind === 'revert' || (kind === 'resync' && authors[id] === author)))
    if (broughtBack && timeline.moments.some(({ snapshot }) => snapshot.authors?.[id] === authors[id])) continue
    throw new Failure('authors', `${id} belongs to ${authors[id] ?? 'nobody'}, and was created by ${expected ?? 'nobody'}`)
  }
}
