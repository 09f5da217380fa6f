// Students share a computer, and the example looks after their unsaved work. `go test -run TestEditor` in the parent folder runs it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { eventually } from './eventually'
import { keysOf, startExample } from './example'
import { Person, type Point } from './person'
import type { Components } from './probe'
import { allStored, countStored } from './stored'

const room = 'class'

await test('unsaved work on a shared computer', async (t) => {
  const rules = readFileSync('../../docs/examples/editor/rules.yaml', 'utf8')
  const { weft, browser, site, agree } = await startExample(t, rules, { ignoreDefaultArgs: ['--disable-back-forward-cache'] })
  const patch = (components: Components) => weft.client.patchDocument({ room, body: { documentPatches: [components] } })
  await weft.client.createRoom({ room })
  await patch({
    'task/block': { _exists: true, _version: null, tag: 'sticky-note', position: [700, 100], size: [200, 200], rank: 'a1' },
    'task/color': { _exists: true, red: 250, green: 220, blue: 90 },
    'task/text': { _exists: true, content: '<p>Task</p>' },
    'task/verticalAlign': { _exists: true },
  })
  const sam = await Person.open(browser, 'sam', site, 'student', room, 'module')
  const { page } = sam
  const words = (page: Page) => page.getByLabel('Your words').evaluateAll((fields: HTMLTextAreaElement[]) => fields.map(({ value }) => value))
  const goOffline = () => page.evaluate(() => window.board!.room.disconnect())
  async function edit(point: Point) {
    await sam.deselect()
    for (let clicks = 0; clicks < 2; clicks++) await sam.drag(point)
    return page.locator('[contenteditable=true]:focus')
  }

  await sam.pick('note')
  await sam.drag([500, 300])
  await sam.type('Monday')
  await sam.deselect()
  const drawn = await agree(room, [sam], (document) => assert.match(JSON.stringify(document), /Monday/))
  const ownText = keysOf(drawn, 'sticky-note').find((key) => key !== 'task/block')!.replace('block', 'text')

  await t.test("opening the teacher's note without typing loses no words", async () => {
    await (await edit([800, 250])).waitFor()
    await sam.deselect()
    await sam.sendAll()
    assert.deepEqual(await words(page), [])
  })

  await t.test('words that a role refuses are shown, and outlast a reload until they are dismissed', async () => {
    await goOffline()
    await (await edit([800, 250])).fill('My long answer')
    await sam.frames()
    await page.evaluate(() => window.board!.room.reconnect())
    await page.getByText('Your role may not change that text').waitFor()
    await page.keyboard.type('Why?', { delay: 50 })
    await eventually(async () => assert.match((await words(page))[0], /^My long answer\n.*Why\?.*$/))
    await sam.sendAll()
    // An answered edit stays stored until the next copy of the board is. Before that, a logout would send it again.
    await eventually(async () => assert.equal(await page.evaluate(countStored, 'edits' as const), 0))
    await page.screenshot({ path: '../screenshots/class-role.png' })
    await sam.reload()
    const [text, ...others] = await words(page)
    assert.match(text, /My long answer/)
    assert.deepEqual(others, [])
    const board = page.url()
    await page.getByRole('link', { name: 'Boards' }).click()
    const asked = page.waitForEvent('dialog').then((dialog) => dialog.dismiss())
    await page.getByRole('button', { name: 'Log out' }).click()
    await asked
    await page.getByRole('button', { name: 'Dismiss' }).click()
    await page.goto(board)
    await sam.reload()
    assert.deepEqual(await words(page), [])
  })

  await t.test('a page whose server does not answer says where the work is', async () => {
    const tab = await page.context().newPage()
    let isStalled = false
    await tab.routeWebSocket(/./, (socket) => {
      const server = socket.connectToServer()
      socket.onMessage((message) => (isStalled && !message.includes('"ping"')) || server.send(message))
    })
    await tab.goto(page.url())
    await tab.getByText('Saved').waitFor()
    await tab.locator('[class*=wov-loading]').first().waitFor({ state: 'detached' })
    isStalled = true
    await tab.locator('.wov-toolbar input[type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: await page.screenshot() })
    await tab.getByText('The server cannot save: kept on this device').waitFor()
    await tab.setViewportSize({ width: 360, height: 600 })
    await tab.screenshot({ path: '../screenshots/class-stalled.png' })
    const header = await tab.locator('#app > header').evaluate((header) => [header.scrollHeight, header.clientHeight])
    assert.equal(header[0], header[1], 'the status does not fit a phone')
    isStalled = false
    await tab.evaluate(() => (window.board!.room.disconnect(), window.board!.room.reconnect()))
    await tab.getByText('Saved').waitFor()
    await tab.close()
  })

  await t.test('words that lose a conflict at a logout are shown if the user stays', async () => {
    await sam.deselect()
    await goOffline()
    await (await edit([420, 220])).fill('Friday')
    await sam.deselect()
    await page.getByText('Offline: kept on this device').waitFor()
    await patch({ [ownText]: { content: '<p>Tuesday</p>' } })
    await page.getByRole('link', { name: 'Boards' }).click()
    const asked = page.waitForEvent('dialog').then((dialog) => dialog.dismiss())
    await page.getByRole('button', { name: 'Log out' }).click()
    await asked
    await eventually(async () => assert.deepEqual(await words(page), ['Friday']))
    await page.screenshot({ path: '../screenshots/class-stay.png' })
    await page.getByRole('link', { name: 'class' }).click()
    await sam.loaded()
    assert.deepEqual(await words(page), ['Friday'])
  })

  await t.test("a deleted board's unsent words are shown, and an erased board leaves the browser", async (t) => {
    const asTeacher = async (method: string, path: string, body?: object) => {
      const response = await fetch(`${site}/api/${path}`, { method, headers: { origin: site, cookie: 'name=tess; role=teacher' }, body: JSON.stringify(body) })
      assert.ok(response.ok, path)
      return response
    }
    const create = async (title: string) => ((await (await asTeacher('POST', 'boards', { title })).json()) as { room: string }).room
    const erase = (room: string) => asTeacher('POST', `rooms/${room}/erase`)
    const [essay, album] = [await create('My Essay'), await create('Album')]
    const ida = await Person.open(browser, 'ida', site, 'student', album, 'module')
    const { page } = ida
    t.after(() => page.context().close())
    const stored = () => page.evaluate(allStored)
    async function write(text: string, at: Point) {
      await ida.pick('note')
      await ida.drag(at)
      await ida.type(text)
      await ida.frames()
    }
    await write('Holiday', [200, 300])
    await ida.deselect()
    await page.locator('.wov-toolbar input[type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: await page.screenshot() })
    await agree(album, [], (document) => assert.ok(Object.values(document).some(({ uploadState }) => uploadState === 'complete')))
    await eventually(async () => assert.match(await stored(), /\/cache\/.*Holiday/s))

    await page.goto(`${site}/?room=${essay}`)
    await ida.loaded()
    await write('Sent', [200, 300])
    await ida.deselect()
    await ida.sendAll()
    await page.evaluate(() => window.board!.room.disconnect())
    await write('Dear diary', [500, 300])
    for (const room of [essay, album]) await asTeacher('POST', `rooms/${room}/delete`)
    await page.evaluate(() => window.board!.room.reconnect())
    await page.getByText('This board was deleted before it had your words').waitFor()
    assert.deepEqual(await words(page), ['Dear diary'])
    await page.screenshot({ path: '../screenshots/class-deleted.png' })

    await erase(album)
    await page.getByRole('link', { name: 'All boards' }).click()
    await page.getByRole('heading', { name: 'My Essay' }).waitFor()
    await eventually(async () => assert.doesNotMatch(await stored(), /album|Holiday/i))
    const asked = page.waitForEvent('dialog').then(async (dialog) => (await dialog.dismiss(), dialog.message()))
    await page.getByRole('button', { name: 'Log out' }).click()
    assert.match(await asked, /to “My Essay” could not/)

    await page.goto('about:blank')
    await erase(essay)
    await page.goto(`${site}/?room=${essay}`)
    await page.getByText('This board was deleted for good').waitFor()
    await eventually(async () => assert.doesNotMatch(await stored(), /[Ee]ssay|>Sent<|diary/))
    assert.deepEqual(await words(page), ['Dear diary'])
  })

  await t.test('after a logout, the other tabs and Back lead to the login, and the next user sees nothing', async () => {
    const other = await sam.newTab()
    await other.page.evaluate(() => window.board!.room.disconnect())
    await other.pick('note')
    await other.drag([500, 520])
    await other.type('Secret')
    await page.getByRole('link', { name: 'Boards' }).click()
    await page.getByRole('button', { name: 'Log out' }).waitFor()
    const away = await page.context().newPage()
    await away.goto(site)
    await away.getByRole('button', { name: 'Log out' }).waitFor()
    await away.goto(`${site}/main.css`)

    page.on('dialog', (dialog) => void dialog.accept())
    await page.getByRole('button', { name: 'Log out' }).click()
    for (const tab of [page, other.page]) await tab.getByRole('button', { name: 'Enter as a student' }).waitFor()
    for (const tab of [away, page]) {
      const before = tab.url()
      await tab.evaluate(() => history.back())
      await eventually(() => assert.ok(tab.url() !== before && tab.url().includes('/login.html'), tab.url()))
    }

    await page.getByLabel('Name').fill('sue')
    await page.getByRole('button', { name: 'Enter as a student' }).click()
    await page.getByText('Tuesday').waitFor()
    assert.deepEqual(await words(page), [])
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify(localStorage)), /Friday|sam/)
  })
})
