// Who may use a route. The backend calls Weft with its own key, to which no ban or grant applies, so it has to check them itself.

import type { Client } from '@weftsync/weft'
import type { Context } from 'hono'
import { HTTPException } from 'hono/http-exception'
import type { Board } from './boards'
import { identify, managers, type User } from './login'

const tokenPath = /^\/api\/rooms\/[^/]+\/token$/

/** Returns the user with the rights that they have in a room now. It throws if they are banned, or if Weft cannot tell. */
async function applyModeration(weft: Client, room: string, user: User): Promise<User> {
  const { ban, grant } = await weft.getSubject({ room, subject: user.id }, { signal: AbortSignal.timeout(20_000) })
  if (ban) throw new HTTPException(403, { message: 'You are banned from this board.' })
  const canWrite = grant?.permissions ? grant.permissions === 'readwrite' : user.canWrite
  // A grant can take away the right to manage a board, but only the login gives it.
  return { ...user, canWrite, canManage: user.canManage && canWrite && (!grant?.role || managers.includes(grant.role)) }
}

/** Only those who can bring a deleted board back may see it. */
export const maySee = (user: User | undefined, board: Board) => user !== undefined && (user.canManage || !board.deleted)

export async function authorize(weft: Client, c: Pick<Context, 'req'>, room?: string): Promise<User> {
  let user = await identify(c.req.raw, room)
  if (!user) throw new HTTPException(401, { message: 'Log in first.' })
  // Weft applies bans and grants to a token itself. While Weft is unreachable, a board must still open.
  if (room && !tokenPath.test(c.req.path)) user = await applyModeration(weft, room, user)
  if (c.req.method === 'GET') return user
  if (!user.canWrite) throw new HTTPException(403, { message: 'Only writers may do this.' })
  if (!user.canManage) throw new HTTPException(403, { message: 'Your role may not do this.' })
  return user
}
