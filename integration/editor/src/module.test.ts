// The browser module where it needs a browser: in the real editor, and with IndexedDB and several tabs. `go test -run TestEditor` in the parent folder runs it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { eventually } from './eventually'
import { keysOf, startExample } from './example'
import { Person, type Point } from './person'
import type { Components } from './probe'

const room = 'class'

await test('the browser module in the editor', async (t) => {
  const { weft, browser, site, agree } = await startExample(t, readFileSync('../../docs/examples/editor/rules.yaml', 'utf8'))
  await weft.client.createRoom({ room })
  const [tess, sam] = await Promise.all([Person.open(browser, 'tess', site, 'teacher', room, 'module'), Person.open(browser, 'sam', site, 'student', room, 'module')])
  const both = [tess, sam]
  const patch = (components: Components) => weft.client.patchDocument({ room, body: { documentPatches: [components] } })
  const has = (tag: string, count: number, people = both) => agree(room, people, (document) => assert.equal(keysOf(document, tag).length, count))
  const goOffline = ({ page }: Person) => page.evaluate(() => window.board!.room.disconnect())
  const picture = ({ page }: Person, name: string) => page.screenshot({ path: `../screenshots/module-${name}.png` })
  const block = (tag: string, position: Point) => ({ _exists: true, _version: null, tag, position, size: [200, 200], rank: 'a1' })
  const note = { 'note/block': block('sticky-note', [100, 100]), 'note/color': { _exists: true, red: 250, green: 220, blue: 90 }, 'note/text': { _exists: true }, 'note/verticalAlign': { _exists: true } }
  async function draw(person: Person, tool: 'shape' | 'pen' | 'frame', x: number, y: number) {
    await person.pick(tool)
    await person.drag([x, y], [x + 50, y + 50], [x + 120, y + 120])
  }

  await t.test("a pupil's undo deletes the shape that the teacher has selected", async () => {
    await draw(sam, 'shape', 400, 200)
    await sam.deselect()
    await has('shape', 1)
    await eventually(async () => {
      await tess.drag([460, 260])
      assert.equal(await tess.page.locator('[data-selected]').count(), 1)
    })
    await sam.press('Control', 'z')
    await has('shape', 0)
  })

  const { mouse } = tess.page
  const uses = {
    drags: [() => mouse.move(200, 250), () => mouse.down(), () => mouse.move(220, 270), () => mouse.move(240, 290)],
    presses: [() => mouse.move(200, 250), () => mouse.down()],
    resizes: [() => tess.drag([200, 250]), () => mouse.move(300, 352), () => mouse.down(), () => mouse.move(320, 370), () => mouse.move(340, 390)],
    // Unsent words would come back in a box, which covers the note in the later tests.
    'writes on': [() => tess.drag([200, 250]), () => tess.drag([200, 250]), () => tess.type('Hi'), () => tess.sendAll()],
  }
  for (const [use, steps] of Object.entries(uses)) {
    await t.test(`a backend deletes a note while the teacher ${use} it`, async () => {
      await patch(note)
      await has('sticky-note', 1)
      for (const step of steps) await step().then(() => tess.frames())
      await patch(Object.fromEntries(Object.keys(note).map((key) => [key, { _exists: false }])))
      await has('sticky-note', 0)
      for (const step of [() => mouse.move(360, 400), () => mouse.move(380, 420), () => mouse.up()]) await step().then(() => tess.frames())
      await has('sticky-note', 0)
    })
  }

  await t.test('a refused edit snaps back, and the page says why', async () => {
    await patch(note)
    await has('sticky-note', 1)
    await sam.drag([200, 250], [220, 270], [260, 300])
    await sam.page.getByText('Your role may not change that.').waitFor()
    await agree(room, both, (document) => assert.deepEqual(document['note/block'].position, [100, 100]))
    await picture(sam, 'refused')
  })

  await t.test('words that lose a conflict are shown for copying', async () => {
    await patch({ 'note/text': { content: '<p>Monday</p>' } })
    await has('sticky-note', 1)
    await goOffline(tess)
    for (let clicks = 0; clicks < 2; clicks++) await tess.drag([200, 250])
    await tess.page.locator('[contenteditable=true]:focus').fill('Friday <b>')
    await patch({ 'note/text': { content: '<p>Tuesday</p>' } })
    await tess.page.evaluate(() => window.board!.room.reconnect())
    assert.equal(await tess.page.getByLabel('Your words').inputValue(), 'Friday <b>')
    await picture(tess, 'lost-words')
    await tess.page.getByRole('button', { name: 'Dismiss' }).click()
  })

  await t.test('a deletion that was not carried out is explained', async () => {
    await tess.deselect()
    await goOffline(tess)
    await tess.drag([200, 250])
    await tess.press('Delete')
    await patch({ 'note/text': { content: '<p>Tuesday at noon</p>' } })
    await tess.page.evaluate(() => window.board!.room.reconnect())
    await tess.page.getByText('Someone else has written in a shape that you removed').waitFor()
    await tess.page.getByText('Tuesday at noon').waitFor()
    await picture(tess, 'kept')
  })

  await t.test('a right-to-left paragraph reads from the right', async () => {
    await tess.deselect()
    await patch({ 'note/text': { content: '<p style="text-align: left;">שלום!</p><p style="text-align: left;">Hello!</p>' } })
    await tess.page.getByText('שלום!').waitFor()
    const layouts = await tess.page.locator('.wov-sticky-note p').evaluateAll((paragraphs) =>
      paragraphs.map((paragraph) => {
        const range = new Range()
        range.selectNodeContents(paragraph.firstChild!)
        const words = range.getBoundingClientRect()
        range.setStart(paragraph.firstChild!, range.endOffset - 1)
        return { markIsLeft: range.getBoundingClientRect().left < words.left + 1, startsRight: words.right > paragraph.getBoundingClientRect().right - 1 }
      }),
    )
    await picture(tess, 'right-to-left')
    assert.deepEqual(layouts, [{ markIsLeft: true, startsRight: true }, { markIsLeft: false, startsRight: false }])
  })

  await t.test('two frames are put into each other', async () => {
    for (const x of [400, 700]) await draw(tess, 'frame', x, 200)
    await tess.deselect()
    const drawn = await has('frame', 2)
    const [left, right] = keysOf(drawn, 'frame').sort((a, b) => (drawn[a].position as Point)[0] - (drawn[b].position as Point)[0])
    await goOffline(tess)
    await tess.drag([420, 188], [600, 240], [750, 260]) // by its label
    assert.equal((await tess.document())[left].parentId, right.split('/')[0])
    await patch({ [right]: { parentId: left.split('/')[0] } })
    await tess.page.evaluate(() => (window.board!.room.reconnect(), window.board!.room.saved()))
    await agree(room, both, (document) => assert.deepEqual(document[left], drawn[left]))
  })

  await t.test('two tabs draw offline, and one of them is closed', async () => {
    const tab = await sam.newTab()
    for (const [i, person] of [sam, tab].entries()) await goOffline(person).then(() => draw(person, 'pen', 100 + 150 * i, 420))
    await sam.page.getByText('Offline: kept on this device').waitFor()
    await tab.page.goto('about:blank')
    await sam.page.evaluate(() => window.board!.room.reconnect())
    await has('pen-stroke', 2)
  })

  await t.test("on a shared computer, offline work waits for its author, who also sends the published client's work", async () => {
    const logIn = (value: string) => sam.page.context().addCookies([{ name: 'name', value, url: site }]).then(() => sam.reload())
    await goOffline(sam)
    await draw(sam, 'pen', 400, 420)
    await logIn('sue')
    await has('pen-stroke', 2)
    await sam.page.evaluate(async (unsent) => {
      const request = indexedDB.open('class-ws', 1)
      request.onupgradeneeded = () => request.result.createObjectStore('meta').put(unsent, 'offlineBuffer')
      await new Promise((resolve) => (request.onsuccess = resolve))
    }, { 'old/block': block('shape', [400, 100]), 'old/shape': { _exists: true }, 'old/text': { _exists: true }, 'old/verticalAlign': { _exists: true } })
    await logIn('sam')
    await has('pen-stroke', 3)
    await has('shape', 1)
    assert.deepEqual(new Set(Object.values((await weft.client.getDocument({ room })).authors!)), new Set(['sam', 'tess']))
  })

  await t.test("the tools and the backend's routes follow grants and bans", async () => {
    const vic = await Person.open(browser, 'vic', site, 'viewer', room, 'module')
    await weft.client.grantSubject({ room, subject: 'vic', body: { ttl: '1h', permissions: 'readwrite' } })
    await draw(vic, 'pen', 600, 420)
    await has('pen-stroke', 4, [vic])
    await weft.client.liftSubjectGrant({ room, subject: 'vic' })
    await vic.page.locator('.wov-toolbar').waitFor({ state: 'detached' })
    await vic.page.context().close()

    const status = async (method: string, route: string) => (await fetch(`${site}/api/rooms/${room}/${route}`, { method, headers: { origin: site, cookie: 'name=eve; role=writer' } })).status
    await weft.client.grantSubject({ room, subject: 'eve', body: { ttl: '1h', permissions: 'readonly' } })
    assert.deepEqual([await status('GET', 'history'), await status('POST', 'delete')], [200, 403])
    await weft.client.banSubject({ room, subject: 'eve', body: { ttl: '1h' } })
    assert.equal(await status('GET', 'history'), 403)
  })

  await t.test('a preview has its images, and an image that is too large is explained', async () => {
    await weft.client.createRoom({ room: 'album' })
    const { page } = await Person.open(browser, 'ivy', site, 'student', 'album', 'module')
    const add = (kind: string, buffer: Buffer) => page.locator('.wov-toolbar input[type=file]').setInputFiles({ name: `a.${kind}`, mimeType: `image/${kind}`, buffer })
    await add('png', await tess.page.screenshot())
    await agree('album', [], (document) => assert.ok(Object.values(document).some(({ uploadState }) => uploadState === 'complete')))
    const { timestamp } = await weft.client.getDocument({ room: 'album' })
    // An empty GIF of 400 by 300 pixels. The example would scale a photo down until it fits.
    const gif = Buffer.from('47494638396190012c01800000000000ffffff2c00000000010001000002024401003b', 'hex')
    await add('gif', Buffer.concat([gif, Buffer.alloc(2 << 20)]))
    await page.getByText('The image was not saved').waitFor()
    await page.getByText('Failed to save image').waitFor()
    await page.screenshot({ path: '../screenshots/module-too-large.png' })
    await page.context().addCookies([{ name: 'name', value: 'joe', url: site }]) // who has not seen the image yet
    await page.goto(`${site}/?room=album&at=${timestamp}`)
    await eventually(async () => assert.equal(await page.locator('.wov-image-block img').evaluate((image: HTMLImageElement) => image.naturalWidth), 1000))
    await page.context().close()
  })

  await t.test('a logout sends the work of a board that was left offline', async () => {
    await goOffline(tess)
    await draw(tess, 'pen', 750, 420)
    await tess.page.goto(site)
    await tess.page.getByRole('button', { name: 'Log out' }).click()
    await tess.page.getByLabel('Name').waitFor()
    await has('pen-stroke', 5, [sam])
  })

  await t.test('a logout with a storage that fails warns, and ends the session', async () => {
    const { page } = tess
    await page.getByLabel('Name').fill('tess')
    await page.getByRole('button', { name: 'Enter as a teacher' }).click()
    await page.getByRole('button', { name: 'Log out' }).waitFor()
    await page.evaluate(() => {
      indexedDB.open = () => {
        throw new DOMException('the database is damaged', 'InvalidStateError')
      }
    })
    const messages: string[] = []
    page.on('dialog', (dialog) => void (messages.push(dialog.message()), dialog.accept()))
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByLabel('Name').waitFor()
    assert.match(messages.at(-1)!, /may still be in this browser/)
  })

  await t.test('a banned user is told so', async () => {
    await weft.client.banSubject({ room, subject: 'sam', body: { ttl: '1h', reason: 'spam' } })
    await sam.page.getByText('You are banned from this board').waitFor()
    assert.equal(await sam.page.locator('output').getAttribute('title'), 'spam')
    await picture(sam, 'banned')
  })
})
