// The admin page's timeline and the playground's slider. Run `go test -run TestTimeline` in the parent folder,
// which starts two nodes. Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chromium, type Page } from 'playwright-core'
import { eventually } from './eventually'

declare const weft: { strokes(): number }

const { admin, playgrounds } = JSON.parse(process.env.WEFT_SETUP ?? '') as { admin: string; playgrounds: [string, string] }

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM,
  args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'],
})
const errors: string[] = []

async function open(url: string, prepare?: (page: Page) => Promise<unknown>): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1000, height: 700 } })
  page.setDefaultTimeout(60_000)
  page.on('pageerror', (error) => errors.push(error.message))
  page.on('console', (message) => /Content Security Policy|Trusted/.test(message.text()) && errors.push(message.text()))
  await prepare?.(page)
  await page.goto(url)
  return page
}

async function api<T>(method: string, path: string, body?: object): Promise<T> {
  const response = await fetch(`${admin}/v1/rooms/${path}`, { method, body: JSON.stringify(body) })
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
    await drag(a, 'eraser', [320, 170], [320, 350])
    await shows(b)
    await drag(b, 'pen', [300, 500], [600, 500])
    await shows(a, 500)

    const desk = await open(`${admin}/#room=board`)
    const loss = desk.locator('#losses li', { hasText: 'deleted 3 components' })
    await loss.waitFor()
    await pictures(desk, 'timeline')
    await loss.getByRole('button', { name: 'Bring it back…' }).press('Enter')
    await desk.getByText('Dry run: 3 created.').waitFor()
    await pictures(desk, 'timeline-dry-run')
    assert.equal((await stored('board')).keys, 1, 'after the dry run')
    await desk.getByRole('button', { name: 'Revert', exact: true }).press('Enter')
    await desk.getByText('Reverted: 3 created.').waitFor()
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

  const hostile = '<img src=x>\u202e'
  const escaped = '<img src=x>\\u202e'

  await t.test('a deleted room is found and brought back, and has versions', async () => {
    await api('PUT', 'gone')
    await api('PATCH', 'gone/document', { documentPatches: [{ [`${hostile}/Text`]: { _exists: true } }] })
    await api('DELETE', 'gone')
    const desk = await open(admin)
    await desk.getByRole('searchbox').fill('gone')
    await desk.getByRole('link', { name: 'deleted room named gone' }).click()
    await desk.locator('#losses li', { hasText: 'deleted the room' }).getByRole('button').click()
    await desk.getByText('Dry run: 1 created.').waitFor()
    await desk.getByRole('button', { name: 'Restore', exact: true }).click()
    await desk.getByText('Restored: 1 created.').waitFor()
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

  await t.test('a key that only reads is offered nothing that writes', async () => {
    const desk = await open(`${admin}/#room=gone`, (page) => page.route('**/v1/me', (route) => route.fulfill({ json: { scopes: ['rooms:read'] } })))
    await desk.getByRole('button', { name: 'Last hour' }).click()
    await desk.getByRole('button', { name: 'What changed' }).click()
    await desk.getByText('1 component created or replaced').waitFor()
    await desk.keyboard.press('Escape')
    const offered = await desk.locator(':is(#history, #versions) button:visible').allTextContents()
    assert.deepEqual([...new Set(offered)], ['Refresh', 'Last hour', 'All', 'What changed', 'Changes'])
    await desk.close()
  })

  await t.test('without an archive, the timeline names the setting', async () => {
    const desk = await open(`${admin}/#room=gone`, (page) => page.route('**/history?*', (route) => route.fulfill({ status: 501, json: {} })))
    await desk.getByText('--archive-url').waitFor()
  })

  assert.deepEqual(errors, [])
})
