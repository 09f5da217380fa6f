// The browser module's files, with a test in the server's place. integration/editor has the tests with the real editor.
import assert from 'node:assert/strict'
import { resolveObjectURL } from 'node:buffer'
import { beforeEach, test } from 'node:test'
import { openClients } from '../open-clients'
import { FileCache, maxCachedBytes } from '../files/cache'
import { createFilesApi } from '../files/api'
import type { HttpRequest, HttpResponse } from '../files/http'
import { urlOf } from '../files/urls'
import { listUnsent, sendUnsent } from '../unsent'
import { template } from '../../../../integration/judge/src/app'
import { newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { memoryDisk } from '../../../../integration/judge/src/browser/module'
import { token } from '../../../../integration/judge/src/site/site'

const photo = new Blob(['photo'], { type: 'image/png' })
const answer = (status: number, headers: Record<string, string> = {}, body = new Blob()) =>
  Promise.resolve<HttpResponse>({ status, body, header: (name) => headers[name] ?? null })
const silence = ({ signal }: HttpRequest) => new Promise<never>((_, reject) => signal.addEventListener('abort', reject))

/** One browser and the server. */
class Site {
  readonly stored = new Map<string, Blob>()
  readonly requests: string[] = []
  trouble?: (request: HttpRequest) => Promise<HttpResponse>
  readonly browser = { ...newBrowser(), request: (request: HttpRequest) => this.serve(request) }

  serve(request: HttpRequest): Promise<HttpResponse> {
    const query = new URL(request.url).searchParams
    const name = `${query.get('roomId')}/${query.get('file')}`
    assert.ok(!query.has('token'))
    this.requests.push(`${request.method} ${name}`)
    if (this.trouble) return this.trouble(request)
    if (request.body) this.stored.set(name, request.body)
    return this.stored.has(name) ? answer(200, {}, this.stored.get(name)) : answer(404, { 'Weft-Reason': 'no_file' })
  }

  async open({ room = 'board', user = 'ada', greeting = {}, timestamp = 1 } = {}) {
    const tab = await openTab({ browser: this.browser }, { room, user, getToken: () => token(room, true, user) })
    await tab.join(template, timestamp, greeting)
    // The room answers every ping, so that the page stays connected while time passes.
    async function stay(seconds: number) {
      while (seconds-- > 0) await pass(1000).then(() => tab.hear({ type: 'pong' }))
    }
    return { ...tab, stay, files: createFilesApi(tab.client.files) }
  }

  /** Closes a tab whose upload has not been sent. */
  async leaveUpload() {
    const tab = await this.open()
    tab.client.connection.stop()
    const stored = tab.files.put('a', photo)
    await tab.client.close()
    await assert.rejects(stored, { rule: 'closed' })
    return tab
  }

  async keys(): Promise<string[]> {
    return (await (await this.browser.disk()).read('')).map(([key]) => key).filter((key) => /uploads|cache\/(blobs|uses)/.test(key))
  }
}

let site: Site
beforeEach(() => {
  clock.reset()
  openClients.clear()
  site = new Site()
})

for (const [what, trouble] of Object.entries({
  'a broken connection': () => Promise.reject(new Error('reset')),
  silence,
  'a limit on the rate': () => answer(429, { 'Weft-Reason': 'limited', 'Retry-After': '1' }),
  "the application's own page": () => answer(200, {}, new Blob([], { type: 'text/html' })),
})) {
  await test(`an upload counts as unsaved, and resumes after ${what}`, async () => {
    const tab = await site.open()
    site.trouble = trouble
    void tab.files.put('a', photo)
    const saved = tab.client.saved().then(() => [...site.stored.keys()])
    await tab.stay(20)
    assert.equal(tab.client.state.status, 'saving')
    site.trouble = undefined
    await tab.stay(12)
    assert.deepEqual([await saved, tab.client.state.status, tab.events], [['board/a'], 'saved', []])
  })
}

await test('a token that only the socket still accepts is renewed', async () => {
  let tokens = 0
  const tab = await openTab({ browser: site.browser }, { user: 'ada', getToken: () => `ticket${++tokens}` })
  await tab.join()
  site.trouble = ({ headers }) => (headers.Authorization === 'Bearer ticket1' ? answer(401, { 'Weft-Reason': 'bad_token' }) : answer(201))
  for (const id of ['a', 'b', 'c']) void createFilesApi(tab.client.files).put(id, photo)
  await pass(1000)
  assert.deepEqual([tab.client.state.status, tokens], ['saved', 2])
})

await test('a file from the disk is sent from a copy, since the user may delete it meanwhile', async () => {
  const tab = await site.open()
  const file = new File([photo], 'photo.png')
  site.trouble = () => answer(502)
  void tab.files.put('a', file)
  await tab.stay(1)
  site.trouble = undefined
  await tab.stay(2)
  const sent = site.stored.get('board/a') as File
  assert.deepEqual([sent === file, sent.name, await sent.text()], [false, 'photo.png', 'photo'])
})

await test('a slow upload that makes progress is not repeated', async () => {
  const tab = await site.open()
  let running!: HttpRequest
  site.trouble = (request) => silence((running = request))
  void tab.files.put('a', photo)
  for (let n = 0; n < 5; n++) await tab.stay(20).then(() => running.onProgress())
  assert.deepEqual(site.requests, ['PUT board/a'])
})

await test('an upload that keeps failing is reported, and still resumes', async () => {
  const tab = await site.open()
  site.trouble = () => answer(502)
  void tab.files.put('a', photo)
  await Promise.all([assert.rejects(tab.client.saved(), /status 502/), tab.stay(60)])
  assert.deepEqual([tab.events.map(({ file }) => file), tab.client.state.status], [['a'], 'saving'])
  site.trouble = undefined
  await tab.stay(11)
  assert.equal(tab.client.state.status, 'saved')
})

await test('failing storage is reported with its cause, however the server paces the attempts', async () => {
  const tab = await site.open()
  site.trouble = () =>
    answer(503, { 'Weft-Reason': 'storage_down', 'Retry-After': '5' }, {
      type: 'text/plain',
      text: () => Promise.resolve('the storage is down'),
    } as Blob)
  void tab.files.put('a', photo)
  await Promise.all([assert.rejects(tab.client.saved(), /storage is down/), tab.stay(35)])
  assert.deepEqual(
    tab.events.map(({ file }) => file),
    ['a'],
  )
})

for (const [what, isRefused, toPost] of [
  [
    "a proxy's answer without CORS headers refuses",
    true,
    ({ allowOpaque }: HttpRequest) => (allowOpaque ? answer(0) : Promise.reject(new Error('CORS'))),
  ],
  ['a line that breaks in long requests keeps', false, () => Promise.reject(new Error('reset'))],
  ['an upload that breaks although Weft is in reach keeps', false, () => answer(405)],
] as const) {
  await test(`${what} the file`, async () => {
    const tab = await site.open()
    site.trouble = (request) =>
      request.method === 'GET' ? answer(204) : request.method === 'POST' ? toPost(request) : Promise.reject(new Error('no answer'))
    void tab.files.put('a', photo)
    await tab.stay(10)
    assert.deepEqual([tab.events.map(({ rule }) => rule), tab.client.state.status], isRefused ? [['fileSize'], 'saved'] : [[], 'saving'])
  })
}

for (const [status, reason, rule] of [
  [413, 'file_too_large', 'fileSize'],
  [413, '', 'fileSize'],
  [413, 'room_files_full', 'filesFull'],
  [403, 'read_only', 'readonly'],
  [404, 'files_off', 'filesOff'],
  [426, '', 'filesOff'],
] as const) {
  await test(`the answer ${status} ${reason} refuses a large file before it is sent`, async () => {
    const tab = await site.open()
    site.trouble = () => answer(status, { 'Weft-Reason': reason })
    await assert.rejects(tab.files.put('a', new Blob([new Uint8Array(2 << 20)])), { rule })
    await tab.client.saved()
    assert.deepEqual(
      [tab.events.map((event) => [event.file, event.rule]), site.requests, await site.keys()],
      [[['a', rule]], ['GET board/a'], []],
    )
  })
}

await test('an upload waits for its own user and room, and for the right to write', async () => {
  await site.leaveUpload()
  for (const visit of [{ room: 'other' }, { user: 'bob' }, { greeting: { canWrite: false } }]) await (await site.open(visit)).client.saved()
  assert.deepEqual(site.requests, [])
  await (await site.open()).client.saved()
  assert.deepEqual(site.requests, ['PUT board/a'])
})

await test('an open tab sends the upload of a tab that closes', async () => {
  const tab = await site.open()
  await site.leaveUpload()
  await tab.stay(3)
  assert.deepEqual(site.requests, ['PUT board/a'])
})

await test('an erasure ends the earlier uploads, and empties the cache', async () => {
  const first = await site.open()
  await first.files.put('seen', photo)
  await first.client.close()
  await site.leaveUpload()
  const tab = await site.open({ greeting: { erased: 5 }, timestamp: 6 })
  assert.deepEqual([tab.events.map(({ rule }) => rule), site.requests, await site.keys()], [['erased'], ['PUT board/seen'], []])
})

for (const isDown of [false, true]) {
  await test(`the upload of a closed board is listed and ${isDown ? 'kept in an outage' : 'sent'}`, async () => {
    const tab = await site.leaveUpload()
    const { platform } = tab.client.persistence
    assert.equal((await listUnsent(platform, 'ada')).length, 1)
    if (isDown) site.trouble = () => answer(502)
    const left = sendUnsent(platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: (room) => token(room, true, 'ada') })
    await pass(0)
    tab.fire('open')
    tab.hear({ type: 'session', canWrite: true })
    tab.hear({ type: 'synced', timestamp: 1 })
    await tab.stay(5)
    assert.deepEqual(
      [(await left).map(({ problem }) => problem!.split(':')[0]), site.stored.size, (await site.keys()).length],
      isDown ? [['upload'], 0, 1] : [[], 1, 0],
    )
  })
}

