// What the tests of the admin page share. adminpage_test.go starts their cluster.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { chromium } from 'playwright-core'
import { WebSocket } from 'ws'
import { token } from './server.mjs'

/** nodes: [{name, clients, admin, pid}]; api: the second node's own API address, which requires a key; redis: {url, pid} */
export const { nodes, api, redis } = JSON.parse(process.env.WEFT_SETUP)

/** The first node's admin page, which requires no key. */
export const admin = `http://${nodes[0].admin}/`

export const screenshots = fileURLToPath(new URL('../../screenshots/', import.meta.url))
mkdirSync(screenshots, { recursive: true })

export const hostile = '<img src=x onerror="window.owned=1">'

export async function launch(t) {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox', '--disable-gpu', '--no-first-run', '--disable-background-networking'] })
  t.after(() => browser.close())
  return browser
}

export async function open(browser, url, { width = 1200, height = 900, colorScheme = 'light', ...device } = {}) {
  const context = await browser.newContext({ viewport: { width, height }, colorScheme, ...device })
  const page = await context.newPage()
  page.setDefaultTimeout(30_000)
  page.errors = []
  page.on('pageerror', (err) => page.errors.push(err.message))
  page.on('console', (message) => /Content Security Policy|Trusted/.test(message.text()) && page.errors.push(message.text()))
  await page.goto(url)
  return page
}

/** A client in a room that can change its document. */
export async function enter(t, node, room, client, secret = token(room)) {
  const query = new URLSearchParams({ roomId: room, clientId: client, token: secret })
  const socket = new WebSocket(`ws://${node}/?${query}`)
  t.after(() => socket.terminate())
  socket.on('error', () => {}) // its node may be killed
  await once(socket, 'open')
  let edits = 0
  socket.edit = (key, fields) => socket.send(JSON.stringify({ type: 'patch', messageId: `${client}-${++edits}`, documentPatches: [{ [key]: { _exists: true, ...fields } }] }))
  return socket
}

/** Takes screenshots at both widths and in both color schemes, for manual review. */
export async function pictures(browser, url, name, ready) {
  for (const width of [1200, 390]) {
    for (const colorScheme of ['light', 'dark']) {
      const page = await open(browser, url, { width, colorScheme })
      await page.locator(ready).first().waitFor()
      const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)
      assert.ok(overflow <= 0, `${name} is ${overflow} px too wide at ${width}`)
      await page.screenshot({ path: join(screenshots, `${name}-${width}-${colorScheme}.png`), fullPage: true })
      assert.deepEqual(page.errors, [])
      await page.context().close()
    }
  }
}

export const heading = (page, name) => page.getByRole('heading', { name, exact: true })

/** Opens a page with the key already entered. */
export async function openWith(browser, key, url) {
  const page = await open(browser, url)
  await type(page, key)
  await heading(page, 'All is well').waitFor()
  return page
}

export async function type(page, key) {
  await page.getByLabel('Key', { exact: true }).fill(key)
  await page.getByRole('button', { name: 'Continue' }).click()
}

/** Sends a request to the API, and returns its JSON. */
export async function call(method, path, body) {
  const response = await fetch(`${admin}v1/${path}`, { method, body: JSON.stringify(body) })
  const text = await response.text()
  assert.ok(response.ok, `${method} ${path}: ${text}`)
  return text && JSON.parse(text)
}

/** A token that `--dev` believes. The claims are JSON text. */
export const devToken = (claims) => `${['{"alg":"none"}', claims].map((part) => Buffer.from(part).toString('base64url')).join('.')}.`

/** Opens the playground in a browser of its own, for a person with that name. */
export async function visit(browser, room, name, { node = nodes[0], synced = true, ...device } = {}) {
  const storageState = { cookies: [], origins: [{ origin: `http://${node.clients}`, localStorage: [{ name: 'weft.me', value: JSON.stringify({ name, colour: 1 }) }] }] }
  const page = await open(browser, `http://${node.clients}/?room=${encodeURIComponent(room)}`, { width: 900, height: 600, storageState, ...device })
  if (synced) await isSynced(page)
  return page
}

export const isSynced = (page) => page.waitForFunction(() => window.weft?.synced())

/** Draws a line in the playground with the present tool. */
export async function stroke(page, y = 250) {
  await page.mouse.move(100, y)
  await page.mouse.down()
  await page.mouse.move(300, y + 30, { steps: 4 })
  await page.mouse.up()
}
