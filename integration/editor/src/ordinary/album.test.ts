// A board with many photos, and the ways in which photos reach it. TestOrdinaryUse runs this, with files of at most 2 MiB.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { eventually } from '../eventually'
import { Proxy } from './proxy'
import { plainHost, startSite } from './site'
import type { Dropped, User } from './user'

const failed = 'Failed to save image'
const svg = (width: number, padding = 0) => `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="100"><circle r="90"/>${' '.repeat(padding)}</svg>`
const file = (type: string, bytes: string | Buffer): Dropped => ({ type, base64: Buffer.from(bytes).toString('base64') })
const refusals = (user: User) => user.page.evaluate(() => window.app.refusals.splice(0).map(({ rule }) => rule))

/** Runs in a page, and returns a picture of noise in base64. */
async function paintNoise(type: string, width: number, height: number, alpha: number): Promise<string> {
  const context = new OffscreenCanvas(width, height).getContext('2d')!
  const picture = context.createImageData(width, height)
  for (let i = 0; i < picture.data.length; i++) picture.data[i] = i % 4 === 3 ? alpha : Math.random() * 256
  context.putImageData(picture, 0, 0)
  const reader = new FileReader()
  reader.readAsDataURL(await context.canvas.convertToBlob({ type }))
  await new Promise((resolve) => (reader.onload = resolve))
  return (reader.result as string).split(',')[1]
}

/** Adds the metadata of a phone that was held upright. */
function upright(jpeg: Buffer, place: string): Buffer {
  const exif = Buffer.concat([Buffer.from('Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0', 'latin1'), Buffer.from(place)])
  return Buffer.concat([jpeg.subarray(0, 2), Buffer.from([0xff, 0xe1, 0, exif.length + 2]), exif, jpeg.subarray(2)])
}

