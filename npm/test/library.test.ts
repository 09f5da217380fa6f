// The library against a real server. integration/editor/src/start.test.ts runs this in a folder that has installed the tarballs.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { EventEmitter, on, once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync, watch } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { test, type TestContext } from 'node:test'
import { type Change, createClient, mintToken, verifyWebhook, WebhookError, type WebhookRequest } from '@weftsync/weft'
import { type ServerOptions, startServer } from '@weftsync/weft/testing'

async function start(t: TestContext, options?: ServerOptions) {
  const server = await startServer(options)
  t.after(() => server.stop())
  return server
}

async function listen(t: TestContext, handler: RequestListener) {
  const server = createServer(handler).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const note = (text: string) => ({ documentPatches: [{ 'a/note': { _exists: true, text } }] })

await test('a token has its claims, and expires when it says', () => {
  const { token, expiresAt } = mintToken({
    secret: 's',
    room: 'r',
    subject: 'ada',
    role: 'teacher',
    ttlSeconds: 60,
    claims: { jti: 'j', roomId: 'other' },
  })
  const claims = JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString()) as { iat: number }
  assert.deepEqual(claims, { sub: 'ada', role: 'teacher', jti: 'j', roomId: 'r', canWrite: false, iat: claims.iat, exp: claims.iat + 60 })
  assert.equal(expiresAt, (claims.iat + 60) * 1000)
  assert.throws(() => mintToken({ secret: process.env.NOT_SET!, room: 'r' }), /needs secret/)
  assert.throws(() => mintToken({ secret: 's', room: 'r', ttlSeconds: NaN }), /ttlSeconds/)
})

