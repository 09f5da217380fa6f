// The network between clients and the site. Messages take time on their way, so they cross as they do between browsers.
// They reach the server one by one, so the judge knows their order and can read the room after each.
import { Failure } from '../failure'
import type { Frame, Link, Site } from '../site/site'
import { unmarked } from '../view'
import { clock } from './clock'

/** A client's way to the site. */
export interface Route {
  node: number
  /** Each way, in milliseconds. With 0, an answer arrives before the page's next frame. */
  delay: number
  /** The least time between two arrivals. With 0, a page merges the messages that were sent together. */
  spacing: number
}

/** A page or a script. */
export interface Client {
  readonly name: string
  readonly clientId: string
  readonly route: Route
  readonly writes: boolean
  /** The role of its session. */
  readonly role: string
  /** Whether it may write any value. */
  readonly reckless?: boolean
  /** Whether its user is banned from the room. */
  readonly banned?: boolean
  sent?(frame: Frame): void
  /** Called before the client handles the frame. */
  received?(frame: Frame): void
  closed?(): void
}

/** Called when the server has handled a frame. Unless it is `answered`, it may have been lost instead. */
type Handled = (client: Client, frame: Frame, answered: boolean) => Promise<void>

/** Things that are on their way, in the order of their arrival. */
class Queue<T> {
  items: { due: number; arrive: () => T }[] = []

  add(due: number, arrive: () => T): void {
    this.items.splice(this.items.findLastIndex((item) => item.due <= due) + 1, 0, { due, arrive })
  }

  get due(): boolean {
    return this.items[0]?.due <= clock.now
  }

  next(): T {
    return this.items.shift()!.arrive()
  }
}

export class Network {
  readonly clients = new Map<string, Client>()
  /** The clients that a ban has closed. */
  readonly expelled = new Set<Client>()
  readonly toServer = new Queue<Promise<void>>()
  readonly toClients = new Queue<void>()

  /** The network becomes that of every WebSocket that is opened from now on. */
  constructor(
    readonly site: Site,
    readonly handled: Handled,
    readonly trace?: (line: string) => void,
  ) {
    Socket.network = this
  }

  get idle(): boolean {
    return this.toServer.items.length + this.toClients.items.length === 0
  }

  get due(): boolean {
    return this.toServer.due || this.toClients.due
  }

  /** Delivers every message whose time has come. */
  async deliver(): Promise<void> {
    while (this.due) {
      while (this.toClients.due) this.toClients.next()
      if (!this.toServer.due) return
      while (this.toServer.due) await this.toServer.next()
      await this.site.drain()
    }
  }

  /** Loses the messages that are on their way to the server. */
  cut(): void {
    this.toServer.items = []
  }
}

/** The close codes that blame a client. Only a banned client deserves one of them. */
const blaming = [1002, 1003, 1007, 1008, 1009]

function parse(text: string): Frame {
  try {
    return JSON.parse(unmarked(text)) as Frame
  } catch {
    throw new Failure('messages are JSON', `the server has sent text that is not JSON: ${text}`)
  }
}

/** As much of a browser's WebSocket as the published client uses. */
export class Socket {
  static readonly OPEN = 1
  static readonly CLOSED = 3
  static network: Network

  readyState = 0
  readonly #network = Socket.network
  readonly #client: Client
  readonly #route: Route
  readonly #handlers: Record<string, ((event: { data: string; code?: number }) => void) | undefined> = {}
  #link?: Link
  #lastArrival = 0

  constructor(url: string, protocols: string[] = []) {
    const { search, searchParams } = new URL(url)
    this.#client = this.#network.clients.get(searchParams.get('clientId')!)!
    this.#route = this.#client.route
    this.#toServer(async () => {
      this.#toClient(() => this.#opened())
      this.#link = await this.#network.site.connect(this.#route.node, search, protocols, {
        text: (text) => this.#toClient(() => this.#received(text)),
        end: (code, reason) => this.#toClient(() => this.#ended(code, reason)),
      })
    })
  }

  addEventListener(event: string, handler: (event: { data: string }) => void): void {
    this.#handlers[event] = handler
  }

  send(text: string): void {
    const frame = JSON.parse(unmarked(text)) as Frame
    this.#network.trace?.(`${this.#client.name} sends ${frame.type === 'auth-refresh' ? 'a new token' : text}`)
    this.#client.sent?.(frame)
    this.#toServer(async () => this.#network.handled(this.#client, frame, await this.#link!.send(text)))
  }

  /** Messages that have been sent still reach the server, but no more reach the client. */
  close(code = 1006): void {
    if (this.readyState === Socket.CLOSED) return
    this.readyState = Socket.CLOSED
    this.#client.closed?.()
    this.#toServer(async () => this.#link?.close())
    this.#network.toClients.add(clock.now, () => this.#handlers.close?.({ data: '', code }))
  }

  #toServer(arrive: () => Promise<void>): void {
    this.#network.toServer.add(clock.now + this.#route.delay, arrive)
  }

  #toClient(arrive: () => void): void {
    this.#lastArrival = Math.max(clock.now + this.#route.delay, this.#lastArrival + this.#route.spacing)
    this.#network.toClients.add(this.#lastArrival, () => this.readyState !== Socket.CLOSED && arrive())
  }

  #opened(): void {
    if (this.#link) this.readyState = Socket.OPEN
    this.#handlers[this.#link ? 'open' : 'error']?.({ data: '' })
  }

  #received(data: string): void {
    const frame = parse(data)
    if (frame.type !== 'clientCount') this.#network.trace?.(`${this.#client.name} gets ${data}`)
    this.#client.received?.(frame)
    this.#handlers.message?.({ data })
  }

  #ended(code: number, reason: string): void {
    if (this.#client.banned && code === 1008) this.#network.expelled.add(this.#client)
    else if (blaming.includes(code)) throw new Failure('sockets stay open', `${this.#client.name} is closed with ${code}: ${reason}`)
    this.close(code)
  }
}

Object.assign(globalThis, { WebSocket: Socket })
