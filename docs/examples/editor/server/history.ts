// The history panel's routes. They call Weft with the API key, which never reaches a browser.

import type { Client, Input, Output, Schemas } from '@weftsync/weft'
import { Hono } from 'hono'
import type { InRoom } from './app'
import { authorOf } from './author'
import type { Names } from './names'

/** A page of the history, with the name of each author. */
export type History = Omit<Output<'listHistory'>, 'items'> & { items: (Schemas['HistoryItem'] & { author?: string })[] }
export type Undo = Pick<NonNullable<Input<'revertChanges'>['body']>, 'from' | 'to' | 'subject'>

/** Begins a call that changes a room. The history and the webhooks then name the user, and not only the API key. */
export const asUser = ({ room, user }: Omit<InRoom['Variables'], 'board'>) => ({ room, 'Weft-On-Behalf-Of': user.id })

export function history(weft: Client, names: Names) {
  return new Hono<InRoom>()
    .get('/history', async (c) => {
      const page = await weft.listHistory({ room: c.var.room, after: c.req.query('after'), limit: 50 })
      return c.json({ ...page, items: page.items.map((item) => ({ ...item, author: names.of(authorOf(item)) })) } satisfies History)
    })
    .get('/history/:at{[0-9]+}', async (c) => c.json(await weft.getDocument({ room: c.var.room, at: c.req.param('at') })))
    .post('/history/:at{[0-9]+}/restore', async (c) =>
      c.json(await weft.restoreRoom({ ...asUser(c.var), body: { at: Number(c.req.param('at')) } })),
    )
    .post('/undo', async (c) => {
      const { from, to, subject } = await c.req.json<Undo>()
      return c.json(await weft.revertChanges({ ...asUser(c.var), body: { from, to, subject } }))
    })
    .get('/versions', async (c) => c.json(await weft.listVersions({ room: c.var.room })))
    .post('/versions', async (c) => {
      const { name, at } = await c.req.json<{ name: string; at?: number }>()
      return c.json(await weft.saveVersion({ room: c.var.room, body: { name, at } }))
    })
}
