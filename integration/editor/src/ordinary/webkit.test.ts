// Short stories in WebKit, the engine of Safari and of every browser on an iPad. TestOrdinaryUse runs this.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../eventually'
import { countStored } from '../stored'
import { pastePhoto } from './camera'
import { Line } from './line'
import type { Visit } from './page'
import { readImages, readScreen } from './screen'
import { api, createBoard, nextNode, startBackend } from './site'
import { openWebKit } from './webkit'

/** WebDriver's name for the key. */
const endKey = '\ue010'

void test('in WebKit, words and photos outlast an outage and a reload', async (t) => {
  const room = 'webkit'
  await createBoard(room, [{ type: 'note', id: 'note', text: 'Plan', x: 40, y: 40, width: 160 }])
  const line = await Line.to(nextNode)
  t.after(() => line.close())
  const tab = await openWebKit(t, `http://127.0.0.1:${await startBackend(t)}/`)
  const visit = () => tab.run((visit: Visit) => window.app.show(visit), { url: `ws://127.0.0.1:${line.port}`, room, user: 'ada', maxPhotoSide: 300 })
  const state = () => tab.run(() => window.board?.room.getSnapshot())
  const says = (status: string) => eventually(async () => assert.equal((await state())?.status, status))
  const seesPhotos = (count: number) => eventually(async () => assert.deepEqual(await tab.run(readImages), Array(count).fill('200')))
  const storedText = async () => String((await api.getDocument({ room })).state['note/text'].content)

  await visit()
  await says('saved')
  // The caret comes some frames after the text has opened. Another click, beside the words, would take it away (editor-faults.md).
  const isOpen = () => tab.run(() => document.querySelector('[data-edited]') !== null)
  await eventually(async () => {
    if (!(await isOpen())) await tab.click([120, 70])
    assert.ok(await tab.run(() => (document.activeElement as HTMLElement).isContentEditable))
  })
  await eventually(async () => {
    await tab.type(endKey)
    assert.ok(await tab.run(() => (document.activeElement as unknown as { editor: { state: { selection: { head: number } } } }).editor.state.selection.head === 5))
  })
  await tab.type(' for')
  await tab.run(pastePhoto)
  await seesPhotos(1)
  await says('saved')
  assert.match(await storedText(), />Plan for</)

  line.cut()
  await says('offline')
  await tab.type(' today')
  await tab.run(pastePhoto)
  await seesPhotos(2)
  await eventually(async () => assert.equal(await tab.run(countStored, 'uploads'), 1))
  await eventually(async () => assert.equal((await state())?.persistent, true))

  await tab.reload()
  await visit()
  await says('offline')
  await eventually(async () => assert.equal((await tab.run(readScreen)).note?.words, 'Plan for today'))
  line.isCut = false
  await tab.run(() => dispatchEvent(new Event('online')))
  await says('saved')
  await seesPhotos(2)
  assert.match(await storedText(), />Plan for today</)
  assert.deepEqual((await api.listFiles({ room })).items.map(({ type, size }) => [type, size > 1000]), [['image/jpeg', true], ['image/jpeg', true]])
  assert.deepEqual(await tab.run(() => [window.app.errors, window.app.troubles, window.app.refusals, window.app.watched.exceptions].flat()), [])
})

void test('in WebKit, a long token of any text arrives whole, and the page reads the refusal', async (t) => {
  const line = await Line.to(nextNode)
  t.after(() => line.close())
  const tab = await openWebKit(t, `http://127.0.0.1:${await startBackend(t)}/`)
  const longest = 'ü, "?>\n'.repeat(2048)
  for (const [token, refusal] of [[longest, /malformed/], [`${longest}x`, /too long/]] as const) {
    await tab.run((visit: Visit & { token: string }) => {
      window.app.token = () => Promise.resolve(visit.token)
      window.app.show(visit)
    }, { url: `ws://127.0.0.1:${line.port}`, room: 'webkit-token', user: 'ada', token })
    await eventually(async () => {
      const state = await tab.run(() => window.board?.room.getSnapshot())
      assert.equal(state?.reason, 'no-access')
      assert.match(state.detail ?? '', refusal)
    })
  }
})
