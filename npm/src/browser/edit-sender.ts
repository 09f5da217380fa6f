// Sends the pending edits on one socket, and handles their acks.
//
// An edit of a field with a rule is conditional: the room applies it only if it has the value that the edit builds on, and otherwise calls
// it stale. So the page merges other people's changes only into edits that the room surely lacks. An edit in doubt is sent as it is, and
// its ack ends the doubt. A receipt covers all earlier edits of its tab, so an edit behind an unanswered conditional one is conditional on it.
import { expectationsOf, meets, withDigests } from './conditions.js'
import type { Connection } from './connection.js'
import { dropMovesIntoDeletedFrames, keepPlace } from './editor/placement.js'
import { entityOf, equal, isEmpty, pick, sizeOf, splitPatch } from './patch.js'
import type { Fields, Patch } from './patch.js'
import { editIdOf, firstNumberOf, isInDoubt } from './pending.js'
import type { Edit, Pending } from './pending.js'
import type { Presence } from './presence.js'
import { fieldChangesOf, rebase, rebaseDeltas, refusalOf } from './rebase.js'
import { explainRefusals, followRewrites, settleUnreceipted } from './refusals.js'
import type { Reason } from './refusals.js'
import type { Screen } from './screen.js'
import { dropEntities, keyOfEach, refusalsOf, takenIdsIn } from './taken-ids.js'
import { Timer } from './timers.js'
import { Turns } from './turns.js'
import type { Refusal } from './types.js'
import { dropUndoneChanges } from './undone.js'
import { findCycle } from './world-writer.js'

export interface Ack {
  messageId: string
  timestamp: number
  /** The patches that the room has applied, if they are not the patches that were sent. */
  applied?: Patch[]
  refused?: Reason[]
  /** It means that a condition has failed, and has the keys whose values were not as expected. */
  stale?: string[]
  /** With `stale`, the number of the last edit that the room has applied from the edit's tab. */
  receipt?: number
}

export interface EditSenderOwner {
  readonly connection: Connection
  readonly pending: Pending
  readonly presence: Presence
  /** Whether the pending edits outlast the tab. */
  readonly storesEdits: boolean
  onRefused(refusals: Refusal[]): void
  /** Called when the turn of a waiting edit has come. */
  onDue(): void
  /** The user's screen, if there is one. */
  readonly screen?: Screen
  /** Called with a key of each new entity that has been dropped, because the room has another with its id. */
  onTakenIds(keys: string[]): void
}

/** What the sender needs of its session. */
export interface Link {
  /** Whether the confirmed state follows the room. */
  readonly live: boolean
  readonly sessionInfo?: { conditions?: boolean; receiptsFrom?: number }
  isErased(timestamp: number): boolean
  /** Called when an edit must wait for a server with conditional edits. */
  awaitConditions(): void
  fetchDocument(): void
}

/** An edit that has been sent on this socket. */
interface Flight {
  edit: Edit
  patches: Patch[]
  isResend: boolean
  expected?: Patch
  /** The last edit with expected values, up to this one, that the room may lack. The next edit must not overtake it. */
  anchor?: string
  /** It is set by a stale ack. The flight lasts until the edits behind it are answered too. */
  stale?: string[]
}

/** While this many edits await their acks, further changes are merged into one unsent edit. */
const maxInFlight = 32

export class EditSender {
  readonly turns: Turns
  readonly #flights = new Map<string, Flight>()
  readonly #nextTurn = new Timer()
  /** The keys that the room has called stale although the confirmed state had the expected values. */
  #contradicted: string[] = []
  /** Whether the document has been fetched again for that reason, and no edit has been applied since. */
  #hasRefetched = false
  /** By text, the words that the user has last got back from a deleted component. */
  readonly #handedBack = new Map<string, string>()

  constructor(
    readonly owner: EditSenderOwner,
    readonly link: Link,
  ) {
    this.turns = new Turns(owner.pending, () => owner.connection.platform.random())
  }

  isInFlight(messageId: string): boolean {
    return this.#flights.has(messageId)
  }

  get hasUnsent(): boolean {
    return this.#waiting.length > 0
  }

