// A page: the whole published client, a CanvasStore on an ECS world, whose frames are run by hand.
import 'fake-indexeddb/auto'
import { once } from 'node:events'
import { CanvasStore, Synced } from '@woven-ecs/canvas-store'
import { World, addComponent, createEntity, hasComponent, removeComponent, removeEntity } from '@woven-ecs/core'
import type { AnyCanvasComponentDef } from '@woven-ecs/canvas-store'
import type { Context } from '@woven-ecs/core'
import { IDBFactory } from 'fake-indexeddb'
import { Board, allComponents, boardKey, fieldsOf, idOf, kindOf } from './app'
import type { Fields, Patch, View } from './app'
import { token } from './site'
import { taps } from './socket'
import type { Frame, Socket, Tap } from './socket'
import { until } from './wait'

/** The private parts of canvas-store 2.0.1 that a page has to look at. */
interface Insides {
  ecsAdapter: { stableIdToEntity: Map<string, number>; entityToStableId: Map<number, string> }
  historyAdapter: { undoStack: { inverse: Patch }[] }
  persistenceAdapter: { writeChain: Promise<void> } | null
  websocketAdapter: { url: string; ws: Socket | null; isOnline: boolean; lastSendTime: number; lastTimestamp: number; offlineBuffer: Patch; inFlight: Map<string, Patch> }
}

export interface Traits {
  name: string
  writes: boolean
  persistent: boolean
  /** The claim of its token. */
  role?: string
  initialState?: Patch
  /** The components of its build, if they are not those of app.ts. */
  components?: Record<string, AnyCanvasComponentDef>
}

/** An edit that a page has sent and the server has acknowledged. */
export interface Acknowledged {
  patch: Patch
  timestamp: number
}

export class Page implements Tap {
  deaf = false
  /** Whether the page is meant to be connected. If its socket closes meanwhile, the client reconnects by itself. */
  online = false
  /** Whether the page is in a hidden tab: its socket works, but it runs no frames, and so sends no edits. */
  hidden = false
  /** Counts the frames that had to do with the document. */
  traffic = 0
  /** Set whenever the page has sent what the server had lost. */
  resent = false
  readonly clientId: string

  #database = new IDBFactory()
  #store!: CanvasStore
  #ctx!: Context
  /** Whether a frame runs after every message. If not, the client merges the messages that have arrived in between. */
  #eager = false
  #synced = false
  #probes = 0
  #answered = ''
  #sent = new Map<string, Patch>()
  #acknowledged: Acknowledged[] = []

  constructor(
    readonly room: string,
    readonly traits: Traits,
    readonly trace: (line: string) => void,
  ) {
    this.clientId = `${room}-${traits.name}`
  }

  get name() {
    return this.traits.name
  }