await test('an album', async (t) => {
  const site = await startSite(t)
  const ada = await site.open(t, 'ada')
  const bob = await site.open(t, 'bob')
  const image = (id: string, x: number) => ({
    [`${id}/block`]: { _exists: true, tag: 'image', position: [x, 200], size: [160, 120], rank: 'a1' },
    [`${id}/asset`]: { _exists: true, identifier: id, uploadState: 'complete' },
    [`${id}/image`]: { _exists: true },
  })
  const fileUrl = (room: string, id: string) => `${site.apiUrl}/v1/rooms/${room}/files/${id}`
  const put = async (room: string, id: string, body: string) => assert.ok((await fetch(fileUrl(room, id), { method: 'PUT', body })).ok)

  async function storedFiles(room: string): Promise<Buffer[]> {
    const { items } = await site.api.listFiles({ room })
    return Promise.all(items.map(async ({ id }) => Buffer.from(await (await fetch(fileUrl(room, id))).arrayBuffer())))
  }

  await t.test('loads what is on the screen, then what is near, and the rest when it comes near', async (t) => {
    const places = { far: 9000, near: 1300, seen: 300 }
    await site.createBoard('wide')
    for (const [n, [id, x]] of Object.entries(places).entries()) await put('wide', id, svg(100 + n)).then(() => site.patch('wide', image(id, x)))
    const proxy = await Proxy.before(t, bob)
    const release = proxy.hold()
    await bob.visit('wide')
    await eventually(() => assert.deepEqual(proxy.downloads, ['seen']))
    await bob.seesImages('spinner', 'spinner', 'spinner')
    await bob.page.screenshot({ path: '../screenshots/album-loading.png' })
    release()
    await bob.seesImages('101', '102', 'spinner')
    assert.deepEqual(proxy.downloads, ['seen', 'near'])
    await site.patch('wide', { 'far/block': { position: [600, 200] } })
    await bob.seesImages('100', '101', '102')
  })

  await t.test('tells of a file that the room lacks, and shows it when it comes', async () => {
    await site.createBoard('early')
    await bob.visit('early')
    await site.patch('early', image('chart', 300))
    await bob.seesImages(failed)
    assert.deepEqual(await bob.page.evaluate(() => window.app.failedFiles.splice(0)), ['chart'])
    await put('early', 'chart', svg(103))
    await bob.seesImages('103')
  })

  await t.test('takes each file of a drop by itself, and a pasted screenshot', async () => {
    await ada.visit('dropped')
    await ada.dropFiles([104, file('image/heic', 'no picture'), file('application/pdf', '%PDF'), 105])
    await ada.seesImages('104', '105')
    assert.deepEqual(await refusals(ada), ['fileType', 'fileType'])
    await ada.page.evaluate((text) => {
      const clipboardData = new DataTransfer()
      clipboardData.items.add(new File([text], 'image.svg', { type: 'image/svg+xml' }))
      document.querySelector('.wov-root')!.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }))
    }, svg(106))
    await bob.visit('dropped')
    await bob.seesImages('104', '105', '106')
  })

  await t.test('scales photos down upright and without their location, and leaves other files alone', async (t) => {
    t.after(() => (ada.maxPhotoSide = undefined))
    ada.maxPhotoSide = 300
    await ada.visit('scaled')
    const noise = async (type: string, width: number, height: number, alpha = 255) => Buffer.from(await ada.page.evaluate(paintNoise, type, width, height, alpha), 'base64')
    const png = await noise('image/png', 600, 200)
    const animation = Buffer.concat([png.subarray(0, 33), Buffer.from('000000086163544c0000000100000000b42de9a0', 'hex'), png.subarray(33)])
    const sticker = await noise('image/webp', 299, 299, 128) // as a PNG, it would be larger
    const unchanged = [animation, Buffer.from(svg(700, 300_000)), await noise('image/jpeg', 400, 20), sticker, await noise('image/png', 120, 900)]
    await ada.dropFiles([
      file('image/jpeg', upright(await noise('image/jpeg', 1200, 600), 'Lisbon')),
      file('image/png', await noise('image/png', 600, 200, 128)),
      ...['image/png', 'image/svg+xml', 'image/jpeg', 'image/webp', 'image/png'].map((type, n) => file(type, unchanged[n])),
    ])
    await bob.visit('scaled')
    await bob.seesImages('120', '150', '299', '300', '400', '600', '700')
    const scaled = (await storedFiles('scaled')).filter((stored) => !unchanged.some((bytes) => bytes.equals(stored)))
    assert.deepEqual(scaled.map((bytes) => [bytes.includes('PNG'), bytes.includes('Lisbon')]).sort(), [[false, false], [true, false]])
  })

  await t.test('keeps a photo upright and without its location if it is not scaled, while files.put changes no byte', async () => {
    await ada.visit('unscaled')
    const photo = upright(Buffer.from(await ada.page.evaluate(paintNoise, 'image/jpeg', 120, 60, 255), 'base64'), 'Lisbon')
    await ada.drop(file('image/jpeg', photo))
    await bob.visit('unscaled')
    await bob.seesImages('60')
    await ada.page.evaluate((bytes) => window.board!.room.files.put('raw', new Blob([Uint8Array.from(bytes)], { type: 'image/jpeg' })), [...photo])
    const stored = (await storedFiles('unscaled')).map((bytes) => [bytes.includes('Lisbon'), bytes.equals(photo)])
    assert.deepEqual(stored.sort(), [[false, false], [true, true]])
  })

  await t.test("names a proxy's limit, which a page on another origin cannot read", async (t) => {
    const proxy = await Proxy.before(t, ada)
    proxy.maxBytes = 100_000
    await ada.visit('limited')
    await ada.drop(file('image/svg+xml', svg(107, 200_000)))
    await ada.seesImages(failed)
    assert.deepEqual(await refusals(ada), ['fileSize'])
  })

  await t.test('gives signs of life while an upload lasts', async (t) => {
    const proxy = await Proxy.before(t, ada)
    for (const user of [ada, bob]) await user.visit('slow')
    await ada.shortenTimers(20_000, 100)
    const release = proxy.hold()
    await ada.drop(108)
    const states = new Set<unknown>()
    await eventually(async () => {
      for (const { uploadState } of Object.values((await site.api.getDocument({ room: 'slow' })).state)) if (uploadState) states.add(uploadState)
      assert.deepEqual([...states].sort(), ['pending', 'uploading'])
    })
    await bob.seesImages('spinner')
    release()
    await bob.seesImages('108')
  })

  await t.test('uploads a file again that an undo names and the room has lost', async () => {
    await site.createBoard('pruned')
    await put('pruned', 'old', svg(109))
    await site.patch('pruned', image('old', 300))
    await ada.visit('pruned')
    await ada.seesImages('109')
    await ada.drag([380, 260])
    await ada.press('Delete')
    await ada.says('saved')
    await site.api.deleteFile({ room: 'pruned', id: 'old' })
    await ada.press('Control', 'z')
    await bob.visit('pruned')
    await bob.seesImages('109')
  })

  for (const [where, host, isSameTab] of [['on plain HTTP', plainHost, true], ['in another tab', '127.0.0.1', false]] as const) {
    await t.test(`takes cut photos that have not loaded to another board ${where}`, async (t) => {
      const [first, second] = ['cut', 'pasted'].map((name) => `${name}-${host}`)
      const ids = ['a', 'b', 'c', 'd', 'e', 'f']
      await site.createBoard(first)
      for (const [n, id] of ids.entries()) await put(first, id, svg(110 + n))
      await site.patch(first, Object.assign({}, ...ids.map((id, n) => image(id, 20 + n * 160))) as ReturnType<typeof image>)
      const cutter = await site.open(t, 'cleo', { host })
      const release = (await Proxy.before(t, cutter)).hold()
      await cutter.visit(first)
      await cutter.clickAway()
      await cutter.press('Control', 'a')
      await cutter.press('Control', 'x')
      await cutter.seesImages()
      await cutter.visit(`elsewhere-${host}`)
      const paster = isSameTab ? cutter : await site.open(t, 'cleo', { profile: cutter.page.browserContext() })
      await paster.visit(second)
      await paster.clickAway()
      await paster.press('Control', 'v')
      await paster.seesImages(...ids.map(() => 'spinner'))
      release()
      await bob.visit(second)
      for (const user of [paster, bob]) await user.seesImages(...ids.map((_, n) => String(110 + n)))
      assert.deepEqual(await refusals(paster), [])
    })
  }

  await t.test('supplies the photo of a board that was copied during its upload', async (t) => {
    await ada.visit('original')
    const release = (await Proxy.before(t, ada)).hold()
    await ada.comeOnline().then(() => ada.says('saved'))
    await ada.drop(116)
    await bob.visit('original')
    await bob.seesImages('spinner')
    await site.api.copyRoom({ room: 'original', body: { to: 'duplicate' } })
    release()
    await bob.seesImages('116')
    await bob.visit('duplicate')
    await eventually(async () => assert.equal((await storedFiles('duplicate')).length, 1))
    await ada.visit('duplicate')
    for (const user of [ada, bob]) await user.seesImages('116')
  })

  await t.test('supplies no file by an id that can be guessed, and none of another server', async () => {
    const [local, foreign] = [randomUUID(), randomUUID()]
    const names = (room: string) => site.api.listFiles({ room }).then(({ items }) => items.map(({ id }) => id))
    const store = (...ids: string[]) => ada.page.evaluate((ids) => Promise.all(ids.map((id) => window.board!.room.files.put(id, new Blob([id])))), ids)
    await ada.page.evaluate((url) => window.app.show({ url, room: 'foreign', user: 'ada' }), bob.url)
    await ada.says('saved')
    await store(foreign)
    await ada.visit('private')
    await store('logo', local)
    const waiting = (id: string) => ({ ...image(id, 100), [`${id}/asset`]: { _exists: true, identifier: id, uploadState: 'pending' } })
    await site.createBoard('asking')
    await site.patch('asking', { ...waiting('logo'), ...waiting(foreign) })
    await ada.visit('asking')
    await site.patch('asking', waiting(local))
    await eventually(async () => assert.ok((await names('asking')).includes(local)))
    await ada.says('saved')
    assert.deepEqual(await names('asking'), [local])
  })

  await t.test('uploads a file again that was pruned while its image waited offline', async () => {
    await site.createBoard('offline')
    await put('offline', 'old', svg(117))
    await site.patch('offline', image('old', 300))
    await ada.visit('offline')
    await ada.seesImages('117')
    ada.line.cut()
    await ada.drag([380, 260])
    await ada.press('Control', 'c')
    await ada.press('Control', 'v')
    await ada.seesImages('117', '117')
    await site.patch('offline', Object.fromEntries(Object.keys(image('old', 0)).map((key) => [key, { _exists: false }])))
    await site.api.deleteFile({ room: 'offline', id: 'old' })
    await ada.comeOnline().then(() => ada.says('saved'))
    await bob.visit('offline')
    await bob.seesImages('117')
  })
})
