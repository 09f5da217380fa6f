// A room's named versions.
import { button, h, isolated, list, plain } from '../dom.js'
import { when } from '../format.js'
import { historyTimeout } from '../room/client.js'
import { showDifference } from './difference.js'
import { restoreAll, restoreDeleted } from './undo.js'

/** @import { RoomClient } from '../room/client.js' */
/** @import { Timeline } from './timeline.js' */

export class Versions {
  #room
  #timeline

  /**
   * @param {RoomClient} room
   * @param {Timeline} timeline
   */
  constructor(room, timeline) {
    const { view } = room
    this.#room = room
    this.#timeline = timeline
    if (!view.needs('rooms:write', 'version-form')) return
    view.onSubmit(view.get('version-form'), view.get('version-failed'), async () => {
      await room.post('versions', { name: view.field('version-name').value })
      view.field('version-name').value = ''
      void timeline.load()
    })
  }

  /** @param {Version[]} versions */
  draw(versions) {
    const { view } = this.#room
    list(view.get('version-list'), versions, (version) => version.id, (version) => this.#row(version))
    view.get('no-versions').hidden = versions.length > 0
  }

  /** @param {Version} version */
  #row({ id, name, time, savedAt = time, timestamp }) {
    const room = this.#room
    const { view } = room
    const acts = h('span', 'do', button('Changes since', () => showDifference(room, `Changes since “${name}”`, timestamp, this.#timeline.latest ?? timestamp)))
    if (view.may('rooms:write')) {
      const remove = button('Delete', async () => {
        if (!confirm(plain(`Delete the version “${name}”?`))) return
        view.get('version-name').focus()
        await view.act(remove, view.get('version-failed'), () => view.send('DELETE', room.path('versions', id), { timeout: historyTimeout }))
        await this.#timeline.load()
      })
      acts.append(button('Restore…', () => this.#timeline.offer(['Go back to ', isolated(name)], [restoreAll({ version: id }), restoreDeleted({ version: id })])), remove)
    }
    const changed = timestamp > 0 && when(time) !== when(savedAt) ? ` · the room as of ${when(time)}` : ''
    return h('li', '', h('span', '', h('time', '', when(savedAt)), isolated(name), h('span', 'quiet small', changed)), acts)
  }
}
