// The protocol on one socket: catch up, respond to a resync, and only then send the pending edits. docs/reference/protocol.md lists the
// messages.
import { EditSender } from './edit-sender.js'
import type { Ack, EditSenderOwner } from './edit-sender.js'
import { dropRules } from './merge-rules.js'
import type { Intervals, Unsent } from './pacer.js'
import { isEmpty, sizeOf, splitPatch } from './patch.js'
import type { Patch } from './patch.js'
import { migrate } from './schema.js'
import type { StallDetector } from './stall.js'
import { Timer } from './timers.js'

/** The `session` message, which only a server with Weft's protocol additions sends. */
export interface SessionInfo {
  canWrite: boolean
  role?: string
  subject?: string
  erased?: number
  receiptsFrom?: number
  timed?: boolean
  conditions?: boolean
  /** The fields that the room sets to the name of their entity's author, as COMPONENT.FIELD. */
  authors?: string[]
}

export interface Message extends SessionInfo, Intervals, Ack {
  type: string
  clientId?: string
  since: number
  count: number
  event: unknown
  documentPatches?: Patch[]
  ephemeralPatches?: Patch[]
  /** In a pong, whether it reports that a long message of the page is arriving. */
  receiving?: boolean
}

export interface SessionOwner extends EditSenderOwner {
  readonly stall?: StallDetector
  /** The size of the last resync response that the server has rejected as too long. */
  rejectedResyncSize: number
  /** Called after the whole confirmed state has been fetched again. */
  onReplaced(): void
  onJoined(): void
  /** Called when edits begin to wait for a server with conditional edits. */
  onNoConditions(problem: string): void
}

const noConditions =
  "the server has no conditional edits, without which this page's changes could overwrite other people's; they wait until every Weft node is of release 0.11 or later"

/** In milliseconds. A cluster gets conditional edits when its last old node has left, and says so only in the answer to a `reconnect`. */
const conditionsPollInterval = 2000

export class Session {
  sessionInfo?: SessionInfo
  live = false
  /** The patches received for the current `reconnect`. They are applied at `synced`, so an interrupted join changes nothing. */
  #missed: Patch[] = []
  /** If the room has lost changes, the timestamp up to which the page agrees with it. */
  #agreedUpTo?: number
  /** While the whole document is fetched, the changes that the room had reported before. */
  #refetchingAfter?: Patch[]
  /** The pieces of the response to a resync. The first piece is in flight. */
  #resyncPieces?: Patch[]
  #messageCount = 0
  readonly #edits: EditSender
  readonly #conditionsPoll = new Timer()
  #awaitsConditions = false

  constructor(readonly owner: SessionOwner) {
    this.#edits = new EditSender(owner, this)
    this.#requestChanges(owner.pending.confirmed.timestamp)
  }

