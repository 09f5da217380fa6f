// Pending edits that meet other people's work, in orders that a real network gives only by chance.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { mapCaret } from '../../../npm/src/browser/merge'
import { listUnsent, sendUnsent } from '../../../npm/src/browser/unsent'
import { components, template } from './app'
import { newBrowser, openTab, pass } from './browser/bench'
import { clock } from './browser/clock'
import { Random } from './random'
import { token } from './site/site'
import type { Patch } from './view'

const build = {
  ...components,
  text: defineCanvasComponent({ name: 'text', sync: 'document' }, { content: field.string().max(10_000) }),
  block: defineCanvasComponent({ name: 'block', sync: 'document' }, { parentId: field.ref(), position: field.tuple(field.float64(), 2), tag: field.string().max(16) }),
  held: defineCanvasComponent({ name: 'held', sync: 'ephemeral' }, { sessionId: field.string().max(36) }),
}
const note = 'title/Note'
const says = (content: string): Patch => ({ 'n/text': { content } })
const board: Patch = { ...template, 'n/text': { _exists: true, content: 'one two' }, 'n/block': { _exists: true, parentId: null, position: [1, 1] }, 'f/block': { _exists: true, tag: 'frame', position: [100, 100] } }

/** Opens a tab whose option `editor` has none of the editor's members. */
async function editorTab(browser = newBrowser()) {
  const tab = await openTab({ build, browser }, { editor: {} })
  await tab.join(board)
  const [{ error }] = tab.events.splice(0)
  let timestamp = 1
  return {
    ...tab,
    error,
    type: (content: string) => tab.set('n/text', { content }),
    shows: () => (tab.frame(), tab.store.getState()['n/text']?.content),
    others: (patch: Patch) => tab.hear({ type: 'patch', clientId: 'agent', documentPatches: [patch], timestamp: ++timestamp }),
    /** Answers the edits that were sent, and returns their patches. */
    async answer(more = {}) {
      await pass(50)
      const edits = tab.sent.splice(0).filter(({ documentPatches }) => documentPatches)
      for (const { messageId } of edits) tab.hear({ type: 'ack', messageId, timestamp: ++timestamp, ...more })
      return edits.map(({ documentPatches }) => documentPatches![0])
    },
    async comeBack(missed: Patch) {
      tab.end(1012)
      tab.client.connection.start()
      await pass(0)
      tab.sent.length = 0
      await tab.join(missed, (timestamp += 10))
    },
    async undo() {
      tab.frame()
      tab.store.undo()
      tab.frame()
      await pass(50)
    },
  }
}

beforeEach((t) => {
  clock.reset()
  if ('mock' in t) t.mock.method(console, 'error', () => {})
})

await test('an editor without the private members is named in one error, and syncs', async () => {
  const tab = await editorTab()
  assert.match(String(tab.error), /Without editor\.tick, an exception.*texts and titles.*uploads/)
  await tab.type('one two three')
  assert.deepEqual([await tab.answer(), tab.events, tab.client.state.status], [[says('one two three')], [], 'saved'])
})

await test('a change that crosses an edit on its way is written again', async () => {
  const tab = await editorTab()
  await tab.type('one two!')
  tab.others(says('ONE two'))
  assert.equal(tab.shows(), 'ONE two!')
  assert.deepEqual([await tab.answer(), tab.shows(), await tab.answer(), await tab.answer()], [[says('one two!')], 'ONE two!', [says('ONE two!')], []])
})

await test("a backend's rewrite right after the user's typing stays", async () => {
  const tab = await editorTab()
  await tab.type('one two!')
  await tab.answer()
  tab.others(says('all new'))
  assert.deepEqual([tab.shows(), await tab.answer()], ['all new', []])
})

await test('a letter that is typed before the next frame keeps the change that has just arrived', async () => {
  const tab = await editorTab()
  tab.others(says('ONE two'))
  await tab.type('one two!')
  assert.deepEqual(await tab.answer(), [says('ONE two!')])
})

await test('typing whose acks were lost is not merged with itself', async () => {
  const tab = await editorTab()
  for (const text of ['one t', 'one tea', 'one team']) await tab.type(text)
  await tab.comeBack(says('one tea'))
  assert.deepEqual([tab.shows(), (await tab.answer()).at(-1), tab.events], ['one team', says('one team'), []])
})

