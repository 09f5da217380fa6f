// PUT YOUR OWN LOGIN HERE. This one believes whatever a visitor types, so anybody can be anybody.
// Replace identify(), and delete the route below and page/login.html. Nothing else decides who may do what.

import { Hono } from 'hono'
import { setCookie } from 'hono/cookie'
import { parse } from 'hono/utils/cookie'

export interface User {
  /** The author of this user's shapes and changes. The editor takes up to 36 characters. */
  id: string
  name: string
  canWrite: boolean
  /** One of the roles in rules.yaml. Without it, their default applies. */
  role?: string
  /** Whether they may create, rename, delete and restore boards. The backend does that with its key, which no role binds. */
  canManage: boolean
}

/**
 * Says who has sent a request and whether they may change the room, or undefined if they may not see it.
 * Without a room, the question is whether they may see the list of boards and add to it.
 */
export function identify(request: Request, room?: string): Promise<User | undefined> {
  void room // here everybody has the same role in every room
  const { name, role } = parse(request.headers.get('cookie') ?? '')
  const canManage = role === 'writer' || role === 'teacher'
  const user = { id: name, name, canWrite: canManage || role === 'student', canManage, role: role === 'teacher' || role === 'student' ? role : undefined }
  return Promise.resolve(name ? user : undefined)
}

export const login = new Hono().post('/login', async (c) => {
  const form = new URLSearchParams(await c.req.text())
  for (const field of ['name', 'role']) setCookie(c, field, form.get(field)?.slice(0, 36) ?? '', { httpOnly: true, sameSite: 'Lax' })
  return c.redirect(`/${new URL(c.req.header('referer') ?? c.req.url).search}`, 303)
})
