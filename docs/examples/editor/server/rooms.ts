// The routes that rename, delete and bring back a board, and the lookup that all routes of a board pass first.

import { type Client, WeftError } from '@weftsync/weft'
import { type Context, Hono } from 'hono'
import { HTTPException } from 'hono/http-exception'
import type { InRoom } from './app'
import type { Board, Boards } from './boards'
import { asUser } from './history'

export async function titleIn(c: Context): Promise<string> {
  const { title } = await c.req.json<{ title?: unknown }>()
  if (typeof title !== 'string' || !title.trim() || title.length > 100)
    throw new HTTPException(400, { message: 'A title has 1 to 100 characters.' })
  return title.trim()
}

function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof WeftError && error.status === 404)) throw error
}

/** Returns a board, unless it never existed or is erased. The list learns of a deletion or a restore a moment late, so this asks Weft. */
export async function findBoard(weft: Client, boards: Boards, room: string): Promise<Board | undefined> {
  const listed = boards.get(room)
  if (listed?.erased) return undefined
  const signal = AbortSignal.timeout(listed ? 2000 : 20_000)
  try {
    const exists = await weft.getRoom({ room }, { signal }).catch(ignoreNotFound)
    if (exists) return { ...(listed ?? boards.update(room, {})), deleted: false }
    const history = await weft.listHistory({ room, limit: 1 }, { signal }).catch(ignoreNotFound)
    const kind = history?.items[0]?.kind
    if (kind === 'delete') return { room, title: room, ...listed, deleted: true }
    if (kind === 'erase') return listed && { ...listed, deleted: true } // by an operator; "Delete for good" takes it off the list
    return listed
  } catch (error) {
    if (!listed) throw error
    return listed // while Weft is unreachable, the user can work offline
  }
}

/** Reports whether a board was deleted for good, here or by an operator. While Weft is unreachable, only the list can tell. */
export async function isErased(weft: Client, board?: Board): Promise<boolean> {
  if (!board || board.erased) return Boolean(board)
  const history = await weft.listHistory({ room: board.room, limit: 1 }, { signal: AbortSignal.timeout(2000) }).catch(() => undefined)
  return history?.items[0]?.kind === 'erase'
}

export function rooms(weft: Client, boards: Boards) {
  return new Hono<InRoom>()
    .put('/title', async (c) => {
      const { room } = c.var
      const board = boards.update(room, { title: await titleIn(c) })
      // A page that misses this event reads the title when it joins again.
      await weft.sendEvent({ room, body: { type: 'renamed' } }).catch(console.error)
      return c.json(board)
    })
    .post('/delete', async (c) => {
      await weft.deleteRoom(asUser(c.var)).catch(ignoreNotFound)
      return c.json(boards.update(c.var.room, { deleted: true }))
    })
    .post('/undelete', async (c) => {
      const { room } = c.var
      const [last] = (await weft.listHistory({ room, limit: 1 })).items
      if (last?.kind === 'erase') throw new HTTPException(410, { message: 'This board was deleted for good.' })
      if (last?.kind === 'delete') await weft.restoreRoom({ ...asUser(c.var), body: { at: last.from - 1 } })
      return c.json(boards.update(room, { deleted: false }))
    })
    .post('/erase', async (c) => {
      if (!c.var.board.deleted) throw new HTTPException(409, { message: 'This board is in use. Delete it first.' })
      await weft.deleteRoom({ ...asUser(c.var), erase: true }).catch(ignoreNotFound)
      boards.update(c.var.room, { erased: true, title: '', editedBy: undefined })
      return c.body(null, 204)
    })
}