await test('typing whose ack was lost is not doubled when others have added to it', async () => {
  const tab = await editorTab()
  await tab.type('one two see')
  tab.client.connection.stop()
  await tab.type('one two see you')
  await tab.comeBack(says('one two see zebras'))
  assert.equal(tab.shows(), 'one two see you zebras')
})

await test('typing whose ack was lost after a merge on its way is not doubled', async () => {
  const tab = await editorTab()
  await tab.type('one two he')
  tab.others(says('ONE two'))
  tab.client.connection.stop()
  tab.frame()
  await tab.type('ONE two hello')
  await tab.comeBack(says('one two he'))
  assert.equal(tab.shows(), 'ONE two hello')
})

await test('typing that another tab has sent meanwhile is not doubled', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('one two he')
  tab.happen('frozen')
  tab.happen('shown')
  await tab.type('one two hello')
  await tab.comeBack(says('one two he'))
  assert.equal(tab.shows(), 'one two hello')
})

for (const line of ['is cut', 'is dead']) {
  await test(`someone else's words do not continue the user's if the line ${line}`, async () => {
    for (const [mine, theirs] of [['15', '150'], ['150', '15']]) {
      const tab = await editorTab()
      if (line === 'is cut') tab.client.connection.stop()
      await tab.type(`one two ${mine}`)
      await tab.comeBack(says(`one two ${theirs}`))
      assert.deepEqual(await tab.answer(), [says('one two 15 150')])
    }
  })
}

await test('a page that comes back keeps its typing back while it may have missed a turn', async () => {
  for (const [sessions, missed, atOnce] of [[2, says('one two more'), false], [1, says('one two more'), true], [2, {}, true]] as const) {
    const tab = await editorTab()
    await tab.comeBack(missed)
    tab.hear({ type: 'clientCount', count: sessions })
    const typed = `new ${String(tab.shows())}`
    await tab.type(typed)
    const early = await tab.answer()
    await pass(2000)
    assert.deepEqual([early, await tab.answer()], atOnce ? [[says(typed)], []] : [[], [says(typed)]])
  }
})

await test("an offline edit takes no turn, since its page may have missed another's", async () => {
  const tab = await editorTab()
  tab.end(1012)
  await tab.type('one twos')
  await pass(15_000)
  await tab.join(says('one two more'))
  await pass(50)
  assert.deepEqual(tab.sent.flatMap(({ documentPatches }) => documentPatches ?? []), [says('one twos more')])
})

const inEnglish = { name: 'words', first: ' team blue wanx\bts this and that too', second: ' goals for marz\bch, april and may', text: 'one team blue wants this and that too two goals for march, april and may' }
const inSentences = { name: 'sentences', first: '. Call Ada, then Bob. Ask', second: ' days. Ship it! Rest.', text: 'one. Call Ada, then Bob. Ask two days. Ship it! Rest.' }
const inChinese = { name: 'Chinese', first: '明天开会，讨论预算。', second: '请带茶和水，谢谢。', text: 'one明天开会，讨论预算。 two请带茶和水，谢谢。' }

