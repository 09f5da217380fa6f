// @weftsync/weft/browser: connects a CanvasStore to a room. Start reading at client.ts.
import { Client } from './client.js'
import { dropUnstored } from './keeper.js'
import { announceClearing, browser } from './platform.js'
import { prefixOf } from './storage.js'
import type { Options, Room } from './types.js'

export type * from './types.js'

/** Connects an initialized CanvasStore that has neither the option `websocket` nor `persistence`. */
export function connect(store: object, options: Options): Room {
  const client = new Client(store, { ...options }, browser())
  return {
    getSnapshot: () => client.state,
    subscribe(listener) {
      listener(client.state)
      return client.on('state', listener)
    },
    on(type, listener) {
      if (!['refused', 'event', 'error'].includes(type)) throw new TypeError(`weft: there is no event "${type}"; the events are refused, event and error`)
      return client.on(type, listener)
    },
    saved: () => client.saved(),
    refreshToken: () => client.link.renew(),
    disconnect() {
      client.flush()
      if (!client.left) client.link.stop()
    },
    reconnect: () => void (client.left || client.link.start()),
    close: () => client.close(),
  }
}

/** Deletes a user's boards and unsent work from this browser, or those of all users. It closes their rooms in all tabs. */
export async function clearStorage(user?: string): Promise<void> {
  const prefix = user === undefined ? prefixOf() : prefixOf(user)
  announceClearing(prefix)
  dropUnstored(prefix)
  const disk = await browser().disk().catch(() => undefined)
  await disk?.write([[prefix]])
}
