// A board that the application has closed while work was on its way.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { openClients } from '../open-clients'
import type { HttpRequest, HttpResponse } from '../files/http'
import { listUnsent } from '../unsent'
import { components, template } from '../../../../integration/judge/src/app'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { member } from './member'
import { StandInRoom } from '../../../../integration/judge/src/browser/room'
import { token } from '../../../../integration/judge/src/site/site'

type Tab = Awaited<ReturnType<typeof openTab>>

const note = 'title/Note'
const noStorage = () => ({ ...newBrowser(), disk: () => Promise.reject(new DOMException('denied', 'SecurityError')) })
const unsentIn = ({ client }: Tab) => listUnsent(client.persistence.platform, 'ada')

/** Returns a tab that has closed its board during an outage, with one edit. */
async function closedOffline(options = {}, browser = newBrowser()) {
  const tab = await member(new StandInRoom(template), components, options, browser)
  tab.end(1006)
  await tab.set(note, { x: 5 })
  await tab.client.close()
  return tab
}

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

for (const [what, browser] of [
  ['with', newBrowser],
  ['without', noStorage],
] as const) {
  await test(`a closed board's edits reach the room after an outage, ${what} a storage`, async () => {
    const tab = await closedOffline({}, browser())
    assert.deepEqual([tab.client.state.status, tab.client.state.reason, tab.unloadAnswers()], ['closed', 'left', [true]])
    await pass(30_000)
    await tab.comeBack()
    await tab.settle()
    assert.deepEqual([tab.room.state[note]!.x, tab.openSockets(), tab.unloadAnswers(), await unsentIn(tab)], [5, 0, [], []])
    assert.deepEqual([tab.client.state.status, tab.client.state.unsaved, openClients.size], ['closed', false, 0])
  })
}

await test('a board without unsent work is left at once, and so is any board outside a page', async () => {
  const [saved, inNode] = [await joinedTab(), await joinedTab()]
  inNode.client.persistence.platform.isPage = false
  await inNode.set(note, { x: 5 })
  await Promise.all([saved.client.close(), inNode.client.close()])
  assert.deepEqual([saved.openSockets(), inNode.openSockets(), openClients.size], [0, 0, 0])
})

await test("a closed board neither sends its store's later edits nor shows the room's", async () => {
  const tab = await closedOffline()
  await tab.set(note, { x: 6 })
  await tab.comeBack({ [note]: { text: 'theirs' } })
  assert.deepEqual(await tab.settle(), [{ [note]: { x: 5 } }])
  assert.deepEqual([tab.value(note, 'x'), tab.value(note, 'text')], [6, template[note].text])
})

await test("a closed board's cursor goes at once", async () => {
  const tab = await joinedTab()
  tab.canvas.moveCursor('ada')
  await tab.set(note, { x: 5 })
  const [key] = Object.keys(tab.sent.flatMap(({ ephemeralPatches = [] }) => ephemeralPatches)[0])
  await tab.client.close()
  await pass(1000)
  assert.deepEqual([tab.sent.at(-1)!.ephemeralPatches, tab.openSockets()], [[{ [key]: { _exists: false } }], 1])
})

await test('an upload that is under way goes on', async () => {
  const requests: HttpRequest[] = []
  const response = Promise.withResolvers<HttpResponse>()
  const tab = await joinedTab({ browser: { ...newBrowser(), request: (request) => (requests.push(request), response.promise) } })
  const stored = assert.rejects(tab.client.files.uploads.put('a', new Blob(['photo'])), { rule: 'closed' })
  await pass(50)
  await Promise.all([tab.client.close(), stored])
  assert.deepEqual([requests.map(({ signal }) => signal.aborted), tab.openSockets()], [[false], 1])
  response.resolve({ status: 204, body: new Blob(), header: () => null })
  await pass(50)
  assert.deepEqual([requests.length, tab.openSockets(), await unsentIn(tab)], [1, 0, []])
})

await test('words that a closed board loses are raised when it is open again', async () => {
  const [browser, options] = [newBrowser(), { merge: { 'Note.text': 'text' } } as const]
  const tab = await member(new StandInRoom(template), components, options, browser)
  tab.end(1006)
  await tab.set(note, { text: 'my words' })
  await tab.client.close()
  await tab.comeBack({ [note]: { text: 'another text' } })
  await tab.settle()
  assert.deepEqual([tab.events, (await unsentIn(tab)).map(({ lostWords }) => lostWords![0].words)], [[], ['my words']])
  const again = await member(tab.room, components, options, browser)
  assert.deepEqual(
    again.events.map(({ words }) => words),
    ['my words'],
  )
})

await test('a board that is opened again shows and sends the work, in the place of the closed one', async () => {
  const browser = newBrowser()
  const closed = await closedOffline({}, browser)
  const again = await openTab({ browser })
  await pass(20_000)
  assert.deepEqual([again.frame()[note].x, closed.openSockets()], [5, 0])
  await again.join()
  assert.deepEqual(again.patches(), [{ [note]: { x: 5 } }])
})

