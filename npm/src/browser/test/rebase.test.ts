// Pending edits that meet other people's work, in orders that a real network gives only by chance.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { mapCaret } from '../merge'
import { listUnsent, sendUnsent } from '../unsent'
import { components, template } from '../../../../integration/judge/src/app'
import { newBrowser, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { member } from './member'
import { StandInRoom } from '../../../../integration/judge/src/browser/room'
import { Random } from '../../../../integration/judge/src/random'
import { token } from '../../../../integration/judge/src/site/site'
import type { Frame } from '../../../../integration/judge/src/site/site'
import type { Patch } from '../../../../integration/judge/src/view'

const build = {
  ...components,
  text: defineCanvasComponent({ name: 'text', sync: 'document' }, { content: field.string().max(10_000) }),
  block: defineCanvasComponent(
    { name: 'block', sync: 'document' },
    { parentId: field.ref(), position: field.tuple(field.float64(), 2), tag: field.string().max(16) },
  ),
  held: defineCanvasComponent({ name: 'held', sync: 'ephemeral' }, { sessionId: field.string().max(36) }),
}
const note = 'title/Note'
const says = (content: string): Patch => ({ 'n/text': { content } })
const board: Patch = {
  ...template,
  'n/text': { _exists: true, content: 'one two' },
  'n/block': { _exists: true, parentId: null, position: [1, 1] },
  'f/block': { _exists: true, tag: 'frame', position: [100, 100] },
}

/** Opens a tab whose option `editor` has none of the editor's members. */
async function editorTab(browser = newBrowser(), room = new StandInRoom(board)) {
  const tab = await member(room, build, { editor: {} }, browser)
  const [{ error }] = tab.events.splice(0)
  return { ...tab, error, type: (content: string) => tab.set('n/text', { content }), shows: () => tab.value('n/text', 'content') }
}

const told = ({ events }: { events: Record<string, unknown>[] }) => events.map(({ rule, words }) => [rule, words])

/** Begins a logout that joins the room of a closed tab. */
async function logOut({ client, room, fire, hear }: Awaited<ReturnType<typeof editorTab>>, missed: Patch = {}, conditions = true) {
  const left = sendUnsent(client.persistence.platform, {
    url: 'ws://127.0.0.1/',
    user: 'ada',
    getToken: (room) => token(room, true, 'ada'),
  })
  const timestamp = room.write(missed)
  await pass(0)
  fire('open')
  for (const message of [
    { type: 'session', canWrite: true, conditions },
    { type: 'patch', clientId: '', documentPatches: [missed] },
    { type: 'synced' },
  ])
    hear({ ...message, timestamp })
  return { left }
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

await test('an edit that crosses a change on its way is stale, and is merged with the edits behind it', async () => {
  const tab = await editorTab()
  for (const text of ['one two t', 'one two three']) await tab.type(text)
  await tab.set(note, { x: 7 })
  tab.others(says('ONE two'))
  assert.deepEqual([await tab.answer(), tab.shows()], [[], 'ONE two three'])
  assert.deepEqual([await tab.settle(), tab.events], [[{ ...says('ONE two three'), [note]: { x: 7 } }], []])
})

await test('a move has no conditions, and a long text is expected by its digest', async () => {
  const tab = await editorTab()
  const long = 'word '.repeat(1000)
  await tab.set(note, { x: 7 })
  for (const text of [long, `${long}!`]) await tab.type(text)
  await tab.answer()
  const [move, , keystroke] = tab.asked
  assert.deepEqual(Object.keys(move), ['type', 'messageId', 'documentPatches'])
  assert.ok(JSON.stringify(keystroke).length < long.length + 200)
  assert.equal(tab.room.state['n/text']!.content, `${long}!`)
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
  assert.deepEqual([await tab.answer(), await tab.settle(), tab.asked.length], [[], [says('ONE two!')], 1]) // it waits for the other's pause
})

await test('typing whose acks were lost is not merged with itself', async () => {
  const tab = await editorTab()
  for (const text of ['one t', 'one tea', 'one team']) await tab.type(text)
  tab.loseAcks(2)
  await tab.comeBack()
  assert.deepEqual([tab.shows(), await tab.settle(), tab.events], ['one team', [says('one team')], []])
})

await test('typing whose ack was lost is not doubled when others have added to it', async () => {
  const tab = await editorTab()
  await tab.type('one two see')
  tab.loseAcks()
  tab.client.connection.stop()
  await tab.type('one two see you')
  await tab.comeBack(says('one two see zebras'))
  assert.deepEqual(await tab.settle(), [says('one two see you zebras')])
})

await test('typing that was lost on its way is not taken for the same words of someone else', async () => {
  const tab = await editorTab()
  await tab.type('one two\nI ')
  tab.client.connection.stop()
  await tab.type('one two\nI can come')
  await tab.comeBack(says('one two\nI am away'))
  assert.deepEqual(await tab.settle(), [says('one two\nI am away\nI can come')])
})

await test('typing that another tab has sent meanwhile is not doubled', async () => {
  for (const isSealed of [true, false]) {
    const tab = await editorTab()
    tab.client.connection.stop()
    await tab.type('one two he')
    const [{ tab: id, number, patch }] = tab.client.pending.edits
    tab.room.receive({ type: 'patch', messageId: `${id}.${number}`, documentPatches: [patch] })
    if (isSealed) for (const event of ['frozen', 'shown'] as const) tab.happen(event)
    await tab.type('one two hello')
    await tab.comeBack()
    await tab.settle()
    assert.deepEqual(
      [tab.shows(), tab.events.length, tab.client.state.status],
      isSealed ? ['one two hello', 0, 'saved'] : ['one two he', 1, 'saved'],
    )
    if (!isSealed) assert.match(String(tab.events[0].words), /hello/)
  }
})

await test('without its receipt, typing is handed back unless the text shows whether the room has it', async () => {
  for (const [arrives, missed, text, events] of [
    [1, {}, 'one two three', []],
    [0, {}, 'one two three', []],
    [1, says('ONE two t'), 'ONE two t', [['conflict', 'one two three']]],
  ] as const) {
    const tab = await editorTab()
    await tab.type('one two t')
    tab.loseAcks(arrives)
    tab.client.connection.stop()
    await tab.type('one two three')
    tab.room.receipts.clear()
    await tab.comeBack(missed, { receiptsFrom: 100 })
    await tab.settle()
    assert.deepEqual([tab.room.state['n/text']!.content, told(tab)], [text, events])
  }
})

await test('without conditions on the server, a text waits with an error until they return', async () => {
  const tab = await editorTab()
  await tab.comeBack({}, { conditions: undefined })
  await tab.set(note, { x: 7 })
  await tab.type('one two three')
  assert.deepEqual([await tab.answer(), tab.client.state.status, tab.events.length], [[{ [note]: { x: 7 } }], 'saving', 1])
  assert.match(String(tab.events[0].error), /no conditional edits/)
  await pass(2000)
  assert.ok(tab.sent.some(({ type }) => type === 'reconnect'))
  for (const message of [{ type: 'session', canWrite: true, conditions: true }, { type: 'synced' }])
    tab.hear({ ...message, timestamp: tab.room.timestamp })
  assert.deepEqual([await tab.answer(), tab.client.state.status, tab.events.length], [[says('one two three')], 'saved', 1])
})

await test('a logout leaves a text stored if the server has no conditions', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('one two three')
  await tab.client.close()
  const { left } = await logOut(tab, {}, false)
  assert.deepEqual(await tab.answer(), [])
  assert.match((await left)[0].problem!, /^server: .*no conditional edits/)
})

await test('an ack that contradicts the confirmed state has the document fetched once', async () => {
  for (const isCured of [true, false]) {
    const tab = await editorTab()
    tab.room.write(says('ONE two'))
    await tab.type('one two!')
    await tab.answer()
    assert.equal(tab.sent.splice(0).find(({ type }) => type === 'reconnect')!.lastTimestamp, 0)
    const document = { ...board, 'n/text': { _exists: true, content: isCured ? 'ONE two' : 'one two' } }
    for (const message of [{ type: 'patch', clientId: '', documentPatches: [document] }, { type: 'synced' }])
      tab.hear({ ...message, timestamp: tab.room.timestamp })
    assert.deepEqual([await tab.settle(), told(tab)], isCured ? [[says('ONE two!')], []] : [[], [['conflict', 'one two!']]])
    assert.equal(tab.client.state.status, 'saved')
  }
})

await test('the edits that release 0.10 has merged after sending them are sent in their first form', async () => {
  for (const hasArrived of [true, false]) {
    const browser = newBrowser()
    const room = new StandInRoom(board)
    const edit = { tab: 'old', time: 1, fromEditor: true, versions: { text: null }, madeAt: 1, patch: says('ONE two three') }
    const sent = { ...edit, number: 1, sentAt: 1, bases: says('ONE two'), sentTexts: { 'n/text': { base: 'one two', mine: 'one two t' } } }
    const unsent = { ...edit, number: 2, bases: says('ONE two three'), lost: { 'n/text': 'A lost sentence' } }
    await (await browser.disk()).write([sent, unsent].map((edit) => [`users/ada/board/edits/old.${edit.number}`, edit]))
    room.write(says('ONE two'))
    if (hasArrived) room.receive({ type: 'patch', messageId: 'old.1', documentPatches: [says('one two t')] })
    const tab = await member(room, build, { editor: {} }, browser)
    await tab.settle()
    assert.deepEqual(
      [room.state['n/text']!.content, tab.events.flatMap(({ words }) => words ?? [])],
      ['ONE two three', ['A lost sentence']],
    )
  }
})

for (const line of ['is cut', 'is dead']) {
  await test(`someone else's words do not continue the user's if the line ${line}`, async () => {
    for (const [mine, theirs] of [
      ['15', '150'],
      ['150', '15'],
    ]) {
      const tab = await editorTab()
      if (line === 'is cut') tab.client.connection.stop()
      await tab.type(`one two ${mine}`)
      await tab.comeBack(says(`one two ${theirs}`))
      assert.deepEqual(await tab.settle(), [says('one two 15 150')])
    }
  })
}

type Hearer = { hear(message: object): unknown }

/** Has the room handle a page's edit, and returns the function that tells a page of it. */
function deliver(room: StandInRoom, writer: Hearer, edit: Frame, send = (arrive: () => void) => arrive()) {
  const ack = room.receive(edit)
  const broadcast = { type: 'patch', clientId: 'page', documentPatches: edit.documentPatches, timestamp: ack.timestamp }
  return (page: Hearer) => (page === writer || !('applied' in ack)) && send(() => page.hear(page === writer ? ack : broadcast))
}

const inEnglish = {
  name: 'words',
  first: ' team blue wanx\bts this and that too',
  second: ' goals for marz\bch, april and may',
  text: 'one team blue wants this and that too two goals for march, april and may',
}
const inSentences = {
  name: 'sentences',
  first: '. Call Ada, then Bob. Ask',
  second: ' days. Ship it! Rest.',
  text: 'one. Call Ada, then Bob. Ask two days. Ship it! Rest.',
}
const inChinese = {
  name: 'Chinese',
  first: '明天开会，讨论预算。',
  second: '请带茶和水，谢谢。',
  text: 'one明天开会，讨论预算。 two请带茶和水，谢谢。',
}

for (const [delay, seeds, { name, first, second, text }] of [
  [0, 10, inEnglish],
  [20, 10, inEnglish],
  [80, 10, inEnglish],
  [250, 10, inEnglish],
  [80, 3, inSentences],
  [80, 3, inChinese],
] as const) {
  await test(`two pages that type ${name} in one text at once lose no letter, ${delay} ms from the room`, async () => {
    for (let seed = 0; seed < seeds; seed++) {
      const random = new Random(seed)
      const room = new StandInRoom(board)
      const typists = [
        { tab: await editorTab(newBrowser('ada'), room), keys: [...first], caret: 3, text: 'one two' },
        { tab: await editorTab(newBrowser('bob'), room), keys: [...second], caret: 7, text: 'one two' },
      ]
      for (const { tab } of typists) tab.client.connection.platform.random = () => random.below(100) / 100
      const underWay: { at: number; arrive: () => void }[] = []
      const send = (arrive: () => void) => underWay.push({ at: clock.now + delay, arrive })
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
          for (const edit of tab.sent.splice(0)) {
            if (edit.type === 'ping') tab.hear({ type: 'pong' })
            if (edit.documentPatches) send(() => typists.map(({ tab }) => tab).forEach(deliver(room, tab, edit, send)))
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
  const room = new StandInRoom({ ...board, 'n/text': { _exists: true, content: base } })
  const tabs = [await editorTab(newBrowser('ada'), room), await editorTab(newBrowser('bob'), room)]
  for (const [n, tab] of tabs.entries()) await tab.type(texts[n])
  for (let round = 0; round < 100; round++) {
    for (const tab of tabs) {
      for (const edit of tab.sent.splice(0)) {
        if (edit.type === 'ping') tab.hear({ type: 'pong' })
        if (edit.documentPatches) tabs.forEach(deliver(room, tab, edit))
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
    for (const texts of [
      [base + a, base + b],
      [base + b, base + a],
    ])
      assert.deepEqual(await crossingWrites(base, texts), [
        [both, 'saved'],
        [both, 'saved'],
      ])
  })
}

await test('of two additions before old words that cross on their way, the later one is handed back', async () => {
  for (const [first, second] of [
    ['It is not ready', 'It is not yet ready'],
    ['It is not yet ready', 'It is not ready'],
  ])
    assert.deepEqual(await crossingWrites('It is ready', [first, second]), [
      [first, 'saved'],
      [first, 'saved', second],
    ])
})

await test('words that overlap, or whose note is gone, come in an event', async () => {
  for (const [missed, rule, words] of [
    [says('one six'), 'conflict', 'one three'],
    [{ 'n/text': { _exists: false } }, 'deleted', 'one three'],
  ] as const) {
    const tab = await editorTab()
    for (const text of ['one th', 'one three']) await tab.type(text)
    await tab.comeBack(missed)
    await tab.settle()
    assert.deepEqual(
      tab.events.map((event) => [event.key, event.rule, event.words]),
      [['n/text', rule, words]],
    )
  }
})

await test('words whose note is gone come once and whole, also if their beginning was on its way', async () => {
  const tab = await editorTab()
  await tab.type('one th')
  tab.client.connection.stop()
  await tab.type('one three')
  await tab.comeBack({ 'n/text': { _exists: false } })
  await tab.settle()
  assert.deepEqual([told(tab), tab.client.state.status], [[['deleted', 'one three']], 'saved'])
})

await test('a deletion of words that someone else has changed gives way, and the user is told', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('')
  await tab.comeBack(says('one six'))
  await tab.answer()
  assert.deepEqual([tab.shows(), tab.events.map(({ rule, words }) => [rule, words])], ['one six', [['conflict', '']]])
})

await test('the undo of a deletion of words that has lost a conflict does not double them', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('')
  await tab.comeBack(says('one two and more'))
  await tab.settle()
  tab.frame()
  await tab.undo()
  assert.deepEqual([await tab.settle(), tab.shows()], [[], 'one two and more'])
})

for (const when of ['before', 'on a screen that lags', 'offline'])
  await test(`words that two users delete and bring back are there once, if the other is first: ${when}`, async () => {
    const tab = await editorTab()
    tab.others(says('one'))
    await tab.type('one')
    await tab.settle()
    tab.frame()
    const undoneAndMore = says('one two three')
    if (when === 'offline') tab.client.connection.stop()
    if (when === 'before') tab.others(undoneAndMore)
    tab.frame()
    if (when === 'on a screen that lags') tab.others(undoneAndMore)
    tab.store.undo()
    tab.frame()
    if (when === 'offline') await tab.comeBack(undoneAndMore)
    await tab.settle()
    assert.deepEqual([tab.shows(), told(tab)], ['one two three', [['conflict', 'one two']]])
  })

for (const [theirs, undone] of [
  ['one', 'one two the cat'],
  ['the one', 'the one two the cat'],
  ['one the dog', 'one the dog two the cat'],
])
  await test(`an undo brings deleted words back beside others that are only alike: ${theirs}`, async () => {
    const tab = await editorTab(newBrowser(), new StandInRoom({ ...board, 'n/text': { _exists: true, content: 'one two the cat' } }))
    tab.others(says('one'))
    await tab.type('one')
    await tab.settle()
    tab.others(says(theirs))
    await tab.undo()
    await tab.settle()
    assert.deepEqual([tab.shows(), told(tab)], [undone, []])
  })

await test('words that the room had stored before others changed them raise nothing', async () => {
  const tab = await editorTab()
  await tab.type('one three')
  tab.loseAcks()
  await tab.comeBack(says('one six'))
  await tab.answer()
  assert.deepEqual([tab.shows(), await tab.answer(), tab.events], ['one six', [], []])
})

await test('a logout merges the text of a board that is not open', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  await tab.type('one two!')
  await tab.client.close()
  await logOut(tab, says('ONE two'))
  assert.deepEqual(await tab.settle(), [says('ONE two!')])
})

for (const isOpen of [false, true]) {
  await test(`words that lose a conflict at a logout are reported until a board has raised them (it is open: ${isOpen})`, async () => {
    const browser = newBrowser()
    const other = isOpen ? await editorTab(browser) : undefined
    const tab = await editorTab(browser)
    const { platform } = tab.client.persistence
    const logOutAgain = () => sendUnsent(platform, { url: 'ws://127.0.0.1/', user: 'ada', getToken: (room) => token(room, true, 'ada') })
    tab.client.connection.stop()
    await tab.type('one mine')
    await tab.client.close()
    const { left } = await logOut(tab, says('one theirs'))
    await tab.answer()
    await pass(200)
    for (const result of [await left, await logOutAgain()])
      assert.deepEqual(
        result.map(({ room, problem, lostWords }) => [room, problem?.split(':')[0], lostWords?.map(({ rule, words }) => [rule, words])]),
        [['board', 'refused', [['conflict', 'one mine']]]],
      )
    const { events } = other ?? (await openTab({ build, browser }, { editor: null, user: 'ada' }))
    await pass(4000)
    assert.deepEqual([events.map(({ words }) => words), await listUnsent(platform, 'ada')], [['one mine'], []])
  })
}

await test('the list of unsent work has the last form of each typed text', async () => {
  const tab = await editorTab(newBrowser())
  const words = async () => (await listUnsent(tab.client.persistence.platform, 'ada', true)).flatMap(({ words = [] }) => words)
  tab.client.connection.stop()
  for (const text of ['one mine', 'one mine too']) {
    await tab.type(text)
    assert.deepEqual(await words(), [text])
  }
})

await test("a refusal of a text has the user's words once, and a refusal of something else has none", async () => {
  const tab = await editorTab()
  await tab.type('<p>one two mine</p>')
  const refused = [
    { key: 'n/text', field: 'content', rule: 'html' },
    { key: 'n/text', field: 'fontSize', rule: 'role' },
    { key: 'n/text', field: 'content', rule: 'role' },
    { key: 'n/text', rule: 'role' },
    { key: 'n/block', rule: 'role' },
  ]
  tab.client.flush() // as `saved` does, which does not wait for the user's pause
  await tab.refuse(refused)
  assert.deepEqual(
    tab.events.map(({ words }) => words),
    [undefined, undefined, 'one two mine', undefined, undefined],
  )
})

await test('a sentence that is typed into a text which the user may not change comes back whole, once, with the reason', async () => {
  for (const keysPerAnswer of [1, 3]) {
    const tab = await editorTab()
    const refuse = () => tab.refuse([{ key: 'n/text', field: 'content', rule: 'role' }])
    for (const [i, key] of [...' mass. times'].entries()) {
      await tab.type(String(tab.shows()) + key)
      if (i % keysPerAnswer === keysPerAnswer - 1) await refuse()
    }
    await pass(2000)
    await refuse()
    assert.deepEqual([tab.shows(), told(tab), tab.client.state.status], ['one two', [['role', 'one two mass. times']], 'saved'])
  }
})

const inFrame: Patch = { 'n/block': { parentId: 'f' } }

for (const sender of ['the page', 'a logout']) {
  await test(`a shape in which someone has written outlasts its deletion and its frame's, sent by ${sender}`, async () => {
    const tab = await editorTab()
    tab.others(inFrame)
    tab.frame()
    tab.client.connection.stop()
    for (const id of ['n', 'f']) tab.canvas.removeEntity(id)
    tab.frame()
    if (sender === 'the page') await tab.comeBack(says('one two three'))
    else await tab.client.close().then(() => logOut(tab, says('one two three')))
    assert.deepEqual(await tab.settle(), [{ 'f/block': { _exists: false }, 'n/block': { parentId: null, position: [101, 101] } }])
    if (sender === 'the page')
      assert.deepEqual([tab.shows(), tab.events.map(({ values }) => values)], ['one two three', [{ _exists: false }]])
  })
}

await test('a deletion goes through if the user has seen the words, and its undo brings back what the room had last', async () => {
  const tab = await editorTab()
  tab.client.connection.stop()
  tab.canvas.removeEntity('n')
  tab.frame()
  await tab.comeBack({ ...says('<em>one</em>'), 'n/block': { position: [5, 5] } })
  await tab.settle()
  assert.deepEqual([tab.room.state['n/text'], tab.events], [undefined, []])
  await tab.undo()
  await tab.settle()
  assert.deepEqual([tab.room.state['n/text']!.content, tab.room.state['n/block']!.position], ['<em>one</em>', [5, 5]])
})

await test('a deletion gives way to words that have arrived since the last frame', async () => {
  const tab = await editorTab()
  tab.others(says('one two three'))
  tab.canvas.removeEntity('n')
  assert.deepEqual([tab.shows(), await tab.settle(), told(tab)], ['one two three', [], [['conflict', '']]])
})

await test('the undos behind a deletion that was not carried out keep the words that held it up', async () => {
  const tab = await editorTab()
  await tab.type('one two mine')
  await tab.answer()
  tab.frame()
  tab.client.connection.stop()
  tab.canvas.removeEntity('n')
  tab.frame()
  await tab.comeBack(says('theirs one two mine'))
  await tab.undo()
  await tab.undo()
  assert.deepEqual(await tab.settle(), [says('theirs one two')])
})

for (const isOnline of [true, false]) {
  await test(`the undo of a creation leaves the shape with other people's words (online: ${isOnline})`, async () => {
    const tab = await editorTab()
    tab.canvas.add({ 'new/block': { position: [1, 1] }, 'new/text': { content: 'Mine' } })
    tab.frame()
    await tab.answer()
    for (const content of isOnline ? ['Mine ', 'Mine t', 'Mine theirs'] : []) {
      tab.others({ 'new/text': { content } })
      tab.frame()
    }
    if (!isOnline) tab.client.connection.stop()
    await tab.undo()
    if (!isOnline) await tab.comeBack({ 'new/text': { content: 'Mine theirs' } })
    await tab.settle()
    assert.deepEqual(
      [String(tab.room.state['new/text']?.content).trim(), !!tab.room.state['new/block'], told(tab)],
      ['theirs', true, [['conflict', '']]],
    )
  })
}

await test('an undo that conflicts says so', async () => {
  const tab = await editorTab()
  await tab.type('one three')
  await tab.answer()
  tab.others(says('one six'))
  await tab.undo()
  assert.deepEqual([await tab.settle(), told(tab)], [[], [['conflict', 'one two']]])
})

await test("an undo takes back only the user's own words", async () => {
  const tab = await editorTab()
  await tab.type('one two mine')
  await tab.answer()
  tab.others(says('theirs one two mine'))
  await tab.undo()
  assert.deepEqual(await tab.settle(), [says('theirs one two')])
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
      assert.deepEqual(
        [sent.flatMap((patch) => Object.values(patch).flatMap(Object.keys)).filter((name) => name !== 'y'), sent.at(-1)],
        [[], { [note]: { y: 7 } }],
      )
    }
  })
}

await test('an undo is sent if the room has applied the edit', async () => {
  for (const remove of [false, true]) {
    const tab = await editorTab()
    if (remove) tab.canvas.removeEntity('title')
    await tab.set(remove ? 'line/Stroke' : note, { x: 5 })
    await tab.undo()
    tab.loseAcks(1)
    await tab.comeBack()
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
  const holds = () =>
    tab.sent
      .splice(0)
      .flatMap(({ ephemeralPatches = [] }) =>
        ephemeralPatches.flatMap((patch) => Object.entries(patch).map(([key, { _exists }]) => `${key} ${String(_exists)}`)),
      )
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
    assert.deepEqual(
      tab.events.filter(({ error }) => error).map(({ key, error }) => [key, /reload the page.*a method is missing/.test(String(error))]),
      [['', true]],
    )
    await assert.rejects(tab.client.saved(), /exception in the browser module/)
  })
}

/** The components of an image in Woven Canvas 2.1. */
const croppable = {
  ...build,
  block: defineCanvasComponent({ name: 'block', sync: 'document' }, { size: field.tuple(field.float64(), 2) }),
  image: defineCanvasComponent({ name: 'image', sync: 'document' }, { crop: field.tuple(field.float64(), 4).default([0, 0, 1, 1]) }),
}

async function photoTab() {
  const room = new StandInRoom({
    ...template,
    'p/block': { _exists: true, size: [400, 200] },
    'p/image': { _exists: true, crop: [0, 0, 0.5, 1] },
  })
  const tab = await member(room, croppable, { editor: {} })
  return { ...tab, stored: () => [room.state['p/block']!.size, room.state['p/image']!.crop] }
}

const croppedByOthers = { 'p/block': { size: [200, 200] }, 'p/image': { crop: [0, 0, 0.25, 1] } }

for (const [what, key, fields, result] of [
  [
    'resize',
    'p/block',
    { size: [800, 400] },
    [
      [800, 400],
      [0, 0, 0.5, 1],
    ],
  ],
  [
    'slide',
    'p/image',
    { crop: [0.5, 0, 1, 1] },
    [
      [400, 200],
      [0.5, 0, 1, 1],
    ],
  ],
] as const) {
  await test(`a ${what} of an image that crosses someone else's crop does not distort it`, async () => {
    const tab = await photoTab()
    tab.client.connection.stop()
    await tab.set(key, structuredClone(fields))
    await tab.comeBack(croppedByOthers)
    await tab.settle()
    assert.deepEqual(tab.stored(), result)
  })

  await test(`a ${what} of an image that was undone offline leaves someone else's crop`, async () => {
    const tab = await photoTab()
    tab.client.connection.stop()
    await tab.set(key, structuredClone(fields))
    await tab.undo()
    await tab.comeBack(croppedByOthers)
    await tab.settle()
    assert.deepEqual(tab.stored(), [
      [200, 200],
      [0, 0, 0.25, 1],
    ])
  })

  await test(`the undo of a ${what} after someone else's crop does not distort the image`, async () => {
    const tab = await photoTab()
    await tab.set(key, structuredClone(fields))
    await tab.settle()
    tab.frame()
    tab.others(croppedByOthers)
    await tab.undo()
    await tab.settle()
    const [[width, height], [left, , right]] = tab.stored() as number[][]
    assert.equal(width / height / (right - left), 4)
  })
}