  get #components() {
    return this.traits.components ?? allComponents
  }

  get #token() {
    return token(this.room, this.traits.writes, this.name, this.traits.role)
  }

  get #insides() {
    return this.#store as unknown as Insides
  }

  /** The edits that the page will send when it returns. */
  get unsent(): Patch {
    return this.#insides.websocketAdapter.offlineBuffer
  }

  /** The timestamp with which it will return. */
  get lastTimestamp(): number {
    return this.#insides.websocketAdapter.lastTimestamp
  }

  /** What an undo would write. */
  get nextUndo(): Patch | undefined {
    return this.#insides.historyAdapter.undoStack.at(-1)?.inverse
  }

  /** Loads the page, without connecting it: before its first frame, the client would answer a resync with nothing. */
  async open(initialState = this.traits.initialState) {
    const { persistent } = this.traits
    taps.set(this.clientId, this)
    this.#store = new CanvasStore({
      history: { commitCheckpointAfterFrames: 1 },
      persistence: persistent ? { documentId: this.room } : undefined,
      initialState: structuredClone(initialState),
      websocket: { url: '', documentId: this.room, clientId: this.clientId, token: this.#token, startOffline: true },
    })
    globalThis.indexedDB = this.#database // every page is in a browser of its own; the client opens its databases at once
    await this.#store.initialize({ components: Object.values(this.#components), singletons: [Board] })
    this.#ctx = new World([...Object.values(this.#components), Board, Synced], { maxEntities: 256, maxEvents: 1024, threads: 1 })._getContext()
    this.frame()
  }

  async close() {
    if (!this.#store) return // its site has failed to start
    await this.disconnect()
    await this.#insides.persistenceAdapter?.writeChain
    this.#store.close()
    taps.delete(this.clientId)
  }

  /** Clears the browser's storage of a closed page. */
  forget() {
    this.#database = new IDBFactory()
  }

  /** Gives the page a token with another role, which it sends at once if it is connected. */
  renewToken(role: string | undefined) {
    this.traits.role = role
    this.#store.setToken(this.#token)
  }

  async connect(url: string, eager: boolean) {
    this.#insides.websocketAdapter.url = url
    this.#eager = eager
    this.#synced = false
    this.online = true
    await this.#store.connect().catch(() => {}) // the client tries again
    if (eager) this.frame()
    await until(`${this.name} is synced`, () => this.#synced)
    this.frame()
  }

  async disconnect() {
    const socket = this.#insides.websocketAdapter.ws
    this.online = false
    this.#store.disconnect()
    if (socket) await once(socket, 'close')
    this.deaf = false
  }

  frame() {
    if (this.hidden) return
    this.#insides.websocketAdapter.lastSendTime = -Infinity // as if its send interval had passed
    this.#store.sync(this.#ctx)
  }

  /** Hides the tab after `edit`. With `seen`, a frame has taken the edit, which waits for the send interval to pass. */
  hideAfter(edit: () => void, seen: boolean) {
    this.hidden = true
    edit()
    this.#insides.websocketAdapter.lastSendTime = Infinity
    if (seen) this.#store.sync(this.#ctx)
  }

  show() {
    this.hidden = false
    this.#commit()
  }

  /** Waits until the page has received all that the room did before now. An empty change of presence is acknowledged in the room's order. */
  async catchUp() {
    const adapter = this.#insides.websocketAdapter
    let probed: Socket | null = null
    let messageId = ''
    await until(`${this.name} gets an acknowledgement`, () => {
      if (adapter.isOnline && adapter.ws !== probed) {
        // A real page sends a patch only from a frame, which first disposes of its offline edits.
        if (Object.keys(adapter.offlineBuffer).length > 0) this.frame()
        probed = adapter.ws
        messageId = `probe-${++this.#probes}`
        probed?.send(JSON.stringify({ type: 'patch', messageId, ephemeralPatches: [{}] }))
      }
      return probed !== null && this.#answered === messageId
    })
    this.frame()
  }

  sent(frame: Frame) {
    if (frame.type === 'patch' && !frame.documentPatches) return
    this.#note('sends', frame)
    // The answer to a resync is not an edit that anybody made.
    if (frame.messageId?.includes('-resync-')) this.resent = true
    else if (frame.messageId && frame.documentPatches) this.#sent.set(frame.messageId, frame.documentPatches[0])
  }

  received(frame: Frame) {
    const { type, messageId = '', timestamp = 0 } = frame
    if (messageId.startsWith('probe-')) this.#answered = messageId
    else if (type !== 'clientCount' && (type !== 'patch' || frame.documentPatches)) this.#note(this.deaf ? 'misses' : 'gets', frame)
    if (type === 'synced') this.#synced = true
    const patch = this.#sent.get(messageId)
    if (patch) this.#acknowledged.push({ patch, timestamp })
    this.#sent.delete(messageId)
    if (this.#eager && frame.documentPatches) this.frame()
  }

  #note(verb: string, frame: Frame) {
    this.traffic++
    this.trace(`${this.name} ${verb} ${JSON.stringify(frame).replaceAll(`${this.room}-`, '')}`)
  }

  /** Returns the edits that were acknowledged since the last call. */
  takeAcknowledged(): Acknowledged[] {
    return this.#acknowledged.splice(0)
  }

  #entity(key: string) {
    return this.#insides.ecsAdapter.stableIdToEntity.get(idOf(key))!
  }

  /** Returns the names of a component's references. */
  #references(key: string): string[] {
    return Object.entries(fieldsOf(this.#components[kindOf(key)] ?? Board)).flatMap(([name, { type }]) => (type === 'ref' ? [name] : []))
  }

  /** Returns fields as the world holds them, with an entity for a reference. */
  #inWorld(key: string, fields: Fields): Fields {
    const set = this.#references(key).filter((name) => typeof fields[name] === 'string')
    return { ...fields, ...Object.fromEntries(set.map((name) => [name, this.#entity(`${fields[name] as string}/`)])) }
  }

  view(): View {
    const all: Patch = { [boardKey]: Board.snapshot(this.#ctx) }
    for (const [id, entity] of this.#insides.ecsAdapter.stableIdToEntity) {
      for (const [kind, def] of Object.entries(this.#components)) {
        if (hasComponent(this.#ctx, entity, def, false)) all[`${id}/${kind}`] = def.snapshot(this.#ctx, entity)
      }
    }
    for (const [key, fields] of Object.entries(all)) {
      delete fields._exists
      delete fields._version
      for (const name of this.#references(key)) fields[name] = this.#insides.ecsAdapter.entityToStableId.get(fields[name] as number) ?? null
    }
    return all
  }

  /** Creates an entity with one component, and perhaps more. */
  add(key: string, fields: Fields, more?: Patch) {
    const entity = createEntity(this.#ctx)
    addComponent(this.#ctx, entity, Synced, { id: idOf(key) })
    this.attach({ [key]: fields, ...more }, entity)
  }

  /** Adds components to one entity. */
  attach(parts: Patch, entity = this.#entity(Object.keys(parts)[0])) {
    for (const [key, fields] of Object.entries(parts)) addComponent(this.#ctx, entity, this.#components[kindOf(key)], this.#inWorld(key, fields) as never)
    this.#commit()
  }

  /** Removes one component, and leaves the others of its entity. */
  detach(key: string) {
    removeComponent(this.#ctx, this.#entity(key), this.#components[kindOf(key)])
    this.#commit()
  }

  set(key: string, fields: Fields) {
    Object.assign(key === boardKey ? Board.write(this.#ctx) : this.#components[kindOf(key)].write(this.#ctx, this.#entity(key)), this.#inWorld(key, fields))
    this.#commit()
  }

  remove(key: string) {
    removeEntity(this.#ctx, this.#entity(key))
    this.#commit()
  }

  undo() {
    this.#store.undo()
    this.#commit()
  }

  /** One frame sends the edit, and a quiet one makes it a step of the undo history. */
  #commit() {
    this.frame()
    this.frame()
  }
}

/** More rounds of messages than any step needs. */
const mostRounds = 20

/** Lets the pages run until none of them has anything to say or to hear. */
export async function settle(pages: Page[]) {
  const traffic = () => pages.reduce((sum, page) => sum + page.traffic, 0)
  for (let round = 0, before = -1; traffic() !== before; round++) {
    if (round === mostRounds) throw new Error('the pages and the server never stop talking')
    if (round > 0) before = traffic()
    await Promise.all(pages.map((page) => page.catchUp()))
  }
}
