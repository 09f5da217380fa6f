// The dialog that shows what changed between two moments.
import { type Difference, messageOf, type Moment, type Room } from './api'
import { byId, keyList, when } from './parts'

/** The id of a component's entity. A singleton has none. */
const entityOf = (key: string): string[] => (key.lastIndexOf('/') > 0 && !key.startsWith('SINGLETON/') ? [key.slice(0, key.lastIndexOf('/'))] : [])

const state = (timestamp: number, time?: string): string => (timestamp === 0 ? 'the empty room' : `the room at ${time ? when(time) : `timestamp ${timestamp}`}`)

export async function showDifference(room: Room, title: string, since: Moment, until: Moment): Promise<void> {
  const body = h('div', '', h('p', 'quiet', 'Loading…')) // a late answer fills one that is no longer shown
  set(byId('difference-title'), title)
  byId('difference-body').replaceChildren(body)
  byId<HTMLDialogElement>('difference').showModal()
  try {
    const { documentPatches, ...used } = await room.get<Difference>('changes', { since, until })
    // Where the changes are no longer kept, these are earlier than the moments asked for.
    const compared = h('p', 'quiet', `Compares ${state(used.since, used.sinceTime)} with ${state(used.timestamp, used.time)}, whoever worked in between.`)
    const components = [...new Map(documentPatches.flatMap((patch) => Object.entries(patch)))]
    if (components.length === 0) return body.replaceChildren(compared, h('p', '', 'Nothing is different afterwards.'))
    const groups = ([['deleted', false], ['created or replaced', true], ['changed', undefined]] as const).flatMap(([how, exists]) => {
      const keys = components.flatMap(([key, data]) => (data._exists === exists ? key : []))
      const shapes = new Set(keys.flatMap(entityOf)).size
      return keys.length > 0 ? [h('h3', '', `${many(keys.length, 'component')} ${how}${shapes > 0 ? `, in ${many(shapes, 'shape')}` : ''}`), keyList(keys)] : []
    })
    const patches = h('pre', '', cut(JSON.stringify(documentPatches, null, 2)))
    patches.tabIndex = 0
    body.replaceChildren(compared, ...groups, h('details', '', h('summary', '', 'Values'), patches))
  } catch (error) {
    body.replaceChildren(h('p', 'failed', messageOf(error)))
  }
}
