// The view of one room.
import { h, isolated, set } from '../dom.js'
import { many, pretty, since, size } from '../format.js'
import { Timeline } from '../history/timeline.js'
import { messageOf, request, unlessMissing } from '../server.js'
import { Changes } from './changes.js'
import { RoomClient } from './client.js'
import { watchMeasures } from './measures.js'
import { People } from './people.js'

/** @import { View } from '../view.js' */

/**
 * @param {View} view
 * @param {string} id
 */
export function showRoom(view, id) {
  const room = new RoomClient(view, id)
  set(view.get('room-name'), isolated(id))
  const people = view.needs('sessions', 'people', 'Who is here') ? new People(room) : undefined
  if (view.needs('sessions', 'moderated', 'Bans and grants')) watchMeasures(room)
  if (view.needs('rooms:read', 'content', 'Document')) offerDocument(room)
  const changes = view.needs('rooms:read', 'followed', 'Changes') && new Changes(room)
  const timeline = view.needs('rooms:read', 'history', 'History and versions') && new Timeline(room)
  if (!changes || !timeline) return
  view.watch('about', async () => {
    /** @type {RoomInfo | null} */
    const facts = await unlessMissing(view.json(room.path()), null)
    set(view.get('room-facts'), facts ? describe(facts, people?.count) : 'There is no such room now. If it was deleted, its history may bring it back.')
    changes.note(facts)
    timeline.note(facts)
  })
}

/**
 * @param {RoomInfo} facts
 * @param {number | undefined} people is known only from the list of sessions
 */
function describe({ sessions, keys, bytes, timestamp, lastChange, owner }, people) {
  const who = people && people <= sessions ? `${many(people, 'person', 'people')} in ${many(sessions, 'tab')}` : many(sessions, 'open tab')
  const texts = [who, many(keys, 'component'), size(bytes), `timestamp ${timestamp}`]
  if (lastChange) texts.push(`last changed ${since(lastChange)} ago`)
  if (owner) texts.push(`on ${owner}`)
  return texts.join(' · ')
}

/** @param {RoomClient} room */
function offerDocument(room) {
  const { view } = room
  const pre = view.get('document')
  /** @param {string} text */
  const show = (text) => {
    set(pre, text)
    pre.hidden = false
  }
  const download = async () => {
    const content = await request(view.ended, room.path('document'), { timeout: 0 }, (response) => response.blob())
    const link = Object.assign(h('a'), { href: URL.createObjectURL(content), download: `${room.id.replace(/[^\w.-]+/g, '_')}.json` })
    link.click()
    URL.revokeObjectURL(link.href)
  }
  view.get('show').addEventListener('click', () => void room.get('document').then(pretty, messageOf).then(show))
  view.get('save').addEventListener('click', (event) => event.detail > 1 || void download().catch((error) => show(messageOf(error))))
}
