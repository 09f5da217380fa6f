// The protocol on one socket: catch up, respond to a resync, and only then send the pending edits. docs/reference/protocol.md lists the
// messages.
import type { Connection } from './connection.js'
import type { Intervals, Unsent } from './pacer.js'
import { isEmpty, splitPatch, sizeOf } from './patch.js'
import type { Fields, Patch } from './patch.js'
import { editIdOf } from './pending.js'
import type { Edit, Pending } from './pending.js'
import type { Presence } from './presence.js'
import { dropUndoneChanges, dropMovesIntoDeletedFrames, lostWords, mergeTexts, rebaseTextsAfterAck, withWords } from './rebase.js'
import { migrate } from './schema.js'
import type { StallDetector } from './stall.js'
import { findCycle } from './world-writer.js'
import { Turns, thisPage } from './turns.js'
import type { Refusal } from './types.js'
import { Timer } from './timers.js'

/** The `session` message, which only a server with Weft's protocol additions sends. */
export interface SessionInfo {
  canWrite: boolean
  role?: string
  subject?: string
  erased?: number
  receiptsFrom?: number
  timed?: boolean
}

export interface Message extends SessionInfo, Intervals {
  type: string
  clientId?: string
  messageId: string
  timestamp: number
  since: number
  count: number
  event: unknown
  documentPatches?: Patch[]
  ephemeralPatches?: Patch[]
  /** In an ack, the patches that the room has applied, if they are not the patches that were sent. */
  applied?: Patch[]
  refused?: Refusal[]
  /** In a pong, whether it reports that a long message of the page is arriving. */
  receiving?: boolean
}

export interface SessionOwner {
  readonly connection: Connection
  readonly pending: Pending
  readonly presence: Presence
  /** Whether the pending edits outlast the tab. */
  readonly storesEdits: boolean
  readonly stall?: StallDetector
  /** The size of the last resync response that the server has rejected as too long. */
  rejectedResyncSize: number
  /** Called after the whole confirmed state has been fetched again. */
  onReplaced(): void
  onJoined(): void
  onRefused(refusals: Refusal[]): void
}

