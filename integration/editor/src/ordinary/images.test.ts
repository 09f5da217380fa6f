// Images in the real editor. TestOrdinaryUse runs this, with files of at most 2 MiB.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../eventually'
import { Proxy } from './proxy'
import { readScreen } from './screen'
import { startSite } from './site'
import type { User } from './user'

const svg = (content: string) => ({ type: 'image/svg+xml', base64: btoa(`<svg xmlns="http://www.w3.org/2000/svg" width="200" height="100"><circle r="90"/>${content}</svg>`) })
const failed = 'Failed to save image'
const saved = (user: User) => user.page.evaluate(() => window.board!.room.saved())
const refusals = (user: User) => user.page.evaluate(() => window.app.refusals.splice(0))

await test("a board's images", async (t) => {
  const site = await startSite(t)
  const ada = await site.open(t, 'ada')
  const bob = await site.open(t, 'bob')
  const states = async (room: string) => Object.values((await site.api.getDocument({ room })).state).flatMap(({ uploadState }) => uploadState ?? [])

  async function meet(room: string) {
    for (const user of [ada, bob]) await user.comeOnline().then(() => user.visit(room))
  }

  await t.test('wait through an outage and a reload, and are downloaded once', async () => {
    await meet('outage')
    ada.line.cut()
    await ada.drop(101)
    await ada.reload()
    await ada.seesImages('101')
    await ada.comeOnline()
    await bob.seesImages('101')
    for (const user of [ada, bob]) {
      await user.page.evaluate(() => window.board!.room.close())
      user.line.cut()
      await user.reload()
      await user.seesImages('101')
    }
  })

  await t.test('that cannot be downloaded hold up nothing, and appear after the outage', async () => {
    await site.createBoard('late', [{ type: 'note', id: 'note', text: 'Here', x: 700, y: 100 }])
    await ada.comeOnline()
    await ada.visit('late')
    for (const x of [150, 450]) await ada.drop(svg(' '.repeat(900_000)), [x, 300])
    await saved(ada)
    bob.line.bytesPerSecond = 10_000
    await bob.comeOnline()
    await bob.visit('late')
    await ada.drag([450, 300], [460, 310], [460, 400])
    await ada.drag([150, 300])
    await ada.press('Delete')
    await bob.seesImages('spinner')
    bob.line.cut()
    bob.line.bytesPerSecond = Infinity
    assert.equal((await bob.page.evaluate(readScreen)).note?.words, 'Here')
    await bob.comeOnline()
    await bob.seesImages('200')
  })

  await t.test('come back with a redo, and are copied by a paste on another board', async () => {
    await meet('source')
    await ada.drop(102)
    await bob.seesImages('102')
    await ada.drag([500, 300])
    await ada.pause()
    await ada.press('Control', 'z')
    await bob.seesImages()
    await ada.press('Control', 'y')
    await bob.seesImages('102')
    await bob.drag([500, 300])
    await bob.press('Control', 'c')
    await meet('target')
    await bob.clickAway()
    await bob.press('Control', 'v')
    await ada.seesImages('102')
    await eventually(async () => assert.equal((await site.api.listFiles({ room: 'target' })).items.length, 1)) // Ada may show her own copy first
  })

  await t.test('and words reach a board that their user has left, also after an outage', async (t) => {
    const proxy = await Proxy.before(t, ada)
    await site.createBoard('departed', [{ type: 'note', id: 'note', x: 100, y: 100, width: 200 }])
    await meet('departed')
    const release = proxy.hold()
    await ada.drop(106, [600, 300])
    await ada.visit('entered')
    release()
    await bob.seesImages('106')

    await ada.visit('departed')
    ada.line.cut()
    await ada.drop(107, [600, 500])
    assert.ok(await ada.openText([200, 200]))
    await ada.page.keyboard.type('see you')
    await ada.visit('entered')
    await ada.comeOnline()
    await bob.seesImages('106', '107')
    await eventually(async () => assert.match(String((await site.api.getDocument({ room: 'departed' })).state['note/text'].content), /see you/))
    await eventually(async () => assert.deepEqual(await ada.page.evaluate(() => window.app.weft.listUnsentWork()), []))
    await ada.sees()
  })

  await t.test('are sent before a logout, and leave nothing in the browser', async () => {
    await meet('logout')
    ada.line.cut()
    await ada.drop(103)
    await ada.visit('elsewhere')
    await ada.comeOnline()
    assert.deepEqual(await ada.page.evaluate((url) => window.app.weft.sendUnsentWork({ url, user: 'ada', getToken: (room) => window.app.token(room, 'ada') }), ada.url), [])
    assert.deepEqual(await states('logout'), ['complete'])
    await bob.seesImages('103')
    await ada.page.evaluate(() => window.app.weft.clearStorage('ada'))
    await eventually(async () => assert.deepEqual(await ada.page.evaluate(storedKeys), []))
  })

  await t.test('that are too large are refused before they are sent, and leave no spinner', async () => {
    await meet('large')
    ada.line.bytes = 0
    await ada.drop(svg(' '.repeat(3 << 20)))
    await saved(ada)
    assert.deepEqual([(await refusals(ada)).map(({ rule }) => rule), ada.line.bytes < 100_000], [['fileSize'], true])
    for (const user of [ada, bob]) await user.seesImages(failed)
  })

  await t.test('leave no endless spinner if their user may no longer write', async () => {
    await meet('muted')
    await bob.shortenTimers(60_000, 500)
    ada.line.bytesPerSecond = 10_000
    await ada.drop(svg(' '.repeat(900_000)))
    await eventually(async () => assert.deepEqual(await states('muted'), ['pending']))
    ada.line.cut()
    ada.line.bytesPerSecond = Infinity
    await site.api.grantSubject({ room: 'muted', subject: 'ada', body: { ttl: '1h', permissions: 'readonly' } })
    await ada.comeOnline()
    await saved(ada)
    // If the cut has taken the acknowledgement of her edit, that edit is refused as well.
    assert.deepEqual((await refusals(ada)).flatMap(({ file, rule }) => (file ? rule : [])), ['readonly'])
    for (const user of [ada, bob]) await user.seesImages(failed)
  })

  await t.test("run no script in the application's origin, before or after their upload", async () => {
    async function openInTab(user: User) {
      await user.seesImages('200')
      const tab = await user.page.browserContext().newPage({ type: 'window' })
      await tab.goto(await user.page.$eval('.wov-image-block img', ({ src }) => src))
      assert.deepEqual([await tab.evaluate(() => origin), await user.page.evaluate(() => localStorage.length)], ['null', 0])
      await tab.close()
    }
    await meet('script')
    ada.line.cut()
    await ada.drop(svg('<script>localStorage.ran = 1</script>'))
    await openInTab(ada)
    await ada.comeOnline()
    await openInTab(bob)
  })

  await t.test("go to an application's own provider for the right board and user, after any outage", async (t) => {
    const setDown = (isDown: boolean) => ada.page.evaluate((isDown) => (window.app.ownImages.isDown = isDown), isDown)
    t.after(() => (ada.name = 'ada'))
    ada.provider = 'own'
    await ada.visit('own')
    await setDown(true)
    await ada.drop(104)
    await assert.rejects(saved(ada), /down/)
    await ada.says('saving')
    await ada.visit('elsewhere')
    await setDown(false)
    for (const [name, room] of [['ada', 'elsewhere'], ['eve', 'own'], ['ada', 'own']]) {
      ada.name = name
      await ada.visit(room)
    }
    assert.deepEqual(await ada.page.evaluate(() => window.app.ownImages.uploads.map(({ room, user }) => [room, user])), [['own', 'ada']])
    assert.deepEqual(await states('own'), ['complete'])
    await ada.seesImages('104')

    // Deleting an image ends an upload that the provider never takes.
    await setDown(true)
    await ada.drop(105, [200, 200])
    await assert.rejects(saved(ada), /down/)
    await ada.drag([200, 200])
    await ada.press('Delete')
    await ada.says('saved')
  })

  await t.test('go to the room without a provider', async () => {
    ada.provider = bob.provider = 'none'
    await meet('default')
    await ada.drop(106)
    await saved(ada)
    assert.deepEqual(await states('default'), ['complete'])
    for (const user of [ada, bob]) await user.seesImages('106')
  })

  await t.test("that the editor's local provider has kept still show in that browser", async () => {
    await ada.page.evaluate(keepLocally, 'old', svg('').base64)
    await site.createBoard('earlier')
    await site.patch('earlier', {
      'old/block': { _exists: true, tag: 'image', position: [300, 200], size: [200, 100], rank: 'a1' },
      'old/asset': { _exists: true, identifier: 'old', uploadState: 'complete-local' },
      'old/image': { _exists: true },
    })
    await meet('earlier')
    await ada.seesImages('200')
    await bob.seesImages(failed)
  })

  for (const provider of ['none', undefined] as const) {
    await t.test(`stay in the browser if the server has files off, ${provider ? 'without a' : "with the module's"} provider`, async (t) => {
      ada.provider = provider
      for (const user of [ada, bob]) (await Proxy.before(t, user)).hasFilesOff = true
      await meet(`off-${provider}`)
      await ada.drop(107)
      await saved(ada)
      assert.deepEqual((await refusals(ada)).map(({ rule, problem }) => [rule, /stays in this browser/.test(problem!)]), [['filesOff', true]])
      await bob.seesImages(failed)
      await ada.seesImages('107')
      await ada.reload()
      await ada.seesImages('107')
    })
  }

  for (const user of [ada, bob]) assert.deepEqual(await user.page.evaluate(() => window.app.errors), [])
})

/** Runs in a page, and stores an SVG as the editor's local provider does. */
async function keepLocally(id: string, base64: string) {
  const request = indexedDB.open('wovencanvas-assets', 1)
  request.onupgradeneeded = () => request.result.createObjectStore('blobs')
  await new Promise((resolve) => (request.onsuccess = resolve))
  const transaction = request.result.transaction('blobs', 'readwrite')
  transaction.objectStore('blobs').put({ blob: new Blob([atob(base64)], { type: 'image/svg+xml' }) }, id)
  await new Promise((resolve) => (transaction.oncomplete = resolve))
}

/** Runs in a page, and returns the keys in all of its databases. */
async function storedKeys(): Promise<IDBValidKey[]> {
  const result = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)))
  const keys: IDBValidKey[] = []
  for (const { name } of await indexedDB.databases()) {
    const database = await result(indexedDB.open(name!))
    for (const table of Array.from(database.objectStoreNames)) keys.push(...(await result(database.transaction(table).objectStore(table).getAllKeys())))
    database.close()
  }
  return keys
}