for (const [delay, seeds, { name, first, second, text }] of [[0, 10, inEnglish], [20, 10, inEnglish], [80, 10, inEnglish], [250, 10, inEnglish], [80, 3, inSentences], [80, 3, inChinese]] as const) {
  await test(`two pages that type ${name} in one text at once lose no letter, ${delay} ms from the room`, async () => {
    for (let seed = 0; seed < seeds; seed++) {
      const random = new Random(seed)
      const typists = [
        { tab: await editorTab(), keys: [...first], caret: 3, text: 'one two' },
        { tab: await editorTab(), keys: [...second], caret: 7, text: 'one two' },
      ]
      for (const { tab } of typists) tab.client.connection.platform.random = () => random.below(100) / 100
      const underWay: { at: number; arrive: () => void }[] = []
      const send = (arrive: () => void) => underWay.push({ at: clock.now + delay, arrive })
      let timestamp = 1
      for (let tick = 0; tick < 1200; tick++) {
        for (const typist of typists) {
          const { tab, keys } = typist
          const shown = String(tab.shows())
          typist.caret = mapCaret(typist.text, shown, typist.caret)
          typist.text = shown
          const key = random.oneIn(10) && keys.shift()
          if (key) {
            const before = key === '\b' ? shown.slice(0, typist.caret - 1) : shown.slice(0, typist.caret) + key
            Object.assign(typist, { text: before + shown.slice(typist.caret), caret: before.length })
            tab.canvas.set('n/text', { content: typist.text })
          }
          for (const { type, messageId, documentPatches } of tab.sent.splice(0)) {
            if (type === 'ping') tab.hear({ type: 'pong' })
            if (!documentPatches) continue
            send(() => {
              const change = { timestamp: ++timestamp, messageId }
              for (const other of typists) send(() => other.tab.hear(other === typist ? { ...change, type: 'ack' } : { ...change, type: 'patch', clientId: 'page', documentPatches }))
            })
          }
        }
        clock.advance(17)
        while (underWay[0]?.at <= clock.now) underWay.shift()!.arrive()
      }
      for (const { tab } of typists) {
        assert.deepEqual([tab.shows(), tab.events, tab.client.state.status], [text, [], 'saved'], `seed ${seed}`)
        await tab.client.close()
      }
    }
  })
}

/** Lets two pages write at once, and returns what each shows in the end. The first page's write reaches the room first. */
async function crossingWrites(base: string, texts: string[]): Promise<unknown[]> {
  const tabs = [await editorTab(), await editorTab()]
  let timestamp = 2
  for (const [n, tab] of tabs.entries()) {
    tab.others(says(base))
    tab.frame()
    await tab.type(texts[n])
  }
  for (let round = 0; round < 100; round++) {
    for (const tab of tabs) {
      for (const { type, messageId, documentPatches } of tab.sent.splice(0)) {
        if (type === 'ping') tab.hear({ type: 'pong' })
        if (!documentPatches) continue
        const change = { timestamp: ++timestamp, messageId }
        for (const other of tabs) other.hear(other === tab ? { ...change, type: 'ack' } : { ...change, type: 'patch', clientId: 'page', documentPatches })
      }
      tab.frame()
    }
    await pass(50)
  }
  const shown = tabs.map((tab) => [tab.shows(), tab.client.state.status, ...tab.events.map(({ words }) => words)])
  for (const tab of tabs) await tab.client.close()
  return shown
}

for (const [base, a, b, both] of [
  ['Trip?', ' Anna can come', ' Ben can not come', 'Trip? Anna can come Ben can not come'],
  ['Vote:', ' I agree', ' I do not agree', 'Vote: I agree I do not agree'],
  ['Names:', ' Li Wei', ' Li Na', 'Names: Li Na Li Wei'],
  ['Lunch', '\nAnna\nyes', '\nBen\nyes', 'Lunch\nAnna\nyes\nBen\nyes'],
  ['Vote:', ' yes', ' yes', 'Vote: yes'],
]) {
  await test(`two additions that cross on their way both stay whole: ${JSON.stringify(both)}`, async () => {
    for (const texts of [[base + a, base + b], [base + b, base + a]]) assert.deepEqual(await crossingWrites(base, texts), [[both, 'saved'], [both, 'saved']])
  })
}

await test('of two additions before old words that cross on their way, the later one is handed back', async () => {
  for (const [first, second] of [['It is not ready', 'It is not yet ready'], ['It is not yet ready', 'It is not ready']])
    assert.deepEqual(await crossingWrites('It is ready', [first, second]), [[first, 'saved'], [first, 'saved', second]])
})

await test('words that overlap, or whose note is gone, come in an event', async () => {
  for (const [missed, rule, words] of [[says('one six'), 'conflict', 'one three'], [{ 'n/text': { _exists: false } }, 'deleted', 'one three']] as const) {
    const tab = await editorTab()
    for (const text of ['one th', 'one three']) await tab.type(text)
    await tab.comeBack(missed)
    await tab.answer()
    assert.deepEqual(tab.events.map((event) => [event.key, event.rule, event.words]), [['n/text', rule, words]])
  }
})

await test('a deletion of words that someone else has changed gives way, and the user is told', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('')
  await tab.comeBack(says('one six'))
  await tab.answer()
  assert.deepEqual([tab.shows(), tab.events.map(({ rule, words }) => [rule, words])], ['one six', [['conflict', '']]])
})

