// The parts of the browser module that no story reaches.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { CanvasStore, defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { connect } from '../../../cmd/weft/npm/src/browser'
import { components, template } from './app'
import { newBrowser, openTab, pass } from './browser/bench'
import { clock } from './browser/clock'
import { token } from './site/site'

const note = 'title/Note'
const withNote = (fields: object) => ({ ...template, [note]: { ...template[note], ...fields } })
async function joinedTab(...given: Parameters<typeof openTab>) {
  const tab = await openTab(...given)
  await tab.join()
  return tab
}

beforeEach(() => clock.reset())

await test('saved waits for an edit that no frame has taken, and a refusal snaps back', async () => {
  const tab = await joinedTab()
  const before = tab.client.state
  tab.hear({ type: 'event', event: { bell: true } })
  assert.equal(tab.client.state, before)
  tab.canvas.set(note, { x: 5, y: 6 })
  const saved = tab.client.saved().then(() => tab.client.state.status)
  await pass(100)
  assert.equal(tab.client.state.status, 'saving')
  tab.ack(2, { applied: [{ [note]: { y: 6 } }], refused: [{ key: note, rule: 'range' }] })
  assert.equal(await saved, 'saved')
  assert.deepEqual([tab.frame()[note], tab.events], [{ x: 1, y: 6, text: 'title' }, [{ bell: true }, { key: note, rule: 'range' }]])
  tab.hear({ type: 'session', canWrite: false, role: 'guest' })
  assert.deepEqual([tab.client.state.canWrite, tab.client.state.role], [false, 'guest'])
})

await test('a tab that is hidden sends its last edit at once, and a buffer goes as a delta', async () => {
  const tab = await joinedTab()
  tab.canvas.set(note, { x: 5 })
  tab.frame()
  tab.canvas.set('line/Stroke', { points: [1, 2, 0, 4, 5, 6, 7, 8] })
  tab.hide()
  assert.deepEqual(tab.patches(), [{ [note]: { x: 5 } }, { 'line/Stroke': { points: { __buf: 1, len: 8, runs: [[2, [0]]] } } }])
})

await test('a dead socket is noticed, and the pauses between attempts grow', async () => {
  const tab = await joinedTab()
  await pass(5000)
  assert.deepEqual([tab.sent.at(-1), tab.client.state.status], [{ type: 'ping' }, 'offline'])
  await pass(250)
  for (const pause of [500, 1000, 2000, 4000, 8000, 10_000]) {
    tab.end(1006)
    await pass(pause)
    assert.equal(tab.sockets.at(-1)!.at, clock.now)
  }
})

await test('a restart is followed at once, and is not called offline unless it lasts', async () => {
  const tab = await joinedTab()
  tab.end(1012)
  await pass(0)
  assert.equal(tab.sockets.length, 2)
  for (let n = 0; n < 25; n++) {
    tab.end(1006)
    assert.equal(tab.client.state.status, n < 20 ? 'connecting' : 'offline')
    await pass(500)
  }
})

await test('a refusal closes the room with its reason, once a new token has not helped', async () => {
  for (const [text, reason] of [['banned: spam', 'banned'], ['room_deleted: the room was deleted', 'deleted'], ['bad_token: no', 'no-access'], ['', 'old-build']]) {
    const tab = await joinedTab()
    tab.end(1008, 'token expired')
    await pass(500)
    if (text) tab.end(4000, text)
    else await tab.join().then(() => tab.hear({ type: 'version-mismatch' }))
    await assert.rejects(tab.client.saved(), new RegExp(reason))
    await pass(20_000)
    assert.deepEqual([tab.client.state.status, tab.sockets.length], ['closed', 2])
  }
})

await test("a token is refreshed, but never by another user's token", async () => {
  const users = ['ada', 'ada', 'bob']
  const tab = await joinedTab({}, { getToken: () => ({ token: token('board', true, users.shift()), expiresAt: Date.now() + 60_000 }) })
  for (let n = 0; n < 61; n++) await pass(1000).then(() => tab.hear({ type: 'pong' }))
  assert.deepEqual([tab.sent.filter(({ type }) => type === 'auth-refresh').length, tab.client.state.reason], [1, 'other-user'])
})

for (const [name, first, second] of [['is of 0.4', null, null], ['was of 0.4', null, {}], ['has evicted the receipt', {}, { receiptsFrom: 2 }]] as const) {
  await test(`an edit without an ack gives way to later work if the room ${name}`, async () => {
    const tab = await openTab()
    await tab.join(template, 1, first)
    await tab.set(note, { x: 5, y: 5 }) // the room applies this edit, and someone then changes x
    await tab.set(note, { y: 6 })
    tab.end(1012)
    await pass(0)
    tab.patches()
    const view = await tab.join(first ? { [note]: { x: 9, y: 5 } } : withNote({ x: 9, y: 5 }), 3, second)
    assert.deepEqual([tab.patches(), view[note]], [[{ [note]: { y: 6 } }], { x: 9, y: 6, text: 'title' }])
  })
}

