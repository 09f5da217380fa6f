// Tests the admin page in a real browser, with one node and with three, one of which is killed. Run `go
// test -run TestAdminPage` in the parent folder: it starts the three nodes and describes them in WEFT_SETUP.
// Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { call, enter, heading, hostile, isSynced, launch, nodes, open, openWith, pictures, screenshots, type, visit } from './lib/admin.mjs'
import { Server, until } from './lib/server.mjs'

test('the panel of the rules', { timeout: 120_000 }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'weft-admin-test-'))
  t.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'rules.yaml'), 'extends: woven-canvas\nmode: report\n')
  const server = await Server.start(t, ['--rules-file', join(folder, 'rules.yaml')])
  const url = `http://127.0.0.1:${server.nodes[0].adminPort}/`
  const browser = await launch(t)
  const page = await open(browser, url)
  await page.locator('#rules', { hasText: 'Report mode' }).getByText('no violation').waitFor()
  const author = await enter(t, `127.0.0.1:${server.nodes[0].port}`, hostile, hostile)
  author.edit('a/block', { position: null, size: null, parentId: 'a' })
  author.edit('a/text', { content: hostile })
  await page.locator('#rule-events li', { hasText: `unsafe HTML (rule html) in text, by ${hostile}, in room ${hostile}` }).waitFor()
  await page.locator('#rule-counts tr', { hasText: 'type' }).getByText('2', { exact: true }).waitFor()
  assert.equal(await page.evaluate(() => window.owned), undefined)
  assert.deepEqual(page.errors, [])
  await pictures(browser, url, 'admin-rules', '#rule-events li')
})

