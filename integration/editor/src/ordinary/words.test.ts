// Nobody overwrites words that they have not seen: deletions, undos and changes that cross. TestOrdinaryUse runs this, with roles.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NewShape } from '../../../../npm/dist/editor'
import { eventually } from '../eventually'
import type { Point } from '../person'
import { assertAlike } from './screen'
import { startSite } from './site'
import type { User } from './user'

const note = (text: string): NewShape => ({ type: 'note', id: 'note', text, x: 100, y: 200, width: 200 })
const onNote: Point = [200, 350]
const framed: NewShape[] = [
  { type: 'frame', id: 'frame', text: 'Sprint', x: 500, y: 100, width: 400, height: 300 },
  { type: 'note', id: 'inside', text: 'Plan', x: 520, y: 180, width: 200, frame: 'frame' },
  { type: 'note', id: 'neighbor', text: 'Old', x: 760, y: 130, width: 100, frame: 'frame' },
]

/** What the user is told about a deletion that was not carried out. */
const kept = { rule: 'conflict', words: '', isDeletion: true }
const lost = (words: string, rule = 'conflict') => ({ rule, words, isDeletion: false })

/** The places of colours in the editor's palette. */
const palette = { white: 5, red: 6, blue: 11 }

/** An undo may leave the space with which someone else has begun their words. */
const reads = (user: User, id: string, words?: string) => eventually(async () => assert.equal((await user.sees())[id]?.words.trimStart(), words))

/** Returns the refusals since the last call. */
const told = (user: User) => user.page.evaluate(() => window.app.refusals.splice(0).map(({ rule, words, values }) => ({ rule, words, isDeletion: values._exists === false })))

const isFree = (user: User) => eventually(async () => assert.equal(await user.page.$('[data-held-by-other]'), null))

async function open(user: User, point: Point) {
  await isFree(user)
  assert.ok(await user.openText(point))
  await user.toEndOfText()
}

async function append(user: User, point: Point, words: string) {
  await open(user, point)
  await user.page.keyboard.type(words)
  await user.clickAway()
}

async function click(user: User, selector: string, index = 0) {
  const { x, y, width, height } = await eventually(async () => (await (await user.page.$$(selector))[index].boundingBox())!)
  await user.drag([Math.round(x + width / 2), Math.round(y + height / 2)])
}

async function paint(user: User, menu: string, color: keyof typeof palette) {
  await isFree(user)
  await user.drag(onNote)
  await click(user, menu)
  await click(user, '.wov-color-bubble', palette[color])
  await user.clickAway()
}

async function remove(user: User, point: Point) {
  await isFree(user)
  await user.drag(point)
  await user.press('Delete')
}

