// One WebSocket. It reassembles the messages that the server sends in parts, and reports all events in the order of their arrival.
import type { Handshake } from './handshake.js'
import type { Platform } from './platform.js'

export interface MessageSocketOwner {
  onOpen(): void
  /** Something has arrived, if only a part of a message. */
  onActivity(isPart: boolean): void
  onMessage(text: string): void
  onError(): void
  onClose(code: number, reason: string): void
}

/** A message whose parts are arriving. */
interface PartialMessage {
  bytes: Uint8Array<ArrayBuffer>
  received: number
  deflated: boolean
}

const longMessagePrefix = '{"type":"long",'
/** The end of a flush, which WebSocket compression leaves off, and an empty last block. */
const endOfDeflate = Uint8Array.of(0, 0, 0xff, 0xff, 3, 0)

export class MessageSocket {
  isOpen = false
  readonly #socket: ReturnType<Platform['socket']>
  #partial?: PartialMessage
  /** The events that wait while an earlier message is inflated. */
  #backlog?: (() => void)[]
  #closed = false

  constructor(
    readonly platform: Platform,
    { url, protocols }: Handshake,
    readonly owner: MessageSocketOwner,
  ) {
    if (platform.inflate) url.searchParams.set('parts', '1')
    this.#socket = Object.assign(platform.socket(url.href, protocols), { binaryType: 'arraybuffer' })
    this.#socket.addEventListener('open', () => {
      this.isOpen = true
      this.#inOrder(() => owner.onOpen())
    })
    this.#socket.addEventListener('message', ({ data }: MessageEvent<string | ArrayBuffer>) => this.#inOrder(() => this.#receive(data)))
    this.#socket.addEventListener('error', () => this.#inOrder(() => owner.onError()))
    this.#socket.addEventListener('close', ({ code, reason }: CloseEvent) => this.#inOrder(() => owner.onClose(code, reason)))
  }

  /** The share of a long message that has arrived, in steps of 0.01. */
  get progress(): number | undefined {
    return this.#partial && Math.floor((100 * this.#partial.received) / this.#partial.bytes.length) / 100
  }

  /** Whether later messages are waiting because the page is still inflating one. */
  get isInflating(): boolean {
    return this.#backlog !== undefined
  }

  send(message: object): void {
    this.#socket.send(JSON.stringify(message))
  }

  /** Closes the socket. The owner gets no further events. */
  close(): void {
    this.#closed = true
    this.#socket.close()
  }

  #inOrder(event: () => void): void {
    if (this.#backlog) this.#backlog.push(event)
    else if (!this.#closed) event()
  }

  #receive(data: string | ArrayBuffer): void {
    if (typeof data !== 'string') return this.#receivePart(new Uint8Array(data))
    if (data.startsWith(longMessagePrefix)) {
      const { bytes, deflated } = JSON.parse(data) as { bytes: number; deflated: boolean }
      this.#partial = { bytes: new Uint8Array(bytes), received: 0, deflated }
    }
    this.owner.onActivity(false)
    if (!this.#partial) this.owner.onMessage(data)
  }

  #receivePart(part: Uint8Array): void {
    const partial = this.#partial
    if (!partial) return
    partial.bytes.set(part, partial.received)
    partial.received += part.length
    this.owner.onActivity(true)
    if (partial.received < partial.bytes.length) return
    if (partial.deflated) void this.#inflate(partial)
    else this.#complete(new TextDecoder().decode(partial.bytes))
  }

  async #inflate({ bytes }: PartialMessage): Promise<void> {
    const backlog: (() => void)[] = (this.#backlog = [])
    const text = await this.platform.inflate!(new Blob([bytes, endOfDeflate])).catch(() => undefined)
    this.#backlog = undefined
    this.#inOrder(() => (text === undefined ? this.owner.onClose(0, 'the browser cannot inflate a message') : this.#complete(text)))
    for (const event of backlog) this.#inOrder(event)
  }

  #complete(text: string): void {
    this.#partial = undefined
    this.owner.onMessage(text)
  }
}
