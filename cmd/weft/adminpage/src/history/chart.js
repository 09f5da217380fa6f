// Activity over time, in a lane for each author. Dragging across it chooses a span.
import { h, isolated, plain } from '../dom.js'
import { sum, when } from '../format.js'
import { counted, labelOf, total, whoOf } from './items.js'

/** @import { RoomClient } from '../room/client.js' */
/** @import { Look } from './items.js' */

const maxLanes = 7

export class Chart {
  /** The times at the chart's edges, in milliseconds. */
  #start = 0
  #end = 1
  #room

  /**
   * @param {RoomClient} room
   * @param {(from: number, to: number) => void} choose gets the times between which someone has dragged
   */
  constructor(room, choose) {
    this.#room = room
    const area = room.view.get('plot')
    const brush = room.view.get('brush')
    /** @type {number | null} */
    let from = null
    /** @param {PointerEvent} event */
    const share = (event) => {
      const box = room.view.get('lanes').getBoundingClientRect()
      return Math.min(1, Math.max(0, (event.clientX - box.left) / box.width))
    }
    /** @param {number} part */
    const timeAt = (part) => this.#start + part * (this.#end - this.#start)
    const stop = () => {
      from = null
      brush.hidden = true
    }
    area.addEventListener('pointerdown', (event) => {
      if (event.button !== 0) return
      from = share(event)
      area.setPointerCapture(event.pointerId)
    })
    area.addEventListener('pointermove', (event) => {
      if (from === null) return
      brush.hidden = false
      brush.style.left = `${100 * Math.min(from, share(event))}%`
      brush.style.width = `${100 * Math.abs(from - share(event))}%`
    })
    area.addEventListener('pointerup', (event) => {
      if (from !== null && Math.abs(from - share(event)) > 0.01) choose(timeAt(Math.min(from, share(event))), timeAt(Math.max(from, share(event))))
      stop()
    })
    area.addEventListener('pointercancel', stop)
  }

  /**
   * @param {Item[]} items
   * @param {Version[]} versions
   * @param {(item: Item) => Look} lookOf
   */
  draw(items, versions, lookOf) {
    const { view } = this.#room
    view.get('chart').hidden = items.length === 0
    if (items.length === 0) return
    const start = (this.#start = items.reduce((least, item) => Math.min(least, Date.parse(item.startedAt)), Infinity))
    const end = (this.#end = items.reduce((most, item) => Math.max(most, Date.parse(item.endedAt)), start + 1000))
    const largest = items.reduce((most, item) => Math.max(most, total(item)), 1)

    const lanes = this.#lanesOf(items).map(([name, own]) => ({ name, marks: own.map((item) => {
      const look = lookOf(item)
      const bar = this.#mark(look, item.startedAt, item.endedAt, [labelOf(item, look), counted(item)].filter(Boolean).join(': '))
      if (look === 'edit') bar.style.height = `${25 + (55 * Math.log1p(total(item))) / Math.log1p(largest)}%`
      return bar
    }) }))
    const shown = versions.filter(({ time }) => Date.parse(time) >= start && Date.parse(time) <= end)
    if (shown.length > 0) lanes.push({ name: 'Versions', marks: shown.map(({ time, name }) => this.#mark('version', time, time, name)) })

    view.get('lane-names').replaceChildren(...lanes.map(({ name }) => h('div', '', isolated(name))))
    view.get('lanes').replaceChildren(...lanes.map(({ marks }) => h('div', '', ...marks)))
    view.get('axis').replaceChildren(h('span', '', when(start)), h('span', 'wide', when((start + end) / 2)), h('span', '', when(end)))
  }

  /** @param {Item[]} items */
  #lanesOf(items) {
    const byAuthor = Map.groupBy(items, (item) => h('span', '', ...whoOf(this.#room, item)).textContent)
    // Those who deleted the most come first, so that they never share the last lane.
    /** @param {Item[]} own */
    const weight = (own) => sum(own, (item) => total(item) + 1000 * item.deleted)
    const authors = [...byAuthor].sort((a, b) => weight(b[1]) - weight(a[1]))
    if (authors.length > maxLanes) {
      const rest = authors.splice(maxLanes - 1)
      authors.push([`${rest.length} others`, rest.flatMap(([, own]) => own)])
    }
    return authors
  }

  /**
   * @param {string} look
   * @param {string} from
   * @param {string} to
   * @param {string} title
   */
  #mark(look, from, to, title) {
    const element = h('i', `mark ${look}`)
    element.style.left = `${(100 * (Date.parse(from) - this.#start)) / (this.#end - this.#start)}%`
    element.style.width = `${(100 * (Date.parse(to) - Date.parse(from))) / (this.#end - this.#start)}%`
    element.title = plain(`${when(from)} ${title}`)
    return element
  }
}
