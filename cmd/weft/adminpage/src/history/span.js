// The controls that choose a span of time and an author.
import { twinOf } from '../format.js'

/** @import { View } from '../view.js' */

/** @type {(text: string) => Author} */
const parseAuthor = JSON.parse

export class Span {
  /**
   * What {@link choose} has put into a control. The text alone is ambiguous in the hour that occurs twice in autumn.
   * @type {Map<string, { text: string, time: number }>}
   */
  #put = new Map()
  #view

  /** @param {View} view */
  constructor(view) {
    this.#view = view
  }

  /** The times are RFC 3339. The controls show whole seconds, and both are included. */
  get chosen() {
    const author = this.#view.field('span-author').value
    return { from: this.#read('span-from', Math.min, 0), to: this.#read('span-to', Math.max, 999), author: author ? parseAuthor(author) : null }
  }

  /**
   * Sets the span, in milliseconds. An end that is not given is open.
   * @param {number} [start]
   * @param {number} [end]
   */
  choose(start, end) {
    for (const [id, time] of Object.entries({ 'span-from': start, 'span-to': end })) {
      const text = time === undefined ? '' : new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
      const control = this.#view.field(id)
      control.value = text
      this.#put.set(id, { text: control.value, time: Math.floor((time ?? 0) / 1000) * 1000 })
    }
  }

  /**
   * @param {string} id
   * @param {(...times: number[]) => number} pick decides about a typed time that occurs twice
   * @param {number} more milliseconds to add
   */
  #read(id, pick, more) {
    const { value } = this.#view.field(id)
    const typed = Date.parse(value)
    if (!(typed > 0)) return undefined
    const known = this.#put.get(id)
    return new Date((known?.text === value ? known.time : pick(typed, twinOf(typed) ?? typed)) + more).toISOString()
  }
}