  get #waiting(): Edit[] {
    return this.owner.pending.edits.filter((edit) => !this.#flights.has(editIdOf(edit)))
  }

  get #hasStale(): boolean {
    return [...this.#flights.values()].some(({ stale }) => stale)
  }

  onAck({ messageId, timestamp, applied, refused, stale, receipt = 0 }: Ack): void {
    const flight = this.#flights.get(messageId)
    if (!flight) return
    const { pending, connection } = this.owner
    const { edit, patches, expected } = flight
    connection.resetTimeout()
    if (stale) {
      flight.stale = stale
      // Another tab has sent an earlier form of it.
      if (receipt >= firstNumberOf(edit)) Object.assign(edit, { unreceipted: true, firstNumber: receipt + 1 })
      if (this.link.live && !edit.unreceipted) this.#dropTakenIds(edit)
      if (this.link.live) this.#contradicted.push(...stale.filter((key) => meets(pending.confirmed.get(key), expected?.[key])))
    } else {
      this.#flights.delete(messageId)
      if (expected) this.#hasRefetched = false
      this.turns.onOwnWrite(applied ?? patches)
      if (this.link.live) pending.confirmed.apply(applied ?? patches, timestamp)
      if (applied?.length === 0 && !refused) this.#onSentBefore(edit)
      pending.remove(edit)
      if (applied) followRewrites(pending, edit, applied)
      if (applied?.length !== 0) for (const other of this.#flights.values()) if (other.anchor === messageId) other.anchor = undefined
      if (refused && applied?.length === 0)
        for (const key in edit.patch) this.owner.screen?.onMerged(key, edit.bases?.[key], pending.confirmed.get(key))
      if (refused) this.owner.onRefused(explainRefusals(pending, edit, refused, applied, (key) => this.turns.awaitOwnPause(key)))
    }
    this.merge()
  }

  /** Another tab may have merged a sealed edit that the room had already. Unless the room shows otherwise, its removals may have lost. */
  #onSentBefore(edit: Edit): void {
    const { sealedEdits, confirmed } = this.owner.pending
    if (!sealedEdits.includes(edit)) return
    for (const change of Object.keys(edit.patch).flatMap((key) => fieldChangesOf(edit, key))) {
      const { key, field, base, mine } = change
      const last = sealedEdits.filter(({ patch }) => field in (patch[key] ?? {})).at(-1)
      if (mine !== undefined && !equal(last?.patch[key]![field], confirmed.get(key)?.[field]))
        this.owner.screen?.onConflict(refusalOf(change, 'conflict', ''), edit, { [field]: base }, {})
    }
  }

