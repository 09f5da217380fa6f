// The dialog that shows what changed between two moments.
import { h, set } from '../dom.js'
import { many, pretty, when } from '../format.js'
import { historyTimeout } from '../room/client.js'
import { messageOf } from '../server.js'
import { keyList } from './items.js'

/** @import { RoomClient } from '../room/client.js' */

/**
 * The id of a component's entity. A singleton has none.
 * @param {string} key
 */
const entityOf = (key) => (key.lastIndexOf('/') > 0 && !key.startsWith('SINGLETON/') ? [key.slice(0, key.lastIndexOf('/'))] : [])

/** @type {(timestamp: number, time?: string) => string} */
const state = (timestamp, time) => (timestamp === 0 ? 'the room before its first change' : `the room at ${time ? when(time) : `timestamp ${timestamp}`}`)

/** The headings, each with the value of `_exists` that it lists. The room had nothing to delete before its first change. */
const kinds = { deleted: false, 'created or replaced': true, changed: undefined }
const kindsFromNothing = { created: true, 'created and deleted again': false, changed: undefined }

/**
 * @param {RoomClient} room
 * @param {string} title
 * @param {Moment} since
 * @param {Moment} until
 */
export async function showDifference(room, title, since, until) {
  const dialog = room.view.dialog('difference')
  const body = dialog.get('difference-body')
  set(dialog.get('difference-title'), title)
  set(body, h('p', 'quiet', 'Loading…'))
  try {
    /** @type {Difference} */
    const { documentPatches, ...used } = await dialog.json(room.path('changes'), { query: { since, until }, timeout: historyTimeout })
    // Where the changes are no longer kept, these are earlier than the moments asked for.
    const compared = h('p', 'quiet', `Compares ${state(used.since, used.sinceTime)} with ${state(used.timestamp, used.time)}, whoever worked in between.`)
    const components = [...new Map(documentPatches.flatMap((patch) => Object.entries(patch)))]
    if (components.length === 0) return body.replaceChildren(compared, h('p', '', 'Nothing is different afterwards.'))
    const groups = Object.entries(used.since === 0 ? kindsFromNothing : kinds).flatMap(([how, exists]) => {
      const keys = components.flatMap(([key, data]) => (data._exists === exists ? key : []))
      const shapes = new Set(keys.flatMap(entityOf)).size
      return keys.length > 0 ? [h('h3', '', `${many(keys.length, 'component')} ${how}${shapes > 0 ? `, in ${many(shapes, 'shape')}` : ''}`), keyList(keys)] : []
    })
    const patches = h('pre', '', pretty(documentPatches))
    patches.tabIndex = 0
    body.replaceChildren(compared, ...groups, h('details', '', h('summary', '', 'Values'), patches))
  } catch (error) {
    body.replaceChildren(h('p', 'failed', messageOf(error)))
  }
}
