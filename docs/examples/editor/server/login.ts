// PUT YOUR OWN LOGIN HERE. This one believes whatever a visitor types, so anybody can be anybody.
// Replace identify(), and delete the route below and page/login.html. Nothing else decides who may do what.

import { Hono } from 'hono'
import { setCookie } from 'hono/cookie'
import { parse } from 'hono/utils/cookie'

export interface User {
  /** The author of this user's changes in the history. The editor takes up to 36 characters. */
  id: string
  name: string
  canWrite: boolean
}

/**
 * Says who has sent a request and whether they may change the room, or undefined if they may not see it.
 * Without a room, the question is whether they may see the list of boards and add to it.
 */
export function identify(request: Request, room?: string): Promise<User | undefined> {
  void room // here everybody has the same role in every room
  const { name, role } = parse(request.headers.get('cookie') ?? '')
  return Promise.resolve(name ? { id: name, name, canWrite: role === 'writer' } : undefined)
}

export const login = new Hono().post('/login', async (c) => {
  const form = new URLSearchParams(await c.req.text())
  for (const field of ['name', 'role']) setCookie(c, field, form.get(field)?.slice(0, 36) ?? '', { httpOnly: true, sameSite: 'Lax' })
  return c.redirect(`/${new URL(c.req.header('referer') ?? c.req.url).search}`, 303)
})
