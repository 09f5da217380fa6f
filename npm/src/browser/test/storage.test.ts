// The browser module when its storage fails or fills up, and when its work must leave without its tab.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { maxStoredCopies } from '../boards'
import { openClients } from '../open-clients'
import { deleteStored, listUnsent, sendUnsent } from '../unsent'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { token } from '../../../../integration/judge/src/site/site'

const note = 'title/Note'
const never = () => new Promise<never>(() => {})
type Browser = ReturnType<typeof newBrowser>

async function storedBoards(browser: Browser): Promise<string[]> {
  const rows = await (await browser.disk()).read('')
  return rows.filter(([key]) => key.endsWith('/copy/head')).map(([key]) => key.split('/')[2])
}

async function visit(browser: Browser, room: string, leavesWork = false) {
  const tab = await joinedTab({ browser }, { room })
  if (leavesWork) await tab.set(note, { x: 5 })
  await tab.client.close()
  return tab
}

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

await test('storing resumes after a failure, with the edits from meanwhile and no earlier form of them', async () => {
  const browser = newBrowser()
  const disk = await browser.disk()
  const working = { ...disk }
  const tab = await joinedTab({ browser })
  tab.client.connection.stop()
  await tab.set(note, { x: 5 })
  disk.write = disk.update = () => Promise.reject(new Error('lost'))
  await tab.set(note, { y: 6 })
  await pass(20_000)
  assert.equal(tab.client.state.persistent, false)
  Object.assign(disk, working)
  await pass(5000)
  assert.equal(tab.client.state.persistent, true)
  tab.happen('frozen')
  assert.deepEqual((await joinedTab({ browser })).patches(), [{ [note]: { x: 5, y: 6 } }])
})

await test('a storage that hangs is not persistent, until it answers', async () => {
  const browser = newBrowser()
  const disk = await browser.disk()
  const working = { ...disk }
  const tab = await joinedTab({ browser })
  tab.client.connection.stop()
  let answer!: () => void
  const blocked = new Promise<void>((resolve) => (answer = resolve))
  disk.write = (writes) => blocked.then(() => working.write(writes))
  disk.update = (key, decide) => blocked.then(() => working.update(key, decide))
  await tab.set(note, { x: 5 })
  await pass(3000)
  assert.equal(tab.client.state.persistent, false)
  answer()
  await pass(50)
  assert.deepEqual([tab.client.state.persistent, (await disk.read('users/ada/board/edits/')).length], [true, 1])
})

for (const call of ['open', 'read', 'write'] as const) {
  await test(`a storage that never answers a call to ${call} is opened again`, async () => {
    const browser = newBrowser()
    const disk = await browser.disk()
    let connections = 0
    const dead = () => (call === 'open' ? never() : Promise.resolve({ ...disk, [call]: never }))
    const tab = await openTab({ browser: { ...browser, disk: () => (connections++ === 0 ? dead() : Promise.resolve(disk)) } })
    await pass(3000)
    await tab.join()
    tab.client.connection.stop()
    await tab.set(note, { x: 5 })
    await pass(3000)
    assert.equal(tab.client.state.persistent, false)
    await pass(31_000)
    assert.deepEqual([tab.client.state.persistent, (await disk.read('users/ada/board/edits/')).length], [true, 1])
  })
}

await test('a logout hears of a storage that hangs or fails, but not of one that is forbidden', async () => {
  const tab = await visit(newBrowser(), 'board', true)
  const { platform } = tab.client.persistence
  const hanging = { ...(await platform.disk()), firstKey: never, write: never }
  for (const disk of [never, () => Promise.resolve(hanging), () => Promise.reject(new DOMException('lost', 'UnknownError'))]) {
    const [unsent] = await Promise.all([
      listUnsent({ ...platform, disk }, 'ada'),
      assert.rejects(deleteStored({ ...platform, disk }, { user: 'ada' }), /may still hold/),
      pass(6000),
    ])
    assert.deepEqual(
      unsent.map(({ room }) => room),
      [''],
    )
  }
  await deleteStored({ ...platform, disk: () => Promise.reject(new DOMException('denied', 'SecurityError')) }, { user: 'ada' })
  await deleteStored(platform, { user: 'ada' })
  assert.deepEqual(await listUnsent(platform, 'ada'), [])
})

await test('a slow storage keeps no edit that the room has answered', async () => {
  const browser = newBrowser()
  const disk = await browser.disk()
  const working = { ...disk }
  const tab = await joinedTab({ browser })
  let queue = new Promise<void>((resolve) => setTimeout(resolve, 1000))
  disk.write = (writes) => (queue = queue.then(() => working.write(writes)))
  disk.update = (key, decide) => (queue = queue.then(() => working.update(key, decide)))
  await pass(500)
  await tab.set(note, { x: 5 })
  tab.ack(2)
  await pass(2000)
  assert.deepEqual(await disk.read('users/ada/board/edits/'), [])
})

