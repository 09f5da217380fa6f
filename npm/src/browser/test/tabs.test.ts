// The browser module in a tab that is hidden, frozen or asleep.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { openClients } from '../open-clients'
import { browserPlatform } from '../platform'
import { sendUnsent } from '../unsent'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { token } from '../../../../integration/judge/src/site/site'

const note = 'title/Note'
const hour = 3_600_000

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

for (const back of ['resumed', 'shown'] as const) {
  await test(`a frozen tab sends its edits and leaves, and joins again when it is ${back}`, async () => {
    const tab = await joinedTab()
    const statuses = new Set<string>()
    tab.client.on('state', ({ status }) => statuses.add(status))
    tab.canvas.set(note, { x: 5 })
    tab.happen('frozen')
    assert.deepEqual([tab.patches(), tab.openSockets()], [[{ [note]: { x: 5 } }], 0])
    for (const event of ['hidden', 'online'] as const) tab.happen(event)
    await pass(20_000)
    assert.equal(tab.openSockets(), 0)
    tab.happen(back)
    await pass(0)
    await tab.join({})
    tab.ack(2)
    await pass(0)
    assert.deepEqual([tab.openSockets(), [...statuses].sort()], [1, ['connecting', 'saved', 'saving']])
  })
}

await test('a tab that resumes stays away after disconnect or a ban', async () => {
  for (const reason of [undefined, 'banned'] as const) {
    const tab = await joinedTab()
    tab.client.connection.stop(reason)
    for (const event of ['frozen', 'resumed', 'shown'] as const) tab.happen(event)
    await pass(1000)
    assert.deepEqual([tab.sockets.length, tab.client.state.status], [1, reason ? 'closed' : 'offline'])
  }
})

await test('another tab sends the work of a disconnected tab only while that is frozen', async () => {
  const browser = newBrowser()
  const [first, second] = [await joinedTab({ browser }), await joinedTab({ browser })]
  first.client.connection.stop()
  await first.set(note, { x: 5 })
  first.hide()
  await pass(2000)
  assert.deepEqual(second.patches(), [])
  first.happen('frozen')
  first.hide() // Firefox reports the hiding last
  await pass(2000)
  assert.deepEqual(second.patches(), [{ [note]: { x: 5 } }])
})

await test("a hidden tab stays connected, and sends the application's writes without a frame", async () => {
  const tab = await joinedTab()
  tab.hide()
  tab.canvas.set(note, { x: 5 })
  await pass(1500)
  assert.deepEqual([tab.openSockets(), tab.patches(), tab.client.state.status], [1, [{ [note]: { x: 5 } }], 'saving'])
})

await test('a logout leaves the room while its page is frozen, and goes on afterwards', async () => {
  const tab = await joinedTab()
  await tab.set(note, { x: 5 })
  await tab.client.close()
  const left = sendUnsent(tab.client.persistence.platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: () => 'opaque' })
  await pass(0)
  tab.happen('frozen')
  assert.equal(tab.openSockets(), 0)
  tab.happen('shown')
  await pass(0)
  tab.fire('open')
  tab.hear({ type: 'session', canWrite: true })
  tab.hear({ type: 'synced', timestamp: 1 })
  tab.ack(2)
  assert.deepEqual(await left, [])
})

for (const first of ['a message', 'a request for a file']) {
  await test(`after a sleep, ${first} renews the token`, async (t) => {
    let slept = 0
    t.mock.method(Date, 'now', () => clock.now + slept)
    const bearers: string[] = []
    const browser = newBrowser()
    browser.request = ({ headers }) => {
      bearers.push(headers.Authorization)
      return Promise.resolve({ status: 200, header: () => null, body: new Blob(['file']) })
    }
    let count = 0
    const tab = await joinedTab({ browser }, { getToken: () => ({ token: `token${++count}`, expiresAt: Date.now() + hour }) })
    slept = 3 * hour
    if (first === 'a message') tab.hear({ type: 'pong' })
    else await tab.client.files.remote.get('photo')
    await pass(0)
    assert.deepEqual([tab.sent.at(-1), count], [{ type: 'auth-refresh', token: 'token2' }, 2])
    assert.deepEqual(bearers, first === 'a message' ? [] : ['Bearer token2'])
  })
}

