// A teacher and a student use the real editor under the example's rules. `go test -run TestEditor` in the parent folder runs it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { eventually } from './eventually'
import { keysOf, startExample } from './example'
import { Person, type Point } from './person'
import type { Components } from './probe'

const room = 'class'
const idOf = (key: string) => key.split('/')[0]

await test('a teacher and a student share a board', async (t) => {
  const { weft, browser, site, broken, agree } = await startExample(t, readFileSync('../../docs/examples/editor/rules.yaml', 'utf8'))
  await weft.client.createRoom({ room })
  const [teacher, student] = await Promise.all([Person.open(browser, 'tess', site, 'teacher', room), Person.open(browser, 'sam', site, 'student', room)])
  const both = [teacher, student]

  /** Waits until neither page sends a write any more. */
  async function quiet() {
    await eventually(async () => {
      const before = both.map(({ writes }) => writes.length)
      for (let round = 0; round < 3; round++) await Promise.all(both.map((person) => person.sendAll()))
      assert.deepEqual(both.flatMap(({ writes }, i) => writes.slice(before[i])), [], 'idle pages write')
    })
  }

  /** Waits until the room passes the check, and both pages show what it has and are quiet. */
  async function rest(check: (document: Components) => void): Promise<Components> {
    const document = await agree(room, both, check)
    await quiet()
    return document
  }

  for (const [person, x, y] of [[teacher, 150, 150], [student, 550, 250]] as const) {
    await person.pick('shape')
    await person.drag([x, y], [x + 60, y + 60], [x + 120, y + 120])
  }
  await student.deselect()
  await agree(room, both, (document) => assert.equal(keysOf(document, 'shape').length, 2))
  await teacher.pick('arrow')
  await teacher.drag([220, 210], [235, 210], [600, 310], [620, 310])
  await teacher.deselect()
  let board = await rest((document) => assert.equal(keysOf(document, 'elbow-arrow').length, 1))
  const [arrow] = keysOf(board, 'elbow-arrow')
  const connector = board[`${idOf(arrow)}/connector`]
  const [hers, his] = [connector.startBlock, connector.endBlock].map((id) => `${String(id)}/block`)

  /** Checks that the arrow leads from the middle of her shape to the middle of his. */
  function bound(document: Components) {
    const [a, b, line] = [hers, his, arrow].map((key) => document[key] as { position: Point; size: Point })
    const middle = ({ position, size }: typeof a) => position.map((n, i) => Math.round(n + size[i] / 2))
    assert.deepEqual([line.position.map(Math.round), line.position.map((n, i) => Math.round(n + line.size[i]))], [middle(a), middle(b)])
    assert.deepEqual(document[`${idOf(arrow)}/connector`], connector)
  }
  const moved = (key: string) => (document: Components) => {
    assert.notDeepEqual(document[key].position, board[key].position)
    bound(document)
  }

  /** Returns a point of a shape on the page, below the arrow. The board begins under a header. */
  function inside(key: string, down = 0): Point {
    const [x, y] = board[key].position as Point
    return [x + 60, y + 52 + 95 + down]
  }
  const move = (person: Person, key: string, down: number) => person.drag(inside(key), inside(key, 10), inside(key, 10 + down))

  await t.test('each shape has its author', async () => {
    const { authors } = await weft.client.getDocument({ room })
    assert.deepEqual(authors, { [idOf(hers)]: 'tess', [idOf(arrow)]: 'tess', [idOf(his)]: 'sam' })
  })

  await t.test("the student moves his shape, and the teacher's arrow follows", async () => {
    await move(student, his, 60)
    await student.deselect()
    board = await rest(moved(his))
  })

  await t.test("the teacher moves her shape and her arrow while the student's page is idle", async () => {
    await move(teacher, hers, 40)
    await teacher.deselect()
    board = await rest(moved(hers))
  })

  await t.test('the student deletes his shape and undoes that, and the arrow is still bound', async () => {
    await student.endStep()
    await student.drag(inside(his))
    await student.press('Delete')
    await rest((document) => assert.equal(document[his], undefined))
    await student.press('Control', 'z')
    await rest((document) => assert.deepEqual(document, board))
    await move(student, his, 60)
    await student.deselect()
    board = await rest(moved(his))
  })

  await t.test('the student selects everything, and holds only his own shape', async () => {
    await student.press('Control', 'a')
    const held = async ({ page }: Person) => Object.entries(await page.evaluate(() => window.probe.state())).flatMap(([key, data]) => (key.endsWith('/held') && data._exists ? [idOf(key)] : []))
    await eventually(async () => assert.deepEqual(await held(teacher), [idOf(his)]))
    assert.ok((await held(student)).includes(idOf(hers)))
    await student.deselect()
  })

  await t.test('none of that has broken a rule', async () => assert.deepEqual(await broken(), []))

  await t.test("the student drags and deletes the teacher's shape, and it returns", async () => {
    for (const [deed, sign] of [[() => move(student, hers, 40), '"position"'], [() => student.press('Delete'), '"_exists":false']] as const) {
      const before = student.writes.length
      await deed()
      await rest((document) => assert.deepEqual(document, board))
      assert.ok(student.writes.slice(before).some((frame) => frame.includes(hers) && frame.includes(sign)), 'the student has not tried')
    }
    assert.deepEqual(await broken(), ['role'])
    for (const { name, page } of both) await page.screenshot({ path: `../screenshots/roles-${name}.png` })
  })

  await t.test('the student cannot take the name of the teacher', async () => {
    await student.page.evaluate(() => {
      const ws = window.probe.socket!
      const user = { _exists: true, userId: 'tess', name: 'tess', sessionId: 'forged', color: '#000000', position: [400, 100] }
      ws.send(JSON.stringify({ type: 'patch', messageId: 'script', ephemeralPatches: [{ 'forged/user': user }] }))
    })
    await eventually(async () => {
      const user = await teacher.page.evaluate(() => window.probe.state()['forged/user'])
      assert.deepEqual([user?.userId, user?.name], ['sam', 'sam'])
    })
  })

  await t.test("the backend's key is no way around the role", async () => {
    const send = async (method: string, path: string, data: object) =>
      (await student.page.request.fetch(`${site}/api/rooms/${room}/${path}`, { method, data, headers: { origin: site } })).status()
    for (const path of ['delete', 'undo', 'history/1/restore']) assert.equal(await send('POST', path, { subject: 'tess', from: 1 }), 403, path)
  })

  const patch = (components: Components) => weft.client.patchDocument({ room, body: { documentPatches: [components] } })

  await t.test('what the student does to his own shape is taken back once its layer is locked', async () => {
    // The editor does not select a shape on a locked layer, so the lock comes while he is offline.
    await student.page.evaluate(() => window.board!.room.disconnect())
    await patch({ 'back/layer': { _exists: true, parentId: null, rank: 'a0', label: 'Background', locked: true, hidden: false }, [his]: { layerId: 'back' } })
    await move(student, his, 60)
    await student.deselect()
    assert.notDeepEqual((await student.document())[his].position, board[his].position)
    await student.page.evaluate(() => window.board!.room.reconnect())
    await rest((document) => {
      assert.deepEqual(document[his], { ...board[his], layerId: 'back' })
      bound(document)
    })
    assert.ok((await broken()).includes('lock'))
  })

  await t.test("an agent's arrow is reverted although idle editors have recomputed it", async () => {
    const before = await agree(room, both)
    const block = (tag: string, x: number, y: number) => ({ _exists: true, tag, position: [x, y], size: [90, 90], rank: 'a1' })
    const blank = { _exists: true }
    const note = (id: string, x: number, y: number) => ({ [`${id}/block`]: block('sticky-note', x, y), [`${id}/color`]: blank, [`${id}/text`]: blank, [`${id}/verticalAlign`]: blank })
    const arrow = {
      'arrow/block': block('elbow-arrow', 0, 0),
      'arrow/color': blank,
      'arrow/elbowArrow': { _exists: true, points: [0, 0, 1, 1], pointCount: 2 },
      'arrow/connector': { _exists: true, startBlock: 'from', startBlockUv: [0.5, 0.5], endBlock: 'to', endBlockUv: [0.5, 0.5] },
    }
    const { timestamp } = await weft.client.patchDocument({ room, body: { clientId: 'agent', documentPatches: [{ ...note('from', 80, 380), ...note('to', 400, 480), ...arrow }] } })
    await agree(room, both, (document) => assert.notDeepEqual(document['arrow/block'].position, [0, 0]))
    await quiet()
    assert.deepEqual((await weft.client.revertChanges({ room, body: { authors: [{ clientId: 'agent' }], from: timestamp } })).skipped, [])
    await agree(room, both, (document) => assert.deepEqual(document, before))
  })

  // From here on the student may not write the arrow, whose trim his page computes again after each correction.
  await t.test('the teacher deletes a shape that has an arrow, and the idle page of the student stays quiet', async () => {
    await teacher.drag(inside(hers))
    await teacher.press('Delete')
    await rest((document) => assert.equal(document[hers], undefined))
  })

  await t.test('a backend moves a shape, and the student, who may not move its arrow, stays quiet', async () => {
    await teacher.page.evaluate(() => window.board!.room.disconnect())
    await patch({ [his]: { position: [600, 320] } })
    await eventually(async () => assert.deepEqual((await student.document())[his].position, [600, 320]))
    await quiet()
  })
})
