// permessage-deflate with real clients. Run `go test -run TestCompression` in the parent folder, which starts a
// server whose messages may have 1 MiB.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createSite } from 'node:http'
import { createRequire } from 'node:module'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { test, type TestContext } from 'node:test'
import { chromium } from 'playwright-core'

const { server, tokens } = JSON.parse(process.env.WEFT_SETUP ?? '') as { server: string; tokens: Record<string, string> }

/** Writes a board, reads it as a second client, and sends a bomb. It also runs in a page, so it stands alone. */
async function visit(url: string) {
  const join = (client: string) =>
    new Promise<{ socket: WebSocket; texts: string[] }>((resolve, reject) => {
      const socket = new WebSocket(`${url}&clientId=${client}`)
      const texts: string[] = []
      socket.onerror = () => reject(new Error('the socket failed'))
      socket.onopen = () => socket.send('{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}')
      socket.onmessage = ({ data }: MessageEvent<string>) => {
        texts.push(data)
        if (data.includes('"synced"')) resolve({ socket, texts })
      }
    })
  const board = Object.fromEntries(
    Array.from({ length: 5000 }, (_, n) => [`shape-${n}/block`, { _exists: true, x: n, text: 'größer als die Tafel ✓'.repeat(3) }]),
  )
  const { socket } = await join('writer')
  await new Promise<void>((resolve) => {
    socket.onmessage = ({ data }: MessageEvent<string>) => data.includes('"ack"') && resolve()
    socket.send(JSON.stringify({ type: 'patch', messageId: 'board', documentPatches: [board] }))
  })
  const reader = await join('reader')
  reader.socket.close()
  const code = await new Promise<number>((resolve) => {
    socket.onclose = (event) => resolve(event.code)
    socket.send(' '.repeat(4 << 20))
  })
  return { extensions: socket.extensions, board, texts: reader.texts, code }
}

async function listen(t: TestContext, listener: Server): Promise<string> {
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void listener.close())
  return `127.0.0.1:${(listener.address() as AddressInfo).port}`
}

/** Runs a visit through a proxy that counts its bytes. */
async function check(t: TestContext, room: string, run: typeof visit) {
  let bytes = 0
  const { hostname, port } = new URL(`ws://${server}`)
  const proxy = createServer((near) => {
    const far = connect(Number(port), hostname)
    for (const [from, to] of [[near, far], [far, near]]) {
      from.on('data', (data) => (bytes += data.length)).on('error', () => to.destroy()).pipe(to)
    }
  })
  const { extensions, board, texts, code } = await run(`ws://${await listen(t, proxy)}/?roomId=${room}&token=${tokens[room]}`)
  assert.match(extensions, /^permessage-deflate/)
  const patches = texts.flatMap((text) => (JSON.parse(text) as { documentPatches?: object[] }).documentPatches ?? [])
  assert.deepEqual(Object.assign({}, ...patches), board)
  assert.equal(code, 1009)
  assert.ok(bytes < JSON.stringify(board).length / 2, `${bytes} bytes in both directions`)
}

void test('ws', async (t) => {
  // The test runs in integration/node, which has the package.
  globalThis.WebSocket = createRequire(`${process.cwd()}/`)('ws') as typeof WebSocket
  await check(t, 'ws', visit)
})

void test('Chromium', async (t) => {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'],
  })
  t.after(() => browser.close())
  const page = await browser.newPage()
  await page.goto(`http://${await listen(t, createSite((_, response) => response.end('blank')))}`)
  await check(t, 'chromium', (url) => page.evaluate(visit, url))
})
