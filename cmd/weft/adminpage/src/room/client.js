// One room, as its view's panels reach it.
import { segment } from '../server.js'

/** @import { View } from '../view.js' */

/** An old moment of a large room takes longer than the page's other requests. In seconds. */
export const historyTimeout = 120

export class RoomClient {
  /** @type {Map<string, string>} the names in the tokens of the people who have been here, by subject */
  names = new Map()
  /** @type {Set<string>} the subjects of those people, and of the authors in the loaded history */
  subjects = new Set()
  /** @type {Set<string>} the names of those who are here without a subject */
  guests = new Set()

  /**
   * @param {View} view
   * @param {string} id
   */
  constructor(view, id) {
    this.view = view
    this.id = id
  }

  /** @param {string[]} segments what follows the room's id, not yet escaped */
  path(...segments) {
    return `/v1/rooms/${[this.id, ...segments].map(segment).join('/')}`
  }

  /**
   * Reads from the room's history.
   * @template T
   * @param {string} route
   * @param {Query} query
   * @returns {Promise<T>}
   */
  async get(route, query = {}) {
    return this.view.json(this.path(route), { query, timeout: historyTimeout })
  }

  /**
   * @template T
   * @param {string} route
   * @param {object} body
   * @param {Record<string, string>} [headers]
   * @returns {Promise<T>}
   */
  async post(route, body, headers) {
    return this.view.json(this.path(route), { method: 'POST', body, headers, timeout: historyTimeout })
  }

  /**
   * A subject, after the person's name if that is known and says more.
   * @param {string} subject
   */
  label(subject) {
    const name = this.names.get(subject)
    return name && !subject.startsWith(name) ? `${name} (${subject})` : subject
  }
}
