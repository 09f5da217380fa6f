// The browser module with a store that a framework keeps, wraps or initializes again.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { CanvasStore, defineCanvasComponent } from '@woven-ecs/canvas-store'
import { connect } from '../index'
import { Client } from '../client'
import { openClients } from '../open-clients'
import { sendUnsent } from '../unsent'
import { boardKey, components, template } from '../../../../integration/judge/src/app'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { Canvas } from '../../../../integration/judge/src/browser/canvas'
import { clock } from '../../../../integration/judge/src/browser/clock'

const note = 'title/Note'
const noDefinitions = { components: [], singletons: [] }

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

await test('loaded waits for the end of the first frame after the first join, and then stays', async () => {
  for (const document of [template, {}]) {
    const tab = await openTab()
    tab.frame()
    tab.fire('open')
    tab.hear({ type: 'session', canWrite: true })
    tab.hear({ type: 'patch', clientId: '', documentPatches: [document], timestamp: 1 })
    tab.frame()
    tab.hear({ type: 'synced', timestamp: 1 })
    await pass(100)
    assert.deepEqual([tab.client.state.status, tab.client.state.loaded], ['saved', false])
    assert.deepEqual([note in tab.frame(), tab.client.state.loaded], [note in document, false])
    await pass(0)
    assert.equal(tab.client.state.loaded, true)
    tab.end(1006)
    tab.frame()
    await tab.client.close()
    assert.equal(tab.client.state.loaded, true)
  }
})

await test('a stored board is not loaded until the room has confirmed it', async () => {
  const browser = newBrowser()
  await (await joinedTab({ browser })).client.close()
  const tab = await openTab({ browser })
  assert.deepEqual([note in tab.frame(), tab.client.state.loaded], [true, false])
})

for (const connectsAgain of [false, true]) {
  await test(`a second world raises an error and sends nothing${connectsAgain ? ', also after a new connect' : ''}`, async (t) => {
    t.mock.method(console, 'error', () => {})
    const tab = await joinedTab()
    const second = new Canvas(components, tab.canvas.ids)
    let { client } = tab
    if (connectsAgain) {
      await client.close()
      tab.store.sync(second.ctx)
      client = new Client(tab.store, client.options, client.persistence.platform)
      client.on('error', (event) => tab.events.push(event))
      await pass(100)
      tab.fire('open')
      tab.hear({ type: 'session', canWrite: true })
      tab.hear({ type: 'synced', timestamp: 1 })
    }
    for (let n = 0; n < 20; n++) {
      second.add({ [`new${n}/Note`]: { text: 'new' } })
      tab.store.sync(second.ctx)
    }
    await pass(100)
    await assert.rejects(client.saved(), /create a new store with each World/)
    assert.match(String(tab.events.at(-1)!.error), /second World/)
    assert.deepEqual([tab.patches(), client.state.status, client.state.failing], [[], 'saving', true])
  })
}

await test('a store without entities takes a second world, which gets its singletons', async () => {
  const tab = await openTab()
  await tab.join({ [boardKey]: { _exists: true, text: 'plan', x: 1 } })
  const second = new Canvas(components, tab.canvas.ids)
  second.add({ 'new/Note': { text: 'new' } })
  second.set(boardKey, { x: 2 })
  tab.store.sync(second.ctx)
  second.draw()
  await pass(100)
  const [patch] = tab.patches()
  assert.deepEqual(
    [patch['new/Note'].text, patch[boardKey], second.view[boardKey], tab.events],
    ['new', { x: 2 }, { text: 'plan', x: 2 }, []],
  )
})

await test('a second initialize is named, before or after connect', async () => {
  const options = { url: 'ws://127.0.0.1/', room: 'board', getToken: () => null }
  const twice = /initialize\(\) has run twice/
  const store = new CanvasStore({ history: true })
  await Promise.all([store.initialize(noDefinitions), store.initialize(noDefinitions)])
  assert.throws(() => connect(store, options), twice)
  const tab = await joinedTab()
  await tab.client.close()
  await assert.rejects(tab.store.initialize(noDefinitions), twice)
  assert.throws(() => connect(tab.store, options), twice)
})

await test('work with proxies in it is stored', async () => {
  const browser = newBrowser()
  const points = new Proxy([8, 7, 6, 5, 4, 3, 2, 1], {})
  const tab = await openTab({ browser, initialState: { 'line/Stroke': { ...template['line/Stroke'], points } } })
  tab.frame()
  await tab.set('line/Stroke', { points: [0, 7, 6, 5, 4, 3, 2, 1] })
  assert.deepEqual([tab.client.state.persistent, (await (await browser.disk()).read('users/ada/board/edits/')).length], [true, 1])
})