test('the page of one node', { timeout: 180_000 }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'weft-admin-test-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const scopes = { 'key-of-all': 'rooms:read, rooms:write, sessions, nodes, admin', 'key-to-read': 'rooms:read' }
  writeFileSync(
    join(folder, 'keys.yaml'),
    Object.entries(scopes).map(([key, of]) => `- {id: ${key}, sha256: ${createHash('sha256').update(key).digest('hex')}, scopes: [${of}]}\n`).join(''),
  )
  const server = await Server.start(t, ['--api-keys-file', join(folder, 'keys.yaml')])
  const browser = await launch(t)
  const node = `127.0.0.1:${server.nodes[0].port}`
  const url = `http://127.0.0.1:${server.nodes[0].adminPort}/`
  const ada = await enter(t, node, hostile, 'ada')
  await enter(t, node, hostile, hostile)
  ada.edit('note/Text', { text: hostile })

  await t.test('asks for a key, and says what is wrong with it', async () => {
    const page = await open(browser, url)
    await type(page, 'no-such-key')
    await page.getByText('unknown API key').waitFor()
    await type(page, 'key-of-all')
    await heading(page, 'All is well').waitFor()
    assert.equal(await page.evaluate(() => localStorage.length + document.cookie.length), 0, 'the key is kept in the tab only')
    await page.getByText('Settings', { exact: true }).click()
    await page.locator('#settings tr', { hasText: 'api-keys-file' }).first().waitFor()
    assert.deepEqual(page.errors, [])
  })

  await t.test('works behind a proxy that removes a path prefix', async (t) => {
    const strays = []
    const proxy = createServer((asked, answer) => {
      const rest = /^\/ops\/weft(?:\/|$)(.*)/.exec(asked.url)?.[1]
      if (rest === undefined) return strays.push(asked.url), answer.writeHead(404).end()
      const onward = request(url + rest, { method: asked.method, headers: asked.headers }, (got) => got.pipe(answer.writeHead(got.statusCode, got.headers)))
      asked.pipe(onward.on('error', () => answer.destroy()))
    }).listen(0, '127.0.0.1')
    t.after(() => proxy.close().closeAllConnections())
    await once(proxy, 'listening')
    for (const prefix of ['/ops/weft/', '/ops/weft']) {
      const page = await openWith(browser, 'key-of-all', `http://127.0.0.1:${proxy.address().port}${prefix}`)
      await page.getByRole('link', { name: hostile }).click()
      await page.locator('#people-list > li', { hasText: 'ada' }).waitFor()
      assert.deepEqual([page.errors, strays], [[], []])
      await page.context().close()
    }
  })

  await t.test('shows a room, whatever it is called, and sends people out of it', async () => {
    const page = await openWith(browser, 'key-of-all', url)
    await page.getByRole('link', { name: hostile }).click()
    await heading(page, hostile).waitFor()
    const row = page.locator('#people-list > li', { hasText: 'ada' })
    await row.getByText('read-write').waitFor()
    await row.getByRole('button', { name: 'Make read-only' }).click()
    await row.getByText('read-only', { exact: true }).waitFor()
    await row.getByRole('button', { name: 'Allow writing' }).click()
    await row.getByText('read-write').waitFor()

    await page.getByText('live', { exact: true }).waitFor()
    ada.edit(`${hostile}/Text`, { text: hostile })
    const change = page.locator('#changes li', { hasText: 'ada' }).first()
    await change.locator('summary').click()
    await change.locator('pre', { hasText: '<img src=x' }).waitFor()
    await page.getByRole('button', { name: 'Show' }).click()
    await page.locator('#document', { hasText: 'note/Text' }).waitFor()
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Download' }).click()])
    assert.match(file.suggestedFilename(), /^[\w.-]+\.json$/)

    await row.getByRole('button', { name: 'Moderate…' }).click()
    await page.getByText('This covers only this tab').waitFor()
    await page.getByLabel('Reason shown to the person').fill('No spam here')
    const closed = once(ada, 'close')
    await page.getByRole('button', { name: 'Apply' }).click()
    const [code, reason] = await closed
    assert.deepEqual([code, String(reason)], [1008, 'No spam here'])
    await row.waitFor({ state: 'detached' })
    const ban = page.locator('#measure-list li', { hasText: 'ada' })
    await ban.getByText('No spam here').waitFor()
    await page.screenshot({ path: join(screenshots, 'admin-room.png'), fullPage: true })
    await ban.getByRole('button', { name: 'Lift ban' }).click()
    await ban.waitFor({ state: 'detached' })
    await enter(t, node, hostile, 'ada')
    await row.waitFor()

    assert.deepEqual(await page.evaluate(() => [document.images.length, window.owned]), [0, undefined])
    assert.deepEqual(page.errors, [])
  })

  await t.test('keeps names from reordering their neighbours, and shows a numeric subject whole', async () => {
    const page = await openWith(browser, 'key-of-all', url)
    const person = (id, name) => ({ id, clientId: name, subject: `900719925474099${id}`, permissions: 'readonly', metadata: { name } })
    await page.route('**/sessions?*', (route) => route.fulfill({ json: { items: [person('3', 'a\u2069\u202eb'), person('5', 'שרה')] } }))
    await page.getByRole('link', { name: hostile }).click()
    await page.locator('#people-list > li', { hasText: 'a\\u2069\\u202eb 9007199254740993' }).waitFor()
    const lefts = await page.locator('#people-list > li:last-child .who bdi').evaluateAll((all) => all.map((one) => one.getBoundingClientRect().left))
    assert.ok(lefts.length === 2 && lefts[0] < lefts[1], `the names are at ${lefts}`)
    assert.deepEqual(page.errors, [])
  })

  await t.test('lists events by their time, whatever order they arrive in', async () => {
    const page = await open(browser, url)
    const seconds = ['02.5', '01', '03', '02']
    const events = ['node', 'rule'].flatMap((kind) => seconds.map((s) => ({ id: '1-0', time: `2026-05-01T09:30:${s}Z`, node: 'n1', kind, cause: `at ${s}!`, count: 1 })))
    const body = events.map((event) => `id: 1-0\ndata: ${JSON.stringify(event)}\n\n`).join('')
    await page.route('**/v1/events', (route) => route.fulfill({ contentType: 'text/event-stream', body: route.request().headers()['last-event-id'] ? '' : body }))
    await type(page, 'key-of-all')
    for (const list of ['#events li', '#rule-events li']) {
      await page.locator(list).nth(seconds.length - 1).waitFor({ state: 'attached' })
      const lines = await page.locator(list).allTextContents()
      assert.deepEqual(lines.map((line) => /at (.*)!/.exec(line)[1]), ['03', '02.5', '02', '01'])
    }
    await page.close()
  })

  await t.test('tells how long edits take, and what has happened', async () => {
    const page = await open(browser, url)
    let slow = 0
    await page.route('**/metrics', (route) => {
      const buckets = [['0.005', 9000], ['0.025', 9000 + slow], ['+Inf', 9000 + slow]]
      slow += 10
      route.fulfill({ contentType: 'text/plain; version=0.0.4', body: buckets.map(([le, n]) => `weft_ack_seconds_bucket{path="local",le="${le}"} ${n}\n`).join('') + 'weft_checkpoint_age_seconds 3.2\n' })
    })
    const event = { id: '1-0', time: '2026-05-01T09:30:00Z', node: 'n1', kind: 'ownership', cause: 'node died', count: 1, subject: hostile, partitions: [1, 2], seconds: 0.3 }
    await page.route('**/v1/events', (route) => route.fulfill({ contentType: 'text/event-stream', body: `id: 1-0\ndata: ${JSON.stringify(event)}\n\n` }))
    await type(page, 'key-of-all')
    await page.locator('#events li', { hasText: `Partitions: node died, ${hostile}, 2 partitions, took 300 ms on n1` }).first().waitFor()
    await page.locator('#numbers div', { hasText: 'Edit to ack, p99' }).getByText('25 ms').waitFor()
    await page.locator('#numbers div', { hasText: 'Checkpoint lag' }).getByText('3 s').waitFor()
    assert.deepEqual(page.errors, [])
  })

  await t.test('says that the archive went back in time, and what to do', async () => {
    const page = await openWith(browser, 'key-of-all', url)
    const finding = { severity: 'critical', effect: 'Saved work may be missing', cause: 'the archive went back in time', advice: ['repeat the erasures', hostile] }
    await page.route('**/v1/health', (route) => route.fulfill({ json: { status: 'critical', findings: [finding] } }))
    await heading(page, finding.effect).waitFor()
    assert.equal(await page.locator('#findings .critical .cause').textContent(), 'The archive went back in time')
    assert.deepEqual(await page.locator('#findings li li').allTextContents(), ['Repeat the erasures', hostile])
    assert.deepEqual(page.errors, [])
  })

  await t.test("shows a finding's time as a local one", async () => {
    const page = await open(browser, url, { timezoneId: 'Asia/Tokyo' })
    const finding = { severity: 'warning', effect: 'Trouble', cause: 'a node died at 2026-05-01T09:30:00Z', advice: ['read its log since 2026-05-01T20:00:00.5Z'] }
    await page.route('**/v1/health', (route) => route.fulfill({ json: { status: 'warning', findings: [finding] } }))
    await type(page, 'key-of-all')
    await page.getByText('A node died at 1 May 2026, 18:30:00').waitFor()
    await page.getByText('Read its log since 2 May 2026, 05:00:00').waitFor()
    await page.context().close()
  })

  await t.test('leaves no tile alone in a row', async () => {
    const page = await open(browser, url)
    const metrics = ['ack_seconds_bucket{le="+Inf"}', 'log_lag_seconds_bucket{le="+Inf"}', 'checkpoint_age_seconds', 'archive_lag_seconds', 'archive_copying_rooms']
    let count = 0
    await page.route('**/metrics', (route) => route.fulfill({ body: metrics.slice(0, count).map((name) => `weft_${name} 1\n`).join('') }))
    await type(page, 'key-of-all')
    for (count of [4, 5]) {
      await page.locator('#numbers > div').nth(2 + count).waitFor()
      for (const width of [1280, 1100, 768]) {
        await page.setViewportSize({ width, height: 800 })
        const tops = await page.locator('#numbers > div').evaluateAll((tiles) => tiles.map((tile) => tile.offsetTop))
        assert.equal(tops.at(-1), tops.at(-2), `${tops.length} tiles at ${width} px`)
      }
    }
    await page.context().close()
  })

  await t.test('says that all is well only if it is told so', async () => {
    const page = await openWith(browser, 'key-of-all', url)
    await page.route('**/v1/health', (route) => route.fulfill({ status: 404, json: { detail: 'there is nothing at this address' } }))
    await heading(page, 'The health is not known').waitFor()
  })

  await t.test('shows who may only read no more than that', async () => {
    const page = await openWith(browser, 'key-to-read', url)
    await page.getByRole('link', { name: hostile }).click()
    await page.getByText('2 open tabs').waitFor()
    await page.getByText('live', { exact: true }).waitFor()
    assert.deepEqual(await page.locator('button:visible').allTextContents(), ['Change key', 'Show', 'Download'])
    await page.goto(url)
    await page.getByRole('link', { name: hostile }).waitFor()
    assert.equal(await page.locator('#nodes:visible, #settings:visible').count(), 0)
    assert.deepEqual(page.errors, [])
  })
})

