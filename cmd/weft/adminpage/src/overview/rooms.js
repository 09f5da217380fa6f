// The busiest rooms, and the search.
import { inShownOrder, isolated, isUnderPointer, list, roomLink, row, set } from '../dom.js'
import { many, number, pace, since, size, sum } from '../format.js'
import { Usages } from './usage.js'

/** @import { View } from '../view.js' */
/** @import { Numbers } from './numbers.js' */
/** @typedef {RoomInfo & { pass: number, rate: number, samples: { at: number, changes: number }[] }} Tracked `changes` counts from the first sample on. */

// There may be many rooms, so each poll fetches one page in the order of their ids, and wraps around at the end.
const roomsAtOnce = 200
const maxRooms = 20_000
const firstRows = 50
const moreRows = 500

/** A timestamp rises by one with each change, or jumps to the clock, which gains this much in half a second. */
const smallestJump = 50_000

/**
 * Returns how many changes have moved a room's timestamp. A jump hides their number, and counts as one.
 * @type {(from: number, to: number) => number}
 */
const changesBetween = (from, to) => (to - from >= smallestJump ? 1 : Math.max(0, to - from))

/** What is known of the rooms with one prefix. */
class Survey {
  /** @type {Map<string, Tracked>} */
  rooms = new Map()
  /** @type {string | null} */
  after = null
  /** The completed passes over all rooms. */
  passes = 0
  rows = firstRows

  /** @param {string} prefix */
  constructor(prefix) {
    this.prefix = prefix
  }

  /** @param {List<RoomInfo>} page */
  note({ items, next }) {
    const at = Date.now()
    for (const room of items) {
      const known = this.rooms.get(room.id)
      if (!known && this.rooms.size >= maxRooms) continue
      const had = known?.samples ?? []
      const sample = { at, changes: (had.at(-1)?.changes ?? 0) + changesBetween((known ?? room).timestamp, room.timestamp) }
      const samples = [...had.filter((s, n) => at - s.at < 11_000 || n === had.length - 1), sample]
      const first = samples[0] ?? sample
      const changes = sample.changes - first.changes
      this.rooms.set(room.id, { ...room, pass: this.passes, samples, rate: changes > 0 ? (changes * 1000) / Math.max(1000, at - first.at) : 0 }) // two samples may be close together
    }
    this.after = next
    if (next !== null) return
    for (const [id, room] of this.rooms) if (room.pass !== this.passes) this.rooms.delete(id)
    this.passes++
  }
}

/** @type {(a: Tracked, b: Tracked) => number} */
const busiestFirst = (a, b) =>
  Number(b.damaged ?? false) - Number(a.damaged ?? false) || b.rate - a.rate || b.sessions - a.sessions || Date.parse(b.lastChange ?? '1970') - Date.parse(a.lastChange ?? '1970')

export class Rooms {
  #survey = new Survey('')
  #view

  /**
   * @param {View} view
   * @param {Numbers} numbers
   */
  constructor(view, numbers) {
    this.#view = view
    const search = view.field('search')
    search.addEventListener('input', () => this.#offerToOpen(search.value))
    view.get('search-form').addEventListener('submit', (event) => {
      event.preventDefault()
      if (search.value.trim()) void this.#open(search)
    })
    if (view.needs('rooms:read', 'room-results')) this.#watch(search, numbers)
    else set(view.get('search-help'), 'To open a room, type its whole id, with its letter case.')
  }

  /**
   * @param {HTMLInputElement} search
   * @param {Numbers} numbers
   */
  #watch(search, numbers) {
    const view = this.#view
    const usages = new Usages(view)
    search.addEventListener('input', () => {
      const prefix = search.value.trim()
      if (prefix === this.#survey.prefix) return
      this.#survey = new Survey(prefix)
      usages.show(prefix)
      this.#draw()
      view.refresh()
    })
    view.get('more-rooms').addEventListener('click', () => {
      this.#survey.rows += moreRows
      this.#draw()
    })
    view.watch('rooms', async () => {
      const survey = this.#survey
      survey.note(await view.json('/v1/rooms', { query: { limit: roomsAtOnce, prefix: survey.prefix, after: survey.after } }))
      this.#draw()
      numbers.show({ 'Changes per second': survey.prefix ? undefined : pace(sum([...survey.rooms.values()], (room) => room.rate)) })
      if (survey.passes === 0 && survey.rooms.size < 10 * roomsAtOnce) view.refresh()
    })
  }

  /**
   * Opens the room with the typed id, or else the only one whose id starts so. Without a match, the id may be that of a deleted room.
   * @param {HTMLInputElement} search
   */
  async #open(search) {
    const { value } = search
    const typed = value.trim()
    const ids = this.#view.may('rooms:read') ? await this.#firstMatches(typed).catch(() => []) : []
    if (this.#view.ended.aborted || search.value !== value) return
    if (ids.length > 1 && !ids.includes(typed)) return this.#offerToOpen(value, 'Several rooms start with that. Choose one, or type more.')
    location.href = roomLink(ids.length === 1 ? (ids[0] ?? typed) : typed).href
  }

  /**
   * Asks the server, because the list may lag behind the typing. An id comes before all longer ones that start with it.
   * @param {string} prefix
   */
  async #firstMatches(prefix) {
    /** @type {string[]} */
    const ids = []
    /** @type {string | null} */
    let after = null
    do {
      /** @type {List<RoomInfo>} */
      const page = await this.#view.json('/v1/rooms', { query: { limit: 2, prefix, after } })
      ids.push(...page.items.map(({ id }) => id))
      after = page.next
    } while (after && ids.length < 2)
    return ids
  }

  /** @param {string} text An id can have spaces at its ends, although they are usually a slip. */
  #offerToOpen(text, note = '') {
    set(this.#view.get('search-note'), note)
    const ids = [...new Set([text.trim(), text])].filter(Boolean)
    set(this.#view.get('open-room'), ...ids.map((id) => roomLink(id, 'Open the room “', isolated(id), id === id.trim() ? '”' : '”, with its spaces')))
  }

  #draw() {
    const { rooms, passes, prefix, rows } = this.#survey
    const body = this.#view.get('room-list')
    const sorted = [...rooms.values()].sort(busiestFirst)
    const items = isUnderPointer(body) ? inShownOrder(body, sorted, (room) => room.id) : sorted
    list(body, items.slice(0, rows), (room) => room.id, (room) => {
      const tr = row('name', 'n rate', 'n', 'n wide', 'n wide', 'wide')
      set(tr.cells[0], roomLink(room.id, isolated(room.id)))
      return tr
    }, (tr, room) => {
      tr.cells[1]?.classList.toggle('busy', room.rate > 0)
      const texts = room.damaged
        ? ['damaged', '', '', 'see docs/recovery.md']
        : [room.rate ? `${pace(room.rate)}/s` : '–', number(room.sessions), size(room.bytes), room.lastChange ? `${since(room.lastChange)} ago` : '']
      for (const [at, text] of [...texts, room.owner].entries()) set(tr.cells[at + 1], text)
    })
    let note = ''
    if (passes === 0) note = items.length > 0 ? `Based on the first ${many(items.length, 'room')}; the rest are loading.` : 'Loading…'
    else if (items.length >= maxRooms) note = `Only ${many(maxRooms, 'room')} are watched. Search to see others.`
    else if (items.length === 0) note = prefix ? 'No room’s id starts with that.' : 'There are no rooms yet.'
    set(this.#view.get('room-count'), note)
    const more = this.#view.get('more-rooms')
    more.hidden = items.length <= rows
    set(more, `And ${many(items.length - rows, 'quieter one')}`)
  }
}