await test('words that the room had stored before others changed them raise nothing', async () => {
  const tab = await editorTab()
  await tab.type('one three')
  await tab.comeBack(says('one six'))
  await tab.answer({ applied: [] })
  assert.deepEqual([tab.shows(), await tab.answer(), tab.events], ['one six', [], []])
})

await test('a logout merges the text of a board that is not open', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('one two!')
  await tab.client.close()
  void sendUnsent(tab.client.persistence.platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: (room) => token(room, true, 'ada') })
  await pass(0)
  tab.fire('open')
  for (const message of [{ type: 'session', canWrite: true }, { type: 'patch', clientId: '', documentPatches: [says('ONE two')] }, { type: 'synced' }]) tab.hear({ ...message, timestamp: 2 })
  assert.deepEqual(await tab.answer(), [says('ONE two!')])
})

for (const isOpen of [false, true]) {
  await test(`words that lose a conflict at a logout are reported until a board has raised them (it is open: ${isOpen})`, async () => {
    const browser = newBrowser()
    const other = isOpen ? await editorTab(browser) : undefined
    const tab = await editorTab(browser)
    const { platform } = tab.client.persistence
    const logOut = () => sendUnsent(platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: (room) => token(room, true, 'ada') })
    tab.client.connection.stop()
    await tab.type('one mine')
    await tab.client.close()
    const left = logOut()
    await pass(0)
    tab.fire('open')
    for (const message of [{ type: 'session', canWrite: true }, { type: 'patch', clientId: '', documentPatches: [says('one theirs')] }, { type: 'synced' }]) tab.hear({ ...message, timestamp: 2 })
    await tab.answer()
    for (const result of [await left, await logOut()])
      assert.deepEqual(result.map(({ room, problem, lostWords }) => [room, problem?.split(':')[0], lostWords?.map(({ rule, words }) => [rule, words])]), [['board', 'refused', [['conflict', 'one mine']]]])
    const { events } = other ?? (await openTab({ build, browser }, { editor: null, user: 'ada' }))
    await pass(4000)
    assert.deepEqual([events.map(({ words }) => words), await listUnsent(platform, 'ada')], [['one mine'], []])
  })
}

await test("a refusal of a text has the user's words once, and a refusal of something else has none", async () => {
  const tab = await editorTab()
  await tab.type('<p>one two mine</p>')
  const refused = [{ key: 'n/text', field: 'content', rule: 'html' }, { key: 'n/text', field: 'fontSize', rule: 'role' }, { key: 'n/text', field: 'content', rule: 'role' }, { key: 'n/text', rule: 'role' }, { key: 'n/block', rule: 'role' }]
  await tab.answer({ applied: [], refused })
  await pass(0)
  assert.deepEqual(tab.events.map(({ words }) => words), [undefined, undefined, 'one two mine', undefined, undefined])
})

await test("an undo takes back only the user's own words", async () => {
  const tab = await editorTab()
  await tab.type('one two mine')
  await tab.answer()
  tab.others(says('theirs one two mine'))
  await tab.undo()
  assert.deepEqual(await tab.answer(), [says('theirs one two')])
})

await test('the undo of a deletion brings back the words that were typed just before it', async () => {
  const tab = await editorTab()
  await tab.type('one two three')
  tab.canvas.removeEntity('n')
  await tab.undo()
  assert.equal(tab.shows(), 'one two three')
})

for (const line of ['is cut', 'is dead']) {
  await test(`an edit and its undo cancel out if the line ${line}`, async () => {
    for (const remove of [false, true]) {
      const tab = await editorTab()
      if (line === 'is cut') tab.client.connection.stop()
      if (remove) tab.canvas.removeEntity('title')
      await tab.set(remove ? 'line/Stroke' : note, { x: 5 })
      await tab.undo()
      await tab.set(note, { y: 7 })
      await tab.comeBack({ [note]: { x: 9, text: 'new' }, 'line/Stroke': { x: 9 } })
      const sent = await tab.answer()
      assert.deepEqual([sent.flatMap((patch) => Object.values(patch).flatMap(Object.keys)).filter((name) => name !== 'y'), sent.at(-1)], [[], { [note]: { y: 7 } }])
    }
  })
}

