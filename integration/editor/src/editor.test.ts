// Two writers and a viewer use docs/examples/editor on two nodes. Run `go test -run TestEditor` in the parent
// folder, which builds the example and starts the nodes. Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { chromium } from 'playwright-core'
import { brokenRules, startBackend } from './backend'
import { eventually } from './eventually'
import { Person, shown } from './person'
import type { Components } from './probe'

/** What editor_test.go has set up. */
interface Setup {
  /** Where the test acts on the cluster. */
  control: string
  /** The backends' variables. */
  env: Record<string, string>
  /** The port to which Weft sends webhooks. */
  port: string
  /** The sockets' address on each node. */
  urls: [string, string]
}

const setup = JSON.parse(process.env.WEFT_SETUP ?? '') as Setup

/** Asks editor_test.go to act on the cluster. */
async function ask(method: string, path: string): Promise<Response> {
  const response = await fetch(setup.control + path, { method })
  assert.ok(response.ok, `${method} ${path}: ${response.status}`)
  return response
}

/** Reads from the room at the node that stays up. */
async function read<T>(path: string): Promise<T> {
  const response = await fetch(`${setup.env.API_URL}/v1/rooms/board/${path}`, { headers: { Authorization: `Bearer ${setup.env.API_KEY}` } })
  assert.ok(response.ok, `${path}: ${response.status}`)
  return (await response.json()) as T
}

const blocks = (document: Components) => Object.entries(document).flatMap(([key, data]) => (key.endsWith('/block') ? [data] : []))
const tags = (document: Components) => blocks(document).map((block) => String(block.tag)).sort()
const position = (document: Components, tag: string) => blocks(document).find((block) => block.tag === tag)?.position as number[]

