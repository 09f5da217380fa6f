// The partitions that have changed their owner while the overview was open, and why.
import { h, list, set } from '../dom.js'
import { clock, many } from '../format.js'

/** @import { View } from '../view.js' */
/** @import { Nodes } from './nodes.js' */
/** @typedef {{ at: number, from: string, to: string, count: number, cause: string }} Move */

/** Moves within this many milliseconds belong together. */
const together = 30_000
const maxMoves = 200
const maxLines = 10

export class Moves {
  /** @type {string[]} the last known owner of each partition */
  #before = []
  /** @type {Move[]} the newest first */
  #moves = []
  #view
  #nodes

  /**
   * @param {View} view
   * @param {Nodes} nodes
   */
  constructor(view, nodes) {
    this.#view = view
    this.#nodes = nodes
  }

  /** @param {(string | null)[]} owners */
  note(owners) {
    const now = Date.now()
    owners.forEach((to, partition) => {
      const from = this.#before[partition]
      if (!to || !this.#nodes.here.has(to)) return
      this.#before[partition] = to
      if (!from || from === to) return
      const move = this.#moves.find((m) => m.from === from && m.to === to && now - m.at < together)
      if (move) move.count++
      else this.#moves.unshift({ at: now, from, to, count: 1, cause: '' })
    })
    this.#moves.splice(maxMoves)
    // A node's departure may become known only after its partitions have moved.
    for (const move of this.#moves) if (now - move.at < together) move.cause = this.#causeOf(move)
    this.#draw()
  }

  #draw() {
    /** @type {{ at: number, cause: string, counts: Map<string, number> }[]} */
    const lines = []
    for (const { at, cause, to, count } of this.#moves) {
      const name = this.#nodes.nameOf(to)
      const same = lines.find((line) => line.cause === cause && line.at - at < together)
      if (same) same.counts.set(name, (same.counts.get(name) ?? 0) + count)
      else lines.push({ at, cause, counts: new Map([[name, count]]) })
    }
    this.#view.get('moved').hidden = lines.length === 0
    list(this.#view.get('moves'), lines.slice(0, maxLines), ({ at, cause }) => `${at} ${cause}`, () => h('li'), (li, { at, cause, counts }) => {
      const targets = [...counts].map(([name, n], index) => `${index ? n : many(n, 'partition')} to ${name}`)
      set(li, h('time', '', clock(at)), `${cause}: ${targets.join(', ')}`)
    })
  }

  /** @param {Move} move */
  #causeOf({ at, from, to }) {
    const nodes = this.#nodes
    const name = nodes.nameOf(from)
    const state = nodes.known.get(from)?.state
    if (name === nodes.nameOf(to)) return `${name} has restarted`
    if (!nodes.here.has(from)) return `${name} is gone`
    if (state !== 'active') return `${name} is ${state}`
    const started = Date.parse(nodes.known.get(to)?.startedAt ?? '')
    // A departure also moves partitions between the nodes that stay.
    const followsDeparture = this.#moves.some((m) => !nodes.here.has(m.from) && nodes.nameOf(m.from) !== nodes.nameOf(to) && m.at > started && m.at <= at)
    return at - started < 60_000 && !followsDeparture ? `${nodes.nameOf(to)} has joined` : 'Rebalanced'
  }
}
