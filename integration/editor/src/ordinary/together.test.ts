// Two people on one board, in the cases that docs/reference/editor-faults.md lists. TestOrdinaryUse runs this.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { KeyInput } from 'puppeteer-core'
import { eventually } from '../eventually'
import type { Point } from '../person'
import { assertAlike, isNear } from './screen'
import { startSite } from './site'
import type { User } from './user'

await test('working together', async (t) => {
  const site = await startSite(t)
  const ada = await site.open(t, 'ada')
  const bob = await site.open(t, 'bob')
  const { keyboard, mouse } = ada.page
  const agree = () => eventually(async () => assertAlike(await bob.sees(), await ada.sees(), 'the pages differ'))
  const reads = (user: User, id: string, words: string) => eventually(async () => assert.equal((await user.sees())[id]?.words, words))
  const isAt = (user: User, corner: number[]) => eventually(async () => assert.deepEqual((await user.sees()).note!.edges.slice(0, 2), corner))
  const troubles = () => ada.page.evaluate(() => window.app.troubles.splice(0))

  async function newBoard(room: string) {
    await site.createBoard(room, [
      { type: 'frame', id: 'frame', text: 'Sprint', x: 500, y: 100, width: 400, height: 300 },
      { type: 'note', id: 'inside', x: 760, y: 130, width: 100, frame: 'frame' },
      { type: 'note', id: 'note', text: 'Plan', x: 100, y: 100, width: 200 },
      { type: 'arrow', id: 'arrow', from: 'note', to: 'inside' },
    ])
    for (const user of [ada, bob]) await user.comeOnline().then(() => user.visit(room))
  }

  await t.test('a shape that is drawn and undone at once throws nothing', async () => {
    await newBoard('undone')
    const before = await ada.sees()
    await ada.pick('shape')
    await ada.drag([100, 400], [140, 430], [240, 520])
    await ada.press('Control', 'z')
    assertAlike(await ada.sees(), before, 'the undo has left something')
    await agree()
  })

  const midDrag: [what: string, selection: Point[], grip: Point, keys: KeyInput[]][] = [
    ['a selection', [[50, 50], [60, 60], [320, 320]], [200, 250], ['Delete']],
    ["an arrow's end", [], [100, 500], ['Control', 'a']],
  ]
  for (const [n, [what, selection, [x, y], keys]] of midDrag.entries()) {
    await t.test(`${keys.join('+')} throws nothing while ${what} keeps moving`, async () => {
      await newBoard(`moving-${n}`)
      await (selection.length ? ada.drag(selection[0], ...selection.slice(1)) : ada.pick('arrow'))
      for (const step of [() => mouse.move(x, y), () => mouse.down(), () => mouse.move(x + 10, y + 10), () => mouse.move(x + 50, y + 50)]) await ada.step(step())
      const moving = ada.page.evaluate(async (x, y) => {
        for (let frame = 0; frame < 30; frame++) {
          dispatchEvent(new PointerEvent('pointermove', { pointerId: 1, pointerType: 'mouse', buttons: 1, clientX: x + frame, clientY: y }))
          await window.probe.frame()
        }
      }, x + 50, y + 50)
      await Promise.all([moving, ada.press(...keys)])
      await ada.step(mouse.up())
      await agree()
    })
  }

  await t.test('an editor goes on after exceptions, and is not "saved" while they last', async () => {
    await newBoard('failing')
    await ada.page.evaluate(() => (window.app.watched.faults = Infinity))
    await ada.says('saving')
    await assert.rejects(ada.page.evaluate(() => window.board!.room.saved()), /keep failing/)
    await ada.drag([200, 250], [210, 260], [210, 360])
    await isAt(bob, [100, 200])
    await ada.page.evaluate(() => (window.app.watched.faults = 0))
    await ada.frames(30)
    await ada.says('saved')
    assert.match((await troubles())[0], /\(1 so far\): Error: a plugin has failed/)
  })

  await t.test('an editor that lacks private members is named once, and syncs', async (t) => {
    t.after(() => (ada.lacks = undefined))
    ada.lacks = ['world', '_getContext']
    await newBoard('lacking')
    await ada.drag([200, 250], [210, 260], [210, 360])
    await isAt(bob, [100, 200])
    const named = (await troubles()).filter((text) => text.includes('the board syncs'))
    assert.deepEqual(named.map((text) => /world\.execute.*texts and titles.*uploads/.test(text)), [true])
  })

  await t.test('a hidden tab locks nothing, and its next words are merged', async () => {
    await newBoard('slept')
    assert.ok(await ada.openText([200, 250]))
    await ada.toEndOfText()
    await eventually(async () => assert.ok(await bob.page.$('[data-held-by-other]')))
    await ada.setHidden(true)
    await eventually(async () => assert.ok(await bob.openText([200, 250])))
    ada.line.cut()
    await bob.toEndOfText()
    await bob.page.keyboard.type(' is agreed')
    await bob.says('saved')
    await ada.setHidden(false)
    await keyboard.type('s')
    await ada.comeOnline()
    for (const user of [ada, bob]) await reads(user, 'note', 'Plans is agreed')
    await Promise.all([keyboard.type(' for the next spring', { delay: 70 }), bob.page.keyboard.type(' by all of the team', { delay: 80 })])
    for (const user of [ada, bob]) await reads(user, 'note', 'Plans for the next spring is agreed by all of the team')
  })

  await t.test('words for a note that is gone come in an event', async () => {
    await newBoard('gone')
    assert.ok(await ada.openText([200, 250]))
    await ada.toEndOfText()
    ada.line.cut()
    await keyboard.type(' a<b')
    await site.patch('gone', Object.fromEntries(['block', 'color', 'text', 'verticalAlign'].map((name) => [`note/${name}`, { _exists: false }])))
    await ada.comeOnline()
    await ada.says('saved')
    assert.deepEqual(await ada.page.evaluate(() => window.app.refusals.splice(0).map(({ rule, words }) => [rule, words])), [['deleted', 'Plan a<b']])
    await agree()
  })

  await t.test("a frame's title is saved as it is typed, and is one step of undo", async () => {
    await newBoard('titled')
    await ada.drag([530, 86])
    await ada.press('End')
    await keyboard.type(' goals')
    await reads(bob, 'frame', 'Sprint goals')
    await site.patch('titled', { 'frame/frame': { label: 'Our Sprint goals' } })
    await reads(ada, 'frame', 'Our Sprint goals')
    await keyboard.type(' now')
    await reads(bob, 'frame', 'Our Sprint goals now')
    await keyboard.sendCharacter('é'.repeat(100))
    await reads(bob, 'frame', `Our Sprint goals now${'é'.repeat(54)}`)
    await ada.press('Enter')
    await ada.clickAway() // the title had the keyboard
    await ada.press('Control', 'z')
    await reads(bob, 'frame', 'Our Sprint')
    await agree()
  })

  await t.test('a frame that goes while its title is typed stays away, until it is brought back', async () => {
    await newBoard('untitled')
    await ada.drag([530, 86])
    await ada.press('End')
    await keyboard.type(' goals')
    await reads(bob, 'frame', 'Sprint goals')
    const frame = async () => Object.entries((await site.api.getDocument({ room: 'untitled' })).state).filter(([key, { _exists }]) => key.startsWith('frame/') && _exists)
    const before = await frame()
    await site.patch('untitled', Object.fromEntries(before.map(([key]) => [key, { _exists: false }])))
    await eventually(async () => assert.equal((await ada.sees()).frame, undefined))
    await ada.frames(5)
    await ada.says('saved')
    assert.deepEqual(await frame(), [])
    await site.patch('untitled', Object.fromEntries(before))
    await reads(ada, 'frame', 'Sprint goals')
    await agree()
  })

  await t.test('an undo takes a note out of the frame into which someone else has put it', async () => {
    await newBoard('reparented')
    await ada.drag([200, 250], [210, 260], [210, 360])
    await ada.clickAway() // or nobody else could take it
    await isAt(bob, [100, 200])
    await eventually(async () => assert.equal(await bob.page.$('[data-held-by-other]'), null))
    await bob.drag([200, 350], [210, 360], [600, 300], [630, 340])
    await isAt(ada, [520, 180])
    await ada.press('Control', 'z')
    await isAt(bob, [100, 100])
  })

  await t.test('a note stays where it is when an undo removes its frame', async () => {
    await newBoard('unframed')
    await ada.pick('frame')
    await ada.drag([100, 400], [140, 430], [400, 600])
    await eventually(async () => assert.equal(Object.keys(await bob.sees()).length, 5))
    await bob.drag([200, 250], [210, 260], [210, 500], [230, 560])
    await isAt(ada, [120, 400])
    await ada.press('Control', 'z')
    await eventually(async () => assert.equal((await site.api.getDocument({ room: ada.room })).state['note/block'].parentId, null))
    await isAt(bob, [120, 400])
  })

  await t.test("an arrow follows a frame's contents, also on undo", async () => {
    await newBoard('carried')
    const before = await ada.sees()
    await ada.drag([700, 399], [708, 407], [708, 606], [708, 607])
    await agree()
    const { arrow, inside } = await ada.sees()
    assert.deepEqual([inside!.edges[1], isNear(arrow!, inside!.edges, 20)], [330, true])
    await ada.press('Control', 'z')
    assertAlike(await ada.sees(), before, 'the undo has left something')
    await agree()
  })

  for (const isDragging of [false, true]) {
    await t.test(`a note that a backend sorts ${isDragging ? 'during' : 'before'} a drag stays in its frame`, async () => {
      await newBoard(`sorted-${isDragging}`)
      await ada.drag([50, 50], [60, 60], [320, 320])
      if (isDragging) for (const step of [() => mouse.move(200, 250), () => mouse.down(), () => mouse.move(210, 260), () => mouse.move(210, 300)]) await ada.step(step())
      await ada.says('saved')
      await site.patch(ada.room, { 'note/block': { parentId: 'frame', position: [20, 20] } })
      await isAt(ada, [520, 120])
      if (isDragging) for (const step of [() => mouse.move(150, 400), () => mouse.up()]) await ada.step(step())
      else await ada.drag([560, 290], [570, 290], [570, 310])
      await isAt(bob, [520, isDragging ? 120 : 140])
      await agree()
    })
  }
})