await test('another tab sends the work of a hidden tab, each time that it is hidden', async () => {
  const browser = newBrowser()
  const first = await joinedTab({ browser })
  const second = await joinedTab({ browser })
  first.end(1006)
  for (const [n, fields] of [{ x: 5 }, { y: 6 }].entries()) {
    first.happen('shown')
    await first.set(note, fields)
    first.hide()
    await pass(2000)
    second.hear({ type: 'ack', messageId: `tab0.${n + 1}`, timestamp: n + 2 })
    assert.deepEqual([second.patches(), second.client.state.status], [[{ [note]: fields }], 'saved'])
  }
})

await test('the boards that were used longest ago are evicted, unless they have unsent work', async (t) => {
  t.mock.method(Date, 'now', () => clock.now)
  const browser = newBrowser()
  const rooms = Array.from({ length: maxStoredCopies }, (_, n) => `board${n}`)
  for (const room of ['unsent', ...rooms, 'board0', 'new']) await visit(browser, room, room === 'unsent')
  assert.deepEqual(await storedBoards(browser), ['unsent', 'new', ...rooms.filter((room) => room !== 'board1')].sort())
})

for (const kept of [['board', 'newer'], []]) {
  await test(`a storage with space for ${kept.length} documents makes room for an edit`, async (t) => {
    t.mock.method(Date, 'now', () => clock.now)
    const browser = newBrowser()
    for (const room of ['older', 'newer', 'board']) await visit(browser, room)
    const disk = await browser.disk()
    const working = { ...disk }
    const tab = await joinedTab({ browser })
    disk.write = async (writes) => {
      if (writes.some(([, value]) => value) && (await storedBoards(browser)).length > kept.length)
        throw new DOMException('full', 'QuotaExceededError')
      return working.write(writes)
    }
    await tab.set(note, { x: 5 })
    await pass(3000)
    assert.deepEqual(
      [tab.client.state.persistent, await storedBoards(browser), (await disk.read('users/ada/board/edits/')).length],
      [true, kept, 1],
    )
  })
}

for (const [why, greeting, change] of [
  ['', {}, {}],
  ['no-access', { canWrite: false }, {}],
  ['other-user', { subject: 'bob' }, {}],
  ['conflict', {}, { _version: 'next' }],
] as const) {
  await test(`the work of a closed board is ${why ? `kept: ${why}` : 'sent under its own id'}`, async () => {
    const tab = await visit(newBrowser(), 'board', true)
    const { platform } = tab.client.persistence
    assert.deepEqual(await listUnsent(platform, 'bob'), [])
    tab.patches()
    const left = sendUnsent(platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: (room) => token(room, true, 'ada') })
    await pass(0)
    tab.fire('open')
    tab.hear({ type: 'session', canWrite: true, ...greeting })
    tab.hear({ type: 'patch', clientId: '', documentPatches: [{ [note]: change }], timestamp: 2 })
    tab.hear({ type: 'synced', timestamp: 2 })
    tab.hear({ type: 'ack', messageId: 'tab0.1', timestamp: 3 })
    const problems = (await left).map(({ problem }) => problem!.split(':')[0])
    assert.deepEqual([problems, tab.patches(), (await listUnsent(platform)).length], why ? [[why], [], 1] : [[], [{ [note]: { x: 5 } }], 0])
  })
}

await test('work that could not be stored is listed too', async () => {
  const tab = await openTab({
    browser: { ...newBrowser(), disk: () => Promise.reject(new DOMException('denied', 'SecurityError')) },
    early: { 'early/Note': {} },
  })
  assert.deepEqual(
    (await listUnsent(tab.client.persistence.platform, 'ada')).map(({ room }) => room),
    ['board'],
  )
})

await test('a storage that fails to open is not taken for empty', async () => {
  const tab = await visit(newBrowser(), 'board', true)
  const platform = { ...tab.client.persistence.platform, disk: () => Promise.reject(new DOMException('lost', 'UnknownError')) }
  for (const unsent of [
    await listUnsent(platform, 'ada'),
    await sendUnsent(platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: () => null }),
  ]) {
    assert.deepEqual(
      unsent.map(({ user, room, problem }) => [user, room, problem?.split(':')[0]]),
      [['ada', '', 'storage']],
    )
  }
})

await test('work that is done while other work is sent counts as unsent', async () => {
  const browser = newBrowser()
  const first = await visit(browser, 'first', true)
  const open = await joinedTab({ browser })
  const left = sendUnsent(first.client.persistence.platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: () => 'opaque' })
  await pass(0)
  await open.set(note, { x: 5 })
  first.end(1006)
  assert.deepEqual(
    (await left).map(({ room }) => room),
    ['first', 'board'],
  )
})