  #requestChanges(lastTimestamp: number): void {
    this.#missed = []
    this.owner.connection.send({ type: 'reconnect', protocolVersion: 2, lastTimestamp, weft: 1 })
  }

  /**
   * Sends a message that the server must answer. A server without Weft's protocol additions has no ping, so it gets a `reconnect`, which
   * also detects when a cluster has been upgraded.
   */
  probe(): void {
    // A room notices an expired grant only when it gets a message, and a ping does not reach the room.
    if (this.sessionInfo?.timed)
      this.owner.connection.send({ type: 'patch', messageId: `p${++this.#messageCount}`, ephemeralPatches: [{}] })
    if (this.sessionInfo) this.owner.connection.send({ type: 'ping' })
    else this.#requestChanges(this.owner.pending.confirmed.timestamp)
  }

  /** Whether the page waits for the answer to its join, or to an edit. */
  get isWaiting(): boolean {
    return !this.live || this.#awaitsAck
  }

  get #awaitsAck(): boolean {
    return this.owner.pending.edits.some(({ sentAt }) => sentAt !== undefined)
  }

  #noteProgress({ type, messageId, receiving, documentPatches }: Message): void {
    const { stall } = this.owner
    // A server that cannot save may still answer each new join, which brings an edit no nearer to its ack.
    const answersJoin = !this.live && ['session', 'resync', 'synced'].includes(type) && !this.#awaitsAck
    if (answersJoin || receiving || (type === 'ack' && this.#edits.isInFlight(messageId))) stall?.onProgress()
    else if (type === 'pong') stall?.onPong()
    else if (documentPatches && this.live) stall?.onBroadcast()
  }

  receive(m: Message): void {
    const { pending, presence, connection } = this.owner
    this.#noteProgress(m)
    if (m.ephemeralPatches) presence.receive(m.ephemeralPatches)
    if (m.documentPatches && this.live) {
      if (m.clientId) this.#edits.turns.onOthersWrite(m.documentPatches)
      pending.confirmed.apply(m.documentPatches, m.timestamp, !m.clientId)
      const keys = m.documentPatches.flatMap(Object.keys)
      if (pending.edits.some(({ patch }) => keys.some((key) => key in patch))) this.#edits.merge()
    } else if (m.documentPatches && !m.clientId) {
      this.#missed.push(...m.documentPatches)
    }
    switch (m.type) {
      case 'session':
        this.sessionInfo = m
        this.#awaitsConditions &&= !m.conditions
        this.#missed = []
        for (const { merge } of [pending, ...pending.edits]) dropRules(merge, m.authors)
        return presence.resendAll() // the room has dropped the presence that the earlier rights did not allow
      case 'resync':
        this.live = false
        this.#agreedUpTo = m.since
        return
      case 'synced':
        return this.live ? connection.resetTimeout() : this.#onSynced(m.timestamp)
      case 'pong':
        return connection.resetTimeout()
      case 'ack':
        return this.#edits.onAck(m)
      case 'version-mismatch':
        return connection.stop('old-build')
    }
  }

  #onSynced(timestamp: number): void {
    const { pending, presence, connection } = this.owner
    const { confirmed } = pending
    if (this.#refetchingAfter || !confirmed.timestamp) {
      confirmed.replace(this.#missed, timestamp, this.#agreedUpTo ?? Infinity, this.#refetchingAfter ?? [])
      // The page's own resync response must not count as a write that came after its edits.
      // The room has lost the receipts of the changes that pages have brought back.
      for (const edit of pending.edits)
        if (this.#agreedUpTo !== undefined && edit.sentAt !== undefined) Object.assign(edit, { sentAt: timestamp, unreceipted: true })
      this.owner.onReplaced()
    } else if (this.#agreedUpTo !== undefined) {
      return this.#sendResyncResponse(this.#agreedUpTo)
    } else {
      confirmed.inexact ||= this.isErased(confirmed.timestamp)
      confirmed.apply(this.#missed, timestamp, true)
      if (confirmed.inexact) return this.#refetch()
    }
    confirmed.inexact = !this.sessionInfo
    this.#missed = []
    this.#agreedUpTo = this.#resyncPieces = this.#refetchingAfter = undefined
    this.live = true
    this.#edits.rebase()
    if (!this.live) return
    presence.resendAll()
    connection.markJoined()
    this.owner.onJoined()
  }

  /** Sends the next piece of the resync response. The room accepts one piece for each `reconnect`. */
  #sendResyncResponse(since: number): void {
    const { pending, connection, rejectedResyncSize } = this.owner
    this.#resyncPieces?.shift()
    this.#resyncPieces ??=
      this.sessionInfo?.canWrite === false
        ? []
        : splitPatch(this.#buildResyncResponse(since), rejectedResyncSize).filter((piece) => sizeOf(piece) < rejectedResyncSize)
    const [piece, next] = this.#resyncPieces
    if (piece) connection.send({ type: 'patch', messageId: `${pending.tab}-resync-${++this.#messageCount}`, documentPatches: [piece] })
    if (next) this.#requestChanges(pending.confirmed.timestamp)
    else this.#refetch()
  }

  /**
   * Returns the confirmed changes since a timestamp. The room merges the responses of all pages field by field, so they are migrated, as
   * the published client's are.
   */
  #buildResyncResponse(since: number): Patch {
    const { confirmed, schema } = this.owner.pending
    const response: Patch = {}
    for (const key of confirmed.components.keys()) {
      const entry = confirmed.writtenAfter(key, since)
      const def = schema(key)?.def
      try {
        const older = def && '_version' in entry && entry._version !== def.currentVersion // only a whole component can be migrated
        if (!isEmpty(entry)) response[key] = def ? migrate(def, older ? confirmed.get(key)! : entry) : entry
      } catch {
        response[key] = entry // of a newer build
      }
    }
    return response
  }

  /** Fetches the whole document, because nothing else shows how much of a resync response the room has accepted. */
  #refetch(): void {
    this.#refetchingAfter = this.#missed
    this.#requestChanges(0)
  }

  /** Replaces a confirmed state that an ack has contradicted. */
  fetchDocument(): void {
    this.live = false
    this.#refetch()
  }

  isErased(timestamp: number): boolean {
    return timestamp > 0 && timestamp < (this.sessionInfo?.erased ?? 0)
  }

  awaitConditions(): void {
    if (!this.#conditionsPoll.isSet)
      this.#conditionsPoll.set(conditionsPollInterval, () => this.live && this.#requestChanges(this.owner.pending.confirmed.timestamp))
    if (this.#awaitsConditions) return
    this.#awaitsConditions = true
    this.owner.onNoConditions(noConditions)
  }

  get unsent(): Unsent | undefined {
    return this.#edits.hasUnsent ? 'edits' : this.owner.presence.unsent
  }

  /** Sends the edits and the presence that are waiting, and reports whether there were any. */
  flush(all = false): boolean {
    if (!this.live) return false
    const hasSentEdits = this.#edits.flush(all)
    const ephemeralPatches = this.live ? this.owner.presence.takeUnsent() : undefined
    if (ephemeralPatches) this.owner.connection.send({ type: 'patch', messageId: `p${++this.#messageCount}`, ephemeralPatches })
    return hasSentEdits || ephemeralPatches !== undefined
  }

  onClose(code: number, text: string): void {
    const response = code === 1009 ? this.#resyncPieces?.[0] : undefined
    this.live = false
    this.#conditionsPoll.clear()
    if (response) this.owner.rejectedResyncSize = sizeOf(response)
    this.#edits.onClose(response ? 0 : code, text)
  }
}