test('three people on three nodes see each other in the playground', { timeout: 120_000 }, async (t) => {
  const browser = await launch(t)
  const ada = await visit(browser, 'picture', 'Ada', { width: 1180, height: 720, deviceScaleFactor: 1.5 })
  const others = [await visit(browser, 'picture', 'Grace', { node: nodes[1], width: 1180, height: 720 }), await visit(browser, 'picture', 'Kay', { node: nodes[2], width: 1180, height: 720 })]
  const notes = ['any node', 'one room', 'no lost edits'].map((text, n) => [`note-${n}/Note`, { _exists: true, x: -345 + 255 * n, y: -215, w: 180, h: 170, colour: [3, 5, 2][n], z: n, text }])
  await call('PATCH', 'rooms/picture/document', { documentPatches: [Object.fromEntries(notes)] })
  const draw = async (page, colour, points) => {
    await page.getByTestId(`colour-${colour}`).click()
    for (const [n, point] of points.entries()) {
      await page.mouse.move(...point)
      if (n === 0) await page.mouse.down()
    }
    await page.mouse.up()
    await isSynced(page)
  }
  const steps = (count, at) => Array.from({ length: count }, (_, n) => at(n))
  for (let row = 0; row < 3; row++) await draw(others[0], 2, steps(31, (n) => [300 + 19.5 * n, 440 + 42 * row + 16 * Math.sin(n / 1.6 + row * Math.PI)]))
  for (let column = 0; column < 6; column++) await draw(others[1], 4, steps(9, (n) => [350 + 97 * column + 6 * Math.sin(n * 0.8), 400 + 21 * n]))
  await ada.waitForFunction(() => window.weft.strokes() === 9 && window.weft.blocks() === 3)
  await others[0].mouse.move(930, 400)
  await others[1].mouse.move(200, 520)
  for (const [name, x] of [['Grace', 930], ['Kay', 200]]) {
    const cursor = ada.getByTestId('cursor').filter({ hasText: name })
    await until(`the cursor of ${name} to arrive`, async () => Math.abs((await cursor.boundingBox())?.x - x) < 10)
  }
  await ada.screenshot({ path: join(screenshots, 'playground-three.png') })
  assert.deepEqual(ada.errors, [])
  await call('DELETE', 'rooms/picture')
})