await test('a file is downloaded once for each user, and goes at logout with the uploads', async () => {
  site.stored.set('board/a', photo)
  const { files } = await site.open()
  await Promise.all([files.url('a'), files.url('a')])
  const [ada, bob] = [await site.open(), await site.open({ user: 'bob' })]
  for (const { client } of [ada, bob]) client.connection.stop()
  assert.equal(await (await ada.files.get('a')).text(), 'photo')
  await assert.rejects(bob.files.get('a'), /offline/)
  void ada.files.put('b', photo)
  const url = await ada.files.url('b')
  ada.clear('users/ada/')
  await pass(100)
  assert.deepEqual([site.requests, await site.keys(), resolveObjectURL(url)], [['GET board/a'], [], undefined])
})

await test('an address waits through an outage, but not for a file that the room lacks', async () => {
  const tab = await site.open()
  await assert.rejects(tab.files.url('a'), { rule: 'fileMissing' })
  site.stored.set('board/a', photo)
  site.trouble = () => answer(502)
  const url = tab.files.url('a')
  await tab.stay(60)
  site.trouble = undefined
  await tab.stay(15)
  assert.equal(await resolveObjectURL(await url)!.text(), 'photo')
})

await test('the cache evicts the file that has been unused for the longest time', async (t) => {
  t.mock.method(Date, 'now', () => clock.now)
  const disk = memoryDisk()
  const [first, second] = ['users/ada/one/', 'users/bob/two/'].map((prefix) => new FileCache(() => ({ disk, prefix })))
  const large = { size: maxCachedBytes / 2 } as Blob
  for (const step of [() => first.put('a', large), () => first.put('b', large), () => first.get('a'), () => second.put('c', large)]) {
    await step()
    await pass(50)
  }
  assert.deepEqual([await first.get('a'), await first.get('b'), await second.get('c')], [large, undefined, large])
})

