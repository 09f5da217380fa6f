// Entities whose ids are the same, as those of more than 36 bytes can become.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { Synced } from '@woven-ecs/canvas-store'
import { addComponent, createEntity, isAlive, removeEntity } from '@woven-ecs/core'
import { Client } from '../client'
import { openClients } from '../open-clients'
import { Cursor, components } from '../../../../integration/judge/src/app'
import { openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { member } from './member'
import { StandInRoom } from '../../../../integration/judge/src/browser/room'
import type { Patch } from '../../../../integration/judge/src/view'

const { Note, Pin } = components
const id = '123e4567-e89b-12d3-a456-426614174000'
const note = { _exists: true, _version: null, x: 1, y: 2, text: 'note' }

async function open(board: Patch = { [`${id}/Note`]: note }) {
  const tab = await member(new StandInRoom(board), components, {})
  const { ctx } = tab.canvas
  return {
    ...tab,
    ctx,
    create(id: string, def: typeof Note | typeof Cursor, fields = {}) {
      const entity = createEntity(ctx)
      addComponent(ctx, entity, Synced, { id })
      addComponent(ctx, entity, def as typeof Note, fields)
      return entity
    },
    /** Runs a frame, and returns the keys that the room then has. */
    async stored() {
      tab.frame()
      await tab.answer(350)
      return Object.keys(tab.room.state).filter((key) => tab.room.state[key])
    },
    errors: () => tab.events.map(({ key, error }) => [key, /same id.*36 bytes/.test(String(error))]),
  }
}

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

for (const def of [Pin, Note, Cursor]) {
  await test(`a ${def.name} with the id of a note stays out of the room, as do its changes and its removal`, async () => {
    const tab = await open()
    const vote = tab.create(`${id}:ada`, def)
    tab.create('other', Note)
    tab.canvas.set(`${id}/Note`, { x: 5 })
    const keys = [`${id}/Note`, 'other/Note']
    assert.deepEqual(await tab.stored(), keys)
    if (def !== Cursor) def.patch(tab.ctx, vote, { text: 'vote' })
    assert.deepEqual(await tab.stored(), keys)
    removeEntity(tab.ctx, vote)
    assert.deepEqual(await tab.stored(), keys)
    assert.deepEqual([tab.room.state[keys[0]], tab.errors()], [{ ...note, x: 5 }, [[`${id}/${def.name}`, true]]])

    tab.others({ [keys[0]]: { y: 7 } })
    await tab.undo()
    assert.deepEqual([await tab.stored(), tab.frame()[keys[0]]], [[keys[0]], { x: 1, y: 7, text: 'note' }])
  })
}

for (const inOneFrame of [true, false]) {
  await test(`of two long ids that begin alike, the first is synced${inOneFrame ? ', also in one frame' : ''}`, async () => {
    const tab = await open({})
    const first = tab.create(`${id}:ada`, Pin, { text: 'ada' })
    if (!inOneFrame) await tab.stored()
    const second = tab.create(`${id}:bob`, Pin, { text: 'bob' })
    await tab.stored()
    assert.deepEqual([tab.room.state[`${id}/Pin`]?.text, tab.errors()], ['ada', [[`${id}/Pin`, true]]])
    removeEntity(tab.ctx, first)
    await tab.stored()
    Pin.patch(tab.ctx, second, { text: 'late' })
    assert.deepEqual(await tab.stored(), [])
  })
}

await test("the room's long ids stay apart, also in a deletion and its undo", async () => {
  const keys = [`${id}/Note`, `${id}:ada/Note`, `${id}:bob/Note`]
  const tab = await open(Object.fromEntries(keys.map((key) => [key, note])))
  tab.canvas.removeEntity(`${id}:ada`)
  assert.deepEqual(await tab.stored(), [keys[0], keys[2]])
  await tab.undo()
  assert.deepEqual([await tab.stored(), tab.events], [keys, []])
})

for (const removesFirst of [true, false]) {
  await test(`an entity takes the id of one that is removed ${removesFirst ? 'earlier' : 'later'} in the same frame`, async () => {
    const tab = await open({ 'n/Note': note, 'n/Pin': { _exists: true, to: null, text: '' } })
    if (removesFirst) tab.canvas.removeEntity('n')
    const entity = tab.create('n', Note, { text: 'new' })
    if (!removesFirst) tab.canvas.removeEntity('n')
    assert.deepEqual([await tab.stored(), tab.room.state['n/Note']?.text, tab.events], [['n/Note'], 'new', []])
    tab.others({ 'n/Note': { x: 9 } })
    tab.frame()
    assert.equal(Note.snapshot(tab.ctx, entity).x, 9)
  })
}

await test('the slot of an entity that was left out can hold a synced entity', async () => {
  const tab = await open()
  const vote = tab.create(`${id}:ada`, Pin)
  tab.frame()
  removeEntity(tab.ctx, vote)
  for (let frame = 0; frame < 10; frame++) await tab.canvas.runSystems()
  tab.frame()
  const entities = Array.from({ length: 250 }, (_, n) => tab.create(`e${n}`, Note))
  assert.ok(entities.includes(vote))
  assert.equal((await tab.stored()).length, 251)
})

await test("a cursor may have the id of the page's earlier session", async () => {
  const tab = await open({})
  tab.hear({ type: 'patch', clientId: 'old', ephemeralPatches: [{ 'ada/Cursor': { _exists: true, position: [1, 1], tags: [] } }] })
  tab.frame()
  tab.create('ada', Cursor, { position: [2, 2] })
  tab.frame()
  tab.hear({ type: 'patch', clientId: 'old', ephemeralPatches: [{ 'ada/Cursor': { _exists: false } }] })
  tab.frame()
  await pass(1000)
  assert.deepEqual(
    [tab.sent.flatMap(({ ephemeralPatches = [] }) => ephemeralPatches).at(-1)?.['ada/Cursor'].position, tab.events],
    [[2, 2], []],
  )
})

await test('an entity that has taken an id while the store was not connected is left out too', async () => {
  const tab = await open()
  await tab.client.close()
  const vote = tab.create(`${id}:ada`, Pin)
  tab.frame()
  const client = new Client(tab.store, tab.client.options, tab.client.persistence.platform)
  client.on('error', (event) => tab.events.push(event))
  await pass(100)
  tab.frame()
  removeEntity(tab.ctx, vote)
  const shown = tab.frame()
  await pass(100)
  assert.deepEqual([`${id}/Note` in shown, client.pending.edits, tab.errors()], [true, [], [[`${id}/Pin`, true]]])
})

for (const isSameFrame of [false, true]) {
  await test(`an entity without components yields its id ${isSameFrame ? 'in the same' : 'in a later'} frame`, async () => {
    const tab = await open({})
    const first = tab.create('vote', Note)
    await tab.stored()
    tab.canvas.removeComponent('vote/Note')
    if (!isSameFrame) await tab.stored()
    tab.create('vote', Pin)
    assert.deepEqual(await tab.stored(), ['vote/Pin'])
    if (isSameFrame) removeEntity(tab.ctx, first)
    assert.deepEqual([await tab.stored(), tab.errors()], [['vote/Pin'], []])
  })
}

for (const way of [
  'offline',
  'offline, and is removed',
  'in an edit that another tab may have sent',
  'before the screen shows that',
  'on its way',
  'on its way, and is removed',
]) {
  await test(`an entity stays out of a room in which another has taken its id, ${way}`, async () => {
    const [key, data] = [`${id}/Pin`, { _exists: true, to: null, text: 'ada' }]
    const patch = { [key]: data }
    const tab = await open({ 'n/Note': note })
    const isOffline = way.startsWith('offline') || way.includes('another tab')
    tab.frame()
    if (isOffline) tab.client.connection.stop()
    if (way.startsWith('before')) tab.others(patch)
    const vote = tab.create(`${id}:bob`, Pin, { text: 'bob' })
    tab.canvas.set('n/Note', { x: 5 })
    tab.frame()
    await pass(50)
    if (way.includes('another tab')) tab.client.pending.seal()
    if (way.startsWith('on its way')) tab.others(patch)
    if (way.endsWith('removed')) removeEntity(tab.ctx, vote)
    else if (!way.startsWith('before')) Pin.patch(tab.ctx, vote, { text: 'bob too' })
    tab.frame()
    if (isOffline) await tab.comeBack(patch)
    await tab.settle()
    const text = way.startsWith('before') ? 'bob' : 'bob too'
    const told = tab.events.map(({ key, error, rule, values }) => [
      key,
      error instanceof Error ? error.message.includes('same id') : [rule, (values as { text: string }).text],
    ])
    assert.deepEqual(told, [[`${id}/Pin`, true], ...(way.endsWith('removed') ? [] : [[`${id}/Pin`, ['conflict', text]]])])
    assert.deepEqual(tab.room.state, { 'n/Note': { ...note, x: 5 }, [key]: data })

    tab.frame()
    assert.deepEqual([Object.keys(tab.frame()).filter((key) => key.startsWith(id)), tab.value(key, 'text')], [[key], data.text])
    if (!way.endsWith('removed')) assert.equal(isAlive(tab.ctx, vote), false)
    for (const way of ['undo', 'undo', 'undo', 'redo', 'redo', 'redo'] as const) {
      await tab.undo(way)
      await tab.settle()
      assert.deepEqual([await tab.stored(), tab.room.state[key]], [['n/Note', key], data])
    }
  })
}

await test('an id that is cut to that of a deleted note is taken, but the id of a deleted vote is free', async () => {
  const tab = await open({ [`${id}/Note`]: note, [`${id.toUpperCase()}/Pin`]: { _exists: true, to: null, text: '' } })
  tab.others({ [`${id}/Note`]: { _exists: false }, [`${id.toUpperCase()}/Pin`]: { _exists: false } })
  tab.frame()
  tab.create(`${id}:ada`, Pin)
  tab.create(`${id.toUpperCase()}:ada`, Pin)
  assert.deepEqual([await tab.stored(), tab.errors()[0]], [[`${id.toUpperCase()}/Pin`], [`${id}/Pin`, true]])
})

await test("the page's own entity does not take its id, after a lost ack or when it is replaced offline", async () => {
  for (const hasReceipt of [true, false]) {
    const tab = await open({ 'n/Note': note })
    tab.create('vote', Pin, { text: 'first' })
    tab.frame()
    await pass(50)
    tab.loseAcks()
    if (!hasReceipt) tab.room.receipts.clear()
    tab.client.connection.stop()
    tab.canvas.removeEntity('n')
    tab.frame()
    tab.create('n', Note, { text: 'new' })
    tab.frame()
    await tab.comeBack({}, { receiptsFrom: hasReceipt ? 0 : 100 })
    await tab.settle()
    assert.deepEqual([tab.room.state['vote/Pin']?.text, tab.room.state['n/Note']?.text, tab.events], ['first', 'new', []])
  }
})

await test('a server without conditions gets new entities', async () => {
  const tab = await open({})
  await tab.comeBack({}, { conditions: false })
  tab.create('vote', Pin)
  assert.deepEqual([await tab.stored(), tab.room.receipts.size, tab.asked[0].expect, tab.events], [['vote/Pin'], 1, undefined, []])
})

await test("a backend's component that arrives before its entity does not take the id", async () => {
  const tab = await open({})
  tab.frame()
  tab.client.connection.stop()
  tab.create(id, Pin)
  tab.frame()
  await tab.comeBack({ [`${id}/Note`]: note })
  assert.deepEqual([await tab.stored(), tab.events], [[`${id}/Note`, `${id}/Pin`], []])
})

await test('a vote from before the document has arrived does not become a part of its note', async () => {
  const tab = await openTab({ build: components }, {})
  tab.canvas.add({ [`${id}:ada/Pin`]: { text: 'vote' } })
  tab.frame()
  const room = new StandInRoom({ [`${id}/Note`]: note })
  await tab.join({ [`${id}/Note`]: note }, room.timestamp)
  await pass(50)
  for (const edit of tab.sent.splice(0).filter(({ documentPatches }) => documentPatches)) tab.hear(room.receive(edit))
  await pass(350)
  tab.frame()
  tab.frame()
  assert.deepEqual([tab.patches(), Object.keys(room.state)], [[], [`${id}/Note`]])
  assert.deepEqual([Object.keys(tab.frame()).filter((key) => key.startsWith(id)), tab.events[0].key], [[`${id}/Note`], `${id}/Pin`])
})

await test('a whole id of 36 bytes may change its components, also after a deletion', async () => {
  const tab = await open()
  tab.frame()
  tab.canvas.removeComponent(`${id}/Note`)
  await tab.stored()
  tab.canvas.add({ [`${id}/Pin`]: {} })
  assert.deepEqual(await tab.stored(), [`${id}/Pin`])
  tab.canvas.removeEntity(id)
  await tab.stored()
  tab.create(id, components.Box)
  assert.deepEqual([await tab.stored(), tab.events], [[`${id}/Box`], []])
})

for (const [what, own, addsLater] of [
  ['a cut id', `${id}:vote`, false],
  ['a component that is added later', id, true],
] as const) {
  await test(`an entity that begins with other components stays out too, with ${what}`, async () => {
    const tab = await open({})
    tab.frame()
    tab.client.connection.stop()
    const vote = tab.create(own, Pin)
    tab.frame()
    if (addsLater) addComponent(tab.ctx, vote, Note, { text: 'mine' })
    tab.frame()
    await tab.comeBack({ [`${id}/Note`]: note })
    await tab.settle()
    assert.deepEqual([tab.room.state, tab.errors()[0]], [{ [`${id}/Note`]: note }, [`${id}/Pin`, true]])
  })
}