await test('a file goes in as bytes, and comes out as a Blob', async (t) => {
  const { client: weft } = await start(t, { args: ['--files'] })
  const file = { room: 'a/b', id: 'logo.gif' }
  const bytes = Buffer.from('GIF89a\xff\x00', 'latin1')
  await weft.createRoom({ room: file.room })
  for (const body of [bytes, new Blob([bytes]), Uint8Array.from(bytes).buffer])
    assert.equal((await weft.putFile({ ...file, body })).size, bytes.length)
  const blob = await weft.getFile(file)
  assert.deepEqual([blob.type, Buffer.from(await blob.arrayBuffer())], ['image/gif', bytes])
  await assert.rejects(weft.putFile({ ...file, body: bytes.subarray(1) }), { status: 409 })
  await assert.rejects(weft.putFile({ ...file, body: 'logo.gif' as never }), /the file's bytes/)
  await weft.deleteFile(file)
  await assert.rejects(weft.getFile(file), { status: 404 })
})

await test('calls are typed, paged, and fail with an error that says what to do', async (t) => {
  const { client: weft, apiUrl } = await start(t)
  const rooms = ['a b', 'a%2F', 'a/b', 'a?é', 'b']
  for (const room of rooms) await weft.createRoom({ room })
  const listed: string[] = []
  for await (const { id } of weft.all('listRooms', { prefix: 'a', limit: 3 })) listed.push(id)
  assert.deepEqual(listed, rooms.slice(0, 4))

  const room = 'a/b'
  const { timestamp } = await weft.patchDocument({ room, body: note('one') })
  await weft.patchDocument({ room, body: [{ op: 'replace', path: '/a~1note/text', value: 'two' }] })
  assert.equal((await weft.getDocument({ room })).state['a/note'].text, 'two')
  assert.equal((await weft.getDocument({ room, at: timestamp })).state['a/note'].text, 'one')
  await assert.rejects(weft.deleteRoom({ room, 'If-Match': `"${timestamp}"` }), { name: 'WeftError', status: 412 })
  assert.equal(await weft.deleteRoom({ room }), undefined)

  await assert.rejects(weft.getRoom({ room: 'none' }), { status: 404, message: /no such room/ })
  await assert.rejects(createClient({ url: `${apiUrl}/v1/` }).listRooms(), { status: 401 })
  await assert.rejects(weft.deleteVersion({ room: 'b', id: '..' }), /id must be a string other than/)
  // @ts-expect-error: the JSON belongs in body
  await assert.rejects(weft.saveVersion({ room: 'b', name: 'v' }), /no parameter "name"/)
  // @ts-expect-error: the room is missing
  await assert.rejects(weft.getRoom(), /room must be a string/)
})

await test('a change whose response is lost is applied once', async (t) => {
  const { client, apiUrl: url, apiKey: key } = await start(t)
  await client.createRoom({ room: 'r' })
  let attempts = 0
  const lossy: typeof fetch = async (...args) => {
    const response = await fetch(...args)
    if (++attempts === 1) throw new Error('the connection broke')
    return attempts === 2 ? new Response('<html>', { status: 502 }) : response
  }
  await createClient({ url, key, fetch: lossy }).saveVersion({ room: 'r', body: { name: 'v' } })
  assert.equal(attempts, 3)
  assert.equal((await client.listVersions({ room: 'r' })).versions.length, 1)
  attempts = 0
  await assert.rejects(createClient({ url, key, fetch: lossy, retries: 0 }).listRooms(), {
    status: 0,
    message: /has not answered: the connection broke/,
  })
})

await test('a call ends at its timeout, or with its signal', async (t) => {
  const url = await listen(t, () => {})
  await assert.rejects(createClient({ url, timeout: 20, retries: 1 }).listRooms(), { name: 'WeftError', status: 0 })
  await assert.rejects(createClient({ url }).listRooms({}, { signal: AbortSignal.timeout(20) }), { name: 'TimeoutError' })
  const busy = createClient({ fetch: () => Promise.resolve(new Response('', { status: 503, headers: { 'Retry-After': '60' } })) })
  await assert.rejects(busy.listRooms({}, { signal: AbortSignal.timeout(20) }), { name: 'TimeoutError' })
  await assert.rejects(busy.listRooms({}, { signal: AbortSignal.abort() }), { name: 'AbortError' })
})

await test('no framework may cache a response, and Next.js gets back the error that makes a route dynamic', async () => {
  const dynamic = Object.assign(new Error('Dynamic server usage'), { digest: 'DYNAMIC_SERVER_USAGE' })
  const modes: string[] = []
  const weft = createClient({ fetch: (url, init) => (modes.push(new Request(url, init).cache), Promise.reject(dynamic)) })
  await assert.rejects(weft.getDocument({ room: 'r' }), dynamic)
  await assert.rejects(weft.saveVersion({ room: 'r' }), dynamic)
  await assert.rejects(weft.follow({ room: 'r' }).next(), dynamic)
  assert.deepEqual(modes, ['no-store', 'no-store', 'no-store'])
})

await test('a wrong address, or a number that JSON lacks, fails immediately', async (t) => {
  for (const url of ['localhost:9090', '127.0.0.1:9090', 'ws://localhost:8080', 'http://', ''])
    assert.throws(() => createClient({ url }), /with http:\/\/ or https:\/\//)
  assert.throws(() => createClient('http://127.0.0.1:1' as never), /takes an object/)
  const weft = createClient({ url: await listen(t, (_, response) => response.end('<html>')) })
  await assert.rejects(weft.listRooms(), /is url that of Weft's API/)
  await assert.rejects(weft.follow({ room: 'r' }).next(), /is url that of Weft's API/)
  await assert.rejects(weft.patchDocument({ room: 'r', body: { documentPatches: [{ 'a/note': { position: [0, NaN] } }] } }), /body has NaN/)
})

await test('the change stream outlasts a restart, and ends with its signal or its room', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'weft-test-'))
  let server = await start(t, { dir })
  const toCurrent: typeof fetch = (url, init) =>
    fetch((url as URL).href.replace(/^.*?(?=\/v1)/, server.apiUrl), {
      ...init,
      headers: { Accept: 'text/event-stream', Authorization: `Bearer ${server.apiKey}` },
    })
  const weft = createClient({ fetch: toCurrent })
  const write = (text: string) =>
    server.client.patchDocument({ room: 'r', body: { documentPatches: [{ [`${text}/note`]: { _exists: true } }] } })
  const keys = (change: Change | void) => change?.type === 'patch' && change.documentPatches.flatMap((patch) => Object.keys(patch))
  await server.client.createRoom({ room: 'r' })
  await write('one')
  const changes = weft.follow({ room: 'r' })
  assert.deepEqual(keys((await changes.next()).value), ['one/note'])
  await write('two')
  assert.deepEqual(keys((await changes.next()).value), ['two/note'])

  const next = changes.next()
  await server.stop()
  server = await start(t, { dir })
  t.after(() => rmSync(dir, { recursive: true }))
  await write('three')
  assert.deepEqual(keys((await next).value), ['three/note'])

  const stop = new AbortController()
  const other = weft.follow({ room: 'r' }, stop)
  await other.next()
  const waiting = other.next()
  stop.abort()
  assert.equal((await waiting).done, true)

  await server.client.deleteRoom({ room: 'r' })
  await assert.rejects(
    async () => {
      for await (const change of changes) assert.equal(change.type, 'patch')
    },
    { status: 404 },
  )
})

await test('the change stream ends with its signal, even if the runtime leaves the read open', async () => {
  const reading = new EventEmitter()
  const body = new ReadableStream({ pull: () => void reading.emit('read') }, { highWaterMark: 0 })
  const weft = createClient({ fetch: () => Promise.resolve(new Response(body, { headers: { 'Content-Type': 'text/event-stream' } })) })
  const stop = new AbortController()
  const waiting = weft.follow({ room: 'r' }, stop).next()
  await once(reading, 'read')
  stop.abort()
  assert.equal((await waiting).done, true)
})

await test("Weft's webhooks are verified, and no others", async (t) => {
  const inbox = new EventEmitter()
  const requests = on(inbox, 'request') as AsyncIterableIterator<[Omit<WebhookRequest, 'secret'>]>
  const webhookUrl = await listen(
    t,
    (request, response) =>
      void buffer(request).then((body) => response.end(() => inbox.emit('request', { headers: request.headers, body }))),
  )
  const { client, webhookSecret: secret } = await start(t, { webhookUrl, args: ['--webhook-interval=1s'] })
  await client.createRoom({ room: 'é' })
  const { timestamp } = await client.patchDocument({ room: 'é', 'Weft-On-Behalf-Of': 'Zoë 100%', body: note('one') })
  const [item] = (await client.listHistory({ room: 'é' })).items
  assert.deepEqual([item.onBehalfOf, item.entities.created], ['Zoë 100%', 1])
  for await (const [request] of requests) {
    const event = verifyWebhook({ ...request, secret: `whsec_b2xk\n${secret}\n` })
    assert.equal(event.data.room, 'é')
    assert.throws(() => verifyWebhook({ ...request, secret: 'whsec_b3RoZXI=' }), WebhookError)
    assert.throws(() => verifyWebhook({ ...request, secret, body: '{}' }), WebhookError)
    assert.throws(() => verifyWebhook({ ...request, secret, headers: new Headers() }), /webhook-id is missing/)
    assert.throws(() => verifyWebhook({ ...request, secret: '' }), /needs secret/)
    assert.throws(() => verifyWebhook({ ...request, secret, body: event as never }), /before any JSON parser/)
    if (event.type !== 'document.changed' || event.data.to !== timestamp) continue
    assert.deepEqual(event.data.authors[0], { subject: 'backend', onBehalfOf: 'Zoë 100%', clientId: 'server' })
    break
  }
  const signature = createHmac('sha256', Buffer.from(secret.slice(6), 'base64'))
    .update('id.1.{}')
    .digest('base64')
  const headers = new Headers({ 'Webhook-Id': 'id', 'Webhook-Timestamp': '1', 'Webhook-Signature': `v1,${signature}` })
  assert.throws(() => verifyWebhook({ secret, headers, body: '{}' }), /five minutes/)
})

await test('a server whose parent is killed saves, ends and leaves nothing behind', { timeout: 60_000 }, async (t) => {
  const [dir, TMPDIR] = ['kept-', 'temporary-'].map((name) => mkdtempSync(join(process.cwd(), name)))
  const script = `require('@weftsync/weft/testing').startServer(${JSON.stringify({ dir })}).then(async ({ client, apiUrl }) => {
    await client.createRoom({ room: 'r' })
    await client.patchDocument({ room: 'r', body: ${JSON.stringify(note('last'))} })
    console.log(apiUrl)
  })`
  const parent = spawn(process.execPath, ['--no-experimental-require-module', '-e', script], {
    env: { ...process.env, TMPDIR },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const apiUrl = String(await once(parent.stdout, 'data')).trim()
  const watcher = watch(TMPDIR)
  t.after(() => watcher.close())
  parent.kill('SIGKILL')
  while (readdirSync(TMPDIR).length > 0) await once(watcher, 'change')
  await assert.rejects(fetch(`${apiUrl}/livez`))
  const { client } = await start(t, { dir })
  assert.equal((await client.getDocument({ room: 'r' })).state['a/note'].text, 'last')
})

await test('a server that cannot start says why', async () => {
  await assert.rejects(startServer({ args: ['--no-such-flag'] }), /no-such-flag/)
  await assert.rejects(startServer({ args: ['--log-level', 'warn'] }), /the log says when Weft is ready/)
})

await test('a key may come with the line end and the byte order mark of its file', async (t) => {
  const { apiUrl: url, apiKey } = await start(t)
  assert.deepEqual((await createClient({ url, key: `\ufeff${apiKey}\r\n` }).listRooms()).items, [])
})
