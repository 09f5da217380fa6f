// The table of nodes, with those that have recently gone.
import { h, list, row, set } from '../dom.js'
import { number, since, span, sum } from '../format.js'
import { Moves } from './moves.js'
import { drawRing, drawUnknownRing, highlight } from './ring.js'

/** @import { View } from '../view.js' */
/** @import { Numbers } from './numbers.js' */

/** How long a node that has gone stays in the table, in milliseconds. */
const goneFor = 600_000

export class Nodes {
  /** @type {Map<string, NodeInfo & { seen: number }>} each node's last report, by id */
  known = new Map()
  /** @type {Set<string>} the ids of the living nodes */
  here = new Set()
  /** @type {Map<string, string>} by name, so that a restarted node keeps its colour */
  #colours = new Map()
  #view

  /**
   * @param {View} view
   * @param {Numbers} numbers
   */
  constructor(view, numbers) {
    this.#view = view
    const moves = new Moves(view, this)
    view.watch('nodes-card', async () => {
      /** @type {NodeInfo[]} */
      const nodes = await view.all('/v1/nodes')
      this.#show(nodes)
      numbers.show({ 'Open tabs': number(sum(nodes, (n) => n.sockets)), 'Rooms in memory': number(sum(nodes, (n) => n.rooms)) })
      /** @type {Promise<{ owners: (string | null)[] }>} */
      const partitions = view.json('/v1/partitions')
      partitions.catch(() => drawUnknownRing(view.get('nodes')))
      const { owners } = await partitions
      drawRing(view.get('nodes'), owners, this)
      moves.note(owners)
    })
  }

  /** @param {string} id */
  nameOf(id) {
    return this.known.get(id)?.name ?? nameInId(id)
  }

  /**
   * A class in the style sheet.
   * @param {string} id
   */
  colourOf(id) {
    const name = this.nameOf(id)
    const colour = this.#colours.get(name) ?? `n${this.#colours.size % 8}`
    this.#colours.set(name, colour)
    return colour
  }

  /** @param {NodeInfo[]} nodes */
  #show(nodes) {
    const view = this.#view
    const now = Date.now()
    nodes.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    for (const node of nodes) this.known.set(node.id, { ...node, seen: now })
    for (const [id, node] of this.known) if (now - node.seen > goneFor) this.known.delete(id)
    this.here = new Set(nodes.map((n) => n.id))
    const gone = [...this.known.values()].filter(({ name }) => !nodes.some((n) => n.name === name))
    view.get('nodes-card').hidden = false
    list(view.get('node-list'), [...nodes, ...gone], (n) => n.id, (n) => {
      const tr = row('name', 'n', 'n', 'n', 'n wide', 'wide')
      tr.lastElementChild?.setAttribute('title', n.version) // the cell cuts a long one
      tr.addEventListener('pointerenter', () => highlight(view.get('nodes'), n.id))
      tr.addEventListener('pointerleave', () => highlight(view.get('nodes'), null))
      return tr
    }, (tr, n) => {
      const isHere = this.here.has(n.id)
      const state = isHere ? n.state : `gone for ${span((now - (this.known.get(n.id)?.seen ?? now)) / 1000)}`
      const isAlone = n.id === n.name // only a cluster's node has a suffix
      tr.className = `${this.colourOf(n.id)}${isHere ? '' : ' gone'}`
      set(tr.cells[0], h('span', 'dot'), n.name, h('span', 'state', state === 'active' ? '' : ` ${state}`))
      const texts = [number(n.sockets), number(n.rooms), isAlone ? 'all' : number(n.partitions), since(n.startedAt), n.version]
      texts.forEach((text, at) => set(tr.cells[at + 1], isHere ? text : ''))
    })
    const differ = new Set(nodes.map((n) => n.version)).size > 1
    set(view.get('same-version'), differ ? 'The nodes run different versions. ' : '', nodes.length > 1 ? 'Timings and lags are from the node that serves this page.' : '')
  }
}

/**
 * The id of a cluster's node ends with a dot and a suffix for each run.
 * @param {string} id
 */
export const nameInId = (id) => id.replace(/\.[^.]*$/, '')
