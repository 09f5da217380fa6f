// The history panel's routes. They call Weft with the API key, which never reaches a browser.

import type { Client, Input } from '@weftsync/weft'
import { Hono } from 'hono'
import type { InRoom } from './app'

export type Undo = Pick<NonNullable<Input<'revertChanges'>['body']>, 'from' | 'subject' | 'clientId'>

export function history(weft: Client) {
  return new Hono<InRoom>()
    .get('/history', async (c) => c.json(await weft.listHistory({ room: c.var.room, after: c.req.query('after'), limit: 50 })))
    .get('/history/:at{[0-9]+}', async (c) => c.json(await weft.getDocument({ room: c.var.room, at: c.req.param('at') })))
    .post('/history/:at{[0-9]+}/restore', async (c) => c.json(await weft.restoreRoom({ room: c.var.room, body: { at: Number(c.req.param('at')) } })))
    .post('/undo', async (c) => {
      const { from, subject, clientId } = await c.req.json<Undo>()
      return c.json(await weft.revertChanges({ room: c.var.room, body: { from, subject, clientId } }))
    })
    .get('/versions', async (c) => c.json(await weft.listVersions({ room: c.var.room })))
    .post('/versions', async (c) => {
      const { name, at } = await c.req.json<{ name: string; at?: number }>()
      return c.json(await weft.saveVersion({ room: c.var.room, body: { name, at } }))
    })
}
