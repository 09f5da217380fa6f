// The dialog that shows what changed between two moments.
import { messageOf, type Moment, type Room } from './api'
import { byId, keyList } from './parts'

interface Difference {
  documentPatches: Record<string, { _exists?: boolean }>[]
}

export async function showDifference(room: Room, title: string, since: Moment, until: Moment): Promise<void> {
  const body = h('div', '', h('p', 'quiet', 'Loading…')) // a late answer fills one that is no longer shown
  set(byId('difference-title'), title)
  byId('difference-body').replaceChildren(body)
  byId<HTMLDialogElement>('difference').showModal()
  try {
    const { documentPatches } = await room.get<Difference>('changes', { since, until })
    const components = [...new Map(documentPatches.flatMap((patch) => Object.entries(patch)))]
    if (components.length === 0) return set(body, 'Nothing is different afterwards.')
    const groups = ([['deleted', false], ['created or replaced', true], ['changed', undefined]] as const).flatMap(([how, exists]) => {
      const keys = components.flatMap(([key, data]) => (data._exists === exists ? key : []))
      return keys.length > 0 ? [h('h3', '', `${many(keys.length, 'component')} ${how}`), keyList(keys)] : []
    })
    const patches = h('pre', '', cut(JSON.stringify(documentPatches, null, 2)))
    patches.tabIndex = 0
    body.replaceChildren(h('p', 'quiet', 'By everyone who worked in that time.'), ...groups, h('details', '', h('summary', '', 'Values'), patches))
  } catch (error) {
    body.replaceChildren(h('p', 'failed', messageOf(error)))
  }
}