await test('two writers and a viewer draw on two nodes, and one node is killed', async (t) => {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'],
  })
  t.after(() => browser.close())
  const first = await startBackend(t, { ...setup.env, SOCKET_URL: setup.urls[0], PORT: setup.port, TOKEN_SECONDS: '10' })
  const second = await startBackend(t, { ...setup.env, SOCKET_URL: setup.urls[1], PORT: '0', BOARDS_FILE: `${setup.env.BOARDS_FILE}.second` })
  const created = await fetch(`${setup.env.API_URL}/v1/rooms/board`, { method: 'PUT', headers: { Authorization: `Bearer ${setup.env.API_KEY}` } })
  assert.ok(created.ok)
  const alice = await Person.open(browser, 'alice', first.site, 'writer', 'board', 'module')
  const bob = await Person.open(browser, 'bob', second.site, 'writer', 'board', 'module')
  const viewer = await Person.open(browser, 'viewer', second.site, 'unaware viewer')
  const everyone = [alice, bob, viewer]

  /** Waits until the room passes the check and every page shows the same as the room. */
  async function agree(check: (document: Components) => void): Promise<Components> {
    for (const person of everyone) await person.frames()
    const document = await eventually(async () => {
      const room = shown((await read<{ state: Components }>('document')).state)
      check(room)
      for (const person of everyone) assert.deepEqual(await person.document(room), room, `${person.name} differs from the room`)
      return room
    })
    for (const person of everyone) assert.deepEqual(person.errors, [], `the page of ${person.name} threw`)
    return document
  }

  await alice.pick('note')
  await alice.drag([200, 200])
  await alice.type('Hello')
  await alice.deselect()
  await bob.pick('shape')
  await bob.drag([550, 120], [620, 180], [720, 280])
  await bob.deselect()
  await agree((document) => {
    assert.deepEqual(tags(document), ['shape', 'sticky-note'])
    assert.match(JSON.stringify(document), /Hello/)
  })

  await alice.pick('arrow')
  await alice.drag([290, 200], [400, 200], [500, 200], [570, 200])
  await alice.deselect()
  await bob.pick('pen')
  await bob.drag([200, 450], [280, 400], [360, 480], [440, 410])
  await bob.deselect()
  const all = ['elbow-arrow', 'pen-stroke', 'shape', 'sticky-note']
  const drawn = await agree((document) => assert.deepEqual(tags(document), all))

  // The viewer's editor does not know that it is read-only. It must outlive the corrections.
  viewer.patient = true
  for (const tool of ['arrow', 'pen', 'note', 'shape', 'text'] as const) {
    await viewer.pick(tool)
    if (tool === 'note' || tool === 'text') await viewer.drag([650, 420])
    else await viewer.drag([560, 380], [600, 400], [640, 420], [680, 450], [720, 480])
    await viewer.deselect()
    await agree((document) => assert.deepEqual(document, drawn))
  }
  await viewer.drag([200, 250], [220, 270], [240, 300])
  await viewer.deselect()
  await agree((document) => assert.deepEqual(document, drawn))
  viewer.patient = false

  await bob.drag([180, 250], [180, 280], [180, 310])
  await bob.deselect()
  await agree((document) => assert.notDeepEqual(position(document, 'sticky-note'), position(drawn, 'sticky-note')))
  await eventually(async () => {
    // The editor decides by itself how many steps a drag is.
    if (String(position(await bob.document(), 'sticky-note')) !== String(position(drawn, 'sticky-note'))) await bob.page.keyboard.press('Control+z')
    await bob.frames()
    assert.deepEqual(position(await bob.document(), 'sticky-note'), position(drawn, 'sticky-note'))
  })
  await agree((document) => assert.deepEqual(position(document, 'sticky-note'), position(drawn, 'sticky-note')))

  await alice.reload()
  await viewer.reload()
  await agree((document) => assert.deepEqual(tags(document), all))

  // Bob and the viewer lose their node. Both writers draw while it is down.
  const before = [bob.connections, viewer.connections]
  await ask('POST', '/kill')
  await alice.pick('pen')
  await alice.drag([200, 540], [300, 520], [400, 550])
  await bob.pick('shape')
  await bob.drag([600, 380], [660, 430], [760, 500])
  await bob.deselect()
  await bob.page.reload() // his shape has reached no server
  await bob.page.waitForFunction(() => window.board, null, { polling: 100 })
  await eventually(async () => assert.deepEqual(tags(await bob.document()), [...all, 'shape'].sort()))
  await eventually(async () => assert.deepEqual(shown((await read<{ state: Components }>('document')).state), await alice.document()))
  await ask('POST', '/restart')
  const complete = await agree((document) => assert.deepEqual(tags(document), [...all, 'pen-stroke', 'shape'].sort()))
  assert.ok(bob.connections > before[0] && viewer.connections > before[1], 'the killed node had no sockets')

  for (const person of everyone) await person.page.screenshot({ path: `../screenshots/editor-${person.name}.png` })

  /** Sends a request to the backend as a user with this role, or as nobody. */
  async function status(role: string, method: string, path: string, body?: Buffer<ArrayBuffer> | string) {
    const headers = { origin: first.site, cookie: role && `name=carol; role=${role}`, 'content-type': 'image/png', connection: 'close' }
    return (await fetch(`${first.site}/api/rooms/${path}`, { method, headers, body })).status
  }
  const png = Buffer.from(await alice.page.screenshot({ clip: { x: 120, y: 130, width: 160, height: 90 } }))

  await t.test('a picture is seen by the others', async () => {
    await alice.page.locator('.wov-toolbar input[type=file]').setInputFiles({ name: 'note.png', mimeType: 'image/png', buffer: png })
    await agree((document) => assert.ok(tags(document).includes('image')))
    for (const { page } of [bob, viewer]) {
      await eventually(async () => assert.equal(await page.locator('.wov-image-block img').evaluate((img: HTMLImageElement) => img.naturalWidth), 160))
    }
    await alice.deselect()
  })

  await t.test("Weft's webhook is verified, and a forged one is refused", async () => {
    await eventually(() => assert.match(first.output(), /Webhook: document.changed in room board/))
    async function send(room: string, secret: string, age: number) {
      const body = JSON.stringify({ type: 'room.created', data: { room } })
      const time = String(Math.floor(Date.now() / 1000) - age)
      const signature = createHmac('sha256', Buffer.from(secret.replace('whsec_', ''), 'base64')).update(`id.${time}.${body}`).digest('base64')
      const headers = { 'webhook-id': 'id', 'webhook-timestamp': time, 'webhook-signature': `v1,${signature}` }
      return (await fetch(`${first.site}/webhook`, { method: 'POST', headers, body })).status
    }
    assert.equal(await send('forged', 'whsec_b3RoZXI=', 0), 401)
    assert.equal(await send('forged', setup.env.WEBHOOK_SECRET, 3600), 401)
    assert.equal(await send('genuine', setup.env.WEBHOOK_SECRET, 0), 204)
    await eventually(() => assert.match(first.output(), /genuine/))
    assert.doesNotMatch(first.output(), /forged/)
  })

  await t.test('a moment is previewed and restored, which deletes a selected shape', async () => {
    // Bob's last change completed the room, and Alice's picture came after it.
    async function preview({ page }: Person) {
      await page.getByRole('button', { name: 'History' }).click()
      await page.getByRole('button', { name: 'bob' }).first().click()
      await eventually(async () => assert.deepEqual(shown(await page.frames()[1].evaluate(() => window.probe.state())), complete))
      await page.frameLocator('iframe').getByText('Hello').waitFor()
    }
    const guest = await Person.open(browser, 'guest', first.site, 'viewer', 'board', 'module')
    await preview(guest)
    assert.equal(await guest.page.locator('.wov-toolbar, .restore').count(), 0)
    assert.deepEqual(guest.errors, [])
    await guest.page.context().close()
    assert.equal(await status('viewer', 'POST', 'board/history/1/restore'), 403)

    await preview(alice)
    await alice.page.screenshot({ path: '../screenshots/editor-preview.png' })
    await bob.pick('select')
    await bob.drag([500, 350])
    await bob.page.locator('[data-selected] img').waitFor()
    await agree((document) => assert.ok(tags(document).includes('image'), 'the preview has changed the room'))
    await alice.page.getByRole('button', { name: 'Restore this' }).click()
    await agree((document) => assert.deepEqual(document, complete))
    await bob.pick('pen')
    await bob.drag([800, 200], [850, 240], [900, 200])
    await agree((document) => assert.deepEqual(tags(document), [...tags(complete), 'pen-stroke'].sort()))
  })

  const panel = alice.page.getByRole('complementary')
  const asOperator = (file: string, ...args: string[]) =>
    promisify(execFile)(file, args, { env: { PATH: process.env.PATH, WEFT_API_URL: setup.env.API_URL, WEFT_API_KEY: setup.env.API_KEY } })

  await t.test("an agent's flow chart is shown, and one click undoes it", async () => {
    const before = await agree(() => {})
    const agent = asOperator(process.execPath, '../../docs/examples/editor/dist/scripts/agent.js', 'board', 'One <b>', 'Two')
    await Promise.all([agent, alice.page.locator('.wov-cursor-label', { hasText: 'Agent' }).waitFor()])
    for (const text of ['One <b>', 'Two']) await alice.page.locator('#editor').getByText(text).waitFor()
    await panel.getByLabel('Name the present state').fill('With <i>notes')
    await panel.getByRole('button', { name: 'Save' }).click()
    await panel.getByRole('button', { name: 'With <i>notes' }).waitFor()
    await panel.getByRole('button', { name: /Agent 6 shapes added/ }).click()
    await panel.getByRole('button', { name: /Undo Agent’s changes/ }).click()
    await agree((document) => assert.deepEqual(document, before))
    await panel.getByRole('button', { name: /alice undid someone's changes: 6 shapes removed/ }).waitFor()
  })

  await t.test('the first page lists the board, and a deleted board says so and comes back', async () => {
    const before = await agree(() => {})
    await alice.page.getByLabel('Title').fill('Plan <b>')
    await alice.page.keyboard.press('Enter')
    const home = await alice.page.context().newPage()
    await home.goto(first.site)
    await home.getByRole('link', { name: /Plan <b> Last edited by alice/ }).waitFor()
    await home.getByRole('button', { name: 'Delete Plan' }).click()
    await home.getByRole('heading', { name: 'Deleted' }).waitFor()
    await home.close()
    for (const { page } of [alice, bob]) await page.getByText('has been deleted').waitFor()
    assert.equal(await bob.page.locator('.wov-toolbar').count(), 0)
    await alice.page.getByRole('button', { name: 'Bring it back' }).click()
    for (const person of [alice, bob]) await person.loaded() // their pages reload themselves
    await viewer.reload()
    await agree((document) => assert.deepEqual(document, before))
  })

  await t.test('the examples in docs/api.md show a note and a cursor', async () => {
    const blocks = [...readFileSync('../../docs/api.md', 'utf8').matchAll(/^```sh\n(.*?)^```$/gms)].map(([, code]) => code)
    const script = blocks.filter((code) => /note1|presence/.test(code)).join('').replace(/^API=.*/m, '').replaceAll('/sketch', '/board')
    await asOperator('bash', '-ec', `API=$WEFT_API_URL/v1; curl() { command curl -H "Authorization: Bearer $WEFT_API_KEY" "$@"; }\n${script}`)
    for (const text of ['Good morning', 'Robot']) await alice.page.locator('#editor').getByText(text).waitFor()
    assert.deepEqual(alice.errors, [])
  })

  await t.test('none of that has broken a rule', async () => assert.deepEqual(await brokenRules(setup.env.API_URL, setup.env.API_KEY), []))

  await t.test('a refreshed token reaches the open session', async () => {
    const sessions = async () => (await read<{ items: { id: string; permissions: string }[] }>('sessions')).items
    const writers = (await sessions()).filter((session) => session.permissions === 'readwrite').map((session) => session.id)
    await alice.page.context().addCookies([{ name: 'role', value: 'viewer', url: first.site }])
    await eventually(async () => assert.ok((await sessions()).some((session) => writers.includes(session.id) && session.permissions === 'readonly')))
  })
})