await test('an undo is sent if the room has applied the edit', async () => {
  for (const remove of [false, true]) {
    const tab = await editorTab()
    if (remove) tab.canvas.removeEntity('title')
    await tab.set(remove ? 'line/Stroke' : note, { x: 5 })
    await tab.undo()
    await tab.comeBack({ [note]: remove ? { _exists: false } : { x: 5 } })
    assert.equal((await tab.answer()).at(-1)![note].x, 1)
  }
})

await test('a position travels with its parent, and not into a frame that is gone', async () => {
  const tab = await editorTab()
  await tab.set('n/block', { position: [2, 2] })
  assert.deepEqual(await tab.answer(), [{ 'n/block': { parentId: null, position: [2, 2] } }])
  tab.client.connection.stop()
  await tab.set('n/block', { parentId: 'f', position: [0, 0] })
  await tab.comeBack({ 'f/block': { _exists: false } })
  assert.deepEqual(await tab.answer(), [])
})

await test('a shape stays where it was when its frame goes', async () => {
  const tab = await editorTab()
  tab.others({ 'n/block': { parentId: 'f' } })
  tab.frame()
  tab.canvas.removeEntity('f')
  tab.frame()
  assert.deepEqual((await tab.answer()).at(-1)!['n/block'], { parentId: null, position: [101, 101] })
})

await test('a hidden tab gives up its holds, and takes back those that are still free', async () => {
  const tab = await editorTab()
  const holds = () => tab.sent.splice(0).flatMap(({ ephemeralPatches = [] }) => ephemeralPatches.flatMap((patch) => Object.entries(patch).map(([key, { _exists }]) => `${key} ${String(_exists)}`)))
  for (const key of ['n/held', 'f/held']) tab.canvas.add({ [key]: { sessionId: 'mine' } })
  tab.frame()
  await pass(50)
  assert.deepEqual(holds(), ['n/held true', 'f/held true'])
  tab.hide()
  assert.deepEqual(holds(), ['n/held false', 'f/held false'])
  tab.hear({ type: 'patch', clientId: 'bob', ephemeralPatches: [{ 'f/held': { _exists: true, sessionId: 'bob' } }] })
  tab.happen('shown')
  await pass(50)
  assert.deepEqual(holds(), ['n/held true'])
})

await test('an undo takes back all of the steps that the application has joined', async () => {
  const tab = await editorTab()
  const step = () => [1, 2, 3].forEach(tab.frame)
  const checkpoint = tab.store.createCheckpoint()!
  tab.canvas.add({ 'new/block': { position: [1, 1] }, 'new/text': { content: '' } })
  step()
  for (const x of [2, 3]) {
    for (const key of ['new/block', 'n/block']) await tab.set(key, { position: [x, x] })
    step()
  }
  assert.ok(tab.store.squashToCheckpoint(checkpoint))
  await tab.undo()
  const state = tab.store.getState()
  assert.deepEqual([state['new/block']._exists, state['new/text']._exists, state['n/block'].position], [false, false, [1, 1]])
  tab.store.redo()
  tab.frame()
  assert.deepEqual([state['new/block'].position, state['new/text'].content, state['n/block'].position], [[3, 3], '', [3, 3]])
})

for (const where of ['sending', 'receiving', 'a frame'] as const) {
  await test(`an exception in ${where} is reported once, and never shown as "saved"`, async (t) => {
    const tab = await editorTab()
    const { pending } = tab.client
    const fail = () => assert.fail('a method is missing')
    if (where === 'sending') t.mock.method(pending, 'encode', () => ({ x: { toJSON: fail } }))
    if (where === 'receiving') t.mock.method(pending.confirmed, 'apply', fail)
    if (where === 'a frame') t.mock.method(pending, 'add', fail)
    for (const text of ['one two three', 'one two four']) {
      await tab.type(text)
      await tab.answer()
    }
    assert.deepEqual([tab.client.state.status, tab.client.state.failing], ['saving', true])
    assert.deepEqual(tab.events.filter(({ error }) => error).map(({ key, error }) => [key, /reload the page.*a method is missing/.test(String(error))]), [['', true]])
    await assert.rejects(tab.client.saved(), /exception in the browser module/)
  })
}
