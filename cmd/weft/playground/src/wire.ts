// The store reports only that a socket opened or closed, and its first load. The badge needs
// more: whether the page has synced after a reconnect, the server's count of people, whether
// an edit is in flight, and why a server refused. Wire gets these by watching the frames.

import { Past } from './past'
import type { Place } from './place'
import { faultOf } from './token'

/** `offline`: no connection (the store may be retrying). `connecting`: not yet up to date. */
export type LinkState = 'offline' | 'connecting' | 'synced'

export class Wire {
  state: LinkState = 'connecting'
  /** Sessions in the room by the server's count, including this one; 1 while offline. */
  people = 1
  /** Why the server refuses, as a sentence; empty once it lets the page in. */
  refusal = ''
  /** The server refuses because the room was deleted. */
  deleted = false
  /** Edits that were sent and not yet acknowledged. */
  readonly unacknowledged = new Set<string>()
  /** When document edits were last sent, in `performance.now()` milliseconds. */
  sentAt = Number.NEGATIVE_INFINITY
  /** What is wrong with the token, as far as the page can tell. */
  private fault = ''
  private sockets = 0
  /** How many sockets in a row ended before they were open. */
  private failures = 0
  private readonly listeners: (() => void)[] = []

  /** True while a socket is connecting, open or closing. */
  get busy(): boolean {
    return this.sockets > 0
  }

  /** Calls `then` after every frame or event that may have changed the above. */
  onChange(then: () => void): void {
    this.listeners.push(then)
  }

  /**
   * From now on, sockets that the page opens to the server are watched. Must be
   * called before the store connects.
   */
  watch({ server, token, room }: Place): void {
    const wire = this // eslint-disable-line @typescript-eslint/no-this-alias -- the class below has its own
    this.fault = faultOf(token, room)
    const address = new URL(server, location.href).href
    window.WebSocket = class extends WebSocket {
      private readonly watched: boolean

      constructor(url: string | URL, protocols?: string | string[]) {
        super(url, protocols)
        this.watched = String(url).startsWith(address)
        if (!this.watched) return
        wire.sockets++
        this.addEventListener('open', () => wire.opened())
        this.addEventListener('message', (event) => wire.received(event.data))
        this.addEventListener('close', (event) => wire.closed(event, address, room))
      }

      override send(data: string | ArrayBufferLike | Blob | ArrayBufferView<ArrayBuffer>): void {
        if (this.watched && typeof data === 'string') wire.sent(data)
        super.send(data)
      }
    }
  }

  /** Reports offline now, without waiting for the socket to close. */
  giveUp(): void {
    this.become('offline', 1)
  }

  private opened(): void {
    this.failures = 0
    this.unacknowledged.clear()
    this.become('connecting', this.people)
  }

  private sent(frame: string): void {
    // The client writes the type, then the id, then the patches, so the start of the frame is enough.
    const head = frame.slice(0, 200)
    if (!head.includes('"documentPatches"')) return
    this.sentAt = performance.now()
    const id = /"messageId":"([^"]*)"/.exec(head)?.[1]
    if (id) this.unacknowledged.add(id)
  }

  private received(frame: unknown): void {
    // Patches are most of the traffic, and only the store needs them.
    if (typeof frame !== 'string' || frame.startsWith('{"type":"patch"')) return
    let message: { type?: unknown; count?: unknown; messageId?: unknown }
    try {
      message = JSON.parse(frame) as typeof message
    } catch {
      return
    }
    switch (message.type) {
      case 'synced':
        this.refusal = ''
        this.deleted = false
        this.become('synced', this.people)
        break
      case 'clientCount':
        if (typeof message.count === 'number') this.become(this.state, message.count)
        break
      case 'ack':
        if (typeof message.messageId === 'string') this.unacknowledged.delete(message.messageId)
        break
    }
  }

  private closed(event: CloseEvent, address: string, room: string): void {
    this.sockets--
    this.unacknowledged.clear()
    if (event.code === 1008) this.deleted = event.reason === 'the room was deleted'
    if (event.code === 1008) this.refusal = `The server refuses this page: ${event.reason || 'it gives no reason'}.`
    else if (this.state !== 'synced' && ++this.failures > 1 && !this.refusal) void this.findOutWhy(address, room)
    this.become('offline', 1)
  }

  /**
   * Browsers hide the response to a failed upgrade. Any answer to a plain request
   * distinguishes a refusal from an unreachable server.
   */
  private async findOutWhy(address: string, room: string): Promise<void> {
    try {
      await fetch(address.replace(/^ws/, 'http'), { mode: 'no-cors', cache: 'no-store' })
    } catch {
      return
    }
    const deleted = new URL(address).host === location.host && (await new Past(room).endsInDeletion())
    if (this.state !== 'offline') return
    this.deleted = deleted
    this.refusal = `The server does not let this page in. ${this.fault || 'Is the token in the address right?'}`
    this.become('offline', 1)
  }

  private become(state: LinkState, people: number): void {
    this.state = state
    this.people = people
    for (const then of this.listeners) then()
  }
}
