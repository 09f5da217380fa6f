// An operator moderates, moves between views and looks for rooms, on three nodes. Run `go test -run TestAdminPageInUse` in
// the parent folder.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { admin, api, call, devToken, enter, heading, isSynced, launch, nodes, open, screenshots, stroke, type, visit } from './lib/admin.mjs'
import { until } from './lib/server.mjs'

const rowOf = (desk, name) => desk.locator('#people-list > li', { has: desk.locator('strong', { hasText: name }) })
const press = (within, name) => within.getByRole('button', { name, exact: true }).click()
const readers = async (room) => (await call('GET', `rooms/${room}/sessions`)).items.filter((s) => s.permissions === 'readonly').map((s) => s.metadata?.name)
const named = (t, room, name, client = name) => enter(t, nodes[2].clients, room, client, devToken(JSON.stringify({ sub: name.toLowerCase(), name })))

/** Waits until the page has begun a poll of the sessions and finished it. */
async function polled(desk) {
  await desk.waitForRequest('**/sessions?*')
  await desk.waitForRequest('**/subjects?*')
}

async function restOn(desk, locator) {
  const box = await locator.boundingBox()
  await desk.mouse.move(box.x + box.width / 2, box.y + box.height / 2)
}

async function clickInPlace(desk) {
  await desk.mouse.down()
  await desk.mouse.up()
}

