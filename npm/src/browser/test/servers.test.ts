// One browser, and rooms of the same id on several servers.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { clearingPrefixOf } from '../boards'
import { Client } from '../client'
import { openClients } from '../open-clients'
import { deleteStored, listUnsent, scopeOf, sendUnsent, usersOf } from '../unsent'
import { joinedTab, newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { token } from '../../../../integration/judge/src/site/site'

const note = 'title/Note'
const [production, staging] = ['wss://canvas.test/socket?build=1', 'wss://staging.test/socket']
const getToken = (room: string) => token(room, true, 'ada')

let browser: ReturnType<typeof newBrowser>
beforeEach(() => {
  clock.reset()
  openClients.clear()
  browser = newBrowser()
})

/** Leaves a copy of the board and an unsent edit in the browser. */
async function leaveWork(url: string, x: number, room = 'board') {
  const tab = await joinedTab({ browser }, { url, room, getToken })
  tab.client.connection.stop()
  await tab.set(note, { x })
  await tab.client.close()
  return tab
}

/** Returns what a page shows before it joins, the timestamp with which it joins, and what it sends. */
async function visit(url: string, formerUrls?: string[]) {
  const tab = await openTab({ browser }, { url, formerUrls })
  await pass(50)
  const shown = tab.frame()[note]?.x
  await tab.join()
  const result = [shown, tab.sent[0].lastTimestamp, tab.patches().map((patch) => patch[note].x)]
  tab.client.connection.stop()
  await tab.client.close()
  return result
}

const nothing = [undefined, 0, []]

await test("a board's copy and unsent work reach only their own server", async () => {
  await leaveWork(production, 5)
  for (const url of [staging, 'wss://canvas.test/other', 'wss://canvas.test:8443/socket']) assert.deepEqual(await visit(url), nothing)
  await leaveWork(staging, 6)
  assert.deepEqual(await visit('https://CANVAS.test:443/socket/?build=2'), [5, 1, [5]])
  assert.deepEqual(await visit(staging), [6, 1, [6]])
})

await test('a board that release 0.10 has stored belongs to the first server that it meets', async () => {
  await leaveWork(production, 5)
  await (await browser.disk()).write([['users/ada/board/server']])
  assert.deepEqual([await visit(staging), await visit(production)], [[5, 1, [5]], nothing])
})

await test('a server takes over the boards of its former addresses', async () => {
  await leaveWork(production, 5)
  assert.deepEqual([await visit(staging, [production]), await visit(production)], [[5, 1, [5]], nothing])
})

await test('a server that has a board already gets the work of a former address too', async () => {
  await leaveWork(production, 5)
  await leaveWork(staging, 6)
  assert.deepEqual(await visit(staging, [production]), [6, 1, [5, 6]])
})

await test('an open tab at a former address keeps the undo of an edit that has moved', async () => {
  const old = await joinedTab({ browser }, { url: production })
  old.client.connection.stop()
  old.canvas.removeEntity('title')
  old.frame()
  await pass(50)
  const moved = await openTab({ browser }, { url: staging, formerUrls: [production] })
  await pass(300)
  old.frame()
  old.store.undo()
  old.frame()
  old.client.connection.start()
  await pass(0)
  await old.join()
  assert.deepEqual([old.patches().map((patch) => patch[note]._exists), moved.sockets.length], [[false, true], 1])
})

await test("a logout reports another server's work, and sends that of a former address", async () => {
  const tab = await leaveWork(production, 5)
  const send = (formerUrls?: string[]) => sendUnsent(tab.client.persistence.platform, { url: staging, formerUrls, user: 'ada', getToken })
  const left = await send()
  assert.deepEqual(
    [left.map(({ problem }) => problem), tab.sockets.length],
    [['other-server: this work belongs to wss://canvas.test/socket'], 1],
  )
  const sent = send([production])
  await pass(0)
  tab.fire('open')
  for (const type of ['session', 'synced']) tab.hear({ type, canWrite: true, timestamp: 1 })
  tab.ack(2)
  assert.deepEqual([await sent, tab.patches(), new URL(tab.sockets[1].url).host], [[], [{ [note]: { x: 5 } }], 'staging.test'])
})

await test('a store does not take its board to another server', async () => {
  const { store, client } = await leaveWork(production, 5)
  assert.throws(() => new Client(store, { url: staging, room: 'board', getToken }, client.persistence.platform), /another server/)
})

for (const [url, kept] of [
  [undefined, ['board2 wss://canvas.test/socket']],
  [production, ['board wss://staging.test/socket', 'board2 wss://canvas.test/socket']],
  [staging, ['board wss://canvas.test/socket', 'board2 wss://canvas.test/socket']],
] as const) {
  await test(`clearStorage takes one room, on ${url ?? 'every server'}`, async () => {
    const boards = [
      [production, 'board'],
      [staging, 'board'],
      [production, 'board2'],
    ]
    for (const [url, room] of boards) await leaveWork(url, 5, room)
    const tabs = await Promise.all(boards.map(([url, room]) => joinedTab({ browser }, { url, room, getToken })))
    const { platform } = tabs[0].client.persistence
    const scope = scopeOf({ user: 'ada', room: 'board', url })
    for (const tab of tabs) tab.clear(clearingPrefixOf(scope))
    await deleteStored(platform, scope)
    await pass(1000)
    const nameOf = ({ room, server }: { room: string; server?: string }) => `${room} ${server}`
    assert.deepEqual((await listUnsent(platform, 'ada')).map(nameOf).sort(), kept)
    assert.deepEqual(
      tabs.filter(({ client }) => !client.isClosed).map(({ client }) => nameOf(client.persistence.name)),
      kept,
    )
    assert.equal((await (await browser.disk()).read('')).filter(([key]) => key.endsWith('copy/head')).length, kept.length)
  })
}

await test('clearStorage finds every user who has a room', async () => {
  const { client } = await leaveWork(production, 5)
  for (const [user, room] of [
    ['bob', 'board'],
    ['eve', 'board2'],
  ])
    await (await joinedTab({ browser }, { room, getToken: () => token(room, true, user) })).client.close()
  assert.deepEqual([scopeOf({ room: 'board' }), await usersOf(client.persistence.platform, 'board')], [{ room: 'board' }, ['ada', 'bob']])
})

await test('a mistake in the argument of clearStorage clears nothing', () => {
  for (const what of [{ user: 'ada' }, { user: undefined, room: 'board' }, { user: 'ada', room: 'board', url: '' }, null])
    assert.throws(() => scopeOf(what as never), TypeError)
})
