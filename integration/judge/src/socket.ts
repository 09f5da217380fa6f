// The WebSocket that the published client finds in this process. It lets a page's owner watch the frames.
import WebSocket from 'ws'
import type { Patch } from './app'

export interface Frame {
  type: string
  messageId?: string
  timestamp?: number
  documentPatches?: Patch[]
  ephemeralPatches?: Patch[]
}

export interface Tap {
  sent(frame: Frame): void
  /** Called after the client has handled the frame. */
  received(frame: Frame): void
  /** While true, frames get lost on their way to the client. */
  deaf: boolean
}

/** The taps, by client id. */
export const taps = new Map<string, Tap>()

export class Socket extends WebSocket {
  readonly #tap: Tap | undefined

  constructor(url: string) {
    super(url)
    this.#tap = taps.get(new URL(url).searchParams.get('clientId') ?? '')
  }

  override send(text: string) {
    this.#tap?.sent(JSON.parse(text) as Frame)
    super.send(text)
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    if (event !== 'message') return super.emit(event, ...args)
    if (!this.#tap?.deaf) super.emit(event, ...args)
    this.#tap?.received(JSON.parse(String(args[0])) as Frame)
    return true
  }
}

Object.assign(globalThis, { WebSocket: Socket })
