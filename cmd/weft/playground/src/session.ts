// The document: an ECS world, and the canvas-store that keeps it in step with
// this browser's disk and with everyone else in the room.
import { CanvasStore, Synced } from '@woven-ecs/canvas-store'
import { type Context, defineSystem, World } from '@woven-ecs/core'
import { components } from './components'
import type { Place } from './place'
import { noToken, tokenFor } from './token'
import { Wire } from './wire'

/** A change to the world, made inside a frame. */
export type Edit = (ctx: Context) => void

/** The most strokes, notes and people that one page can hold. */
const mostEntities = 16384

/** Undo steps end when a gesture does, never by themselves. */
const neverByItself = Number.MAX_SAFE_INTEGER

export class Session {
  readonly world = new World([...components, Synced], { maxEntities: mostEntities, threads: 1 })
  readonly wire = new Wire()
  readonly clientId = crypto.randomUUID()
  /** True while the page shows an earlier moment. Changes by others still arrive. */
  replaying = false
  /** Called when an edit could not be made. */
  onTrouble: (message: string) => void = () => {}
  private readonly store: CanvasStore
  private readonly syncStore = defineSystem((ctx) => this.store.sync(ctx))
  private edits: Edit[] = []
  private editedAt = Number.NEGATIVE_INFINITY
  private checkpoint: string | null = null
  /** False while the person chose to work offline, or the browser lost its network. */
  private wanted = true
  /** The browser lost its network, and the user has not connected or disconnected since. */
  private cutOff = false
  /** True once the store was asked to connect; it then manages the connection. */
  private started = false
  /** A name that was chosen while a socket with the earlier one may have been connecting. */
  private nameToSend: string | null = null

  private constructor(private readonly place: Place, name: string) {
    this.wire.watch(place)
    this.wire.onChange(() => {
      this.start()
      if (this.nameToSend !== null && this.wire.state === 'synced') this.rename(this.nameToSend)
    })
    this.store = new CanvasStore({
      // The store names its databases `<persistence id>` and `<room>-ws`; the
      // prefix keeps room "a-ws" from sharing one with room "a".
      persistence: { documentId: `weft:${place.room}` },
      history: { commitCheckpointAfterFrames: neverByItself },
      websocket: {
        documentId: place.room,
        url: withNewestBuild(place.server),
        clientId: this.clientId,
        token: place.token === noToken ? tokenFor(name) : place.token,
        // What is on disk must show at once, not after a slow connection.
        startOffline: true,
        // A socket that was still connecting when the person went offline.
        onConnectivityChange: (online) => {
          if (online && !this.wanted) this.store.disconnect()
        },
        onVersionMismatch: (version) =>
          this.onTrouble(`This server speaks version ${version} of the protocol; the page does not.`),
      },
    })
  }

  /**
   * Opens the room from this browser's disk. Stored content arrives in the first frame, so
   * subscribe before that, then call `connect`.
   */
  static async open(place: Place, name: string): Promise<Session> {
    const session = new Session(place, name)
    await session.store.initialize({ components, singletons: [] })
    return session
  }

  /** True if the document is read-only; edits are then ignored. */
  get reader(): boolean {
    return this.place.reader || this.replaying || this.wire.deleted
  }

  /** Makes `name` the author of further edits, unless the address has brought a token. */
  rename(name: string): void {
    if (this.place.token !== noToken) return
    this.nameToSend = this.wire.state === 'synced' ? null : name
    this.store.setToken(tokenFor(name))
  }

  /** Queues a document `change` for the next frame. */
  edit(change: Edit): void {
    if (this.reader) return
    this.editedAt = performance.now()
    this.edits.push(change)
  }

  /** Queues a presence `change` for the next frame. */
  signal(change: Edit): void {
    this.edits.push(change)
  }