await test('a logout sends the initial state before the offline edits of it, but only to an empty room', async () => {
  for (const timestamp of [0, 1]) {
    const tab = await openTab({ initialState: template })
    tab.frame()
    await tab.set(note, { x: 5 })
    await tab.client.close()
    const left = sendUnsent(tab.client.persistence.platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: () => 'opaque' })
    await pass(0)
    tab.fire('open')
    tab.hear({ type: 'session', canWrite: true })
    if (timestamp) tab.hear({ type: 'patch', clientId: '', documentPatches: [template], timestamp })
    tab.hear({ type: 'synced', timestamp })
    for (const [i, { messageId }] of tab.sent.entries()) tab.hear({ type: 'ack', messageId, timestamp: 2 + i })
    assert.deepEqual([await left, tab.patches()], [[], [...(timestamp ? [] : [template]), { [note]: { x: 5 } }]])
  }
})

await test("a store with the editor's components needs the option editor, which may be null", async () => {
  const own = Object.fromEntries(['block', 'text', 'held'].map((name) => [name, defineCanvasComponent({ name, sync: 'document' }, {})]))
  const build = { ...components, ...own }
  await assert.rejects(openTab({ build }), /needs the option editor.*null/)
  const tab = await joinedTab({ build }, { editor: null })
  assert.deepEqual([tab.client.state.status, tab.events], ['saved', []])
})

const notes = (name: string, count: number, _exists = true) =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`${name}${n}/Note`, { _exists }]))

/** Returns a function that gives a tab a change of the room, runs some frames, and returns the status and `failing`. */
function changesFor(tab: Awaited<ReturnType<typeof joinedTab>>) {
  let timestamp = 1
  return async (patch: object, withSystems: boolean) => {
    tab.hear({ type: 'patch', clientId: 'backend', documentPatches: [patch], timestamp: ++timestamp })
    for (let frame = 0; frame < 30; frame++) {
      if (withSystems) await tab.canvas.runSystems()
      tab.frame()
    }
    await pass(0)
    return [tab.client.state.status, tab.client.state.failing]
  }
}

await test('a board that the world cannot hold is failing until it fits, with one error', async (t) => {
  t.mock.method(console, 'error', () => {})
  const tab = await joinedTab()
  const change = changesFor(tab)
  assert.deepEqual(await change(notes('n', 300), true), ['saving', true])
  await assert.rejects(tab.client.saved(), /world is full/)
  assert.deepEqual(
    tab.events.map(({ key, error }) => [key, /maxEntities/.test(String(error))]),
    [['', true]],
  )
  tab.canvas.moveCursor('cursor') // the application has slots left
  assert.deepEqual(await change(notes('n', 100, false), true), ['saved', undefined])
  assert.equal(Object.keys(tab.frame()).filter((key) => /^n\d+\//.test(key)).length, 200)
})

await test('a world that runs no system is failing once its slots have run out, and the error says why', async (t) => {
  t.mock.method(console, 'error', () => {})
  const tab = await joinedTab()
  const change = changesFor(tab)
  assert.deepEqual(await change(notes('a', 150), false), ['saved', undefined])
  assert.deepEqual(await change({ ...notes('a', 150, false), ...notes('b', 150) }, false), ['saving', true])
  assert.match(String(tab.events[0].error), /frees? the slots.*defineSystem/)
})

await test('an event waits for the frame that shows the change before it, also during a join', async () => {
  const tab = await openTab()
  const seen: unknown[] = []
  tab.client.on('event', (event) => seen.push([event, tab.store.getState()[note]?.x]))
  tab.fire('open')
  tab.hear({ type: 'event', event: 'early' })
  tab.frame()
  await pass(3000)
  await tab.join({ [note]: { _exists: true, x: 1 } })
  tab.hear({ type: 'patch', clientId: 'backend', documentPatches: [{ [note]: { x: 2 } }], timestamp: 2 })
  for (const event of ['first', 'second']) tab.hear({ type: 'event', event })
  await pass(500)
  assert.equal(seen.length, 1)
  tab.frame()
  await pass(0)
  tab.hear({ type: 'event', event: 'without a change' })
  await pass(0)
  assert.deepEqual(seen, [
    ['early', 1],
    ['first', 2],
    ['second', 2],
    ['without a change', 2],
  ])
})

await test('an event arrives in a tab without frames', async () => {
  for (const isHidden of [false, true]) {
    const tab = await joinedTab()
    if (isHidden) tab.hide()
    tab.hear({ type: 'patch', clientId: 'backend', documentPatches: [{ [note]: { x: 2 } }], timestamp: 2 })
    tab.hear({ type: 'event', event: { n: 1 } })
    await pass(1200)
    assert.deepEqual(tab.events, [{ n: 1 }])
  }
})
