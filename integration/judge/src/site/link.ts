// A real socket to a real node.
import { once } from 'node:events'
import WebSocket from 'ws'
import type { Frame, Link, Listener } from './site'
import { defaultTimeout, until } from './wait'

export class RealLink implements Link {
  readonly #socket: WebSocket
  /** The messages that have arrived, as an ack's id, a marker, or else a type. */
  readonly #arrived = new Set<string>()

  /** `pace` is awaited before each message. */
  constructor(
    readonly url: URL,
    protocols: string[],
    listener: Listener,
    readonly pace: () => Promise<void>,
  ) {
    this.#socket = new WebSocket(url, protocols, { handshakeTimeout: defaultTimeout })
    this.#socket.on('error', () => {}) // a close follows
    this.#socket.on('close', (code, reason) => listener.end(code, reason.toString()))
    this.#socket.on('message', (text: Buffer) => {
      const { type, messageId, event } = JSON.parse(text.toString()) as Frame & { event?: { marker: string } }
      this.#arrived.add(messageId ?? event?.marker ?? type)
      if (!event) listener.text(text.toString())
    })
  }

  get closed(): boolean {
    return this.#socket.readyState === WebSocket.CLOSED
  }

  get synced(): boolean {
    return this.#arrived.has('synced')
  }

  /** Waits for a message. The result is false if the socket closes first. */
  async gets(message: string): Promise<boolean> {
    await until(`${this.url.searchParams.get('clientId')} gets ${message}`, () => this.has(message) || this.closed)
    return this.has(message)
  }

  has(message: string): boolean {
    return this.#arrived.has(message)
  }

  async send(text: string): Promise<boolean> {
    const { type, messageId } = JSON.parse(text) as Frame
    await this.pace()
    const answer = messageId ?? (type === 'ping' ? 'pong' : 'synced')
    this.#arrived.delete(answer)
    this.#socket.send(text)
    return type === 'auth-refresh' || this.gets(answer)
  }

  async close(): Promise<void> {
    if (this.closed) return
    this.#socket.close()
    await once(this.#socket, 'close', { signal: AbortSignal.timeout(defaultTimeout) })
  }
}
