// The browser module on a bad network, and with a backend that is down.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { template } from '../../../../integration/judge/src/app'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'

beforeEach(() => clock.reset())

await test("the id that other users see is not the name of the tab's receipt", async () => {
  const tab = await joinedTab()
  await tab.set('title/Note', { x: 5 })
  assert.ok(!tab.sent.at(-1)!.messageId!.includes(tab.client.connection.url.searchParams.get('clientId')!))
})

for (const deflated of [false, true]) {
  await test(`a document that takes minutes arrives on one socket, and before what follows it (deflated: ${deflated})`, async () => {
    const text = JSON.stringify({ type: 'patch', clientId: '', documentPatches: [template], timestamp: 1 })
    const tab = await openTab({ browser: { ...newBrowser(), inflate: () => Promise.resolve(text) } })
    const bytes = new TextEncoder().encode(text)
    tab.fire('open')
    tab.hear({ type: 'session', canWrite: true })
    tab.hear({ type: 'long', bytes: bytes.length, deflated })
    for (let at = 0; at < bytes.length; at += 10) {
      assert.equal(tab.client.state.progress, Math.floor((100 * at) / bytes.length) / 100)
      await pass(4500)
      tab.sent.length = 0
      tab.fire('message', { data: bytes.slice(at, at + 10).buffer })
      assert.deepEqual(tab.sent, [{ type: 'ping' }])
    }
    tab.hear({ type: 'synced', timestamp: 1 })
    await pass(50)
    assert.deepEqual(
      [tab.sockets.length, tab.client.state.status, tab.client.state.progress, tab.frame()['title/Note'].text],
      [1, 'saved', undefined, 'title'],
    )
  })
}

await test('a hanging attempt is replaced every ten seconds, and at once for the user or a new network', async () => {
  const tab = await openTab()
  await pass(61_000)
  assert.equal(tab.sockets.length, 7)
  for (const act of [() => tab.happen('online'), () => tab.client.connection.start()]) {
    await pass(100)
    act()
    await pass(0)
    assert.equal(tab.sockets.at(-1)!.at, clock.now)
  }
  tab.fire('open')
  tab.hear({ type: 'session', canWrite: true })
  tab.happen('online') // this attempt makes progress
  tab.client.connection.stop()
  tab.happen('online')
  await pass(0)
  assert.equal(tab.sockets.length, 9)
})

for (const [fault, answer] of [
  ['fails', () => Promise.reject(new Error('down'))],
  ['hangs', () => new Promise<never>(() => {})],
] as const) {
  await test(`while getToken ${fault}, the valid token is used and the renewals back off`, async (t) => {
    t.mock.method(Date, 'now', () => clock.now)
    const calls: number[] = []
    const tab = await joinedTab(
      {},
      { getToken: () => (calls.push(clock.now / 1000) > 1 ? answer() : { token: 'valid', expiresAt: 200_000 }) },
    )
    while (clock.now < 170_000) await pass(1000).then(() => tab.hear({ type: 'pong' }))
    tab.end(1006)
    await pass(250)
    assert.deepEqual([calls, tab.sockets.length], [[0, 100, 102, 106, 114, 130, 162], 2])
    tab.client.connection.stop()
    tab.client.connection.start()
    await pass(1000)
    assert.equal(tab.sockets.length, 3)
    await pass(60_000)
    assert.ok(tab.sockets.at(-1)!.at < 200_000, 'an expired token was used')
  })
}

type Tab = Awaited<ReturnType<typeof openTab>>

/** Lets seconds pass, in each of which the tab hears some messages. It returns the first second after which the tab is stalled. */
async function stallsAfter(tab: Tab, seconds: number, ...messages: object[]) {
  for (let second = 1; second <= seconds; second++) {
    await pass(1000)
    for (const message of messages) tab.hear(message)
    if (tab.client.state.stalled) return second
  }
}

const pong = { type: 'pong' }
const broadcast = { type: 'patch', clientId: 'bob', documentPatches: [{ 'title/Note': { text: 'of bob' } }], timestamp: 2 }

await test('an edit without an ack for ten seconds is stalled, whatever else arrives, until the ack', async () => {
  const tab = await joinedTab()
  assert.equal(await stallsAfter(tab, 30, pong), undefined)
  await tab.set('title/Note', { x: 5 })
  const { messageId } = tab.sent.at(-1)!
  assert.equal(
    await stallsAfter(tab, 30, pong, broadcast, { type: 'ack', messageId: 'p1', timestamp: 2 }, { type: 'clientCount', count: 2 }),
    10,
  )
  assert.deepEqual([tab.client.state.status, tab.client.state.persistent], ['saving', true])
  tab.hear({ type: 'ack', messageId, timestamp: 3 })
  assert.deepEqual([tab.client.state.status, tab.client.state.stalled], ['saved', false])
})

await test('a join without an answer is stalled on each open socket, and a page without a socket is not', async () => {
  const tab = await openTab()
  tab.fire('open')
  await pass(9900)
  assert.equal(tab.client.state.stalled, false)
  await pass(1000)
  assert.deepEqual([tab.client.state.stalled, tab.sockets.length], [false, 2])
  tab.fire('open')
  assert.equal(tab.client.state.stalled, true)
  tab.client.connection.stop()
  await pass(60_000)
  tab.client.connection.start()
  await pass(0)
  tab.fire('open')
  assert.equal(await stallsAfter(tab, 30, pong), 10)
  await tab.join()
  assert.equal(tab.client.state.stalled, false)
})

await test('a server that answers each join, but falls silent after the edit, is stalled', async () => {
  const tab = await joinedTab()
  await tab.set('title/Note', { x: 5 })
  await pass(5500)
  assert.equal(tab.sockets.length, 2)
  await tab.join({})
  assert.equal(await stallsAfter(tab, 7), 5)
})

await test('a slow upload or download is stalled only once it makes no progress', async () => {
  for (const progress of [{ ...pong, receiving: true }, broadcast, 'a part']) {
    const tab = await joinedTab()
    await tab.set('title/Note', { x: 5 })
    if (typeof progress === 'object') {
      assert.equal(await stallsAfter(tab, 60, progress), undefined)
      assert.equal(await stallsAfter(tab, 60, pong), 10)
      continue
    }
    tab.hear({ type: 'long', bytes: 100, deflated: false })
    for (let n = 0; n < 60; n++) {
      assert.equal(await stallsAfter(tab, 1), undefined)
      tab.fire('message', { data: new ArrayBuffer(1) })
    }
  }
})
