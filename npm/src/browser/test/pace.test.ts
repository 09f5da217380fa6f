// How often the browser module sends, on the judge's clock.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { joinedTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'

beforeEach(() => clock.reset())

type Tab = Awaited<ReturnType<typeof joinedTab>>

async function tabAmong(count: number): Promise<Tab> {
  const tab = await joinedTab()
  tab.hear({ type: 'clientCount', count })
  return tab
}

/** Makes a change in each of 90 frames, and returns the number of messages. */
async function gesture(tab: Tab, change: (step: number) => void): Promise<number> {
  tab.sent.length = 0
  for (let step = 1; step <= 90; step++) {
    await pass(10)
    change(step)
    tab.frame()
  }
  return tab.sent.filter(({ type }) => type === 'patch').length
}

const point = (tab: Tab) => gesture(tab, () => tab.canvas.moveCursor('me'))
const drag = (tab: Tab) => gesture(tab, (x) => tab.canvas.set('title/Note', { x }))
const lastX = (tab: Tab) => tab.patches().at(-1)?.['title/Note'].x

await test('a page that is alone sends little, and is smooth as soon as somebody joins', async () => {
  const tab = await tabAmong(1)
  assert.equal(await point(tab), 1)
  tab.hear({ type: 'clientCount', count: 2 })
  assert.equal(tab.sent.length, 2)
  assert.equal(await point(tab), 30)
  assert.equal(await drag(tab), 30)
})

for (const [end, act] of Object.entries<(tab: Tab) => unknown>({
  "the pointer's release": (tab) => tab.happen('released'),
  'saved()': (tab) => tab.client.saved(),
  'hiding the tab': (tab) => tab.hide(),
})) {
  await test(`alone, a drag takes a few messages, and ${end} sends its end at once`, async () => {
    const tab = await tabAmong(1)
    tab.happen('pressed')
    assert.equal(await drag(tab), 4)
    await pass(60) // a hand that rests has not finished
    assert.notEqual(lastX(tab), 90)
    act(tab)
    assert.equal(lastX(tab), 90)
  })
}

await test('a gesture without a pointer ends when nothing changes', async () => {
  const tab = await tabAmong(1)
  assert.equal(await drag(tab), 4)
  await pass(50)
  assert.equal(lastX(tab), 90)
})

await test("a page follows the room's pace until its socket ends, and an edit does not wait for the cursor's turn", async () => {
  const tab = await tabAmong(200)
  tab.hear({ type: 'pace', presence: 300, edits: 100 })
  assert.equal(await point(tab), 3)
  tab.canvas.set('title/Note', { x: -1 })
  tab.frame()
  assert.equal(lastX(tab), -1)
  assert.equal(await drag(tab), 9)
  tab.end(1012)
  await pass(100)
  await tab.join()
  assert.equal(await point(tab), 30)
})