test('the page of three nodes, of which one is killed', { timeout: 120_000 }, async (t) => {
  const browser = await launch(t)
  const rooms = { 'team-7/roadmap': 9, 'retro, spring': 5, 'floor plan': 4, 'interview 31': 2, sketches: 3 }
  const people = []
  for (const [room, count] of Object.entries(rooms)) {
    for (let i = 0; i < count; i++) people.push(await enter(t, nodes[people.length % nodes.length].clients, room, `person-${i}`))
  }
  let x = 0
  const drawing = setInterval(() => {
    x++
    people.forEach((person, i) => (i + x) % 5 || person.edit(`note-${i}/Text`, { x }))
  }, 100)
  t.after(() => clearInterval(drawing))

  const page = await open(browser, `http://${nodes[0].admin}/`)
  await heading(page, 'All is well').waitFor()
  await page.locator('#ring', { hasText: '271of 271 partitions owned' }).waitFor()
  for (const { name } of nodes) await page.locator('#node-list tr', { hasText: name }).waitFor()
  await page.locator('#room-list .busy').first().waitFor()
  await pictures(browser, page.url(), 'admin', '#room-list .busy')
  await pictures(browser, `${page.url()}#room=${encodeURIComponent('team-7/roadmap')}`, 'admin-people', '#changes li')

  const victim = nodes.at(-1)
  process.kill(victim.pid, 'SIGKILL')
  await page.locator('#node-list tr', { hasText: `${victim.name} gone for` }).waitFor()
  await page.locator('#moves li', { hasText: `${victim.name} is gone: ` }).waitFor()
  await page.locator('#ring', { hasText: '271of 271 partitions owned' }).waitFor()
  await heading(page, 'Some people may have been interrupted').waitFor()
  await page.locator('#events li', { hasText: `Node: died, ${victim.name}` }).first().waitFor() // from the other nodes' event history
  await page.locator('#findings', { hasText: `The node "${victim.name}" died` }).waitFor()
  assert.equal(await page.locator('#findings > li').count(), 1)
  assert.equal(await page.locator(`#ring path.n${nodes.length - 1}`).count(), 0, 'it owns nothing any more')
  await page.screenshot({ path: join(screenshots, 'admin-killed.png') })
  assert.deepEqual(page.errors, [])

  // The node serving the page stops too. The page reports that and keeps its last data.
  process.kill(nodes[0].pid, 'SIGKILL')
  await heading(page, 'This node is not responding').waitFor()
  await page.getByRole('link', { name: 'team-7/roadmap' }).waitFor()
  assert.deepEqual(page.errors, [])
})
