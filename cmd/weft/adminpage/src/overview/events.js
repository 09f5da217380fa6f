// The nodes' events of the last day. Each event of a node or its partitions has a row. The others fold into one row for each
// cause, and are counted apart, so they never displace a node's.
import { h, list, listed, set } from '../dom.js'
import { delay, many, number, when } from '../format.js'
import { nameInId } from './nodes.js'

/** @import { View } from '../view.js' */
/** @typedef {NodeEvent & { key: string, first: string, nodes: string[] }} Row its time is that of the last event */

const maxRows = 200

/** @type {Record<string, string>} */
const kinds = { node: 'Node', ownership: 'Partitions', refused: 'Refused', closed: 'Closed', limited: 'Limited', save: 'Saving', left_out: 'Other events' }

/**
 * Nodes report their events in batches, so the stream is not in the order of time.
 * @type {(a: { time: string }, b: { time: string }) => number}
 */
export const newestFirst = (a, b) => Date.parse(b.time) - Date.parse(a.time)

/**
 * @param {View} view
 * @param {(event: NodeEvent) => void} noteViolation takes the events of the rules
 */
export function followEvents(view, noteViolation) {
  /** @type {Row[]} */
  const ofNodes = []
  /** @type {Row[]} */
  const folded = []
  /** @type {Record<string, string>} */
  const headers = {}
  let received = 0
  let isDrawn = true
  const draw = () => {
    isDrawn = true
    list(view.get('events'), [...ofNodes, ...folded].sort(newestFirst), (row) => row.key, () => h('li'), (li, row) => set(li, ...describe(row)))
  }
  void view.stream('/v1/events', () => ({ headers }), view.get('remembering'), (/** @type {NodeEvent} */ event) => {
    headers['Last-Event-ID'] = event.id
    if (event.kind === 'rule') return noteViolation(event)
    if (event.kind === 'node' || event.kind === 'ownership') add(ofNodes, String(received++), event)
    else add(folded, `${event.kind} ${event.cause}`, event)
    if (isDrawn) queueMicrotask(draw) // once for all events that have arrived together
    isDrawn = false
  })
}

/**
 * @param {Row[]} rows
 * @param {string} key
 * @param {NodeEvent} event
 */
function add(rows, key, event) {
  const row = rows.find((other) => other.key === key)
  if (row) {
    const count = row.count + event.count
    const seconds = Math.max(row.seconds ?? 0, event.seconds ?? 0)
    if (Date.parse(event.time) < Date.parse(row.first)) row.first = event.time
    Object.assign(row, newestFirst(event, row) <= 0 && event, { count, seconds, nodes: [...new Set([...row.nodes, event.node])].sort() })
  } else {
    rows.push({ ...event, key, first: event.time, nodes: [event.node] })
  }
  rows.sort(newestFirst).splice(maxRows)
}

/**
 * @param {Row} row
 * @returns {Child[]}
 */
function describe({ kind, cause, description, subject, partitions = [], count, seconds, time, first, nodes }) {
  const isRepeated = count > 1 && count !== partitions.length
  const about = [
    `${kinds[kind] ?? kind}: ${description ?? cause.replaceAll('_', ' ')}`,
    isRepeated && `${number(count)} times${first === time ? '' : ` since ${when(first)}`}`,
    subject && (kind === 'node' ? nameInId(subject) : `${isRepeated && kind !== 'ownership' ? 'last in ' : ''}${subject}`),
    partitions.length > 0 && many(partitions.length, 'partition'),
    seconds && `took ${isRepeated ? 'up to ' : ''}${delay(seconds)}`,
  ]
  return [h('time', '', when(time)), ...listed(about), h('span', 'quiet', ` on ${nodes.length > 3 ? many(nodes.length, 'node') : nodes.join(', ')}`)]
}