test('moderation hits the right person, and holds', { timeout: 240_000 }, async (t) => {
  const browser = await launch(t)
  const ann = await visit(browser, 'class-1', 'Ann')
  const bob = await visit(browser, 'class-1', 'Bob', { node: nodes[1] })
  for (const tab of ['tab-1', 'tab-2']) await named(t, 'class-1', 'Cleo', tab)
  const desk = await open(browser, `${admin}#room=class-1`)

  await t.test('people are listed by name, with their tabs beneath', async () => {
    await rowOf(desk, 'Cleo').getByText('tab-2').waitFor()
    assert.deepEqual(await desk.locator('#people-list strong').allTextContents(), ['Ann', 'Bob', 'Cleo'])
    assert.equal(await rowOf(desk, 'Cleo').locator('.tabs li').count(), 2)
    assert.equal(await rowOf(desk, 'Ann').locator('.who').textContent(), await ann.evaluate(() => localStorage.getItem('weft.subject')))
    await desk.getByText('3 people in 4 tabs').waitFor()
    const overview = await open(browser, admin)
    await overview.locator('#numbers div', { hasText: 'Open tabs' }).getByText('4', { exact: true }).waitFor()
    await overview.getByRole('link', { name: 'class-1' }).waitFor()
    assert.doesNotMatch(await overview.locator('main').innerText(), /people/i, 'the overview cannot tell who has several tabs')
    await overview.context().close()
  })

  await t.test('the row under the pointer stays while another person reloads', async () => {
    await restOn(desk, rowOf(desk, 'Bob').getByRole('button', { name: 'Make read-only' }))
    const url = ann.url()
    await ann.goto('about:blank')
    await rowOf(desk, 'Ann').getByText('has left').waitFor()
    await ann.goto(url)
    await named(t, 'class-1', 'Abe')
    await rowOf(desk, 'Abe').waitFor()
    await clickInPlace(desk)
    await until('Bob to be the one who only reads', async () => (await readers('class-1')).join() === 'Bob')
  })

  await t.test("a read-only person has the reader's view, also with a new name", async () => {
    await bob.getByTestId('restricted').waitFor()
    assert.equal(await bob.getByTestId('tool-pen').isVisible(), false)
    await bob.keyboard.press('p')
    await stroke(bob)
    assert.equal(await bob.evaluate(() => window.weft.strokes()), 0)
    await bob.screenshot({ path: join(screenshots, 'playground-restricted.png') })
    await bob.getByTestId('people').click()
    await bob.getByTestId('my-name').fill('Robert')
    await rowOf(desk, 'Robert').waitFor()
    assert.deepEqual(await readers('class-1'), ['Robert'])
    await bob.reload()
    await bob.getByTestId('restricted').waitFor()
    await desk.mouse.move(0, 0)
    await polled(desk)
    await rowOf(desk, 'Robert').getByRole('button', { name: 'Allow writing' }).dblclick()
    await bob.getByTestId('tool-pen').waitFor()
    await stroke(bob)
    await until('the stroke to be stored', async () => (await call('GET', 'rooms/class-1')).keys === 1)
    assert.deepEqual(await readers('class-1'), [])
  })

  await t.test('a click is dropped if something above has pushed another row under the pointer', async () => {
    await desk.mouse.move(0, 0)
    await polled(desk)
    const [above, aimed] = [rowOf(desk, 'Abe'), rowOf(desk, 'Ann')].map((row) => row.getByRole('button', { name: 'Make read-only' }))
    await restOn(desk, aimed)
    const distance = (await aimed.boundingBox()).y - (await above.boundingBox()).y
    await desk.evaluate((px) => (document.querySelector('main').style.paddingTop = `${px}px`), distance)
    await clickInPlace(desk)
    await desk.getByText('The list has just moved').waitFor()
    assert.deepEqual(await readers('class-1'), [])
  })

  await t.test('someone who is kicked for a day stays out after a reload', async () => {
    await press(rowOf(desk, 'Ann'), 'Moderate…')
    await desk.getByLabel('Duration').selectOption('for a day')
    await desk.getByLabel('Reason').fill('No spam here')
    await desk.screenshot({ path: join(screenshots, 'admin-moderate.png') })
    await press(desk, 'Apply')
    await desk.locator('#measure-list li', { hasText: 'No spam here' }).waitFor()
    await ann.reload()
    await ann.getByTestId('notice').getByText('No spam here').waitFor()
    assert.ok((await call('GET', 'rooms/class-1/sessions')).items.every((s) => s.metadata.name !== 'Ann'))
  })

  await t.test('a banned person has no tools, also after going offline', async () => {
    assert.doesNotMatch(await ann.getByTestId('notice').textContent(), /What you draw/)
    const before = await ann.evaluate(() => window.weft.strokes())
    for (const y of [350, 400]) {
      assert.equal(await ann.getByTestId('tool-pen').isVisible(), false)
      await ann.keyboard.press('p')
      await stroke(ann, y)
      await ann.locator('#badge').click()
    }
    assert.equal(await ann.evaluate(() => window.weft.strokes()), before)
  })

  await t.test('a kicked person reads the reason, also after they are back', async () => {
    await desk.mouse.move(0, 0)
    await rowOf(desk, 'Ann').waitFor({ state: 'detached' })
    await press(rowOf(desk, 'Robert'), 'Moderate…')
    await desk.getByLabel('Action').selectOption('kick')
    await desk.getByLabel('Reason').fill('Stop scribbling')
    await press(desk, 'Apply')
    const notice = bob.getByTestId('notice').getByText('Stop scribbling')
    await notice.waitFor()
    await isSynced(bob)
    await notice.click()
    await bob.getByTestId('notice').waitFor({ state: 'hidden' })
  })

  await t.test('the next dialog is empty, and each action works with its defaults', async () => {
    await desk.mouse.move(0, 0)
    await rowOf(desk, 'Ann').waitFor({ state: 'detached' })
    await press(rowOf(desk, 'Cleo'), 'Moderate…')
    assert.deepEqual([await desk.getByLabel('Duration').inputValue(), await desk.getByLabel('Reason').inputValue()], ['10m', ''])
    await desk.getByLabel('Action').selectOption('change rights')
    await press(desk, 'Apply')
    await until('both tabs to be read-only', async () => (await readers('class-1')).join() === 'Cleo,Cleo')
    await press(rowOf(desk, 'Cleo'), 'Moderate…')
    await desk.getByLabel('Action').selectOption('kick')
    await press(desk, 'Apply')
    await until('both tabs to be gone', async () => (await readers('class-1')).length === 0)
    await desk.mouse.move(0, 0)
    await rowOf(desk, 'Cleo').waitFor({ state: 'detached' })
    await press(rowOf(desk, 'Abe'), 'Moderate…')
    await press(desk, 'Apply')
    await desk.locator('#measure-list li', { hasText: 'Abe (abe) is banned' }).waitFor()
  })

  await t.test('without a subject, the dialog says that it covers only the tab', async () => {
    await enter(t, nodes[0].clients, 'class-1', 'guest')
    await press(rowOf(desk, 'guest'), 'Moderate…')
    await desk.getByText('This covers only this tab').waitFor()
    await press(desk, 'Apply')
    await desk.locator('#measure-list li', { hasText: 'The tab guest is banned' }).waitFor()
  })

  await t.test('"Add…" offers the known people, takes a name, and calls an unknown subject so', async () => {
    const add = async (text) => {
      await desk.getByLabel('Subject').fill(text)
      await press(desk, 'Apply')
    }
    for (const [sub, name] of [['u-1', 'Dora'], ['u-2', 'Twin'], ['u-3', 'Twin']]) await enter(t, nodes[2].clients, 'class-1', sub, devToken(JSON.stringify({ sub, name })))
    await rowOf(desk, 'Twin').nth(1).waitFor()
    await press(desk, 'Add…')
    assert.equal(await desk.locator('#moderate-known [value="u-1"]').textContent(), 'Dora (u-1)')
    await add('Twin')
    await desk.getByText('Several people are called “Twin”').waitFor()
    await add('Nobody')
    await desk.getByText('“Nobody” is an unknown subject').waitFor()
    await add('dora')
    await desk.locator('#measure-list li', { hasText: 'Dora (u-1) is banned' }).waitFor()
    assert.doesNotMatch(await desk.locator('#measure-list').textContent(), /Nobody|Twin/)
    await press(desk, 'Add…')
    await add('newcomer')
    await press(desk, 'Apply anyway')
    await desk.locator('#measure-list li', { hasText: 'newcomer is banned' }).waitFor()
  })
  assert.deepEqual([desk.errors, ann.errors, bob.errors], [[], [], []])
})

