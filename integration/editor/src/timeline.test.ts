// The admin page's timeline and the playground's slider. Run `go test -run TestTimeline` in the parent folder,
// which starts two nodes. Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { chromium, type Page } from 'playwright-core'
import { eventually } from './eventually'

declare const weft: { strokes(): number; blocks(): number; synced(): boolean }

const { binary, admin, playgrounds } = JSON.parse(process.env.WEFT_SETUP ?? '') as { binary: string; admin: string; playgrounds: [string, string] }

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM,
  args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'],
})
const errors: string[] = []

async function open(url: string, prepare?: (page: Page) => Promise<unknown>, timezoneId?: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1000, height: 700 }, timezoneId })
  page.setDefaultTimeout(60_000)
  page.on('pageerror', (error) => errors.push(error.message))
  page.on('console', (message) => /Content Security Policy|Trusted/.test(message.text()) && errors.push(message.text()))
  await prepare?.(page)
  await page.goto(url)
  return page
}

async function api<T>(method: string, path: string, body?: object, headers?: Record<string, string>): Promise<T> {
  const response = await fetch(`${admin}/v1/rooms/${path}`, { method, headers, body: JSON.stringify(body) })
  const text = await response.text()
  assert.ok(response.ok, `${method} ${path}: ${text}`)
  return (text && JSON.parse(text)) as T
}

const stored = (room: string) => api<{ keys: number; timestamp: number }>('GET', room)

async function drag(page: Page, tool: string, from: [number, number], to: [number, number]) {
  await page.getByTestId(`tool-${tool}`).click()
  await page.mouse.move(...from)
  await page.mouse.down()
  await page.mouse.move(...to, { steps: 8 })
  await page.mouse.up()
}

/** The heights at which the tests draw lines. */
const heights = [200, 260, 320, 500]

/** Waits until exactly these lines are painted, up to their ends. */
async function shows(page: Page, ...lines: number[]) {
  const painted = (heights: number[]) => heights.filter((y) => document.querySelector('canvas')!.getContext('2d')!.getImageData(598, y, 1, 1).data[3] > 0)
  await eventually(async () => assert.deepEqual(await page.evaluate(painted, heights), lines))
}

/** Takes screenshots for review: as the page is, and on a phone at night. */
async function pictures(page: Page, name: string) {
  await page.screenshot({ path: `../screenshots/${name}.png`, fullPage: true })
  await page.setViewportSize({ width: 390, height: 700 })
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.screenshot({ path: `../screenshots/${name}-390-dark.png`, fullPage: true })
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, `the width of ${name}`)
  await page.setViewportSize({ width: 1000, height: 700 })
  await page.emulateMedia({ colorScheme: 'light' })
}

