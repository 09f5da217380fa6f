// The view of the whole cluster.
import { h, set } from '../dom.js'
import { messageOf } from '../server.js'
import { followEvents } from './events.js'
import { Nodes } from './nodes.js'
import { Numbers } from './numbers.js'
import { Rooms } from './rooms.js'
import { watchRules } from './rules.js'

/** @import { View } from '../view.js' */

/** @param {View} view */
export function showOverview(view) {
  const numbers = new Numbers(view)
  if (view.needs('nodes', 'nodes-card', 'Nodes')) new Nodes(view, numbers)
  new Rooms(view, numbers)
  const noteViolation = watchRules(view)
  if (view.needs('admin', 'remembered', 'The last day')) followEvents(view, noteViolation)
  if (view.needs('admin', 'settings', 'Settings')) view.get('settings').addEventListener('toggle', () => void showSettings(view))
}

/** @param {View} view */
async function showSettings(view) {
  if (!view.get('settings').hasAttribute('open')) return
  const body = view.get('setting-list')
  try {
    /** @type {Record<string, { value: string, source: string }>} */
    const config = await view.json('/v1/config')
    const settings = Object.entries(config).map(([name, setting]) => ({ name, ...setting, isDefault: setting.source === 'default' }))
    settings.sort((a, b) => Number(a.isDefault) - Number(b.isDefault) || a.name.localeCompare(b.name))
    body.replaceChildren(...settings.map(({ name, value, source }) => h('tr', '', h('td', '', name), h('td', '', value), h('td', 'quiet', source))))
  } catch (error) {
    set(body, h('tr', '', h('td', 'failed', messageOf(error))))
  }
}
