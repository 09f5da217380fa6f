// As much of a room as a test in the server's place needs to answer conditional edits.
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { applyEntry } from '../../../../npm/src/browser/patch'
import type { Frame } from '../site/site'
import type { Fields, Patch } from '../view'

function matches(value: unknown, expected: unknown): boolean {
  const digest = (expected as { __sha256?: string } | null)?.__sha256
  return digest ? createHash('sha256').update(String(value)).digest('hex').slice(0, 16) === digest : isDeepStrictEqual(value ?? null, expected)
}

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
  receive({ messageId = '', documentPatches = [], expect = {}, after, first = Infinity }: Frame) {
    const [tab, number] = messageId.split('.')
    const ack = { type: 'ack', messageId, timestamp: this.timestamp }
    if (this.#hasApplied(messageId)) return { ...ack, applied: [] }
    const receipt = this.receipts.get(tab) ?? 0
    if ((after && !this.#hasApplied(after)) || receipt >= first) return { ...ack, applied: [], stale: [], receipt }
    const holds = (key: string, [name, value]: [string, unknown]) => matches(name === '_exists' ? !!this.state[key] : this.state[key]?.[name], value)
    const stale = Object.keys(expect).filter((key) => !Object.entries(expect[key]).every((field) => holds(key, field)))
    if (stale.length > 0) return { ...ack, applied: [], stale, receipt }
    this.receipts.set(tab, Number(number))
    return { ...ack, timestamp: this.write(documentPatches[0]) }
  }
}
