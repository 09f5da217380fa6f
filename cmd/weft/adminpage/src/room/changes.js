// A room's changes as they come.
import { h, isolated, listed, set } from '../dom.js'
import { clock, pretty } from '../format.js'

/** @import { RoomClient } from './client.js' */

const maxChanges = 50

export class Changes {
  #isFollowing = false
  #room

  /** @param {RoomClient} room */
  constructor(room) {
    this.#room = room
  }

  /**
   * Follows the room from now on, unless that is under way. The stream ends when the room is deleted.
   * @param {RoomInfo | null} facts null while there is no such room
   */
  note(facts) {
    const { view } = this.#room
    if (!facts) set(view.get('following'), 'waiting for the room')
    if (!facts || this.#isFollowing) return
    this.#isFollowing = true
    let since = facts.timestamp
    const stream = view.stream(this.#room.path('changes'), () => ({ query: { since } }), view.get('following'), (/** @type {Change} */ change) => {
      since = change.timestamp ?? 0
      this.#show(change)
    })
    void stream.finally(() => (this.#isFollowing = false))
  }

  /** @param {Change} change */
  #show({ documentPatches, time, subject, clientId }) {
    if (!documentPatches) return
    const keys = [...new Set(documentPatches.flatMap(Object.keys))]
    const what = [...listed(keys.slice(0, 3)), keys.length > 3 ? ` and ${keys.length - 3} more` : '']
    const who = subject ? this.#room.label(subject) : clientId || 'several clients'
    const details = h('details', '', h('summary', '', h('time', '', clock(time)), isolated(who), ': ', ...what))
    details.addEventListener('toggle', () => details.append(h('pre', '', pretty(documentPatches))), { once: true })
    const lines = this.#room.view.get('changes')
    lines.prepend(h('li', '', details))
    lines.children[maxChanges]?.remove()
  }
}
