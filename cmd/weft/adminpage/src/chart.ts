// Activity over time, in a lane for each author. Dragging across it chooses a span.
import { type Item, type Version } from './api'
import { labelOf, type Look, whoOf } from './kinds'
import { byId, counted, total, when } from './parts'

const mostLanes = 7

/** The times at the chart's edges, in milliseconds. */
let start = 0
let end = 1

export function drawChart(items: Item[], versions: Version[], lookOf: (item: Item) => Look): void {
  byId('chart').hidden = items.length === 0
  if (items.length === 0) return
  start = items.reduce((least, item) => Math.min(least, Date.parse(item.startedAt)), Infinity)
  end = items.reduce((most, item) => Math.max(most, Date.parse(item.endedAt)), start + 1000)
  const largest = items.reduce((most, item) => Math.max(most, total(item)), 1)

  const byAuthor = new Map<string, Item[]>()
  for (const item of items) {
    const name = h('span', '', ...whoOf(item)).textContent
    const own = byAuthor.get(name) ?? []
    own.push(item)
    byAuthor.set(name, own)
  }
  // Those who deleted the most come first, so that they never share the last lane.
  const weight = (own: Item[]) => own.reduce((sum, item) => sum + total(item) + 1000 * item.deleted, 0)
  const authors = [...byAuthor].sort((a, b) => weight(b[1]) - weight(a[1]))
  if (authors.length > mostLanes) {
    const rest = authors.splice(mostLanes - 1)
    authors.push([`${rest.length} others`, rest.flatMap(([, own]) => own)])
  }
  const lanes = authors.map(([name, own]): [string, HTMLElement[]] => [name, own.map((item) => {
    const look = lookOf(item)
    const bar = mark(look, item.startedAt, item.endedAt, [labelOf(item, look), counted(item)].filter(Boolean).join(': '))
    if (look === 'edit') bar.style.height = `${25 + (55 * Math.log1p(total(item))) / Math.log1p(largest)}%`
    return bar
  })])
  const shown = versions.filter(({ time }) => Date.parse(time) >= start && Date.parse(time) <= end)
  if (shown.length > 0) lanes.push(['Versions', shown.map(({ time, name }) => mark('version', time, time, name))])

  byId('lane-names').replaceChildren(...lanes.map(([name]) => h('div', '', isolated(name))))
  byId('lanes').replaceChildren(...lanes.map(([, marks]) => h('div', '', ...marks)))
  byId('axis').replaceChildren(h('span', '', when(start)), h('span', 'wide', when((start + end) / 2)), h('span', '', when(end)))
}

function mark(look: string, from: string, to: string, title: string): HTMLElement {
  const element = h('i', `mark ${look}`)
  element.style.left = `${(100 * (Date.parse(from) - start)) / (end - start)}%`
  element.style.width = `${(100 * (Date.parse(to) - Date.parse(from))) / (end - start)}%`
  element.title = h('span', '', `${when(from)} ${title}`).textContent
  return element
}

/** Calls choose with the times between which someone has dragged. */
export function onDrag(choose: (from: number, to: number) => void): void {
  const lanes = byId('lanes')
  const brush = byId('brush')
  let from: number | null = null
  const share = (event: PointerEvent) => {
    const box = lanes.getBoundingClientRect()
    return Math.min(1, Math.max(0, (event.clientX - box.left) / box.width))
  }
  const stop = () => {
    from = null
    brush.hidden = true
  }
  const area = byId('plot')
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
    if (from !== null && Math.abs(from - share(event)) > 0.01) {
      const at = (part: number) => start + part * (end - start)
      choose(at(Math.min(from, share(event))), at(Math.max(from, share(event))))
    }
    stop()
  })
  area.addEventListener('pointercancel', stop)
}