await test('a board that is opened again and closed at once leaves the work to the first', async () => {
  const browser = newBrowser()
  const closed = await closedOffline({}, browser)
  const reading = Promise.withResolvers<void>()
  const again = await openTab({ browser: { ...browser, disk: () => reading.promise.then(() => browser.disk()) } }, { user: 'ada' })
  void again.client.close()
  reading.resolve()
  await pass(0)
  await closed.comeBack()
  await closed.settle()
  assert.equal(closed.room.state[note]!.x, 5)
})

await test('without a storage, a board that is opened again gets the work, and its newer edit stays', async () => {
  const browser = noStorage()
  const closed = await closedOffline({}, browser)
  const again = await member(closed.room, components, {}, browser)
  assert.equal(again.value(note, 'x'), 5)
  await again.set(note, { x: 7 })
  await again.settle()
  assert.deepEqual([closed.room.state[note]!.x, closed.client.connection.isStopped], [7, true])
})

await test('close resolves once the work is stored, also right after a failure of the storage', async () => {
  const browser = newBrowser()
  const disk = await browser.disk()
  let isDown = false
  const tab = await joinedTab({
    browser: {
      ...browser,
      disk: () => Promise.resolve({ ...disk, write: (writes) => (isDown ? Promise.reject(new Error('down')) : disk.write(writes)) }),
    },
  })
  isDown = true
  await tab.set(note, { x: 5 })
  isDown = false
  await tab.client.close()
  assert.equal((await disk.read('users/ada/board/edits/')).length, 1)
})

await test('a closed board does not repeat an edit that another tab has sent, even without its receipt', async () => {
  const browser = newBrowser()
  const other = await member(new StandInRoom(template), components, {}, browser)
  const closed = await closedOffline({}, browser)
  closed.happen('frozen')
  await other.settle()
  await other.set(note, { x: 7 })
  await other.settle()
  closed.happen('resumed')
  await pass(0)
  closed.sent.length = 0
  await closed.join({ [note]: { x: 7 } }, other.room.timestamp, { receiptsFrom: 100 })
  assert.deepEqual([other.room.state[note]!.x, closed.patches()], [7, []])
})

for (const [what, end] of Object.entries({
  'a ban': (tab: Tab) => tab.end(4000, 'banned: for a week'),
  'the loss of write access': (tab: Tab) => (tab.fire('open'), tab.hear({ type: 'session', canWrite: false })),
})) {
  await test(`${what} ends a closed board's sending, and its work stays stored`, async () => {
    const tab = await closedOffline()
    await pass(1000)
    end(tab)
    await pass(60_000)
    assert.deepEqual([tab.patches(), tab.openSockets(), tab.unloadAnswers(), (await unsentIn(tab)).length], [[], 0, [], 1])
  })
}

await test("another user's board ends a closed board's sending, and the same user's does not", async () => {
  const closed = await closedOffline()
  for (const user of ['ada', 'bob']) {
    await openTab({}, { room: 'next', getToken: () => token('next', true, user) })
    assert.equal(closed.client.connection.isStopped, user === 'bob')
  }
})

await test("clearStorage ends a closed board's sending", async () => {
  const tab = await closedOffline()
  tab.clear('users/ada/')
  await pass(60_000)
  assert.deepEqual([tab.openSockets(), tab.unloadAnswers(), await unsentIn(tab)], [0, [], []])
})

for (const [what, next, isUsed] of [
  ['its own room', token('board', true, 'ada', 'later'), true],
  ['another room', token('other', true, 'ada'), false],
  ['another user', token('board', true, 'bob'), false],
] as const) {
  await test(`a closed board keeps its last token, and then ${isUsed ? 'takes one' : 'takes none'} for ${what}`, async (t) => {
    t.mock.method(Date, 'now', () => clock.now)
    const asked: string[] = []
    const first = { token: token('board', true, 'ada'), expiresAt: Date.now() + 60_000 }
    const tab = await closedOffline({ user: 'ada', anySubject: true, getToken: (room: string) => (asked.push(room) > 1 ? next : first) })
    await pass(55_000)
    assert.deepEqual([asked, tab.sockets.at(-1)!.protocols[1]], [['board'], `weft.token.${first.token}`])
    await pass(60_000)
    const hasUsed = tab.sockets.some(({ protocols }) => protocols[1].endsWith(next))
    assert.deepEqual([asked, hasUsed, openClients.size, (await unsentIn(tab)).length], [['board', 'board'], isUsed, Number(isUsed), 1])
  })
}

await test('the browser asks before it unloads stored work while the page is offline or stalled', async () => {
  const tab = await joinedTab()
  await tab.set(note, { x: 5 })
  assert.deepEqual(tab.unloadAnswers(), [])
  for (let second = 0; second < 12; second++) await pass(1000).then(() => tab.hear({ type: 'pong' }))
  assert.deepEqual([tab.client.state.stalled, tab.client.state.persistent, tab.unloadAnswers()], [true, true, [true]])
  tab.end(1006)
  await pass(1000)
  assert.deepEqual(tab.unloadAnswers(), [true])
  await tab.join()
  tab.ack(2)
  tab.end(1006)
  assert.deepEqual(tab.unloadAnswers(), [])
})