test("a view's state belongs to that view", { timeout: 180_000 }, async (t) => {
  const browser = await launch(t)
  const [ada, ben] = [await named(t, 'a', 'Ada'), await named(t, 'b', 'Ben')]
  const desk = await open(browser, `${admin}#room=a`)
  const isLive = () => desk.locator('#following', { hasText: 'live' }).waitFor()

  await t.test("room B has none of room A's changes, people, requests or dialogs", async () => {
    await isLive()
    ada.edit('of-a/Text', {})
    await desk.locator('#changes li', { hasText: 'of-a/Text' }).waitFor()
    const ended = desk.waitForEvent('requestfailed', (request) => request.url().includes('/rooms/a/changes'))
    await desk.evaluate(() => (location.hash = 'room=b'))
    await ended
    await isLive()
    ada.edit('of-a/Color', {})
    ben.edit('of-b/Text', {})
    await desk.locator('#changes li', { hasText: 'of-b/Text' }).waitFor()
    assert.doesNotMatch(await desk.locator('main').textContent(), /of-a|ada/i)
    await press(rowOf(desk, 'Ben'), 'Moderate…')
    await desk.goBack()
    await rowOf(desk, 'Ada').waitFor()
    assert.equal(await desk.getByRole('dialog').count(), 0)
  })

  await t.test('a double click saves one version', async () => {
    await desk.getByLabel('Name for the present state').fill('once')
    await desk.getByRole('button', { name: 'Save version' }).dblclick()
    await desk.locator('#version-list li').first().waitFor()
    await polled(desk)
    assert.equal((await call('GET', 'rooms/a/versions')).versions.length, 1)
  })

  await t.test("the overview does not count an operator's page as a person", async () => {
    await isLive()
    const overview = await open(browser, admin)
    await overview.locator('#numbers div', { hasText: 'Open tabs' }).getByText('2', { exact: true }).waitFor()
    assert.equal((await call('GET', 'nodes')).items.find(({ name }) => name === nodes[0].name).sockets, 0)
    await overview.context().close()
  })

  await t.test('a deleted room has no people, and a restored one has changes again', async () => {
    await restOn(desk, rowOf(desk, 'Ada'))
    await call('DELETE', 'rooms/a')
    await desk.getByText('There is no such room now. If').waitFor()
    await rowOf(desk, 'Ada').waitFor({ state: 'detached' })
    await desk.locator('#losses li', { hasText: 'deleted the room' }).waitFor()
    await call('POST', 'rooms/a/restore', { version: 'once' })
    await isLive()
    await call('PATCH', 'rooms/a/document', { documentPatches: [{ 'later/Text': { _exists: true } }] })
    await desk.locator('#changes li', { hasText: 'later/Text' }).waitFor()
  })
  assert.deepEqual(desk.errors, [])
})

