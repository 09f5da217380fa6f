// A teacher manages the boards of the example. `go test -run TestEditor` in the parent folder runs it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Locator } from 'playwright-core'
import { eventually } from './eventually'
import { startExample } from './example'
import { Person } from './person'

const noBoard = 'This board does not exist, or has been deleted.'
const noNetwork = 'The server cannot be reached.'

await test("the example's boards", async (t) => {
  const { weft, browser, site, agree } = await startExample(t, readFileSync('../../docs/examples/editor/rules.yaml', 'utf8'))
  const room = 'class'
  await weft.client.createRoom({ room })
  const tess = await Person.open(browser, 'Theresa_Wolfeschlegelsteinhausenberg', site, 'teacher', room, 'module')
  const sam = await Person.open(browser, 'sam', site, 'student', room, 'module')
  const home = await tess.page.context().newPage()
  await home.goto(site)
  const button = (name: string, page = tess.page) => page.getByRole('button', { name })
  const send = (role: string, method: string, path: string, body?: object) =>
    fetch(`${site}/api/${path}`, { method, headers: { origin: site, cookie: `name=carol; role=${role}` }, body: JSON.stringify(body) })
  const titles = async (role: string) => ((await (await send(role, 'GET', 'boards')).json()) as { boards: { title: string }[] }).boards.map(({ title }) => title).sort()

  async function assertHidden(role: string, room: string, at: number) {
    for (const path of ['token', 'history', `history/${at}`, 'versions']) assert.equal((await send(role, 'GET', `rooms/${room}/${path}`)).status, 404, path)
  }

  /** Uses a button again and again while its request is under way, and returns the number of requests. */
  async function hammer(control: Locator, path: string): Promise<number> {
    let requests = 0
    let release = () => {}
    const held = new Promise<void>((resolve) => (release = resolve))
    await control.page().route(`**/api/${path}`, async (route) => {
      if (route.request().method() === 'POST') await (requests++, held)
      await route.continue()
    })
    await control.dblclick()
    await control.click()
    await control.press('Enter')
    const answered = control.page().waitForResponse((response) => response.request().method() === 'POST')
    release()
    await answered
    return requests
  }

  await t.test('a wrong link makes no board', async () => {
    const page = await sam.page.context().newPage()
    for (const query of ['clas', 'Class', 'clas&at=1']) {
      await page.goto(`${site}/?room=${query}`)
      await page.getByText(noBoard).waitFor()
    }
    await page.close()
    await assertHidden('teacher', 'clas', 1)
    assert.equal((await send('teacher', 'PUT', 'rooms/clas/title', { title: 'Oops' })).status, 404)
    for (const path of ['delete', 'undelete', 'erase', 'versions']) assert.equal((await send('teacher', 'POST', `rooms/clas/${path}`, { name: 'Oops' })).status, 404, path)
    await assert.rejects(weft.client.getRoom({ room: 'clas' }), { status: 404 })
    assert.deepEqual(await titles('teacher'), [room])
  })

  await t.test('impatient clicks make one board and one version', async () => {
    await home.getByLabel('Title of a new board').fill('Empty')
    assert.equal(await hammer(button('Create', home), 'boards'), 1)
    await home.waitForURL(/room=empty/)
    await home.goto(site)
    assert.deepEqual(await titles('teacher'), ['Empty', room])

    await tess.page.locator('.wov-toolbar input[type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: await home.screenshot() })
    await agree(room, [], (document) => assert.ok(Object.values(document).some(({ uploadState }) => uploadState === 'complete')))
    await button('History').dblclick()
    await tess.page.getByLabel('Name the present state').fill('First')
    assert.equal(await hammer(button('Save'), 'rooms/class/versions'), 1)
    await button('First').waitFor()
    assert.equal((await weft.client.listVersions({ room })).versions.length, 1)
  })

  const title = ({ page }: Person) => page.getByLabel('Title')
  const rename = (to: string) => title(tess).fill(to).then(() => title(tess).press('Enter'))
  const shows = (person: Person, wanted: string) => eventually(async () => assert.deepEqual([await title(person).inputValue(), await person.page.title()], [wanted, wanted]))

  await t.test('a new title reaches the other pages, also one that was offline', async () => {
    await rename(' Maths ')
    for (const person of [tess, sam]) await shows(person, 'Maths')
    await sam.page.evaluate(() => window.board!.room.disconnect())
    await rename('Art')
    await shows(tess, 'Art')
    await sam.page.evaluate(() => window.board!.room.reconnect())
    await shows(sam, 'Art')
  })

  await t.test('without a network, each action says so, and a title snaps back', async (t) => {
    await button('Delete Empty', home).waitFor()
    await tess.page.context().setOffline(true)
    t.after(() => tess.page.context().setOffline(false))
    const actions = [
      [tess.page, () => rename('Lost')],
      [tess.page, () => button('First').click()],
      [home, () => button('Delete Empty', home).click()],
      [home, () => button('Log out', home).click()],
    ] as const
    for (const [page, action] of actions) {
      await action()
      await page.getByText(noNetwork).click()
    }
    await shows(tess, 'Art')
  })

  await t.test("a page that cannot load offers another try, and shows no proxy's error page", async () => {
    await home.route('**/api/boards', (route) => route.fulfill({ status: 502, contentType: 'text/html', body: '<h1>Bad Gateway</h1>' }), { times: 1 })
    await home.reload()
    await home.getByText(noNetwork).waitFor()
    await button('Try again', home).click()
    await home.getByRole('link', { name: 'Art' }).waitFor()
  })

  await t.test('an empty board is deleted, and comes back', async () => {
    await button('Delete Empty', home).dblclick()
    await button('Delete for good: Empty', home).waitFor()
    assert.deepEqual(await titles('student'), ['Art'])
    await home.getByRole('link', { name: 'Empty' }).click()
    await button('Bring it back', home).click()
    await home.getByText('Saved').waitFor()
    await home.goto(site)
  })

  await t.test('a kicked student reads why', async () => {
    const { items } = await weft.client.listSessions({ room })
    await weft.client.endSession({ room, session: items.find(({ subject }) => subject === 'sam')!.id, reason: 'Eyes to the front' })
    await sam.page.getByText('Eyes to the front').click()
    await sam.loaded()
  })

  await t.test("undoing a restore keeps the teacher's later work", async () => {
    const asTess = { room, 'Weft-On-Behalf-Of': tess.name }
    const addNote = async () => {
      const key = `${crypto.randomUUID()}/block`
      await weft.client.patchDocument({ ...asTess, body: { documentPatches: [{ [key]: { _exists: true, tag: 'sticky-note' } }] } })
      return key
    }
    const undone = await addNote()
    await weft.client.restoreRoom({ ...asTess, body: { version: 'First' } })
    const later = await addNote()
    await button('restored an earlier state').click()
    await tess.page.setViewportSize({ width: 320, height: 600 })
    await button('Back to now').waitFor()
    await tess.page.frameLocator('iframe').locator('.wov-root').waitFor()
    await tess.page.screenshot({ path: '../screenshots/preview-phone.png' })
    const header = (await tess.page.locator('#app > header').boundingBox())!
    for (const part of await tess.page.locator('#app > header > *').all()) {
      const box = (await part.boundingBox())!
      assert.ok(box.y >= header.y && box.y + box.height <= header.y + header.height, 'the header holds its parts')
    }
    assert.ok((await title(tess).boundingBox())!.width > 100, 'the title can be read')
    await tess.page.setViewportSize({ width: 1000, height: 700 })
    await button('Undo this restore').click()
    await agree(room, [], (document) => assert.ok(undone in document && later in document))
  })

  await t.test('a version is listed under the time at which it was saved', async () => {
    const versions = [{ id: 'v1', name: 'Idle', timestamp: 1, time: '2020-03-03T12:00:00Z', savedAt: '2021-04-04T12:00:00Z' }]
    await tess.page.route('**/versions', (route) => route.fulfill({ json: { versions } }))
    assert.match(await button('Idle').innerText(), /2021/)
    await tess.page.unroute('**/versions')
  })

  await t.test('the open pages return when a deleted board is brought back', async () => {
    const { page: unaware } = await sam.newTab()
    await unaware.route('**/token', (route) => route.abort())
    await button('Delete Art', home).click()
    await unaware.getByText('This board is gone').waitFor()
    await sam.page.getByText(noBoard).waitFor()
    await button('Bring it back').waitFor()
    await home.getByRole('link', { name: 'Art' }).click()
    await button('Bring it back', home).click()
    await home.getByText('Saved', { exact: true }).waitFor()
    await unaware.unroute('**/token')
    for (const page of [tess.page, sam.page, unaware]) await page.getByText('Saved', { exact: true }).waitFor()
    await unaware.close()
    await home.goto(site)
  })

  const { timestamp } = await weft.client.getDocument({ room })
  const photos = async () => (await weft.client.listFiles({ room })).items
  const [photo] = await photos()
  const { token } = weft.mintToken({ room, subject: 'sam', canWrite: true })
  const download = () => fetch(`${weft.url.replace('ws', 'http')}?roomId=${room}&clientId=sam&file=${photo.id}`, { headers: { Authorization: `Bearer ${token}` } })

  await t.test('only a teacher sees a deleted board', async () => {
    assert.equal((await download()).status, 200)
    assert.equal((await send('teacher', 'POST', `rooms/${room}/erase`)).status, 409)
    await button('Delete Art', home).click()
    await sam.page.getByText(noBoard).waitFor()
    await button('Bring it back').waitFor()
    for (const role of ['student', 'viewer']) {
      await assertHidden(role, room, timestamp)
      assert.deepEqual(await titles(role), ['Empty'])
      assert.equal((await send(role, 'POST', `rooms/${room}/erase`)).status, 403)
    }
    assert.equal((await download()).status, 410)
    assert.equal((await send('teacher', 'GET', `rooms/${room}/history/${timestamp}`)).status, 200)
  })

  await t.test('a long name leaves the heading on one line of a phone', async () => {
    await home.setViewportSize({ width: 320, height: 600 })
    await button('Delete for good: Art', home).waitFor()
    await home.screenshot({ path: '../screenshots/boards-phone.png' })
    const heading = (await home.getByRole('heading', { name: 'Boards' }).boundingBox())!
    assert.ok(heading.width > heading.height && heading.height < 48, JSON.stringify(heading))
    assert.equal(await home.evaluate(() => document.documentElement.scrollWidth), 320)
  })

  await t.test('"Delete for good" asks, and removes the history and the photos', async () => {
    home.once('dialog', (dialog) => void dialog.dismiss())
    await button('Delete for good: Art', home).click()
    assert.deepEqual(await titles('teacher'), ['Art', 'Empty'])
    home.on('dialog', (dialog) => void dialog.accept())
    await button('Delete Empty', home).click()
    for (const name of ['Art', 'Empty']) await button(`Delete for good: ${name}`, home).click()
    await eventually(async () => assert.deepEqual(await titles('teacher'), []))
    await assertHidden('teacher', room, timestamp)
    await assert.rejects(weft.client.getDocument({ room, at: String(timestamp) }))
    await weft.client.createRoom({ room })
    assert.deepEqual(await photos(), [])
    await assertHidden('teacher', room, timestamp)
  })

  for (const person of [tess, sam]) assert.deepEqual(person.errors, [])
})
