// The moves of programs that speak the protocol themselves, in somebody's name and in any role.
import { Socket } from '../browser/network'
import type { Client } from '../browser/network'
import { Failure } from '../failure'
import { token } from '../site/site'
import type { Frame } from '../site/site'
import type { Story } from '../story'
import { filtered, isEmpty, json, mapValues } from '../view'
import { move, need, needRole } from './move'

/** Opens a socket, and sends each frame when the frame before it has been answered. The last must be acknowledged. */
async function run(story: Story, writer: Pick<Client, 'name' | 'role' | 'reckless'>, ...frames: (Frame & { protocolVersion?: number })[]): Promise<void> {
  const { room, node } = story.backend
  let acknowledged = false
  story.network.clients.set('script', {
    ...writer,
    clientId: 'script',
    writes: true,
    route: { node, delay: 0, spacing: 0 },
    received({ type }) {
      if (type === 'synced') socket.send(json(frames.shift()))
      acknowledged ||= type === 'ack'
    },
  })
  const query = new URLSearchParams({ roomId: room, clientId: 'script', token: token(room, true, writer.name, writer.role) })
  const socket = new Socket(`ws://127.0.0.1/?${query.toString()}`)
  socket.addEventListener('open', () => socket.send(json(frames.shift())))
  await story.settle()
  if (!acknowledged || socket.readyState !== Socket.OPEN) throw new Failure('sockets stay open', "the script's socket was closed, or its message was not acknowledged")
  socket.close()
}

export const reckless = move('a reckless script sends {patch} with the presence {patch}', (story, patch, presence) => {
  need(story.mode.rules, 'this mode has no rules')
  return run(story, { name: 'Script', role: 'teacher', reckless: true }, { type: 'patch', messageId: 'reckless', documentPatches: [patch], ephemeralPatches: [presence] })
})

/** The script also tries to appear as the principal. */
export const wild = move('a script of {page} sends {patch} as {word}', (story, { name }, patch, role) => {
  needRole(story, role)
  const presence = { [`${name}/User`]: { _exists: true, userId: 'Principal' } }
  return run(story, { name, role }, { type: 'patch', messageId: 'wild', documentPatches: [patch], ephemeralPatches: [presence] })
})

export const forge = move('a script of {page} claims to be {number} changes ahead, and answers the resync with {patch} as {word}', (story, { name }, ahead, patch, role) => {
  needRole(story, role)
  // In an answer, a component that the room has counts as an update.
  const updates = mapValues(patch, (data, key) => filtered(data, (value, field) => !(key in story.now.view && field === '_exists' && value)))
  // An earlier forged answer may have confirmed any of its components. The room then drops those entries, and judges the rest without them.
  const unconfirmed = filtered(updates, (_, key) => !story.forgedKeys.has(key))
  const remainders = Object.keys(updates).map((key) => ({ ...unconfirmed, [key]: updates[key] }))
  need([patch, updates, ...remainders].every((either) => isEmpty(story.oracle.permitted({ name, role, writes: true }, either))), 'the role must forbid all of the answer')
  const { moments } = story.oracle.timeline
  const outage = moments.findLast(({ kind }) => kind === 'crash' || kind === 'import')
  story.allowances.avoid('forged-resync-after-crash', outage?.snapshot.timestamp === story.now.snapshot.timestamp)
  for (const key in patch) story.forgedKeys.add(key)
  const claim = { type: 'reconnect', protocolVersion: 2, lastTimestamp: story.now.snapshot.timestamp + ahead }
  return run(story, { name, role }, claim, { type: 'patch', messageId: 'script-resync-1', documentPatches: [patch], ephemeralPatches: [{}] })
})
