// A real browser's storage and sockets. TestOrdinaryUse runs this.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test, type TestContext } from 'node:test'
import { eventually } from '../eventually'
import type { Components } from '../probe'
import { plainHost, startSite } from './site'
import type { User } from './user'

await test('the browser module keeps work', async (t) => {
  const site = await startSite(t)
  const stored = async (room: string) => (await site.api.getDocument({ room })).state
  const hasMove = (room: string) => eventually(async () => assert.deepEqual((await stored(room))['note/block'].position, [100, 160]))

  async function moveOffline(user: User, room: string) {
    await site.createBoard(room, [{ type: 'note', id: 'note', x: 100, y: 100, width: 200 }])
    await user.visit(room)
    user.line.cut()
    await user.drag([200, 200], [210, 210], [200, 260])
  }

  await t.test("when the site's data is cleared under a page on plain HTTP", async (t) => {
    const ada = await site.open(t, 'ada', { host: plainHost })
    assert.equal(await ada.page.evaluate(() => isSecureContext), false)
    await moveOffline(ada, 'cleared')
    await ada.page.evaluate(() => (window.app.states.length = 0))
    await (await ada.page.createCDPSession()).send('Storage.clearDataForOrigin', { origin: new URL(ada.page.url()).origin, storageTypes: 'indexeddb' })
    await eventually(async () => assert.match(await ada.page.evaluate(() => window.app.states.map(({ persistent }) => persistent).join()), /false,(true,?)+$/))
    await ada.reload()
    await ada.comeOnline()
    await hasMove('cleared')
  })

  // WebKit's driver does not outlive the storage process, so Chromium plays what a page sees of that.
  await t.test("when the document's IndexedDB stays dead, as after WebKit has lost its storage process", async (t) => {
    const ada = await site.open(t, 'ada')
    await moveOffline(ada, 'dead')
    await ada.page.evaluate(() => {
      window.app.states.length = 0
      indexedDB.open = () => {
        const request = { error: new DOMException('the connection is lost', 'UnknownError'), onerror() {} }
        setTimeout(() => request.onerror())
        return request as unknown as IDBOpenDBRequest
      }
    })
    await (await ada.page.createCDPSession()).send('Storage.clearDataForOrigin', { origin: new URL(ada.page.url()).origin, storageTypes: 'indexeddb' })
    await eventually(async () => assert.match(await ada.page.evaluate(() => window.app.states.map(({ persistent }) => persistent).join()), /false,(true,?)+$/))
    await ada.reload()
    await ada.comeOnline()
    await hasMove('dead')
  })

  await t.test('of a frozen tab', async (t) => {
    const ada = await site.open(t, 'ada')
    await moveOffline(ada, 'frozen')
    await (await ada.page.createCDPSession()).send('Page.setWebLifecycleState', { state: 'frozen' })
    ada.line.isCut = false
    await (await site.open(t, 'ada', { profile: ada.page.browserContext(), line: ada.line })).visit('frozen')
    await hasMove('frozen')
  })

  await t.test('of another board at a logout', async (t) => {
    const ada = await site.open(t, 'ada')
    const send = () => ada.page.evaluate((url) => window.app.weft.sendUnsentWork({ url, user: 'ada', getToken: (room) => window.app.token(room, 'ada') }), ada.url)
    await moveOffline(ada, 'team/ü')
    await ada.visit('next')
    assert.deepEqual((await send()).map(({ room }) => room), ['team/ü'])
    await ada.comeOnline()
    assert.deepEqual(await send(), [])
    assert.deepEqual(await ada.page.evaluate(() => window.app.weft.listUnsentWork()), [])
    await hasMove('team/ü')
  })

  /** Opens a browser with the storage that a release has left, at first without a network. */
  async function openStorage(t: TestContext, release: string, seesOffline: (user: User) => Promise<void>) {
    const file = readFileSync(`../testdata/releases/${release}/indexeddb.json`, 'utf8')
    const { room, document, expected, ...database } = JSON.parse(file) as { room: string; document: Components; expected: Components; name: string; table: string; rows: [string, unknown][] }
    await site.createBoard(room)
    await site.patch(room, document)
    const ada = await site.open(t, 'ada')
    await ada.page.evaluate(async ({ name, table, rows }) => {
      const withBlobs = (name: string, value: { type: string; base64: string }) =>
        name === 'blob' ? new Blob([Uint8Array.from(atob(value.base64), (byte) => byte.charCodeAt(0))], { type: value.type }) : value
      const request = indexedDB.open(name)
      request.onupgradeneeded = () => {
        const created = request.result.createObjectStore(table)
        for (const [key, value] of rows) created.put(JSON.parse(JSON.stringify(value), withBlobs), key)
      }
      await new Promise((resolve) => (request.onsuccess = resolve))
    }, database)
    ada.line.cut()
    await ada.visit(room)
    await seesOffline(ada)
    await ada.comeOnline()
    await ada.says('saved')
    assert.deepEqual(await stored(room), expected)
    return room
  }

  await t.test('that release 0.5 has stored', async (t) => {
    await openStorage(t, 'b2272f7', async (ada) => assert.deepEqual(Object.values(await ada.sees()).map((sight) => sight!.words).sort(), ['', 'Kept offline']))
  })

  for (const [release, commit, image] of [['0.6', '371f3b6', '101'], ['0.7', 'c9e4cf7', '102'], ['0.8', 'd4013f17', '103'], ['0.9', '8336c435', '104']]) {
    await t.test(`that release ${release} has stored, with a waiting upload`, async (t) => {
      const room = await openStorage(t, commit, (ada) => ada.seesImages(image))
      const bob = await site.open(t, 'bob')
      await bob.visit(room)
      await bob.seesImages(image)
    })
  }

  await t.test('that release 0.10 has stored, with words that the room has refused', async (t) => {
    await openStorage(t, '86c516a5', async (ada) => {
      await ada.seesImages('105')
      assert.deepEqual(await ada.page.evaluate(() => window.app.refusals.map(({ words }) => words)), ['Gone with my words'])
    })
  })

  await t.test('on a line that takes longer for a board than a dead socket is given', async (t) => {
    await site.createBoard('long', [{ type: 'note', id: 'note', text: 'Arrived', x: 100, y: 100 }])
    await site.patch('long', { 'note/ballast': { _exists: true, bytes: randomBytes(240_000).toString('base64') } })
    const ada = await site.open(t, 'ada')
    ada.line.bytesPerSecond = 20_000
    await ada.visit('long')
    const progress = await ada.page.evaluate(() => window.app.states.flatMap(({ progress }) => progress ?? []))
    assert.deepEqual([ada.line.connections, progress[0], progress.at(-1), (await ada.sees()).note?.words], [1, 0, 1, 'Arrived'])
  })
})
