// What the rooms with one prefix use together, such as those of one customer.
import { h, isolated, set } from '../dom.js'
import { clock, many, size } from '../format.js'
import { messageOf, requestJSON } from '../server.js'

/** @import { View } from '../view.js' */

/** The server reads every room with the prefix, so the page asks only after a pause in typing, and does not poll. */
const typingPause = 400

/** The server counts no other prefix, since c1 would count c12 too. */
const endsInSeparator = /[^\p{L}\p{N}\p{M}]$/u

export class Usages {
  #asking = new AbortController()
  #view

  /** @param {View} view */
  constructor(view) {
    this.#view = view
  }

  /** @param {string} prefix */
  show(prefix) {
    this.#asking.abort()
    this.#asking = new AbortController()
    const ended = AbortSignal.any([this.#view.ended, this.#asking.signal])
    const isCustomer = endsInSeparator.test(prefix)
    const line = h('span', '', isCustomer ? 'Adding up…' : '') // a late answer fills one that is no longer shown
    this.#view.get('usage').replaceChildren(line)
    if (isCustomer) setTimeout(() => void load(ended, prefix, line), typingPause)
  }
}

/**
 * @param {AbortSignal} ended
 * @param {string} prefix
 * @param {Element} line
 */
async function load(ended, prefix, line) {
  try {
    /** @type {Usage} */
    const usage = await requestJSON(ended, '/v1/usage', { query: { prefix }, timeout: 60 })
    const parts = [
      many(usage.rooms, 'room'), many(usage.sessions, 'open tab'),
      `${size(usage.documentBytes)} of documents`, `${size(usage.fileBytes)} of files`, `${size(usage.historyBytes)} of history`,
    ]
    set(line, h('strong', '', isolated(prefix), '…'), ` has ${parts.join(' · ')}`, h('span', 'quiet small', ` as of ${clock(Date.now())}`))
  } catch (error) {
    set(line, h('span', 'stale', `The usage is not known: ${messageOf(error)}`))
  }
}
