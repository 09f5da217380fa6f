// The real editor under the preset woven-canvas, on one node. `go test -run TestEditor` in the parent folder runs it.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { eventually } from './eventually'
import { keysOf, startExample } from './example'
import type { Person, Point } from './person'
import type { Components } from './probe'

const preset = 'extends: woven-canvas\n'

const texts = (document: Components) => Object.values(document).flatMap(({ content }) => (typeof content === 'string' ? [content] : [])).join('\n')

await test('the editor under the preset', async (t) => {
  const { weft, rulesFile, broken, open, agree } = await startExample(t, preset)
  for (const room of ['tools', 'harm', 'repair']) await weft.client.createRoom({ room })

  function call(method: string, path: string, body?: object) {
    return fetch(weft.apiUrl + path, { method, headers: { Authorization: `Bearer ${weft.apiKey}`, 'Content-Type': 'application/json' }, body: JSON.stringify(body) })
  }

  /** Lets each of the people draw a stroke, which all the others must get. */
  async function allWork(room: string, people: Person[]): Promise<Components> {
    const before = keysOf(await agree(room, people), 'pen-stroke').length
    for (const [i, person] of people.entries()) {
      await person.pick('pen')
      await person.drag([30, 80 + 20 * i], [70, 90 + 20 * i])
    }
    return agree(room, people, (document) => assert.equal(keysOf(document, 'pen-stroke').length, before + people.length))
  }

  async function write(person: Person, tool: 'note' | 'text', at: Point, text: string) {
    await person.pick(tool)
    await person.drag(at)
    await person.type(text)
  }

  /** Sends a patch on a second socket of a page, as a script could that somebody has pasted there. */
  function send({ page }: Person, patch: Components) {
    const message = JSON.stringify({ type: 'patch', messageId: 'script', documentPatches: [patch] })
    return page.evaluate((text) => {
      const url = new URL(window.probe.socket!.url)
      url.searchParams.set('clientId', crypto.randomUUID())
      const socket = new WebSocket(url)
      socket.onopen = () => socket.send(text)
    }, message)
  }

  await t.test('every tool and every kind of formatting passes unchanged', async (t) => {
    const alice = await open(t, 'alice', 'tools')
    const { page } = alice
    const received: string[] = []
    await page.exposeFunction('noteFrame', (text: string) => received.push(text))
    await page.evaluate(`probe.socket.addEventListener('message', (event) => noteFrame(event.data))`)
    async function click(selector: string, n = 0) {
      await page.locator(selector).nth(n).click({ force: true })
      await alice.frames()
    }

    await write(alice, 'note', [330, 260], `"Tom's" <b> & é  😀`)
    await page.keyboard.press('Enter')
    await page.keyboard.type('see https://example.com/?a=1&b=2 ')
    await alice.deselect()
    await write(alice, 'text', [560, 200], 'Formatted')
    await page.keyboard.press('Control+a')
    await alice.frames()
    for (const [menu, choice] of [['font-family', 'font-item'], ['font-size', 'font-size-option'], ['text-color', 'color-bubble']]) {
      await click(`.wov-${menu}-button`)
      await click(`.wov-${choice}`, 2)
    }
    // These buttons have no names. They are bold, italic, underline, alignment and link.
    for (const n of [0, 1, 2, 4, 3]) await click('.wov-floating-menu button.wov-menu-button', n)
    await page.locator('.wov-link-input').fill('https://example.com/?a=1&b="2"')
    await page.keyboard.press('Enter')
    await alice.deselect()
    await agree('tools', [alice], (document) => {
      for (const part of ['&lt;b&gt;', '<strong>', '<em>', '<u>', 'color: ', 'text-align: center', 'href="https://example.com/?a=1&amp;b=&quot;2']) assert.ok(texts(document).includes(part), `${part} in ${texts(document)}`)
    })

    const strokes: [Parameters<Person['pick']>[0], Point, ...Point[]][] = [
      ['shape', [560, 300], [600, 340], [660, 400]],
      ['arrow', [400, 330], [480, 340], [590, 350]],
      ['frame', [30, 420], [100, 480], [200, 560]],
      ['tape', [250, 460], [330, 470], [420, 480]],
      ['pen', [250, 540], [300, 510], [380, 550]],
      ['pen', [700, 520], [750, 540], [800, 520]],
      ['eraser', [750, 490], [750, 530], [750, 570]],
    ]
    for (const [tool, ...points] of strokes) {
      await alice.pick(tool)
      await alice.drag(...points)
    }
    const png = await page.screenshot({ clip: { x: 0, y: 0, width: 120, height: 50 } })
    await page.locator('.wov-toolbar input[type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: png })
    await agree('tools', [alice], (document) => assert.equal(keysOf(document, 'image').length, 1))
    await alice.pick('embed')
    await click('.wov-embed-provider-button')
    await page.locator('.wov-embed-url-input').fill('https://www.youtube.com/watch?v=aaaaaaaaaaa') // no request leaves the page
    await page.keyboard.press('Enter')
    await alice.frames()
    await alice.pick('hand')
    await alice.drag([900, 560], [895, 560])
    await agree('tools', [alice], (document) => {
      const tags = Object.values(document).flatMap(({ tag }) => (tag ? [tag] : []))
      assert.deepEqual(tags.sort(), ['elbow-arrow', 'embed', 'frame', 'image', 'pen-stroke', 'shape', 'sticky-note', 'tape', 'text'])
    })
    assert.deepEqual(await broken(), [])
    assert.deepEqual(received.filter((frame) => frame.includes('documentPatches')), [], 'the page was corrected')
    assert.ok(received.some((frame) => frame.includes('"ack"')))
  })

  await t.test('what would end every page leaves them working', async (t) => {
    const [alice, bob] = [await open(t, 'alice', 'harm'), await open(t, 'bob', 'harm')]
    const both = [alice, bob]
    await write(alice, 'note', [800, 200], 'Hello')
    for (const x of [100, 400]) {
      await alice.pick('frame')
      await alice.drag([x, 200], [x + 100, 300], [x + 200, 400])
    }
    await alice.deselect()
    const drawn = await agree('harm', both, (document) => assert.equal(keysOf(document, 'frame').length, 2))
    const [note] = keysOf(drawn, 'sticky-note')
    const [left, right] = keysOf(drawn, 'frame').sort((a, b) => (drawn[a].position as Point)[0] - (drawn[b].position as Point)[0])
    const idOf = (key: string) => key.split('/')[0]

    /** Returns where a page draws a block. */
    function place(document: Components, key: string): Point {
      const { position, parentId } = document[key] as { position: Point; parentId: string | null }
      const [x, y] = parentId ? place(document, `${parentId}/block`) : [0, 0]
      return [x + position[0], y + position[1]]
    }

    await t.test('two frames are dragged into each other, one of them offline', async () => {
      await bob.page.evaluate(() => window.board!.room.disconnect())
      await alice.drag([120, 188], [300, 240], [450, 260]) // by its label
      await alice.deselect()
      const hers = await agree('harm', [alice], (document) => assert.equal(document[left].parentId, idOf(right)))
      await bob.drag([420, 188], [300, 280], [180, 320])
      await bob.deselect()
      const his = await bob.document()
      assert.equal(his[right].parentId, idOf(left))
      await bob.page.evaluate(() => window.board!.room.reconnect())
      const merged = await agree('harm', both, (document) => assert.deepEqual([document[left].parentId, document[right].parentId], [null, idOf(left)]))
      assert.deepEqual(place(merged, left), place(hers, left), "Alice's frame has moved")
      assert.deepEqual(merged[right].position, his[right].position, "Bob's frame has moved within its parent")
    })

    await t.test('a position is null', async () => {
      await send(bob, { [note]: { position: null, rotateZ: 0.25 } })
      await agree('harm', both, (document) => assert.deepEqual(document[note], { ...drawn[note], rotateZ: 0.25 }))
    })

    await t.test('a note has an event handler', async () => {
      await send(bob, { [`${idOf(note)}/text`]: { content: '<p>Still <strong>here</strong><img src="x" onerror="document.title = \'ran\'"></p>' } })
      await agree('harm', both, (document) => assert.match(texts(document), /^<p>Still <strong>here<\/strong>(?!.*onerror)/))
    })

    const everyone = [...both, await open(t, 'newcomer', 'harm')]
    await allWork('harm', everyone)
    for (const { page } of everyone) {
      await page.locator('#editor strong', { hasText: 'here' }).waitFor()
      assert.notEqual(await page.title(), 'ran')
    }
    assert.deepEqual(await broken(), ['html', 'tree', 'type'])
  })

  await t.test('a repair cures a browser that has choked on a null', async (t) => {
    const alice = await open(t, 'alice', 'repair')
    await write(alice, 'note', [300, 300], 'Hello')
    await alice.deselect()
    const drawn = await agree('repair', [alice], (document) => assert.match(texts(document), /Hello/))
    const [note] = keysOf(drawn, 'sticky-note')
    // The page throws on the first entry, and so loses the second.
    const patch = { [note]: { position: null }, [note.replace('/block', '/text')]: { content: '<p>Lost</p>' } }
    const store = async () => (await call('PATCH', '/v1/rooms/repair/document', { documentPatches: [patch] })).status
    assert.equal(await store(), 422)
    writeFileSync(rulesFile, `${preset}mode: report\n`)
    await eventually(async () => assert.equal(await store(), 200))
    await eventually(() => assert.rejects(alice.frames()))
    await alice.page.goto('about:blank')

    const env = { WEFT_API_URL: weft.apiUrl, WEFT_API_KEY: weft.apiKey }
    const check = (...args: string[]) => promisify(execFile)(process.env.WEFT_BIN!, ['check', ...args], { env })
    await assert.rejects(check('repair'), { code: 1, stdout: /position/ })
    await check('repair', '--repair')
    await check('repair')
    alice.errors.length = 0
    await alice.page.goBack()
    await alice.loaded()
    await alice.page.locator('#editor').getByText('Lost').waitFor()
    await allWork('repair', [alice])
  })
})