  /**
   * Runs one frame synchronously: applies queued edits, exchanges changes with disk, history
   * and server, and notifies the world's subscribers.
   */
  frame(): void {
    const edits = this.edits
    this.edits = []
    const make = (ctx: Context): void => {
      for (const edit of edits) {
        try {
          edit(ctx)
        } catch (error) {
          console.error('edit failed:', error)
          this.onTrouble('That did not fit: this room is full.')
        }
      }
    }
    this.world.execute(make, this.syncStore).catch((error: unknown) => console.error('frame failed:', error))
    this.world.sync()
  }

  /** Begins a gesture: what is edited until `end` is one undo step. */
  begin(): void {
    this.end()
    this.checkpoint = this.store.createCheckpoint()
  }

  /** Ends the gesture, if one is under way. */
  end(): void {
    this.frame()
    if (!this.checkpoint) return
    this.store.squashToCheckpoint(this.checkpoint)
    this.checkpoint = null
  }

  /** Ends the gesture as if it had never begun. */
  cancel(): void {
    this.frame()
    if (!this.checkpoint) return
    this.store.revertToCheckpoint(this.checkpoint)
    this.checkpoint = null
    this.frame()
  }

  undo(): void {
    this.end()
    if (!this.reader && this.store.undo()) this.editedAt = performance.now()
    this.frame()
  }

  redo(): void {
    this.end()
    if (!this.reader && this.store.redo()) this.editedAt = performance.now()
    this.frame()
  }

  get canUndo(): boolean {
    return this.store.canUndo()
  }

  get canRedo(): boolean {
    return this.store.canRedo()
  }

  /** The document as the store has it: key to component data, tombstones too. */
  state(): Record<string, unknown> {
    return this.store.getState()
  }

  /** Connected, up to date, and everything drawn here is acknowledged. */
  get settled(): boolean {
    if (this.wire.state !== 'synced' || this.wire.unacknowledged.size > 0) return false
    // The client sends at most once per second while alone. A no-op edit is never sent, hence
    // the time limit.
    const unsent = this.editedAt > this.wire.sentAt
    return !(unsent && performance.now() - this.editedAt < 1500)
  }

  /** True if the page is connected or tries to be. */
  get wantsConnection(): boolean {
    return this.wanted
  }

  /** Connects, and stays connected as well as the network allows. */
  connect(): void {
    this.wanted = true
    this.cutOff = false
    this.start()
  }

  /** Works offline until `connect`. Edits are kept, and sent then. */
  disconnect(): void {
    this.wanted = false
    this.cutOff = false
    this.started = false
    this.flush()
    this.store.disconnect()
    this.wire.giveUp()
  }

  /** The browser lost its network: a socket would not notice for minutes. */
  networkLost(): void {
    if (!this.wanted) return
    this.disconnect()
    this.cutOff = true
  }

  /** The network is back: reconnects now instead of waiting for the store's next retry. */
  networkFound(): void {
    if (this.cutOff) this.connect()
    else if (this.wanted && this.started && !this.wire.busy) this.store.connect().catch(() => {})
  }

  /** Sends pending edits immediately. */
  flush(): void {
    this.frame()
    // Alone in a room the client gathers edits for up to a second, and forgets
    // them if the page goes away meanwhile. It has no public flush.
    const adapter = (this.store as unknown as { websocketAdapter: { flush?: () => void } | null }).websocketAdapter
    adapter?.flush?.()
  }

  /** Sends and stores pending edits just before the page unloads. */
  close(): void {
    this.end()
    this.flush()
    this.wanted = false
    this.store.close()
  }

  private start(): void {
    // Wait for a socket that `disconnect` is still closing, or the store would mistake its close
    // event for the new socket's. Once started, the store reconnects by itself.
    if (!this.wanted || this.started || this.wire.busy) return
    this.started = true
    this.store.connect().catch(() => {})
  }
}

/** The oldestBuild in a server's rules is about an application's builds, so it must not stop the playground. */
function withNewestBuild(server: string): string {
  const url = new URL(server)
  if (!url.searchParams.has('build')) url.searchParams.set('build', String(Number.MAX_SAFE_INTEGER))
  return url.href
}