await test('a page says so if an upload cannot be stored, and sends it all the same', async () => {
  const tab = await site.open()
  const disk = await site.browser.disk()
  const working = { ...disk }
  disk.write = (writes) =>
    writes.some(([key, value]) => value && key.includes('uploads')) ? Promise.reject(new Error('full')) : working.write(writes)
  site.trouble = () => answer(502)
  void tab.files.put('a', photo)
  await tab.stay(1)
  assert.deepEqual([tab.client.state.persistent, (await listUnsent(tab.client.persistence.platform)).length], [false, 1])
  site.trouble = undefined
  await tab.stay(2)
  assert.deepEqual([tab.client.state.persistent, site.stored.size], [true, 1])
})

await test('an upload that the storage has refused is stored once there is space', async () => {
  const tab = await site.open()
  const disk = await site.browser.disk()
  const working = { ...disk }
  disk.write = (writes) => (writes.some(([key]) => key.includes('uploads')) ? Promise.reject(new Error('full')) : working.write(writes))
  tab.client.connection.stop()
  void tab.files.put('a', photo)
  await pass(1000)
  assert.equal(tab.client.state.persistent, false)
  Object.assign(disk, working)
  await pass(11_000)
  assert.deepEqual([tab.client.state.persistent, (await site.keys()).length], [true, 1])
})

await test('a storage that refuses Blobs keeps the bytes of uploads and of the cache', async () => {
  const disk = await site.browser.disk()
  const working = { ...disk }
  const hasBlob = (value: unknown) => value instanceof Blob || (value as { blob?: Blob } | undefined)?.blob
  disk.write = (writes) =>
    writes.some(([, value]) => hasBlob(value)) ? Promise.reject(new DOMException('no Blobs', 'UnknownError')) : working.write(writes)
  const first = await site.open()
  first.client.connection.stop()
  void first.files.put('a', photo)
  await pass(1000)
  assert.equal(first.client.state.persistent, true)
  await first.client.close()
  await (await site.open()).stay(1)
  const offline = await site.open()
  offline.client.connection.stop()
  for (const file of [site.stored.get('board/a')!, await offline.files.get('a')])
    assert.deepEqual([file.type, await file.text()], ['image/png', 'photo'])
})