test('keys and finding things', { timeout: 180_000 }, async (t) => {
  const browser = await launch(t)

  await t.test('a key with curly quotes or an invisible character is asked for again', async () => {
    const page = await open(browser, api)
    for (const [key, code] of [['“key-of-all”', 'U+201C'], ['key-of\u200b-all', 'U+200B']]) {
      await type(page, key)
      await page.getByText(code).waitFor()
    }
    await page.evaluate(() => sessionStorage.setItem('weft.key', 'key\u2060'))
    await page.reload()
    await page.getByText('U+2060').waitFor()
    await type(page, ' key-of-all ')
    await page.locator('#caller', { hasText: 'Rooms: all' }).waitFor()
    await page.context().close()
  })

  await t.test('a narrow key sees what it is, what it lacks, and any of its rooms', async () => {
    await named(t, 'class-2', 'Dan')
    const page = await open(browser, api)
    await type(page, 'key-of-tutor')
    await page.getByText('Key: key-of-tutor · Scopes: sessions · Rooms: class-*').waitFor()
    const lacking = async () => (await page.locator('.needs:visible').allTextContents()).map((text) => /scope (.*)\./.exec(text)[1])
    assert.deepEqual(await lacking(), ['nodes', 'rooms:read', 'admin', 'admin'])
    await page.screenshot({ path: join(screenshots, 'admin-narrow-key.png'), fullPage: true })
    await page.getByRole('searchbox').fill(' class-2 ')
    await page.keyboard.press('Enter')
    await rowOf(page, 'Dan').waitFor()
    assert.deepEqual(await lacking(), ['rooms:read', 'rooms:read', 'rooms:read'])
    await page.goto(`${api}#room=b`)
    await page.locator('#people .stale', { hasText: 'API key' }).waitFor()
    assert.deepEqual(page.errors, [])
    await page.context().close()
  })

  await t.test('a jump of the timestamp counts as one change', async () => {
    await call('PUT', 'rooms/jumps', { timestamp: 1, state: { 'a/note': { _exists: true } } })
    const page = await open(browser, admin)
    await page.getByRole('searchbox').fill('jumps')
    await until('the search', async () => (await page.locator('#room-list tr').allTextContents()).join().match(/^jumps[^,]*$/))
    const { timestamp } = await call('PATCH', 'rooms/jumps/document', { documentPatches: [{ 'a/note': { x: 1 } }] })
    assert.ok(timestamp > 1e12, 'the timestamp has jumped')
    assert.match(await page.locator('#room-list .busy').textContent(), /^\d(\.\d)?\/s$/)
    await page.context().close()
  })

  await t.test('the search ignores spaces, says how it matches, and opens the quieter rooms', async () => {
    for (let n = 0; n < 251; n++) await call('PUT', `rooms/acme%2F${n}`)
    const page = await open(browser, admin)
    await page.getByText('matches the start of an id, with its letter case').waitFor()
    await page.getByRole('searchbox').fill('ACME/')
    await page.getByText('No room’s id starts with that').waitFor()
    await page.getByRole('searchbox').fill(' acme/ ')
    await press(page, 'And 201 quieter ones')
    await page.getByRole('searchbox').press('Enter')
    await page.getByText('Several rooms start with that').waitFor()
    assert.equal(await page.locator('#room-list tr').count(), 251)
    await page.locator('#usage', { hasText: /acme\/… has 251 rooms · 0 open tabs · .* of documents · 0 B of files · .* of history/ }).waitFor()
    await page.getByRole('searchbox').fill('acme/24')
    await until('the rooms with that prefix', async () => (await page.locator('#room-list tr').count()) === 11)
    assert.equal(await page.locator('#usage').textContent(), '', 'acme/24 may be the start of a longer name')
    await page.locator('#rooms').screenshot({ path: join(screenshots, 'admin-search.png') })
    await page.getByRole('searchbox').fill('acme/typo')
    await page.getByRole('link', { name: 'Open the room' }).click()
    await page.getByText('No room with this id has a history').waitFor()
    assert.deepEqual(page.errors, [])
    await page.context().close()
  })

  await t.test('Enter opens the room with the typed id, or the only one that starts with it', async () => {
    const page = await open(browser, admin)
    for (const [typed, id] of [['jum', 'jumps'], ['acme/24', 'acme/24']]) {
      await page.getByRole('searchbox').fill(typed)
      await page.keyboard.press('Enter')
      await heading(page, id).waitFor()
      await page.goBack()
    }
    await page.context().close()
  })

  await t.test("the playground opens the room in its address, and a phone's Share button has a label", async () => {
    const id = 'my room/ü?'
    const page = await visit(browser, id, 'Eve', { width: 390, isMobile: true })
    await stroke(page)
    await isSynced(page)
    assert.equal((await call('GET', `rooms/${encodeURIComponent(id)}`)).keys, 1)
    await page.locator('#replay').waitFor()
    assert.ok(await page.getByText('Share', { exact: true }).isVisible())
    assert.equal(new URL(await page.getByRole('link', { name: 'Share', exact: true }).getAttribute('href')).searchParams.get('room'), id)
    await page.goto(`http://${nodes[0].clients}/?room=${'x'.repeat(513)}`)
    await page.getByText('more than 512 bytes').waitFor()
  })
  await heading(await open(browser, admin), 'All is well').waitFor()
})