/** While this many edits await their acks, further changes are merged into one unsent edit. */
const maxInFlight = 32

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
  readonly #inFlight = new Map<string, { edit: Edit; patches: Patch[]; isResend: boolean }>()
  readonly #turns: Turns
  readonly #nextTurn = new Timer()

  constructor(readonly owner: SessionOwner) {
    this.#turns = new Turns(owner.pending, () => owner.connection.platform.random())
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
    if (answersJoin || receiving || (type === 'ack' && this.#inFlight.has(messageId))) stall?.onProgress()
    else if (type === 'pong') stall?.onPong()
    else if (documentPatches && this.live) stall?.onBroadcast()
  }

  receive(m: Message): void {
    const { pending, presence, connection } = this.owner
    this.#noteProgress(m)
    if (m.ephemeralPatches) presence.receive(m.ephemeralPatches)
    if (m.documentPatches && this.live) {
      this.#turns.onWrite(m.documentPatches, m.clientId)
      pending.confirmed.apply(m.documentPatches, m.timestamp, !m.clientId)
      mergeTexts(pending, this.#turns.validText, this.#isOnItsWay)
    } else if (m.documentPatches && !m.clientId) {
      this.#missed.push(...m.documentPatches)
    }
    switch (m.type) {
      case 'session':
        this.sessionInfo = m
        this.#missed = []
        return presence.resendAll() // the room has dropped the presence that the earlier rights did not allow
      case 'resync':
        this.live = false
        this.#turns.reset()
        this.#agreedUpTo = m.since
        return
      case 'synced':
        return this.live ? connection.resetTimeout() : this.#onSynced(m.timestamp)
      case 'clientCount':
        this.#turns.hasOtherSessions = m.count > 1
        return
      case 'pong':
        return connection.resetTimeout()
      case 'ack':
        return this.#onAck(m)
      case 'version-mismatch':
        return connection.stop('old-build')
    }
  }

  #onSynced(timestamp: number): void {
    this.#turns.onSynced(this.#missed)
    const { pending, presence, connection } = this.owner
    const { confirmed } = pending
    if (this.#refetchingAfter || !confirmed.timestamp) {
      confirmed.replace(this.#missed, timestamp, this.#agreedUpTo ?? Infinity, this.#refetchingAfter ?? [])
      // The page's own resync response must not count as a write that came after its edits.
      if (this.#agreedUpTo !== undefined) for (const edit of pending.edits) edit.sentAt &&= timestamp
      this.owner.onReplaced()
    } else if (this.#agreedUpTo !== undefined) {
      return this.#sendResyncResponse(this.#agreedUpTo)
    } else {
      confirmed.inexact ||= this.#isErased(confirmed.timestamp)
      confirmed.apply(this.#missed, timestamp, true)
      if (confirmed.inexact) return this.#refetch()
    }
    confirmed.inexact = !this.sessionInfo
    this.#missed = []
    this.#agreedUpTo = this.#resyncPieces = this.#refetchingAfter = undefined
    this.live = true
    this.#rebase()
    presence.resendAll()
    connection.markJoined()
    this.owner.onJoined()
  }

  #rebase(): void {
    const { pending } = this.owner
    const waiting = pending.edits.filter((edit) => !this.#inFlight.has(editIdOf(edit)))
    if (waiting.length === 0) return
    dropUndoneChanges(pending, waiting, this.#turns.validText)
    dropMovesIntoDeletedFrames(pending, waiting)
    mergeTexts(pending, this.#turns.validText, this.#isOnItsWay)
  }

  /** Reports whether the room has yet to apply an edit that was sent. Its ack would have come before any later change. */
  readonly #isOnItsWay = (edit: Edit): boolean => {
    const { pending } = this.owner
    return this.#inFlight.get(editIdOf(edit))?.isResend === false && edit.tab === pending.tab && !pending.isSealed(edit)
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

  #isErased(timestamp: number): boolean {
    return timestamp > 0 && timestamp < (this.sessionInfo?.erased ?? 0)
  }

  #onAck({ messageId, timestamp, applied, refused }: Message): void {
    const sent = this.#inFlight.get(messageId)
    if (!sent) return
    const { pending, connection } = this.owner
    this.#inFlight.delete(messageId)
    connection.resetTimeout()
    if (this.live) this.#turns.onWrite(applied ?? sent.patches, thisPage)
    if (this.live) pending.confirmed.apply(applied ?? sent.patches, timestamp)
    pending.remove(sent.edit)
    if (this.live) rebaseTextsAfterAck(pending, sent.edit, sent.patches[0]!, this.#turns.validText)
    if (refused) this.owner.onRefused(withWords(sent.edit, refused))
    const wasStoredBefore = sent.isResend && applied?.length === 0 && !refused
    if (!wasStoredBefore) this.owner.onRefused(lostWords(pending, sent.edit, refused))
  }

  get unsent(): Unsent | undefined {
    const { pending, presence } = this.owner
    return pending.edits.some((edit) => !this.#inFlight.has(editIdOf(edit))) ? 'edits' : presence.unsent
  }

  /** Sends the edits and the presence that are waiting, and reports whether there were any. */
  flush(all = false): boolean {
    if (!this.live) return false
    const { pending, presence, connection } = this.owner
    const count = this.#messageCount
    const earlier: Patch[] = []
    this.#rebase()
    for (const edit of pending.edits) {
      const messageId = editIdOf(edit)
      const isResend = edit.sentAt !== undefined
      const original = edit.patch
      if (this.#inFlight.has(messageId)) continue
      if (this.#inFlight.size >= maxInFlight && !all && !isResend) break
      if (!all && !isResend && this.#awaitsTurn(edit)) break
      if (this.#isErased(edit.madeAt)) {
        this.#rejectEdit(edit, 'erased')
        continue
      }
      if (isResend && (!this.sessionInfo || edit.unreceipted || edit.sentAt! < (this.sessionInfo.receiptsFrom ?? 0)))
        pending.dropOverwrittenFields(edit, earlier)
      earlier.push(original)
      const patch = this.#encode(edit)
      if (!patch) {
        connection.stop('old-build', 'a newer build has changed a component that this page has edited')
        return false
      }
      if (isEmpty(patch)) {
        pending.remove(edit)
        continue
      }
      edit.sentAt ??= pending.confirmed.timestamp
      // The room may still have the first form of a resent edit.
      if (!isResend) delete edit.sentTexts
      edit.unreceipted ||= !this.sessionInfo
      const patches = this.#turns.patchesOf(edit, JSON.parse(JSON.stringify(patch)) as Patch)
      this.#inFlight.set(messageId, { edit, patches, isResend })
      this.#messageCount++
      connection.send({
        type: 'patch',
        messageId,
        documentPatches: patches,
        ephemeralPatches: isResend ? undefined : presence.takeUnsent(),
      })
    }
    const ephemeralPatches = presence.takeUnsent()
    if (ephemeralPatches) connection.send({ type: 'patch', messageId: `p${++this.#messageCount}`, ephemeralPatches })
    return this.#messageCount > count
  }

  #awaitsTurn(edit: Edit): boolean {
    const wait = this.#turns.delayFor(edit)
    if (wait > 0) this.#nextTurn.set(Math.ceil(wait), () => this.flush())
    return wait > 0
  }

  /** Returns an edit's patch for the wire, or undefined if the edit must wait for a reload, which loads a build that can migrate it. */
  #encode(edit: Edit): Patch | undefined {
    const patch: Patch = {}
    // The room may skip a resent edit, so no delta can build on it.
    const withDeltas = ![...this.#inFlight.values()].some(({ isResend }) => isResend)
    for (const key of Object.keys(edit.patch)) {
      let entry: Fields | undefined
      try {
        this.#dropCycles(edit, key)
        entry = this.owner.pending.encode(edit, key, withDeltas)
      } catch {
        if (edit.tab === this.owner.pending.tab && this.owner.storesEdits) return undefined
        this.owner.onRefused([{ key, rule: 'version' }])
      }
      if (entry && !isEmpty(entry)) patch[key] = entry
    }
    return patch
  }

  /** An undo or offline work may close a cycle, which a room without rules would store. */
  #dropCycles(edit: Edit, key: string): void {
    const { pending } = this.owner
    for (const field of pending.schema(key)?.parents ?? []) {
      const entry = edit.patch[key]!
      const next = pending.edits[pending.edits.indexOf(edit) + 1]
      if (!entry[field] || !findCycle(key, field, (key) => pending.view(key, next))) continue
      edit.patch[key] = entry._exists ? { ...entry, [field]: null } : {} // its position is relative to the new parent
      pending.onChange(key)
      this.owner.onRefused([{ key, field, rule: 'tree' }])
    }
  }

  /** Splits or rejects a message that has made the server close the socket, because resending it would close every later socket too. */
  onClose(code: number, text: string): void {
    const sent = [...this.#inFlight.values()]
    this.live = false
    this.#nextTurn.clear()
    if (code === 1008 && sent[0] && /^(documentPatches|document is full|(a|the) buffer delta)/.test(text))
      this.#rejectEdit(sent[0].edit, 'limit', text)
    if (code !== 1009) return
    const response = this.#resyncPieces?.[0]
    const [largest] = sent.sort((a, b) => sizeOf(b.patches[0]!) - sizeOf(a.patches[0]!))
    if (response) this.owner.rejectedResyncSize = sizeOf(response)
    if (response || !largest) return
    const pieces = splitPatch(largest.edit.patch, sizeOf(largest.edit.patch))
    if (pieces.length > 1) this.owner.pending.split(largest.edit, pieces)
    else this.#rejectEdit(largest.edit, 'limit', text)
  }

  #rejectEdit(edit: Edit, rule: string, problem?: string): void {
    this.owner.pending.remove(edit)
    const refusals = Object.keys(edit.patch).map((key) => ({ key, rule, problem }))
    this.owner.onRefused(rule === 'erased' ? refusals : withWords(edit, refusals))
  }
}
