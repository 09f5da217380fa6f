// The moves of programs that speak the protocol themselves, in somebody's name and in any role.
import { Socket } from '../browser/network'
import type { Client } from '../browser/network'
import type { Page } from '../browser/page'
import { Failure, need } from '../failure'
import { token } from '../site/site'
import type { Frame } from '../site/site'
import type { Story } from '../story'
import { filtered, isEmpty, json, mapValues } from '../view'
import { move, needRole } from './move'

/** `claim` is the role in its token. */
type Script = Pick<Client, 'name' | 'role' | 'writes' | 'reckless'> & { claim: string }

/** Returns a script with a token for a page's user. That user's grant binds the script too. */
function scriptOf(story: Story, page: Page, role: string): Script {
  needRole(story, role)
  need(!page.banned, `${page.name} is banned`)
  return { name: page.name, claim: role, role: page.grant?.role ?? role, writes: page.writes }
}

/** Opens a socket, and sends each frame when the frame before it has been answered. The last must be acknowledged. */
async function run(story: Story, writer: Script, ...frames: (Frame & { protocolVersion?: number })[]): Promise<void> {
  const { room, node } = story.backend
  let acknowledged = false
  story.network.clients.set('script', {
    ...writer,
    clientId: 'script',
    route: { node, delay: 0, spacing: 0 },
    received({ type }) {
      if (type === 'synced') socket.send(json(frames.shift()))
      acknowledged ||= type === 'ack'
    },
  })
  const query = new URLSearchParams({ roomId: room, clientId: 'script', token: token(room, true, writer.name, writer.claim) })
  const socket = new Socket(`ws://127.0.0.1/?${query.toString()}`)
  socket.addEventListener('open', () => socket.send(json(frames.shift())))
  await story.settle()
  if (!acknowledged || socket.readyState !== Socket.OPEN) throw new Failure('sockets stay open', "the script's socket was closed, or its message was not acknowledged")
  socket.close()
}

export const reckless = move('a reckless script sends {patch} with the presence {patch}', (story, patch, presence) => {
  need(story.mode.rules, 'this mode has no rules')
  return run(story, { name: 'Script', claim: 'teacher', role: 'teacher', writes: true, reckless: true }, { type: 'patch', messageId: 'reckless', documentPatches: [patch], ephemeralPatches: [presence] })
})

/** The script also tries to appear as the principal. */
export const wild = move('a script of {page} sends {patch} as {word}', (story, page, patch, role) => {
  const script = scriptOf(story, page, role)
  const presence = { [`${page.name}/User`]: { _exists: true, userId: 'Principal' } }
  return run(story, script, { type: 'patch', messageId: 'wild', documentPatches: [patch], ephemeralPatches: [presence] })
})

export const forge = move('a script of {page} claims to be {number} changes ahead, and answers the resync with {patch} as {word}', (story, page, ahead, patch, role) => {
  const script = scriptOf(story, page, role)
  // In an answer, a component that the room has counts as an update.
  const updates = mapValues(patch, (data, key) => filtered(data, (value, field) => !(key in story.now.view && field === '_exists' && value)))
  // An earlier forged answer may have confirmed any of its components. The room then drops those entries, and judges the rest without them.
  const unconfirmed = filtered(updates, (_, key) => !story.forgedKeys.has(key))
  const remainders = Object.keys(updates).map((key) => ({ ...unconfirmed, [key]: updates[key] }))
  need([patch, updates, ...remainders].every((either) => [false, true].every((resent) => isEmpty(story.oracle.permitted(script, either, undefined, resent)))), 'the role must forbid all of the answer')
  for (const key in patch) story.forgedKeys.add(key)
  const claim = { type: 'reconnect', protocolVersion: 2, lastTimestamp: story.now.snapshot.timestamp + ahead }
  return run(story, script, claim, { type: 'patch', messageId: 'script-resync-1', documentPatches: [patch], ephemeralPatches: [{}] })
})

/** The script does not answer the resync. Whatever its role, its word must give no later answer more rights. */
export const claimLoss = move('a script of {page} claims to be {number} changes ahead as {word}', (story, page, ahead, role) => {
  const claim = { type: 'reconnect', protocolVersion: 2, lastTimestamp: story.now.snapshot.timestamp + ahead }
  return run(story, scriptOf(story, page, role), claim, { type: 'patch', messageId: 'claim', ephemeralPatches: [{}] })
})
