// The history panel's routes. They call Weft with the API key, which never reaches a browser.

import { Hono } from 'hono'
import { HTTPException } from 'hono/http-exception'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import createClient from 'openapi-fetch'
import type { InRoom } from './app'
import type { components, paths } from './openapi'

export type History = components['schemas']['History']
export type Snapshot = components['schemas']['Snapshot']

/** Returns Weft's answer, or passes its refusal on. Trouble with the key or with Weft is not the user's fault. */
async function answer<T>(call: Promise<{ data?: T; error?: { detail?: string }; response: Response }>): Promise<T> {
  const { data, error, response } = await call
  if (data) return data
  if ([400, 404, 410, 422].includes(response.status)) throw new HTTPException(response.status as ContentfulStatusCode, { message: error?.detail })
  console.error(`Weft answered ${response.status}: ${error?.detail}`)
  throw new HTTPException(502, { message: 'The history is not available. Try again later.' })
}

export function history(baseUrl: string, key: string) {
  const weft = createClient<paths>({
    baseUrl,
    headers: { Authorization: `Bearer ${key}` },
    fetch: (request) => fetch(request, { signal: AbortSignal.timeout(60_000) }),
  })
  return new Hono<InRoom>()
    .get('/history', async (c) => {
      const params = { path: { room: c.var.room }, query: { after: c.req.query('after'), limit: 50 } }
      return c.json(await answer(weft.GET('/v1/rooms/{room}/history', { params })))
    })
    .get('/history/:at{[0-9]+}', async (c) => {
      const params = { path: { room: c.var.room }, query: { at: Number(c.req.param('at')) } }
      return c.json(await answer(weft.GET('/v1/rooms/{room}/document', { params })))
    })
    .post('/history/:at{[0-9]+}/restore', async (c) => {
      const params = { path: { room: c.var.room } }
      return c.json(await answer(weft.POST('/v1/rooms/{room}/restore', { params, body: { at: Number(c.req.param('at')) } })))
    })
}