await test('words that the user has not seen', async (t) => {
  const site = await startSite(t)
  const [ada, bob] = await Promise.all([site.open(t, 'ada'), site.open(t, 'bob')])
  const { keyboard } = ada.page
  const stored = async (key: string) => (await site.api.getDocument({ room: ada.room })).state[key]
  const undo = () => ada.press('Control', 'z')
  let boards = 0

  async function newBoard(...shapes: NewShape[]) {
    const room = `words-${boards++}`
    await site.createBoard(room, shapes)
    await Promise.all([ada, bob].map((user) => user.comeOnline().then(() => user.visit(room)).then(() => told(user))))
  }

  /** Brings Ada back after all that Bob has done, and checks what the room has of a text, and what she is told. */
  async function meet(id: string, words: string | undefined, ...refusals: ReturnType<typeof lost>[]) {
    await bob.says('saved')
    await ada.comeOnline()
    await ada.says('saved')
    for (const user of [ada, bob]) await reads(user, id, words)
    await eventually(async () => assertAlike(await bob.sees(), await ada.sees(), 'the pages differ'))
    assert.deepEqual([await told(ada), await told(bob)], [refusals, []])
  }

  /** Lets Ada make a note or a text, and returns its id. */
  async function create(tool: 'note' | 'text', point: Point, words: string): Promise<string> {
    const before = await ada.sees()
    await ada.pick(tool)
    await ada.drag(point)
    await eventually(async () => assert.ok(await ada.page.evaluate(() => (document.activeElement as HTMLElement).isContentEditable)))
    await keyboard.type(words)
    await ada.clickAway()
    const id = Object.keys(await ada.sees()).find((id) => !(id in before))!
    await reads(bob, id, words)
    return id
  }

  async function middleOf(id: string): Promise<Point> {
    const [left, top, right, bottom] = (await ada.sees())[id]!.edges
    return [(left + right) >> 1, (top + bottom) >> 1]
  }

  await t.test('keep a note that is deleted offline, and no undo of that deletion harms them', async () => {
    await newBoard(note('Hi.'))
    ada.line.cut()
    await remove(ada, onNote)
    await reads(ada, 'note', undefined)
    await append(bob, onNote, ' Yes.')
    const before = await bob.sees()
    await meet('note', 'Hi. Yes.', kept)
    assertAlike(await ada.sees(), before, 'the note is not whole')
    await undo()
    await meet('note', 'Hi. Yes.')
  })

  await t.test('are deleted once they are on the screen, and return with an undo', async () => {
    await remove(ada, onNote)
    await meet('note', undefined)
    await undo()
    await meet('note', 'Hi. Yes.')
  })

  await t.test('stay if a deletion is undone offline', async () => {
    ada.line.cut()
    await ada.clickAway()
    await ada.pause()
    await remove(ada, onNote)
    await ada.pause()
    await undo()
    await append(bob, onNote, ' Go.')
    await meet('note', 'Hi. Yes. Go.')
  })

  await t.test('a deletion goes through if only a colour has changed, and its undo brings back what the room had last', async () => {
    await newBoard(note('Plan'))
    ada.line.cut()
    await remove(ada, onNote)
    await paint(bob, '.wov-color-button', 'blue')
    await paint(bob, '.wov-text-color-button', 'red')
    await bob.says('saved')
    const last = [await stored('note/color'), await stored('note/text')]
    await meet('note', undefined)
    await undo()
    await meet('note', 'Plan')
    assert.deepEqual([await stored('note/color'), await stored('note/text')], last)
  })

  await t.test('keep a text out of which its writer backspaces her own word', async () => {
    await newBoard()
    const id = await create('text', [300, 300], 'Milk')
    const point = await middleOf(id)
    ada.line.cut()
    await open(ada, point)
    for (let n = 0; n < 4; n++) await keyboard.press('Backspace')
    await ada.clickAway()
    await reads(ada, id, undefined)
    await append(bob, point, ' and eggs')
    await meet(id, 'Milk and eggs', kept)
  })

  const returns: Record<string, () => Promise<void>> = {
    'in the open page': async () => {},
    'after a reload': () => ada.reload(),
    async 'through sendUnsentWork'() {
      const { room, url } = ada
      await ada.visit('elsewhere')
      await ada.comeOnline()
      const left = await ada.page.evaluate((url) => window.app.weft.sendUnsentWork({ url, user: 'ada', getToken: (room) => window.app.token(room, 'ada'), onRefused: (refusal) => window.app.refusals.push(refusal) }), url)
      assert.deepEqual(left, [])
      await ada.visit(room)
    },
  }
  for (const [how, leave] of Object.entries(returns)) {
    await t.test(`keep a note in its place while its frame and its neighbor go, ${how}`, async () => {
      await newBoard(...framed)
      ada.line.cut()
      await remove(ada, [700, 399])
      assert.deepEqual(await ada.sees(), {})
      await append(bob, [620, 330], ' B')
      await bob.says('saved')
      const { inside } = await bob.sees()
      await leave()
      await meet('inside', 'Plan B', kept)
      assertAlike(await bob.sees(), { inside }, 'the board has more than the note in its place')
      assert.equal((await stored('inside/block')).parentId, null)
    })
  }

  await t.test('stay in their place when the deletion of their frame is undone', async () => {
    await newBoard(...framed)
    ada.line.cut()
    await remove(ada, [700, 399])
    await append(bob, [620, 330], ' B')
    const before = await bob.sees()
    await meet('inside', 'Plan B', kept)
    await undo()
    await meet('neighbor', 'Old')
    assertAlike(await bob.sees(), before, 'the undo has not brought the board back')
  })

  await t.test('keep a frame whose title they are in, without its contents', async () => {
    await newBoard(...framed)
    ada.line.cut()
    await remove(ada, [700, 399])
    await isFree(bob)
    await bob.drag([530, 86])
    await bob.press('End')
    await bob.page.keyboard.type(' goals\n')
    await meet('frame', 'Sprint goals', kept)
    assert.deepEqual(Object.keys(await bob.sees()), ['frame'])
  })

  await t.test('keep a text while its writer undoes and redoes all her steps', async () => {
    await newBoard()
    const id = await create('text', [300, 300], 'Tea.')
    await append(ada, await middleOf(id), ' Jam.')
    await reads(bob, id, 'Tea. Jam.')
    ada.line.cut()
    await append(bob, await middleOf(id), ' Oil.')
    for (let n = 0; n < 2; n++) await undo()
    await reads(ada, id, undefined)
    await meet(id, 'Oil.', kept)
    for (let n = 0; n < 2; n++) await ada.press('Control', 'y')
    await meet(id, 'Tea. Jam. Oil.')
  })

  for (const isOffline of [false, true]) {
    await t.test(`keep a note whose creation is undone ${isOffline ? 'offline' : 'online'}`, async () => {
      await newBoard()
      const id = await create('note', [300, 300], 'Ideas.')
      const point = await middleOf(id)
      if (isOffline) ada.line.cut()
      await append(bob, point, ' More light.')
      if (!isOffline) await reads(ada, id, 'Ideas. More light.')
      await undo()
      await meet(id, 'More light.', kept)
      await ada.press('Control', 'y')
      await meet(id, 'Ideas. More light.')
      await undo()
      await meet(id, 'More light.')
    })
  }

  await t.test('a text colour and corrected words both stay, whichever comes first', async () => {
    for (const [corrector, painter] of [[ada, bob], [bob, ada]]) {
      await newBoard(note('It is 500'))
      ada.line.cut()
      await open(corrector, onNote)
      for (let n = 0; n < 3; n++) await corrector.page.keyboard.press('Backspace')
      await corrector.page.keyboard.type('900')
      await corrector.clickAway()
      await paint(painter, '.wov-text-color-button', 'red')
      await meet('note', 'It is 900')
      assert.match(String((await stored('note/text')).content), /<span style="color: [^"]+">It is 900<\/span>/)
    }
  })

  await t.test('an undo that conflicts says so', async () => {
    await newBoard(note('Due Monday'))
    for (const [user, day] of [[ada, 'Friday'], [bob, 'Sunday']] as const) {
      await open(user, onNote)
      await user.press('Control', 'Backspace')
      await user.page.keyboard.type(day)
      await user.clickAway()
      await meet('note', `Due ${day}`)
    }
    await undo()
    await meet('note', 'Due Sunday', lost('Due Monday'))
  })

  const colored: [NewShape, menu: string, key: string, channels: string[]][] = [
    [{ ...note('Plan'), color: '#fff275' } as NewShape, '.wov-color-button', 'note/color', ['red', 'green', 'blue']],
    [{ type: 'shape', id: 'note', text: 'Plan', color: '#fff275', x: 100, y: 200, width: 200, height: 200 }, '.wov-fill-color-button', 'note/shape', ['fillRed', 'fillGreen', 'fillBlue']],
  ]
  for (const [shape, menu, key, channels] of colored) {
    await t.test(`a ${shape.type}'s colour is one value, on undo and offline`, async () => {
      const has = (...color: number[]) => eventually(async () => assert.deepEqual(await stored(key).then((data) => channels.map((name) => data[name])), color))
      await newBoard(shape)
      await paint(ada, menu, 'white') // which has the red of the yellow
      await has(255, 255, 255)
      await paint(bob, menu, 'blue')
      await has(59, 130, 246)
      await undo()
      await has(255, 242, 117)
      await meet('note', 'Plan')
      ada.line.cut()
      await paint(ada, menu, 'white')
      await paint(bob, menu, 'blue')
      await meet('note', 'Plan')
      await has(255, 255, 255)
    })
  }

  await t.test('a link that loses a conflict is handed back with its address', async () => {
    await newBoard(note('See'))
    ada.line.cut()
    await open(ada, onNote)
    await keyboard.type('n here')
    await ada.press('Control', 'a')
    await click(ada, '.wov-floating-menu button.wov-menu-button', 3) // it has no name
    await ada.page.waitForSelector('.wov-link-input:focus')
    await keyboard.type('https://example.com/plan\n')
    await ada.clickAway()
    await open(bob, onNote)
    await bob.press('Control', 'a')
    await bob.page.keyboard.type('Done')
    await meet('note', 'Done', lost('Seen here (https://example.com/plan)'))
  })

  await t.test('two lines with the same first word stay whole when a network goes silent', async () => {
    await newBoard(note('Friday'))
    await open(ada, onNote)
    ada.line.isSilent = true
    await keyboard.type('\nI ')
    await eventually(() => assert.ok(ada.line.swallowed > 0))
    await keyboard.type('can come')
    ada.line.cut()
    await append(bob, onNote, '\nI am away')
    await meet('note', 'Friday\nI am away\nI can come')
  })

  await t.test("a student who types into a teacher's note gets the true reason, and her whole sentence once", async () => {
    bob.name = 'student'
    await newBoard(note('Task:'))
    await open(bob, onNote)
    await bob.page.keyboard.type(' Force is mass times acceleration.', { delay: 40 })
    await reads(bob, 'note', 'Task:')
    await bob.says('saved')
    assert.deepEqual(await told(bob), [lost('Task: Force is mass times acceleration.', 'role')])
    await meet('note', 'Task:')
  })
})