await test('the answer to a resync has only confirmed state, and pending edits follow it', async () => {
  const tab = await joinedTab()
  await tab.set(note, { x: 5 })
  tab.ack(2)
  tab.patches()
  tab.hear({ type: 'resync', since: 1 })
  await tab.set(note, { x: 6, y: 6 })
  tab.hear({ type: 'synced', timestamp: 1 })
  assert.deepEqual(tab.patches(), [{ [note]: { x: 5 } }])
  tab.hear({ type: 'patch', clientId: '', documentPatches: [withNote({ x: 5 })], timestamp: 100 })
  tab.hear({ type: 'synced', timestamp: 100 })
  assert.deepEqual(tab.patches(), [{ [note]: { x: 6, y: 6 } }])
})

await test("a closed tab's edit is sent under its own id, by a tab of the same user only", async () => {
  const browser = newBrowser()
  const [first, second, bob] = [await joinedTab({ browser }), await joinedTab({ browser }), await joinedTab({ browser }, { getToken: () => token('board', true, 'bob') })]
  await first.set(note, { x: 5 })
  await pass(2000)
  assert.deepEqual(second.patches(), [])
  await first.client.close()
  await pass(2000)
  assert.deepEqual([second.sent, bob.patches()], [first.sent.filter(({ messageId }) => messageId), []])
})

await test('a board opens without a token, and its new edits go to the user who turns out to be there', async () => {
  const browser = newBrowser()
  await (await joinedTab({ browser })).client.close()
  let online = false
  const getToken = () => (online ? token('board', true, 'bob') : Promise.reject(new Error('no network')))
  const tab = await openTab({ browser }, { getToken })
  assert.deepEqual([tab.frame()[note].text, tab.client.state.status], ['title', 'offline'])
  await tab.set(note, { x: 5 })
  online = true
  await pass(1000)
  assert.equal(tab.client.state.reason, 'other-user')
  assert.deepEqual([(await joinedTab({ browser })).patches(), (await joinedTab({ browser }, { getToken })).patches()], [[], [{ [note]: { x: 5 } }]])
})

await test('without IndexedDB the page works, and says so', async () => {
  const tab = await joinedTab({ browser: { ...newBrowser(), disk: () => Promise.reject(new Error('denied')) } })
  assert.deepEqual([tab.client.state.status, tab.client.state.persistent], ['saved', false])
})

await test('offline work of an older build is migrated, and takes its version to the room', async () => {
  const browser = newBrowser()
  const Box = defineCanvasComponent({ name: 'Box', sync: 'document' }, { width: field.float64(), text: field.string() })
  const old = await joinedTab({ browser, build: { ...components, Box } })
  old.client.link.stop()
  await old.set('frame/Box', { width: 4 })
  await old.client.close()
  assert.deepEqual((await joinedTab({ browser })).patches(), [{ 'frame/Box': { width: 40, _version: 'mm' } }])
})

await test('bad components cost nothing else, a stored cycle is cut, and a link waits for its entity', async () => {
  const tab = await openTab()
  const view = await tab.join({
    'new/Box': { _exists: true, _version: 'newer' },
    'a/Frame': { _exists: true, parent: 'b', position: null, name: 'kept' },
    'b/Frame': { _exists: true, parent: 'a' },
    'pin/Pin': { _exists: true, to: 'title' },
  })
  await tab.set('pin/Pin', { text: 'edited' })
  assert.deepEqual(tab.events.map(({ key }) => key), ['new/Box', 'a/Frame'])
  assert.deepEqual([view['a/Frame'].name, view['a/Frame'].parent, view['b/Frame'].parent, view['pin/Pin'].to], ['kept', null, 'a', null])
  tab.hear({ type: 'patch', clientId: 'bob', documentPatches: [template], timestamp: 2 })
  assert.deepEqual([tab.frame()['pin/Pin'].to, tab.patches()], ['title', [{ 'pin/Pin': { text: 'edited' } }]])
})

await test('an edit is given up if it is too long, or from before an erasure', async () => {
  for (const [code, rule] of [[1009, 'limit'], [1006, 'erased']] as const) {
    const tab = await joinedTab()
    await tab.set(note, { x: 5 })
    tab.end(code)
    await pass(500)
    tab.patches()
    await tab.join(template, 3, { erased: 2 })
    assert.deepEqual([tab.patches(), tab.events[0].rule, tab.client.state.status], [[], rule, 'saved'])
  }
})

await test('the initial state is written only into an empty room', async () => {
  for (const timestamp of [0, 1]) {
    const tab = await openTab({ initialState: template })
    assert.ok(tab.frame()[note])
    assert.deepEqual([note in (await tab.join({}, timestamp)), tab.patches()], timestamp ? [false, []] : [true, [template]])
  }
})

await test('a wrong store or option is named', async () => {
  const [options, store] = [{ url: 'ws://127.0.0.1/', room: 'board', getToken: () => '' }, new CanvasStore({})]
  assert.throws(() => connect({ adapters: [{}] }, options), /canvas-store 2\.0/)
  assert.throws(() => connect(new CanvasStore({ persistence: { documentId: 'board' } }), options), /without the options/)
  assert.throws(() => connect(store, options), /initialize/)
  await store.initialize({ components: [], singletons: [] })
  for (const wrong of [{ url: '127.0.0.1' }, { room: '' }, { trees: ['no.parent'] }]) assert.throws(() => connect(store, { ...options, ...wrong }), new RegExp(Object.keys(wrong)[0]))
  const used = (await openTab()).store
  assert.throws(() => connect(used, options), /connected before/)
})
