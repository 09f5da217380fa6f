// A logout sends the stored edits of an open tab that has no connection, while its user takes them back.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { openClients } from '../open-clients'
import { sendUnsent } from '../unsent'
import { pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { member } from './member'
import { StandInRoom } from '../../../../integration/judge/src/browser/room'
import { token } from '../../../../integration/judge/src/site/site'

const build = {
  note: defineCanvasComponent({ name: 'note', sync: 'document' }, { text: field.string(), likes: field.uint8(), x: field.uint8() }),
}
const key = 'n/note'

async function openOffline(text: string) {
  const room = new StandInRoom({ [key]: { _exists: true, text, likes: 5, x: 0 } })
  const tab = await member(room, build, { merge: { 'note.text': 'text', 'note.likes': 'counter' } })
  openClients.clear() // the logout is in another page
  tab.client.connection.stop()
  const toldAtLogout: unknown[] = []
  return {
    ...tab,
    toldAtLogout,
    async remove() {
      tab.canvas.removeEntity('n')
      tab.frame()
      await pass(50)
    },
    /** Returns the words that the logout hands back. `meanwhile` runs once it has read the edits. */
    async logOut(meanwhile = async () => {}) {
      const left = sendUnsent(tab.client.persistence.platform, {
        url: 'ws://127.0.0.1/',
        user: 'ada',
        getToken: (id) => token(id, true, 'ada'),
        onRefused: (refusal) => toldAtLogout.push(refusal),
      })
      await pass(300)
      await meanwhile()
      tab.fire('open')
      const documentPatches = [{ ...room.state }]
      for (const message of [
        { type: 'session', canWrite: true, conditions: true },
        { type: 'patch', clientId: '', documentPatches },
        { type: 'synced' },
      ])
        tab.hear({ ...message, timestamp: room.timestamp })
      await tab.settle()
      return (await left).flatMap(({ lostWords = [] }) => lostWords.map(({ words }) => words))
    },
    async rejoin() {
      await tab.comeBack()
      await tab.settle()
      return room.state[key]
    },
  }
}

beforeEach(() => clock.reset())

await test('a vote that is taken back does not count', async () => {
  const tab = await openOffline('plan')
  await tab.set(key, { likes: 6 })
  await tab.logOut(() => tab.set(key, { likes: 5 }))
  assert.deepEqual([tab.room.state[key]!.likes, (await tab.rejoin())!.likes], [6, 5])
})

await test('words whose removal is undone come back', async () => {
  const tab = await openOffline('ship on Monday')
  await tab.set(key, { text: 'ship' })
  await tab.logOut(() => tab.undo())
  assert.deepEqual([tab.room.state[key]!.text, (await tab.rejoin())!.text], ['ship', 'ship on Monday'])
})

await test('an undone deletion leaves the note, with the move of another user', async () => {
  const tab = await openOffline('plan')
  await tab.remove()
  tab.client.pending.seal()
  await tab.undo()
  tab.room.write({ [key]: { x: 9 } })
  assert.deepEqual(await tab.rejoin().then((note) => [note!.text, note!.x, tab.events]), ['plan', 9, []])
})

await test('a note whose deletion is undone comes back', async () => {
  const tab = await openOffline('plan')
  await tab.remove()
  await tab.logOut(() => tab.undo())
  assert.deepEqual([tab.room.state[key], (await tab.rejoin())!.text], [undefined, 'plan'])
})

await test('words that were typed into a note come back to their writer if its deletion loses', async () => {
  const tab = await openOffline('plan')
  await tab.set(key, { text: 'plan mine' })
  await tab.remove()
  tab.room.write({ [key]: { text: 'their plan' } })
  assert.deepEqual([await tab.logOut(), (await tab.rejoin())!.text], [['plan mine'], 'their plan'])
})

for (const when of ['before', 'after']) {
  await test(`an undo ${when} the tab has heard that a removal has lost doubles nothing`, async () => {
    const tab = await openOffline('One two.\nMeet on Monday')
    await tab.set(key, { text: 'One two. Monday' })
    for (let idle = 0; idle < 3; idle++) tab.frame() // ends the step of undo
    await tab.set(key, { text: 'One two.', likes: 6 })
    tab.room.write({ [key]: { text: 'One two.\nMeet again on Monday' } })
    await tab.logOut()
    if (when === 'after') await tab.rejoin()
    await tab.undo()
    assert.equal((await tab.rejoin())!.text, 'One two.\nMeet again on Monday')
  })
}

await test('an edit that restores words whose removal loses doubles nothing', async () => {
  const tab = await openOffline('One two.\nMeet on Monday')
  for (const text of ['One two.', 'One two.\nMeet on Monday']) {
    await tab.set(key, { text })
    tab.client.pending.seal()
  }
  tab.room.write({ [key]: { text: 'One two.\nMeet again on Monday' } })
  assert.equal((await tab.rejoin())!.text, 'One two.\nMeet again on Monday')
})

await test("an entity that another tab sends after a stale ack is the user's own", async () => {
  const tab = await openOffline('plan')
  const created = { _exists: true, text: 'new', likes: 0, x: 0 }
  tab.canvas.add({ 'x/note': { text: 'new' } })
  await tab.set(key, { text: 'plan mine' })
  tab.client.pending.seal()
  await tab.comeBack({ [key]: { text: 'our plan' } })
  const [{ tab: id, number }] = tab.client.pending.edits
  await tab.answer()
  const documentPatches = [{ [key]: { text: 'our plan mine' }, 'x/note': created }]
  const { timestamp } = tab.room.receive({ type: 'patch', messageId: `${id}.${number}`, documentPatches })
  tab.hear({ type: 'patch', clientId: 'other tab', documentPatches, timestamp })
  await tab.set('x/note', { text: 'new words' })
  await tab.settle()
  assert.deepEqual([tab.room.state['x/note']!.text, tab.events], ['new words', []])
})

await test('a closed board of the same page leaves its edits to the logout, so a conflict is reported once', async () => {
  const tab = await openOffline('ship on Monday')
  openClients.add(tab.client)
  tab.client.connection.start()
  await tab.set(key, { text: 'ship on Friday' })
  await tab.client.close()
  tab.room.write({ [key]: { text: 'ship on Sunday' } })
  assert.deepEqual(await tab.logOut(), ['ship on Friday'])
  assert.deepEqual([tab.client.pending.edits, openClients.size, tab.openSockets()], [[], 0, 0])
})

await test('a conflict that a closed board has met is not met again by the logout', async () => {
  const tab = await openOffline('ship on Monday')
  openClients.add(tab.client)
  tab.client.connection.platform.random = () => 0 // the rest of the edit is sent again at once
  tab.canvas.add({ 'x/note': { x: 3 } })
  await tab.remove()
  tab.client.pending.seal()
  await tab.comeBack({ [key]: { text: 'ship on Sunday' } })
  await tab.client.close()
  await tab.answer()
  await pass(350)
  tab.sent.length = 0
  await tab.logOut()
  assert.deepEqual([tab.toldAtLogout, tab.room.state[key]!.text, tab.room.state['x/note']!.x], [[], 'ship on Sunday', 3])
})

await test("an entity whose id the logout finds taken leaves its page too, so that no undo deletes the other's", async () => {
  const tab = await openOffline('plan')
  openClients.add(tab.client)
  tab.canvas.add({ 'x/note': { x: 1 } })
  await tab.set(key, { x: 2 })
  const theirs = { _exists: true, text: '', likes: 0, x: 7 }
  tab.room.write({ 'x/note': theirs })
  await tab.logOut()
  await tab.rejoin()
  await tab.undo()
  await tab.settle()
  assert.deepEqual([tab.room.state['x/note'], tab.room.state[key]!.x, tab.events.map(({ key }) => key)], [theirs, 0, ['x/note']])
})