for (const isStored of [true, false]) {
  await test(`an upload whose Blob the browser has lost is ${isStored ? 'sent from the storage' : 'refused, and not sent empty'}`, async () => {
    const tab = await site.open()
    const blob = new Blob(['photo'])
    site.trouble = () => answer(502)
    void tab.files.put('a', blob)
    await tab.stay(1)
    blob.slice = () => ({ arrayBuffer: () => Promise.reject(new DOMException('lost', 'NotFoundError')) }) as Blob
    if (!isStored) await (await site.browser.disk()).write([['users/ada/board/uploads/']])
    site.trouble = undefined
    await tab.stay(3)
    assert.notEqual(site.stored.get('board/a'), blob)
    assert.deepEqual(
      [await site.stored.get('board/a')?.text(), tab.events.map(({ rule }) => rule)],
      isStored ? ['photo', []] : [undefined, ['fileMissing']],
    )
  })
}

await test('a cache that hangs holds up no download', async () => {
  site.stored.set('board/a', photo)
  const tab = await site.open()
  const disk = await site.browser.disk()
  disk.read = () => new Promise(() => {})
  const [file] = await Promise.all([tab.files.get('a'), tab.stay(2)])
  assert.equal(file, photo)
})

await test('no blob URL has a type that can run a script', async () => {
  for (const type of ['', 'text/html', 'text/xml', 'application/xhtml+xml', 'image/x+xml', 'image/png,text/html', 'image/svg+xml ;a=b']) {
    assert.equal(resolveObjectURL(await urlOf(new Blob(['<x/>'], { type })))!.type, 'application/octet-stream')
  }
  assert.match(await urlOf(new Blob(['<svg/>'], { type: 'image/svg+xml; charset=utf-8' })), /^data:image\/svg\+xml;/)
})

await test('the browser asks before an unload until a photo has been prepared and written', async () => {
  const site = new Site()
  site.trouble = silence
  const disk = await site.browser.disk()
  const tab = await site.open()
  const write = disk.write.bind(disk)
  let prepare!: (blob: Blob) => void
  let finishWrite!: () => void
  disk.write = (writes) =>
    writes[0][0].includes('/uploads/') ? new Promise<void>((resolve) => (finishWrite = resolve)).then(() => write(writes)) : write(writes)
  void tab.client.files.uploads.put('photo', new Promise((resolve) => (prepare = resolve)))
  for (const step of [() => prepare(photo), () => finishWrite()]) {
    assert.deepEqual([tab.client.state.persistent, tab.unloadAnswers()], [false, [true]])
    step()
    await pass(100)
  }
  assert.deepEqual([tab.client.state.unsaved, tab.client.state.persistent, tab.unloadAnswers()], [true, true, []])
})

await test("a socket outlasts a silence behind the page's own upload, also to another board, but not for ever", async () => {
  const [uploading, other] = [await site.open(), await site.open({ room: 'other' })]
  const states = () => [uploading, other].map(({ client }) => client.connection.state)
  site.trouble = silence
  void uploading.files.put('a', photo)
  await pass(20_000)
  assert.deepEqual(states(), ['joined', 'joined'])
  await pass(12_000)
  assert.deepEqual(states(), ['offline', 'offline'])
})

await test('a socket outlasts a silence behind a download only while that makes progress', async () => {
  const tab = await site.open()
  let running!: HttpRequest
  site.trouble = (request) => silence((running = request))
  tab.files.get('a').catch(() => {})
  for (let seconds = 0; seconds < 15; seconds++) await pass(1000).then(() => running.onProgress())
  assert.equal(tab.client.connection.state, 'joined')
  await pass(5000)
  assert.equal(tab.client.connection.state, 'offline')
})

await test('a paste waits for a copied file whose tab has gone, says so, and gets it at the next visit of its board', async () => {
  site.stored.set('first/a', photo)
  const first = await site.open({ room: 'first' })
  site.trouble = silence
  void first.client.files.copies.add('a')
  await pass(0)
  first.client.connection.stop()
  await first.client.close()
  site.trouble = undefined
  const second = await site.open()
  second.client.files.uploads.copy('a')
  await second.stay(45)
  assert.match(String(second.events.map(({ error }) => error)), /^FileError: .*open the board from which it was copied$/)
  await site.open({ room: 'first' })
  await second.stay(11)
  assert.deepEqual([site.stored.has('board/a'), second.client.state.status], [true, 'saved'])
})

await test('a paste is refused once the board of its file has turned out to lack it', async () => {
  const [first, second] = [await site.open({ room: 'first' }), await site.open()]
  void first.client.files.copies.add('a')
  second.client.files.uploads.copy('a')
  await second.stay(5)
  assert.deepEqual([second.events.map(({ rule }) => rule), first.client.files.isBusy], [['fileMissing'], false])
})
