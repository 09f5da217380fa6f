// A room's bans and grants, of subjects and of single tabs.
import { button, h, isolated, list } from '../dom.js'
import { rights, when } from '../format.js'
import { unlessMissing } from '../server.js'
import { guardAim } from './aim.js'
import { askToModerate } from './moderate.js'

/** @import { RoomClient } from './client.js' */
/** @typedef {Measure & { kind: 'ban' | 'grant', who: string, route: string[] }} Entry */

/** @param {RoomClient} room */
export function watchMeasures(room) {
  const { view } = room
  const rows = view.get('measure-list')
  const failure = view.get('measure-failed')
  guardAim(view, rows, failure)
  view.get('moderate-anyone').addEventListener('click', () => askToModerate(room, null))
  view.watch('moderated', async () => {
    const entries = await load(room)
    view.get('unmoderated').hidden = entries.length > 0
    list(rows, entries, (entry) => JSON.stringify(entry), (entry) => {
      const lift = button(`Lift ${entry.kind}`, () => view.act(lift, failure, async () => view.send('DELETE', room.path(...entry.route))))
      const text = h('span', 'who', h('strong', '', isolated(entry.who)), ' is ', ...describe(entry), h('span', 'quiet', ` until ${when(entry.until)}`))
      return h('li', '', h('div', 'line', text, h('span', 'do', lift)))
    })
  })
}

/**
 * @param {RoomClient} room
 * @returns {Promise<Entry[]>}
 */
async function load(room) {
  /** @type {Moderated[]} */
  const subjects = await unlessMissing(room.view.all(room.path('subjects')), [])
  /** @type {(Measure & { clientId: string })[]} */
  const clients = await unlessMissing(room.view.all(room.path('bans')), [])
  return [
    ...subjects.flatMap((item) => /** @type {const} */ (['ban', 'grant']).flatMap((kind) => {
      const measure = item[kind]
      return measure ? { ...measure, kind, who: room.label(item.subject), route: ['subjects', item.subject, kind] } : []
    })),
    ...clients.map((ban) => ({ ...ban, kind: /** @type {const} */ ('ban'), who: `The tab ${ban.clientId}`, route: ['bans', ban.clientId] })),
  ]
}

/**
 * @param {Entry} entry
 * @returns {Child[]}
 */
function describe({ kind, reason, permissions, role }) {
  if (kind === 'ban') return reason ? ['banned (', isolated(reason), ')'] : ['banned']
  const may = permissions ? [h('span', '', rights(permissions)), ' '] : []
  if (role === undefined) return may
  return role ? [...may, 'in the role ', isolated(role)] : [...may, 'in the default role']
}