await test('a tab that is frozen before it has its token does not dial', async () => {
  let answer!: (token: string) => void
  const tab = await openTab({}, { getToken: () => new Promise((resolve) => (answer = resolve)) })
  tab.happen('frozen')
  answer(token('board', true, 'ada'))
  await pass(1000)
  assert.equal(tab.sockets.length, 0)
})

const cursor = 'ada/Cursor'

await test("presence on an entity of the document goes to whoever was first, and the loser's does not return", async () => {
  const tab = await joinedTab()
  const key = 'title/Cursor'
  const bob = (entry: object) => tab.hear({ type: 'patch', clientId: 'bob', ephemeralPatches: [{ [key]: entry }] })
  tab.client.presence.edit(key, { _exists: true, position: [1, 1] })
  tab.frame()
  await pass(1000)
  bob({ _exists: true, position: [9, 9] })
  assert.deepEqual(tab.client.presence.view(key)?.position, [9, 9])
  tab.sent.length = 0
  bob({ _exists: false })
  tab.frame()
  await pass(1000)
  assert.deepEqual([tab.client.presence.view(key), tab.sent.flatMap(({ ephemeralPatches = [] }) => ephemeralPatches)], [undefined, []])
})

for (const order of ['before', 'after']) {
  for (const ends of ['while the page is connected', 'during an outage']) {
    await test(`a cursor that an earlier session reports ${order} its creation returns when that session ends ${ends}`, async () => {
      const tab = await joinedTab()
      const earlier = (entry: object) => tab.hear({ type: 'patch', clientId: 'earlier', ephemeralPatches: [{ [cursor]: entry }] })
      const published = () =>
        tab.sent
          .splice(0)
          .flatMap(({ ephemeralPatches = [] }) => ephemeralPatches)
          .map((patch) => [patch[cursor]._exists, patch[cursor].position])
      async function move() {
        tab.canvas.moveCursor('ada')
        tab.frame()
        await pass(1000)
      }
      if (order === 'after') await move()
      earlier({ _exists: true, position: [9, 9] })
      tab.sent.length = 0
      if (order === 'before') await move()
      await move()
      assert.deepEqual(published(), [])
      if (ends === 'during an outage') {
        tab.end(1006)
        await pass(500)
        await tab.join({})
      } else {
        earlier({ _exists: false })
      }
      await pass(1000)
      assert.deepEqual(published(), [[true, [1, 0]]])
    })
  }
}

await test("an application's own events do not freeze or resume the tab", (t) => {
  const [document, window] = [Object.assign(new EventTarget(), { hidden: false }), new EventTarget()]
  const globals = { document, addEventListener: window.addEventListener.bind(window) }
  Object.assign(globalThis, globals)
  t.after(() => Object.keys(globals).forEach((name) => Reflect.deleteProperty(globalThis, name)))
  const events: string[] = []
  browserPlatform().watchTab((event) => events.push(event), t.signal)
  for (const [target, types] of [
    [document, ['freeze', 'resume', 'visibilitychange']],
    [window, ['pagehide', 'pageshow', 'online']],
  ] as const) {
    for (const type of types) {
      target.dispatchEvent(new CustomEvent(type))
      target.dispatchEvent(Object.defineProperty(new Event(type), 'target', { value: new EventTarget() })) // that of an element
    }
  }
  clock.advance(0)
  assert.deepEqual(events, [])
  document.dispatchEvent(new Event('freeze'))
  clock.advance(0)
  assert.deepEqual([...new Set(events)], ['hidden', 'frozen'])
})
