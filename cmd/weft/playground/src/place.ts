// Where this page is: which room, which server, with which token.
import { randomRoomName } from './ids'
import { isReader, noToken } from './token'

export interface Place {
  room: string
  /** The WebSocket address, without query. */
  server: string
  token: string
  /** This page is read-only. */
  reader: boolean
  /** The address to give to a friend. It never carries the token. */
  link: string
}

/** The server's limit for a room's id. */
const maxRoomBytes = 512

/**
 * Reads `?room=`, `?token=` and `?server=` from the page's address. Without a room,
 * it makes up a new one, and puts that into the address.
 * Throws if the room's id is too long, or `?server=` is not a WebSocket address.
 */
export function findPlace(): Place {
  const page = new URL(location.href)
  let room = page.searchParams.get('room') ?? ''
  if (new TextEncoder().encode(room).length > maxRoomBytes) throw new Error(`the id in ?room= has more than ${maxRoomBytes} bytes`)
  if (!room) {
    room = randomRoomName()
    page.searchParams.set('room', room)
    history.replaceState(null, '', page)
  }
  const override = page.searchParams.get('server')
  if (override && !(URL.canParse(override) && /^wss?:\/\//i.test(override))) {
    throw new Error('the address in ?server= does not begin with ws:// or wss://')
  }
  const token = page.searchParams.get('token') || noToken
  const link = new URL(page.pathname, page.origin)
  link.searchParams.set('room', room)
  if (override) link.searchParams.set('server', override)
  return {
    room,
    server: override || `${page.protocol === 'https:' ? 'wss' : 'ws'}://${page.host}/ws`,
    token,
    reader: isReader(token),
    link: link.href,
  }
}
