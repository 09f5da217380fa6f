// As much of a room as a test in the server's place needs to answer conditional edits.
import { applyEntry } from '../../../../npm/src/browser/patch'
import { staleKeys } from '../oracle/conditions'
import type { Frame } from '../site/site'
import type { Fields, Patch } from '../view'

export class StandInRoom {
  timestamp = 0
  readonly state: Record<string, Fields | undefined> = {}
  /** By tab, the number of its last edit. */
  readonly receipts = new Map<string, number>()

  constructor(board: Patch) {
    this.write(board)
  }

  /** Returns the change's timestamp. */
  write(patch: Patch): number {
    for (const [key, entry] of Object.entries(patch)) this.state[key] = applyEntry(key, this.state[key], entry)
    return ++this.timestamp
  }

  #hasApplied(id: string): boolean {
    const [tab, number] = id.split('.')
    return (this.receipts.get(tab) ?? 0) >= Number(number)
  }

  /** Handles an edit, and returns its ack. */
  receive({ messageId = '', documentPatches = [], expect, after, first = Infinity }: Frame) {
    const [tab, number] = messageId.split('.')
    const ack = { type: 'ack', messageId, timestamp: this.timestamp }
    if (this.#hasApplied(messageId)) return { ...ack, applied: [] }
    const receipt = this.receipts.get(tab) ?? 0
    if ((after && !this.#hasApplied(after)) || receipt >= first) return { ...ack, applied: [], stale: [], receipt }
    const stale = staleKeys(this.state, expect)
    if (stale.length > 0) return { ...ack, applied: [], stale, receipt }
    this.receipts.set(tab, Number(number))
    return { ...ack, timestamp: this.write(documentPatches[0]) }
  }
}
