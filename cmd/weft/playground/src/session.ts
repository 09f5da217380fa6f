// The document: an ECS world, and the canvas-store that keeps it in step with
// this browser's disk and with everyone else in the room.
import { connect, type Refusal, type Room, type State } from '@weftsync/weft/browser'
import { CanvasStore, Synced } from '@woven-ecs/canvas-store'
import { type Context, defineSystem, World } from '@woven-ecs/core'
import { components } from './components'
import type { Place } from './place'
import { explain } from './refusals'
import { faultOf, noToken, tokenFor } from './token'

/** A change to the world, made inside a frame. */
export type Edit = (ctx: Context) => void

/** The most strokes, notes and people that one page can hold. */
const mostEntities = 16384

/** Undo steps end when a gesture does, never by themselves. */
const neverByItself = Number.MAX_SAFE_INTEGER

export class Session {
  readonly world = new World([...components, Synced], { maxEntities: mostEntities, threads: 1 })
  readonly clientId = crypto.randomUUID()
  /** True while the page shows an earlier moment. Changes by others still arrive. */
  replaying = false
  /** Called when an edit could not be made. */
  onTrouble: (message: string) => void = () => {}
  /** Reports whether the page repeats a refused edit by itself, so that the person need not be told. */
  repeats: (refusal: Refusal) => boolean = () => false
  /** True while the server takes no edits from this page although its token does not say so, as after a moderator's grant or ban. */
  restricted = false
  /** Why the server has last put this page out of the room, until the person has dismissed that. */
  kickReason = ''
  /** Called when `restricted` has changed. */
  onRestricted: () => void = () => {}
  private readonly store = new CanvasStore({ history: { commitCheckpointAfterFrames: neverByItself } })
  private room!: Room
  private shown?: State
  private readonly syncStore = defineSystem((ctx) => this.store.sync(ctx))
  private edits: Edit[] = []
  /** Whether a change of the document waits for the next frame. */
  private edited = false
  private checkpoint: string | null = null
  /** False while the person chose to work offline. */
  private wanted = true

  /** `subject` is empty if the address has brought a token. */
  private constructor(private readonly place: Place, private name: string, readonly subject: string) {}

  /** Opens the room. Its content arrives in a frame, so subscribe before the first frame. */
  static async open(place: Place, name: string, subject: string): Promise<Session> {
    const named = place.token === noToken
    const session = new Session(place, name, named ? subject : '')
    await session.store.initialize({ components, singletons: [] })
    session.room = connect(session.store, {
      url: withNewestBuild(place.server),
      room: place.room,
      clientId: session.clientId,
      getToken: () => (named ? tokenFor(subject, session.name) : place.token),
      user: named ? 'playground' : undefined,
      anySubject: named, // the work in this browser is its own, whatever the subject
    })
    session.room.on('refused', (refusal) => {
      const message = explain(refusal)
      if (message && !session.repeats(refusal)) session.onTrouble(message)
    })
    session.room.on('kicked', ({ reason }) => (session.kickReason = reason))
    return session
  }

  /** The room's state. A refusal stays while the page tries again, so that the notice does not flicker. */
  get link(): State {
    const now = this.room.getSnapshot()
    if (now.status !== 'connecting' || !this.shown?.reason) this.shown = now
    return this.shown
  }

  get deleted(): boolean {
    return this.link.reason === 'deleted'
  }

  /** Why the server refuses this page, as a sentence, or nothing. */
  get refusal(): string {
    const { status, reason, detail = reason } = this.link
    if (status === 'offline' && this.wanted) return faultOf(this.place.token, this.place.room) // the module retries an expired token
    if (!reason || reason === 'left') return ''
    const hint = reason === 'no-access' ? faultOf(this.place.token, this.place.room) || 'Is the token in the address right?' : ''
    return `The server does not let this page in: ${detail}. ${hint}`.trim()
  }

  /** True if the document is read-only; edits are then ignored. */
  get reader(): boolean {
    return this.place.reader || this.restricted || this.replaying || this.deleted
  }

  /** Tells the server the person's new `name`, unless the address has brought a token. */
  rename(name: string): void {
    this.name = name
    void this.room.refreshToken()
  }

  /** Queues a document `change` for the next frame. */
  edit(change: Edit): void {
    if (this.reader) return
    this.edited = true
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
    this.edited = false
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
    this.followRights()
  }

  /** A page learns its rights when it is let in or refused, so they stay as they are while it is offline. */
  private followRights(): void {
    const { status, canWrite, reason } = this.link
    const isKnown = status === 'saved' || status === 'saving' || reason === 'banned' || reason === 'no-access'
    const restricted = !canWrite && !this.place.reader
    if (reason) this.kickReason = '' // the refusal says more
    if (!isKnown || restricted === this.restricted) return
    this.restricted = restricted
    this.onRestricted()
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
    if (!this.reader) this.store.undo()
    this.frame()
  }

  redo(): void {
    this.end()
    if (!this.reader) this.store.redo()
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
    return this.link.loaded && this.link.status === 'saved' && !this.edited
  }

  /** True if the page is connected or tries to be. */
  get wantsConnection(): boolean {
    return this.wanted
  }

  /** Connects, and stays connected as well as the network allows. */
  connect(): void {
    this.wanted = true
    this.room.reconnect()
  }

  /** Works offline until `connect`. Edits are kept, and sent then. */
  disconnect(): void {
    this.wanted = false
    this.frame()
    this.room.disconnect()
  }

  /** Sends and stores pending edits just before the page unloads. */
  close(): void {
    this.end()
    this.store.close()
  }
}

/** The oldestBuild in a server's rules is about an application's builds, so it must not stop the playground. */
function withNewestBuild(server: string): string {
  const url = new URL(server)
  if (!url.searchParams.has('build')) url.searchParams.set('build', String(Number.MAX_SAFE_INTEGER))
  return url.href
}
