// Two writers and a viewer use the Woven Canvas editor on two nodes. Run `go test -run TestEditor` in the parent
// folder, which starts the nodes and serves the page. Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chromium } from 'playwright-core'
import { eventually } from './eventually'
import { Person, shown } from './person'
import type { Components } from './probe'

/** What editor_test.go has set up. */
interface Setup {
  site: string
  room: string
  writerToken: string
  viewerToken: string
  /** The sockets' address on each node. */
  urls: [string, string]
}

const setup = JSON.parse(process.env.WEFT_SETUP ?? '') as Setup

/** Asks editor_test.go to act on the cluster. */
async function ask(method: string, path: string): Promise<Response> {
  const response = await fetch(setup.site + path, { method })
  assert.ok(response.ok, `${method} ${path}: ${response.status}`)
  return response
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
  const open = (name: string, node: 0 | 1, token: string) => Person.open(browser, name, setup.site, { url: setup.urls[node], room: setup.room, token })
  const alice = await open('alice', 0, setup.writerToken)
  const bob = await open('bob', 1, setup.writerToken)
  const viewer = await open('viewer', 1, setup.viewerToken)
  const everyone = [alice, bob, viewer]

  /** Waits until the room passes the check and every page shows the same as the room. */
  async function agree(check: (document: Components) => void): Promise<Components> {
    for (const person of everyone) await person.frames()
    const document = await eventually(async () => {
      const room = shown(((await (await ask('GET', '/document')).json()) as { state: Components }).state)
      check(room)
      for (const person of everyone) assert.deepEqual(await person.document(), room, `${person.name} differs from the room`)
      return room
    })
    for (const person of everyone) assert.deepEqual(person.errors, [], `the page of ${person.name} threw`)
    return document
  }

  await alice.pick('note')
  await alice.drag([200, 200])
  await alice.page.locator('[contenteditable=true]').pressSequentially('Hello')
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
  await ask('POST', '/kill')
  await alice.pick('pen')
  await alice.drag([200, 540], [300, 520], [400, 550])
  await bob.pick('shape')
  await bob.drag([600, 380], [660, 430], [760, 500])
  await bob.deselect()
  await ask('POST', '/restart')
  await agree((document) => assert.deepEqual(tags(document), [...all, 'pen-stroke', 'shape'].sort()))
  assert.ok((await bob.connections()) > 1 && (await viewer.connections()) > 1, 'the killed node had no sockets')

  for (const person of everyone) await person.page.screenshot({ path: `../screenshots/editor-${person.name}.png` })
})