await test('history in the pages', async (t) => {
  t.after(() => browser.close())

  await t.test("a revert of A brings everything back, and B's drawing stays", async () => {
    const b = await open(`${playgrounds[1]}/?room=board`)
    await b.locator('#replay').waitFor()
    for (const y of [200, 260, 320]) await drag(b, 'pen', [300, y], [600, y])
    await eventually(async () => assert.equal((await stored('board')).keys, 3))
    const a = await open(`${playgrounds[0]}/?room=board`)
    await shows(a, 200, 260, 320)
    await a.getByTestId('people').click()
    await a.getByTestId('my-name').fill('Zoë')
    await a.keyboard.press('Enter')
    await drag(a, 'eraser', [320, 170], [320, 350])
    await shows(b)
    await drag(b, 'pen', [300, 500], [600, 500])
    await shows(a, 500)

    const desk = await open(`${admin}/#room=board`)
    const loss = desk.locator('#losses li', { hasText: /Zoë \(.+\) deleted 3 shapes/ })
    await loss.waitFor()
    await desk.locator('#items li', { hasText: await b.getByTestId('my-name').inputValue() }).first().waitFor()
    await pictures(desk, 'timeline')
    await loss.getByRole('button', { name: 'Bring it back…' }).press('Enter')
    await desk.getByLabel(/Revert what Zoë \(.+\) did then/).first().check()
    await desk.getByText('Dry run: 3 shapes created').waitFor()
    await pictures(desk, 'timeline-dry-run')
    assert.equal((await stored('board')).keys, 1, 'after the dry run')
    await desk.getByRole('button', { name: 'Revert', exact: true }).press('Enter')
    await desk.getByText('Reverted: 3 shapes created').waitFor()
    await loss.waitFor({ state: 'detached' })
    for (const page of [a, b]) await shows(page, ...heights)

    // One step back is the moment before the revert. Nothing that A does there reaches the room.
    await a.getByRole('slider').press('ArrowLeft')
    await shows(a, 500)
    await a.mouse.click(320, 500) // with the eraser
    await drag(b, 'pen', [300, 560], [600, 560])
    await a.waitForFunction(() => weft.strokes() === 5)
    await shows(a, 500)
    await pictures(a, 'replay')
    await a.getByRole('button', { name: 'Back to now' }).click()
    await shows(a, ...heights)
    assert.equal((await stored('board')).keys, 5)

    const played: number[] = []
    a.on('request', (request) => played.push(...new URL(request.url()).searchParams.getAll('at').map(Number)))
    await a.getByRole('button', { name: 'Play' }).click()
    await a.locator('#replay-now').waitFor({ state: 'hidden' })
    assert.ok(played.length >= 5 && played.every((at, n) => n === 0 || at > played[n - 1]), `played ${played.join()}`)
    await shows(a, ...heights)
    for (const page of [a, b, desk]) await page.close()
  })

  await t.test("the manual's tour happens in both windows", async () => {
    const section = readFileSync('../../docs/history.md', 'utf8').split('## Try it')[1].split('\n## ')[0]
    const [note, history] = section.split('```').filter((_, at) => at % 2 === 1)
    const [save, remove, restore] = history.trim().split('\n')
    const type = (command: string) => promisify(execFile)('sh', ['-c', command.replace('bin/weft', '"$BINARY"').replace('http://127.0.0.1:9090', admin)], {
      env: { PATH: process.env.PATH, BINARY: binary, WEFT_API_URL: admin },
    })
    const windows = [await open(`${playgrounds[0]}/?room=atelier`), await open(`${playgrounds[0]}/?room=atelier`)]
    const bothShow = async (notes: number, ...lines: number[]) => {
      for (const page of windows) {
        await page.waitForFunction((notes) => weft.blocks() === notes, notes)
        await shows(page, ...lines)
      }
    }
    for (const [at, page] of windows.entries()) {
      await page.locator('#replay').waitFor()
      await drag(page, 'pen', [300, heights[at]], [600, heights[at]])
    }
    await type(note) // it covers the height 320
    await bothShow(1, 200, 260, 320)
    for (const page of windows) await page.waitForFunction(() => weft.synced())
    await type(save)
    await type(remove)
    await bothShow(0)
    await windows[1].reload()
    for (const page of windows) await page.getByText('This room was deleted').waitFor()
    await bothShow(0)
    await windows[0].screenshot({ path: '../screenshots/readme-deleted.png' })
    await type(restore)
    await bothShow(1, 200, 260, 320)
    await windows[1].screenshot({ path: '../screenshots/readme-restored.png' })
    await drag(windows[0], 'pen', [300, 500], [600, 500])
    await bothShow(1, 200, 260, 320, 500)
    for (const page of windows) await page.close()
  })

  await t.test('only a real loss raises the alarm, and bringing it back deletes nothing', async () => {
    const write = async (from: number, to: number, exists: boolean) => {
      for (let n = from; n < to; n++) {
        const shape = Object.fromEntries(['Block', 'Shape', 'Text', 'Color'].map((part) => [`s${n}/${part}`, { _exists: exists }]))
        await api('PATCH', 'shapes/document', { documentPatches: [shape] }, { 'Weft-On-Behalf-Of': 'ada' })
      }
    }
    await api('PUT', 'shapes')
    await write(0, 5, true)
    await write(0, 3, false)
    const desk = await open(`${admin}/#room=shapes`)
    const refresh = async (newest: string) => {
      await desk.getByRole('button', { name: 'Refresh' }).click()
      await desk.locator('#items li:first-child', { hasText: newest }).waitFor()
      return desk.locator('#losses li').count()
    }
    assert.equal(await refresh('ada via this machine: 3 shapes deleted (12 components)'), 0)
    await write(5, 20, true)
    await write(5, 17, false)
    assert.equal(await refresh('12 shapes deleted'), 1)
    await desk.getByRole('button', { name: 'Bring it back…' }).click()
    await desk.getByText('It uses the room as it was at').waitFor()
    await pictures(desk, 'timeline-shapes')
    await desk.locator('#undo-go').click()
    await desk.getByText('Restored: 12 shapes created').waitFor()
    assert.equal((await stored('shapes')).keys, 17 * 4)
    await write(5, 16, false)
    await write(5, 16, true) // as a person's own undo does
    assert.equal(await refresh('11 shapes created'), 0)
    await desk.close()
  })

  const put = (room: string, key: string, exists: boolean, author = 'ada') =>
    api('PATCH', `${room}/document`, { documentPatches: [{ [`${key}/Text`]: { _exists: exists } }] }, { 'Weft-On-Behalf-Of': author })
  const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click()

  await t.test('a loss raises the alarm although its author draws meanwhile, and erasing new lines does not', async () => {
    await api('PUT', 'dots')
    for (let n = 0; n < 30; n++) await put('dots', `note-${n}`, true)
    for (let n = 0; n < 18; n++) {
      await put('dots', `note-${n}`, false)
      if (n % 3 < 2) await put('dots', `dot-${n}`, true)
    }
    for (let n = 0; n < 24; n++) await put('dots', `line-${n >> 1}`, n % 2 === 0, 'bob')
    const desk = await open(`${admin}/#room=dots`)
    await desk.locator('#losses li', { hasText: 'deleted 18 shapes' }).waitFor()
    assert.equal(await desk.locator('#losses li').count(), 1)
    await press(desk, 'Bring it back…')
    await desk.getByText('Dry run: 18 shapes created').waitFor()
    await desk.close()
  })

  await t.test("a span that is older than the history begins at the room's beginning", async () => {
    await api('PUT', 'imported', { timestamp: 77, state: { 'a/Text': { _exists: true }, 'b/Text': { _exists: true } } })
    await put('imported', 'a', false)
    await api('PUT', 'erased')
    await put('erased', 'a', true)
    await api('DELETE', 'erased?erase=true')
    await api('PUT', 'erased')
    await put('erased', 'b', true)
    const desk = await open(admin)
    for (const [room, dryRun, changes] of [
      ['dots', '24 shapes deleted', ['24 components created, in 24 shapes', '30 components created and deleted again, in 30 shapes']],
      ['erased', 'nothing would change', ['1 component created or replaced, in 1 shape']],
      ['imported', '1 shape created', ['1 component deleted, in 1 shape']],
    ] as const) {
      await desk.goto(`${admin}/#room=${room}`)
      await desk.getByRole('heading', { name: room }).waitFor()
      await press(desk, 'Last hour')
      await press(desk, 'Undo this span…')
      await desk.getByText(`Dry run: ${dryRun}`).waitFor()
      await press(desk, 'Cancel')
      await press(desk, 'What changed')
      await eventually(async () => assert.deepEqual(await desk.locator('#difference h3').allTextContents(), changes))
      await press(desk, 'Close')
    }
    await press(desk, 'Changes') // of the import
    await desk.getByText('2 components created').waitFor()
    await desk.close()
  })

  await t.test('an author can be undone without a span, and the list goes on following them', async () => {
    const desk = await open(`${admin}/#room=dots`, (page) => page.clock.install())
    await desk.locator('#span-author').focus()
    await desk.locator('#span-author').selectOption({ label: 'bob' })
    await put('dots', 'late', true, 'bob')
    await desk.clock.setSystemTime(Date.now() + 60_000) // the page loads the history at most every ten seconds
    await desk.locator('#items li', { hasText: '13 shapes created' }).waitFor()
    await press(desk, 'Undo this span…')
    await desk.getByText('Dry run: 1 shape deleted').waitFor()
    await desk.close()
  })

  await t.test('a version is listed under the time at which it was saved', async () => {
    const versions = [{ id: 'v1', name: 'Idle', timestamp: 1, time: '2020-03-03T12:00:00Z', savedAt: '2021-04-04T12:00:00Z' }]
    const desk = await open(`${admin}/#room=dots`, (page) => page.route('**/versions', (route) => route.fulfill({ json: { versions } })))
    assert.match(await desk.locator('#version-list time').innerText(), /2021/)
    await desk.close()
  })

  await t.test('dragging selects the right one of an hour that occurs twice', async () => {
    const counts = { created: 1, changed: 0, deleted: 0 }
    const items = ['01:50', '00:10'].map((clock, at) => {
      const time = `2025-10-26T${clock}:00Z` // in Berlin, both are between two and three
      return { kind: 'edit', from: 2 - at, to: 2 - at, startedAt: time, endedAt: time, clientId: 'c', ...counts, entities: counts }
    })
    const json = { items, next: null, latest: { timestamp: 2 } }
    const desk = await open(`${admin}/#room=shapes`, (page) => page.route('**/history?*', (route) => route.fulfill({ json })), 'Europe/Berlin')
    await desk.locator('#items li', { hasText: '02:50:00 CET' }).waitFor()
    await desk.locator('#lanes').scrollIntoViewIfNeeded()
    const box = (await desk.locator('#lanes').boundingBox())!
    const asked = desk.waitForRequest(/history\?from=/)
    await desk.mouse.move(box.x + 0.8 * box.width, box.y + 5)
    await desk.mouse.down()
    await desk.mouse.move(box.x + box.width + 3, box.y + 5)
    await desk.mouse.up()
    const query = new URL((await asked).url()).searchParams
    assert.match(`${query.get('from')} ${query.get('to')}`, /^2025-10-26T01:(29|30):\S+ 2025-10-26T01:50:00.999Z$/)
    await desk.close()
  })

  const hostile = '<img src=x>\u202e'
  const escaped = '<img src=x>\\u202e'

  await t.test('a deleted room is found and brought back, and has versions', async () => {
    await api('PUT', 'gone')
    await api('PATCH', 'gone/document', { documentPatches: [{ [`${hostile}/Text`]: { _exists: true } }] })
    await api('DELETE', 'gone')
    const desk = await open(admin)
    await desk.getByRole('searchbox').fill('gone')
    await desk.getByRole('link', { name: 'Open the room “gone”' }).click()
    await desk.locator('#losses li', { hasText: 'deleted the room' }).getByRole('button').click()
    await desk.getByText('Dry run: 1 shape created').waitFor()
    await desk.getByRole('button', { name: 'Restore', exact: true }).click()
    await desk.getByText('Restored: 1 shape created').waitFor()
    assert.equal((await stored('gone')).keys, 1)

    await desk.locator('#items li', { has: desk.locator('.tag.undo') }).getByRole('button', { name: 'Changes' }).click()
    await desk.locator('#difference li', { hasText: `${escaped}/Text` }).waitFor()
    await desk.keyboard.press('Escape')
    await desk.getByLabel('Name for the present state').fill(hostile)
    await desk.keyboard.press('Enter')
    const version = desk.locator('#version-list li', { hasText: escaped })
    await version.waitFor()
    await pictures(desk, 'timeline-restored')
    desk.once('dialog', (dialog) => void dialog.accept())
    await version.getByRole('button', { name: 'Delete' }).click()
    await version.waitFor({ state: 'detached' })
    await desk.close()
  })

  await t.test('several authors of a span are reverted at once', async () => {
    await api('PUT', 'trio')
    for (const name of ['ada', 'bob', 'cleo']) await api('PATCH', 'trio/document', { documentPatches: [{ [`${name}/Text`]: { _exists: true } }] }, { 'Weft-On-Behalf-Of': name })
    const desk = await open(`${admin}/#room=trio`)
    await desk.getByRole('button', { name: 'Last hour' }).click()
    await desk.getByRole('button', { name: 'Undo this span…' }).click()
    await desk.getByRole('checkbox', { name: 'cleo' }).uncheck()
    await desk.getByText('Dry run: 2 shapes deleted').waitFor()
    await pictures(desk, 'timeline-several')
    await desk.getByRole('button', { name: 'Revert', exact: true }).click()
    await desk.getByText('Reverted: 2 shapes deleted').waitFor()
    await desk.close()
  })

  await t.test('a key that only reads is offered nothing that writes', async () => {
    const desk = await open(`${admin}/#room=gone`, (page) => page.route('**/v1/me', (route) => route.fulfill({ json: { id: 'reader', scopes: ['rooms:read'] } })))
    await desk.getByRole('button', { name: 'Last hour' }).click()
    await desk.getByRole('button', { name: 'What changed' }).click()
    await desk.getByText('1 component created').waitFor()
    await desk.keyboard.press('Escape')
    const offered = await desk.locator(':is(#history, #versions) button:visible').allTextContents()
    assert.deepEqual([...new Set(offered)], ['Refresh', 'Last hour', 'All', 'What changed', 'Changes'])
    await desk.close()
  })

  await t.test('a person stays read-only after a reload, is banned, and comes back', async () => {
    const pupil = await open(`${playgrounds[1]}/?room=lesson`)
    await drag(pupil, 'pen', [300, 200], [600, 200])
    await eventually(async () => assert.equal((await stored('lesson')).keys, 1))
    const sessions = async () => (await api<{ items: { permissions: string }[] }>('GET', 'lesson/sessions')).items.map(({ permissions }) => permissions)
    const desk = await open(`${admin}/#room=lesson`)
    await desk.getByRole('button', { name: 'Make read-only' }).click()
    await desk.locator('#measure-list').getByText('read-only').waitFor()
    await desk.getByRole('button', { name: 'Allow writing' }).click()
    await desk.locator('#unmoderated').waitFor()
    assert.deepEqual(await sessions(), ['readwrite'])
    await desk.getByRole('button', { name: 'Moderate…' }).click()
    await desk.getByLabel('Action').selectOption('grant')
    await desk.getByRole('button', { name: 'Apply' }).click()
    await desk.locator('#measure-list').getByText('read-only').waitFor()
    await pupil.reload()
    await pupil.waitForFunction(() => typeof weft === 'object' && weft.synced())
    await eventually(async () => assert.deepEqual(await sessions(), ['readonly']))
    await pictures(desk, 'moderation')

    const [{ subject }] = (await api<{ items: { subject: string }[] }>('GET', 'lesson/sessions')).items
    await desk.getByRole('button', { name: 'Add…' }).click()
    await desk.getByLabel('Subject').fill(`${subject} `)
    await desk.getByLabel('Action').selectOption('ban')
    await desk.getByRole('button', { name: 'Apply' }).click()
    await desk.mouse.move(0, 0) // the list holds still under the pointer
    await desk.locator('#nobody').waitFor()
    for (const name of ['Lift grant', 'Lift ban']) await desk.getByRole('button', { name }).click()
    await eventually(async () => assert.deepEqual(await sessions(), ['readwrite']))
    await Promise.all([desk.close(), pupil.close()])
  })

  await t.test('without an archive, the timeline names the setting', async () => {
    const desk = await open(`${admin}/#room=gone`, (page) => page.route('**/history?*', (route) => route.fulfill({ status: 501, json: {} })))
    await desk.getByText('--archive-url').waitFor()
  })

  assert.deepEqual(errors, [])
})