  /** Merges the confirmed state into the pending edits. */
  merge(): void {
    if (!this.link.live) return
    const { pending } = this.owner
    if (this.#flights.size > 0 && [...this.#flights.values()].every(({ stale }) => stale)) this.#takeBackStale()
    for (const edit of pending.edits) {
      if (this.link.isErased(edit.madeAt)) continue // a refusal would quote erased content
      // The entity may be the edit's own, if another tab has sent it since the last ack.
      if (takenIdsIn(pending, edit).size > 0) edit.shared = true
      const before = { ...edit.patch }
      const bases = { ...edit.bases }
      const current = (key: string) => pending.tryView(key, edit)
      let refusals: Refusal[] = []
      if (isInDoubt(edit)) rebaseDeltas(edit, current)
      else refusals = rebase(edit, current)
      for (const refusal of refusals.filter(({ rule }) => rule === 'conflict')) {
        const { key, values } = refusal
        if (edit.fromEditor && values._exists === false) keepPlace(pending, edit, key)
        pending.onLost(refusal, edit, bases[key] ?? {})
        this.owner.screen?.onConflict(refusal, edit, bases[key] ?? {}, current(key) ?? {})
      }
      const changed = Object.keys(before).filter((key) => edit.patch[key] !== before[key])
      if (changed.length > 0 && !isInDoubt(edit)) edit.merges = (edit.merges ?? 0) + 1
      for (const key of changed) this.owner.screen?.onMerged(key, bases[key], edit.bases?.[key])
      changed.forEach(pending.onChange)
      this.owner.onRefused(refusals.filter((refusal) => this.#isNews(refusal)))
    }
    if (pending.edits.length === 0) this.#handedBack.clear()
  }

  /** An edit in doubt meets a deletion only after the edits behind it, which may have had its words with more typing. */
  #isNews({ rule, key, field, words = '' }: Refusal): boolean {
    if (rule !== 'deleted') return true
    const text = JSON.stringify([key, field])
    if (this.#handedBack.get(text)?.includes(words)) return false
    this.#handedBack.set(text, words)
    return true
  }

  #dropTakenIds(edit: Edit): void {
    const { pending } = this.owner
    const ids = takenIdsIn(pending, edit)
    if (ids.size === 0) return
    const dropped = dropEntities(pending, ids, edit)
    this.owner.onTakenIds(keyOfEach(dropped))
    this.owner.onRefused(refusalsOf(pending, edit, dropped))
  }

  /** Makes the stale edits unsent again. They become one edit with those behind them, so that a sentence is merged as a whole. */
  #takeBackStale(): void {
    const { pending } = this.owner
    const flights = [...this.#flights.values()]
    const stale = flights.map(({ edit }) => edit)
    this.#flights.clear()
    if (flights.some(({ stale }) => stale!.length > 0)) this.turns.onStale()
    if (this.#contradicted.length > 0 && !this.#hasRefetched) {
      this.#contradicted = []
      this.#hasRefetched = true
      return this.link.fetchDocument() // the edits stay in doubt
    }
    this.owner.onRefused(settleUnreceipted(pending, stale))
    for (const edit of pending.edits) {
      const isBehindStale = edit.sentAt === undefined && stale.some(({ tab, piece }) => tab === edit.tab && piece === edit.piece)
      if (stale.includes(edit) || isBehindStale) edit.sentAt = edit.shared = edit.unreceipted = undefined
    }
    pending.joinUnsent()
    this.#giveUp(this.#contradicted.splice(0))
  }

  /** Drops the changes whose conditions the page cannot meet, which would be stale for ever. */
  #giveUp(keys: string[]): void {
    const { pending } = this.owner
    for (const key of keys) {
      const edit = pending.edits.find(({ patch }) => key in patch)
      if (!edit) continue
      const isLost = (other: string) => entityOf(other) === entityOf(key)
      const lost = { ...edit, patch: pick(edit.patch, isLost) }
      edit.patch = pick(edit.patch, (other) => !isLost(other))
      Object.keys(lost.patch).forEach(pending.onChange)
      const problem = 'the page cannot read the value that the room has'
      this.owner.onRefused(explainRefusals(pending, lost, [{ key, rule: 'conflict', problem }]))
    }
  }

  /** Fits the edits that are not in flight to the room. */
  rebase(): void {
    const { pending } = this.owner
    const waiting = this.#waiting
    if (waiting.length > 0) dropUndoneChanges(pending, waiting)
    for (const edit of waiting) if (edit.fromEditor) dropMovesIntoDeletedFrames(pending, edit)
    this.merge()
  }

  /** Sends the edits whose turn it is, or with `all` every edit that can be sent. It reports whether it has sent any. */
  flush(all: boolean): boolean {
    const { pending, connection } = this.owner
    const count = this.#flights.size
    if (all) pending.lastTyped = undefined
    if (this.hasUnsent) this.rebase()
    if (!this.link.live || this.#hasStale) return false
    const earlier: Patch[] = []
    for (const edit of this.#waiting) {
      const isResend = edit.sentAt !== undefined
      if (!all && !isResend && (this.#flights.size >= maxInFlight || this.#awaitsTurn(edit))) break
      if (this.link.isErased(edit.madeAt)) {
        pending.remove(edit)
        this.owner.onRefused(Object.keys(edit.patch).map((key) => ({ key, rule: 'erased', values: {} }))) // they may quote erased content
        continue
      }
      const original = edit.patch
      const { sessionInfo } = this.link
      edit.unreceipted ||= isResend && (!sessionInfo || edit.sentAt! < (sessionInfo.receiptsFrom ?? 0))
      if (isResend && edit.unreceipted) pending.dropOverwrittenFields(edit, earlier)
      earlier.push(original)
      const patch = this.#encode(edit)
      if (!patch) {
        connection.stop('old-build', 'a newer build has changed a component that this page has edited')
        return false
      }
      if (isEmpty(patch)) pending.remove(edit)
      else if (!this.#send(edit, patch)) break
    }
    return this.#flights.size > count
  }

  #awaitsTurn(edit: Edit): boolean {
    const wait = isInDoubt(edit) ? 0 : this.turns.delayFor(edit)
    if (wait > 0) this.#nextTurn.set(Math.ceil(wait), () => this.owner.onDue())
    return wait > 0
  }

  /** Reports whether it has sent the edit. */
  #send(edit: Edit, patch: Patch): boolean {
    const { pending, presence, connection } = this.owner
    const messageId = editIdOf(edit)
    const expected = expectationsOf(pending, edit, patch, !!this.link.sessionInfo?.conditions && !edit.unreceipted)
    // Another tab's edit in between may have its receipt already, so the edit's own tab comes first.
    const flights = [...this.#flights.values()]
    const own = flights.filter(({ edit: { tab, piece } }) => tab === edit.tab && piece === edit.piece)
    let after = own.at(-1)?.anchor ?? flights.at(-1)?.anchor
    // This only asks for the edit's own receipt. Its values could be as expected again although it has been applied.
    if (expected && edit.unreceipted) after = messageId
    const isConditional = expected !== undefined || after !== undefined
    if (isConditional && !this.link.sessionInfo?.conditions) {
      this.link.awaitConditions()
      return false
    }
    const isResend = edit.sentAt !== undefined
    const patches = [JSON.parse(JSON.stringify(patch)) as Patch]
    edit.sentAt ??= pending.confirmed.timestamp
    edit.unreceipted ||= !this.link.sessionInfo
    this.#flights.set(messageId, { edit, patches, isResend, expected, anchor: expected ? messageId : after })
    this.turns.onSent(edit)
    connection.send({
      type: 'patch',
      messageId,
      documentPatches: patches,
      expect: expected && withDigests(expected),
      after,
      first: expected && firstNumberOf(edit) < edit.number ? firstNumberOf(edit) : undefined,
      ephemeralPatches: isResend ? undefined : presence.takeUnsent(),
    })
    return true
  }

  /** Returns an edit's patch for the wire, or undefined if the edit must wait for a reload, which loads a build that can migrate it. */
  #encode(edit: Edit): Patch | undefined {
    const { pending } = this.owner
    const patch: Patch = {}
    for (const key of Object.keys(edit.patch)) {
      let entry: Fields | undefined
      try {
        this.#dropCycles(edit, key)
        entry = pending.encode(edit, key)
      } catch {
        if (edit.tab === pending.tab && this.owner.storesEdits) return undefined
        this.owner.onRefused(explainRefusals(pending, edit, [{ key, rule: 'version' }]))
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
      this.owner.onRefused([{ key, field, rule: 'tree', values: entry._exists ? { [field]: entry[field] } : entry }])
    }
  }

  /** Splits or rejects a message that has made the server close the socket, because resending it would close every later socket too. */
  onClose(code: number, text: string): void {
    const flights = [...this.#flights.values()].filter(({ stale }) => !stale)
    this.#nextTurn.clear()
    if (code === 1008 && flights[0] && /^(documentPatches|document is full|(a|the) buffer delta)/.test(text))
      this.#reject(flights[0].edit, 'limit', text)
    const size = ({ patches, expected = {} }: Flight) => sizeOf(patches[0]!) + sizeOf(withDigests(expected))
    const [largest] = code === 1009 ? flights.sort((a, b) => size(b) - size(a)) : []
    if (!largest) return
    const pieces = splitPatch(largest.edit.patch, sizeOf(largest.edit.patch))
    if (pieces.length > 1) this.owner.pending.split(largest.edit, pieces)
    else this.#reject(largest.edit, 'limit', text)
  }

  #reject(edit: Edit, rule: string, problem: string): void {
    const { pending } = this.owner
    const reasons = Object.keys(edit.patch).map((key) => ({ key, rule, problem }))
    pending.remove(edit)
    this.owner.onRefused(explainRefusals(pending, edit, reasons))
  }
}
