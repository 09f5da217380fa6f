// The clients of this page that have not left their rooms. One that the application has closed stays until its unsent work is through,
// unless another client displaces it.
import { maxStoredCopies } from './boards.js'
import type { BoardName } from './boards.js'
import type { Client } from './client.js'
import { equal } from './patch.js'

/** Oldest first. */
export const openClients = new Set<Client>()

const closedClients = () => [...openClients].filter(({ isClosed }) => isClosed)

/**
 * Ends the closed clients of a new client's board, whose work that one finds in the storage. Those of another user end too, because the
 * page's cookies are no longer that user's.
 */
export function displaceClosedClients(client: Client): void {
  const { user, room, server } = client.persistence.name
  for (const closed of closedClients()) {
    const { name } = closed.persistence
    const isSameBoard = name.room === room && name.server === server
    if (!isSameBoard && user === name.user) continue
    if (isSameBoard && user === name.user && !closed.storesEdits) handOver(closed, client)
    else if (closed.isWorkStored) closed.leave()
  }
}

/** Moves the work of a closed client that has no storage. Left there, it could overwrite the user's newer edits. */
function handOver(closed: Client, client: Client): void {
  client.pending.adopt(closed.pending.edits.splice(0))
  for (const upload of closed.files.uploads.owned.filter(({ blob }) => blob)) client.files.outbox.add(upload)
  closed.leave()
}

/**
 * Runs another sender of a board's stored work, which returns its problem, if any. The board's closed client rests meanwhile, because both
 * would report the same conflicts.
 */
export async function inPlaceOfClosedClient(name: BoardName, send: () => Promise<string | undefined>): Promise<string | undefined> {
  const closed = closedClients().find((client) => client.isWorkStored && equal(client.persistence.name, name))
  if (!closed) return send()
  closed.connection.suspend()
  const edits = [...closed.pending.edits]
  try {
    await closed.persistence.release()
    const problem = await send()
    if (!problem) for (const edit of edits) closed.pending.remove(edit)
    return problem
  } finally {
    closed.update()
    closed.connection.resume()
  }
}

/** Each closed client holds its document in memory. The work of the oldest ones waits in the storage instead. */
export function limitClosedClients(): void {
  for (const closed of closedClients().slice(0, -maxStoredCopies)) if (closed.isWorkStored) closed.leave()
}
