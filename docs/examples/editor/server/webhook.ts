// Receives Weft's events. Only a request that is signed with the secret, and recent, is believed.

import { Hono } from 'hono'
import { Webhook } from 'standardwebhooks'
import type { components } from './openapi'

type Event = components['schemas']['Payload']

export function webhook(secret: string) {
  const verifier = new Webhook(secret)
  return new Hono().post('/webhook', async (c) => {
    const body = await c.req.text()
    let event: Event
    try {
      event = verifier.verify(body, c.req.header()) as Event
    } catch {
      return c.text('The signature is wrong or too old.', 401)
    }
    // Update your search index or thumbnails here. An event may come twice, with the same header webhook-id.
    console.log(`Webhook: ${event.type} in room ${event.data.room}`)
    return c.body(null, 204)
  })
}
