// The parts of the browser module that no story reaches.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { CanvasStore, defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { clearStorage, connect } from '../index'
import { Client } from '../client'
import { components, template } from '../../../../integration/judge/src/app'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { promises } from '../../../../integration/judge/src/browser/module'
import { token } from '../../../../integration/judge/src/site/site'

const note = 'title/Note'
const withNote = (fields: object) => ({ ...template, [note]: { ...template[note], ...fields } })

type Tab = Awaited<ReturnType<typeof openTab>>
const noToken = { getToken: () => Promise.reject(new Error('no network')) }

/** Connects a tab's closed store again, with the token of a user if there is one. */
function connectAgain({ store, client }: Tab, user?: string) {
  return new Client(
    store,
    { ...client.options, ...(user ? { getToken: () => token('board', true, user) } : noToken) },
    client.persistence.platform,
  )
}

/** Lets a user join with a tab's closed store, and leave. It returns the edits that were sent, each of which is acknowledged. */
async function visit(tab: Tab, user: string, timestamp = 1) {
  const client = connectAgain(tab, user)
  await pass(4000)
  tab.sockets.at(-1)!.dispatchEvent(new Event('open'))
  tab.hear({ type: 'session', canWrite: true })
  if (timestamp) tab.hear({ type: 'patch', clientId: '', documentPatches: [template], timestamp })
  tab.hear({ type: 'synced', timestamp })
  tab.sent.length = 0
  for (let n = 0; n < 8; n++) await pass(1000).then(() => tab.hear({ type: 'pong' }))
  const edits = tab.sent.filter(({ documentPatches }) => documentPatches)
  for (const { messageId } of edits) tab.hear({ type: 'ack', messageId, timestamp: ++timestamp })
  assert.equal(client.state.status, 'saved')
  void client.close()
  return edits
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
  assert.deepEqual(
    [tab.frame()[note], tab.events],
    [{ x: 1, y: 6, text: 'title' }, [{ bell: true }, { key: note, rule: 'range', values: { x: 5 } }]],
  )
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
  for (const [text, reason] of [
    ['banned: spam', 'banned'],
    ['room_deleted: the room was deleted', 'deleted'],
    ['bad_token: no', 'no-access'],
    ['', 'old-build'],
  ]) {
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

for (const [name, first, second] of [
  ['is of 0.4', null, null],
  ['was of 0.4', null, {}],
  ['has evicted the receipt', {}, { receiptsFrom: 2 }],
] as const) {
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
  const [first, second, bob] = [
    await joinedTab({ browser }),
    await joinedTab({ browser }),
    await joinedTab({ browser }, { getToken: () => token('board', true, 'bob') }),
  ]
  await first.set(note, { x: 5 })
  await pass(2000)
  assert.deepEqual(second.patches(), [])
  await first.client.close()
  await pass(2000)
  assert.deepEqual([second.sent, bob.patches()], [first.sent.filter(({ messageId }) => messageId), []])
})

await test("without a token, only a named user's board opens, and only that user's token sends its edits", async () => {
  const browser = newBrowser()
  await (await joinedTab({ browser })).client.close()
  let online = false
  const getToken = () => (online ? token('board', true, 'bob') : Promise.reject(new Error('no network')))
  const [stranger, tab] = [await openTab({ browser }, { getToken }), await openTab({ browser }, { getToken, user: 'ada' })]
  assert.deepEqual([stranger.frame()[note], stranger.client.state.persistent], [undefined, false])
  assert.deepEqual([tab.frame()[note].text, tab.client.state.persistent, tab.client.state.status], ['title', true, 'offline'])
  await tab.set(note, { x: 5 })
  online = true
  await pass(1000)
  assert.equal(tab.client.state.reason, 'other-user')
  await tab.client.close()
  assert.deepEqual(
    [(await joinedTab({ browser }, { getToken })).patches(), (await joinedTab({ browser })).patches()],
    [[], [{ [note]: { x: 5 } }]],
  )
})

await test('the offline work of all tabs is sent in the order in which it was done', async (t) => {
  t.mock.method(Date, 'now', () => clock.now)
  const browser = newBrowser()
  const tabs = [await joinedTab({ browser }), await joinedTab({ browser }), await joinedTab({ browser })]
  for (const { client } of tabs) client.connection.stop()
  for (const x of [2, 1, 0]) await tabs[x].set(note, { x: 10 + x })
  for (const x of [0, 2]) await tabs[x].client.close()
  tabs[1].client.connection.start()
  await pass(0)
  await tabs[1].join({})
  assert.deepEqual(
    tabs[1].patches().map((patch) => patch[note].x),
    [12, 11, 10],
  )
})

await test('a tab that may only read leaves the work of a closed tab for a writer', async () => {
  const browser = newBrowser()
  const first = await joinedTab({ browser })
  await first.set(note, { x: 5 })
  await first.client.close()
  const reader = await openTab({ browser })
  assert.equal((await reader.join({}, 1, { canWrite: false }))[note].x, 1)
  await pass(3000)
  assert.deepEqual([reader.patches(), (await joinedTab({ browser })).patches()], [[], [{ [note]: { x: 5 } }]])
})

await test('a paste or an answer that is too long is sent in pieces', async () => {
  const tab = await joinedTab()
  const keys = () => tab.patches().map((patch) => Object.keys(patch).join())
  for (const id of ['a', 'b']) tab.canvas.add({ [`${id}/Note`]: {} })
  tab.frame()
  assert.deepEqual(keys(), ['a/Note,b/Note'])
  tab.end(1009)
  await pass(500)
  await tab.join({})
  for (const [i, { messageId }] of tab.sent.entries()) tab.hear({ type: 'ack', messageId, timestamp: 2 + i })
  assert.deepEqual([keys(), tab.client.state.status], [['a/Note', 'b/Note'], 'saved'])

  for (const expected of [['a/Note,b/Note'], ['a/Note', 'b/Note']]) {
    for (let n = 0; n < expected.length; n++) for (const type of ['resync', 'synced']) tab.hear({ type, since: 1, timestamp: 1 })
    assert.deepEqual(keys(), expected)
    tab.end(1009)
    await pass(1000)
    await tab.join({})
  }
})

await test('a bad answer of getToken, or an expired token, is tried again', async () => {
  const answers = [{ error: 'busy' }, undefined, 'expired', 'fresh']
  const tab = await openTab({}, { getToken: () => answers.shift() as string })
  assert.match(tab.client.state.detail!, /getToken has failed/)
  await pass(1000)
  tab.end(4000, 'expired_token: too old')
  await pass(1000)
  await tab.join()
  assert.deepEqual([answers, tab.client.state.status], [[], 'saved'])
})

await test('an edit from before connect() is sent, and a closed store connects to its room again', async () => {
  const tab = await joinedTab({ early: { 'early/Note': { text: 'early' } } })
  assert.equal(tab.patches()[0]['early/Note'].text, 'early')
  const options = { url: 'ws://127.0.0.1/', room: 'board', getToken: () => null }
  void tab.client.close()
  assert.throws(() => connect(tab.store, { ...options, room: 'other' }), /another room/)
  const again = connect(tab.store, options)
  assert.deepEqual([tab.frame()[note].text, again.getSnapshot().unsaved], ['title', false])
  await again.close()
})

await test("edits between close and connect go to the same user's next connection, after the stored edits", async () => {
  for (const hasFrame of [true, false]) {
    const tab = await joinedTab()
    tab.client.connection.stop()
    await tab.set(note, { x: 5 })
    await tab.client.close()
    assert.deepEqual(tab.unloadAnswers(), [])
    tab.canvas.set(note, { x: 6 })
    if (hasFrame) tab.frame()
    assert.deepEqual(tab.unloadAnswers(), hasFrame ? [true] : [])
    if (!hasFrame) assert.deepEqual(await visit(tab, 'bob'), [])
    const [stored, late, ...more] = await visit(tab, 'ada')
    assert.deepEqual([stored.documentPatches, late.documentPatches, more], [[{ [note]: { x: 5 } }], [{ [note]: { x: 6 } }], []])
    assert.notEqual(stored.messageId!.split('.')[0], late.messageId!.split('.')[0])
    assert.deepEqual([await visit(tab, 'ada', 3), tab.unloadAnswers()], [[], []])
  }
})

await test('the page listens for its unloading only while that would lose work', async () => {
  const stored = await joinedTab()
  await stored.set(note, { x: 5 })
  assert.deepEqual([stored.client.state.unsaved, stored.unloadAnswers()], [true, []])
  const browser = { ...newBrowser(), disk: () => Promise.reject(new Error('denied')) }
  const tab = await joinedTab({ browser })
  assert.deepEqual(tab.unloadAnswers(), [])
  await tab.set(note, { x: 5 })
  assert.deepEqual(tab.unloadAnswers(), [true])
  tab.ack(2)
  assert.deepEqual(tab.unloadAnswers(), [])
  await tab.set(note, { x: 6 })
  await clearStorage('ada')
  assert.deepEqual(tab.unloadAnswers(), [false])
  const unknown = await openTab({ early: { 'early/Note': {} } }, noToken)
  assert.deepEqual(unknown.unloadAnswers(), [true])
  unknown.store.close()
  assert.deepEqual(unknown.unloadAnswers(), [])
})

await test('edits without a known user go to the next user of their store, unless all storage is cleared', async () => {
  for (const cleared of [false, true]) {
    const tab = await openTab({ early: { 'early/Note': {} } }, noToken)
    if (cleared) tab.clear('users/')
    await tab.client.close()
    assert.equal((await visit(tab, 'bob')).length, cleared ? 0 : 1)
  }
})

await test('a logout after close() drops the edits that the store holds in memory', async () => {
  for (const [options, cleared, next, sent] of [
    [noToken, undefined, 'bob', 0],
    [{}, 'ada', 'ada', 0],
    [{}, 'bob', 'ada', 1],
  ] as const) {
    const tab = await openTab(
      { browser: { ...newBrowser(), disk: () => Promise.reject(new Error('denied')) }, early: { 'early/Note': {} } },
      options,
    )
    await tab.client.close()
    await clearStorage(cleared)
    assert.equal((await visit(tab, next)).length, sent)
  }
})

await test('a read-only visit keeps the edits that an earlier connection could not store', async () => {
  const [browser, disk] = [newBrowser(), await newBrowser().disk()]
  let opened = 0
  browser.disk = () => (opened++ > 0 ? Promise.resolve(disk) : Promise.reject(new Error('denied')))
  const tab = await openTab({ browser, early: { 'early/Note': {} } })
  await tab.client.close()
  const reader = connectAgain(tab, 'ada')
  await promises()
  tab.sockets.at(-1)!.dispatchEvent(new Event('open'))
  tab.hear({ type: 'session', canWrite: false })
  tab.hear({ type: 'synced', timestamp: 0 })
  await pass(100)
  await reader.close()
  assert.equal((await visit(tab, 'ada')).length, 1)
})

await test("a store that connects again writes its initial state into an empty room, but not another user's work", async () => {
  const tab = await openTab({ initialState: template })
  tab.frame()
  await tab.set(note, { text: 'of ada' })
  await tab.client.close()
  assert.deepEqual(
    (await visit(tab, 'bob', 0)).map(({ documentPatches }) => documentPatches),
    [[template]],
  )
})

for (const fault of ['works', 'is missing', 'never opens', 'opens only the next time', 'stops answering']) {
  await test(`a store that connects again sends its unsent edits once, and as their author, if IndexedDB ${fault}`, async () => {
    const [browser, never] = [newBrowser(), new Promise<never>(() => {})]
    const disk = await browser.disk()
    if (fault === 'is missing') browser.disk = () => Promise.reject(new Error('denied'))
    if (fault === 'never opens') browser.disk = () => never
    if (fault === 'opens only the next time') browser.disk = () => (clock.now > 0 ? Promise.resolve(disk) : never)
    const tab = await openTab({ browser, initialState: template })
    if (fault === 'stops answering') disk.read = disk.write = disk.update = () => never
    tab.frame()
    await tab.set(note, { x: 5 })
    void tab.client.close()
    void connectAgain(tab).close()
    if (fault !== 'works') assert.deepEqual(await visit(tab, 'bob'), [])
    const edits = await visit(tab, 'ada')
    assert.deepEqual(
      edits.map(({ messageId, documentPatches }) => [messageId, documentPatches]),
      [['tab0.1', [{ [note]: { x: 5 } }]]],
    )
    assert.deepEqual(await visit(tab, 'ada', 2), [])
  })
}

await test('the reason of a kick is an event, and that of another close is none', async () => {
  const reasons: string[] = []
  for (const [code, text] of [
    [1008, 'No spam'],
    [1008, 'token expired'],
    [1008, 'the room was deleted'],
    [1013, 'slow consumer'],
  ] as const) {
    const tab = await joinedTab()
    tab.client.on('kicked', ({ reason }: { reason: string }) => reasons.push(reason))
    tab.end(code, text)
    await pass(500)
  }
  assert.deepEqual(reasons, ['No spam'])
})

await test("a deleted room's document leaves the browser", async () => {
  const browser = newBrowser()
  const tab = await joinedTab({ browser })
  await pass(500)
  tab.end(1008, 'the room was deleted')
  await pass(500)
  assert.deepEqual(await (await browser.disk()).read(''), [['users/ada/board/server', 'ws://127.0.0.1']])
})

await test("clearing a user's storage closes that user's rooms, which store nothing more", async () => {
  const browser = newBrowser()
  const tab = await joinedTab({ browser })
  await tab.set(note, { x: 5 })
  tab.clear('users/ad/')
  assert.equal(tab.client.state.status, 'saving')
  tab.clear('users/ada/')
  await pass(1000)
  assert.deepEqual([tab.client.state.reason, await (await browser.disk()).read('')], ['left', []])

  const again = connect(tab.store, { url: 'ws://127.0.0.1/', room: 'board', user: 'ada', getToken: () => null })
  await clearStorage('ada')
  await new Promise<void>((resolve) => again.subscribe(({ reason }) => reason === 'left' && resolve()))
})

await test('under a grant that ends by itself, a quiet page keeps speaking to the room', async () => {
  const tab = await openTab()
  await tab.join(template, 1, { canWrite: false, timed: true })
  await pass(2000)
  assert.deepEqual(
    tab.sent.map(({ type }) => type),
    ['reconnect', 'patch', 'ping'],
  )
})

await test('the stored form of a board and its unsent work opens', async () => {
  const browser = newBrowser()
  await (
    await browser.disk()
  ).write([
    ['users/ada/board/copy/head', { timestamp: 1, inexact: false }],
    [`users/ada/board/copy/parts/"${note}"`, [note, { data: template[note], stamps: { _exists: 1 } }]],
    ['users/ada/board/edits/old.3', { tab: 'old', number: 3, time: 1, patch: { [note]: { x: 5 } }, versions: { Note: null }, madeAt: 1 }],
  ])
  assert.deepEqual((await openTab({ browser })).frame()[note], { x: 5, y: 2, text: 'title' })
})

await test('without IndexedDB the page works, and says so', async () => {
  const tab = await joinedTab({ browser: { ...newBrowser(), disk: () => Promise.reject(new Error('denied')) } })
  assert.deepEqual([tab.client.state.status, tab.client.state.persistent], ['saved', false])
})

await test('offline work of an older build is migrated, and takes its version to the room', async () => {
  const browser = newBrowser()
  const Box = defineCanvasComponent({ name: 'Box', sync: 'document' }, { width: field.float64(), text: field.string() })
  const old = await joinedTab({ browser, build: { ...components, Box } })
  old.client.connection.stop()
  await old.set('frame/Box', { width: 4 })
  await old.client.close()
  assert.deepEqual((await joinedTab({ browser })).patches(), [{ 'frame/Box': { width: 40, _version: 'mm' } }])
})

await test("an old build's edit of a component that a newer build has changed waits for the reload", async () => {
  const browser = newBrowser()
  const Box = defineCanvasComponent({ name: 'Box', sync: 'document' }, { width: field.float64(), text: field.string() })
  const old = await joinedTab({ browser, build: { ...components, Box } })
  old.hear({ type: 'patch', clientId: 'bob', documentPatches: [{ 'frame/Box': { width: 50, _version: 'mm' } }], timestamp: 2 })
  await old.set('frame/Box', { text: 'essay' })
  assert.deepEqual([old.client.state.reason, old.patches()], ['old-build', []])
  await old.client.close()
  const reloaded = await openTab({ browser })
  await reloaded.join({}, 2)
  assert.deepEqual(reloaded.patches(), [{ 'frame/Box': { text: 'essay' } }])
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
  assert.deepEqual(
    tab.events.map(({ key }) => key),
    ['new/Box', 'a/Frame'],
  )
  assert.deepEqual([view['a/Frame'].name, view['a/Frame'].parent, view['b/Frame'].parent, view['pin/Pin'].to], ['kept', null, 'a', null])
  tab.hear({ type: 'patch', clientId: 'bob', documentPatches: [template], timestamp: 2 })
  assert.deepEqual([tab.frame()['pin/Pin'].to, tab.patches()], ['title', [{ 'pin/Pin': { text: 'edited' } }]])
})

await test('a board that fills most of the world is replaced whole', async () => {
  const tab = await joinedTab()
  const keys = (name: string) => Array.from({ length: tab.canvas.ctx.maxEntities * 0.55 }, (_, n) => `${name}${n}/Note`)
  const notes = (name: string, _exists: boolean) => Object.fromEntries(keys(name).map((key) => [key, { _exists }]))
  for (const [n, patch] of [notes('old', true), { ...notes('new', true), ...notes('old', false) }].entries()) {
    tab.hear({ type: 'patch', clientId: 'backend', documentPatches: [patch], timestamp: n + 2 })
    for (let frames = 0; frames < 6; frames++) await tab.canvas.runSystems().then(tab.frame)
  }
  assert.deepEqual(
    [
      Object.keys(tab.frame())
        .filter((key) => /^(old|new)/.test(key))
        .sort(),
      tab.events,
    ],
    [keys('new').sort(), []],
  )
})

await test('an edit is given up if it is too long, or from before an erasure', async () => {
  for (const [code, rule] of [
    [1009, 'limit'],
    [1006, 'erased'],
  ] as const) {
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
  for (const wrong of [{ url: '127.0.0.1' }, { room: '' }, { trees: ['no.parent'] }])
    assert.throws(() => connect(store, { ...options, ...wrong }), new RegExp(Object.keys(wrong)[0]))
  const used = (await openTab()).store
  assert.throws(() => connect(used, options), /still connected/)
})
