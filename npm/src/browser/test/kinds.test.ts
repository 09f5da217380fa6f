// An application's own fields: buffers, the kinds of the option `merge`, and the defaults.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import type { MergeOption } from '../types'
import { sendUnsent } from '../unsent'
import { newBrowser, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { member } from './member'
import { StandInRoom } from '../../../../integration/judge/src/browser/room'
import { Random } from '../../../../integration/judge/src/random'
import { token } from '../../../../integration/judge/src/site/site'
import type { Fields } from '../../../../integration/judge/src/view'

const build = {
  note: defineCanvasComponent(
    { name: 'note', sync: 'document' },
    {
      text: field.string().max(100),
      name: field.string().max(64),
      likes: field.uint8(),
      tags: field.array(field.string().max(8), 3),
      cells: field.buffer(field.float32()).size(4),
    },
  ),
}
const key = 'n/note'
const stored = { text: 'ship on Monday', name: 'a', likes: 5, tags: ['old'], cells: [0.1, 0, 0, 0] }
const merge: MergeOption = { 'note.text': 'text', 'note.likes': 'counter', 'note.tags': 'set' }

const newRoom = () => new StandInRoom({ [key]: { _exists: true, ...stored } })
const open = (option?: MergeOption, room = newRoom()) => member(room, build, { merge: option })

beforeEach(() => clock.reset())

for (const [name, option, mine, theirs, both, afterUndo] of [
  ['text', merge, { text: 'sail on Monday' }, { text: 'ship on Friday' }, { text: 'sail on Friday' }, { text: 'ship on Friday' }],
  ['set', merge, { tags: ['mine'] }, { tags: ['old', 'theirs'] }, { tags: ['theirs', 'mine'] }, { tags: ['theirs', 'old'] }],
  ['counter', merge, { likes: 6 }, { likes: 6 }, { likes: 7 }, { likes: 6 }],
  ['buffer', undefined, { cells: [0.1, 1, 0, 0] }, { cells: [0.5, 0, 2, 2] }, { cells: [0.5, 1, 2, 2] }, { cells: [0.5, 0, 2, 2] }],
  ['short string', undefined, { name: 'mine' }, { name: 'theirs' }, { name: 'mine' }, { name: 'a' }],
  [
    'string that is named last',
    { 'note.text': 'last' },
    { text: 'mine' },
    { text: 'theirs' },
    { text: 'mine' },
    { text: 'ship on Monday' },
  ],
] as [string, MergeOption | undefined, Fields, Fields, Fields, Fields][]) {
  for (const way of ['offline', 'on its way', 'on a lost socket']) {
    await test(`a change of a ${name} crosses another ${way}, and is undone`, async () => {
      const tab = await open(option)
      if (way === 'offline') tab.client.connection.stop()
      await tab.set(key, mine)
      if (way === 'on its way') tab.others({ [key]: theirs })
      else await tab.comeBack({ [key]: theirs })
      await tab.settle()
      assert.deepEqual([tab.room.state[key], tab.events], [{ _exists: true, ...stored, ...both }, []])
      await tab.undo()
      await tab.settle()
      assert.deepEqual([tab.room.state[key], tab.events], [{ _exists: true, ...stored, ...afterUndo }, []])
    })
  }
}

for (const way of ['before the ack', 'after the ack', 'after a lost ack']) {
  await test(`a field that the room sets to its author does not hold up the undo of a creation ${way}`, async () => {
    const comment = defineCanvasComponent({ name: 'comment', sync: 'document' }, { author: field.string(), text: field.string() })
    const tab = await member(new StandInRoom({}), { comment }, {})
    const greeting = { authors: ['comment.author'] }
    await tab.comeBack({}, greeting)
    tab.canvas.add({ 'c/comment': { text: 'No' } })
    tab.frame()
    await pass(50)
    const [creation] = tab.sent.splice(0).filter(({ documentPatches }) => documentPatches)
    const applied = [{ 'c/comment': { ...creation.documentPatches![0]['c/comment'], author: 'ada' } }]
    const ack = { ...tab.room.receive({ ...creation, documentPatches: applied }), applied }
    if (way === 'before the ack') await tab.undo()
    if (way === 'after a lost ack') await tab.comeBack({}, greeting)
    else tab.hear(ack)
    await tab.settle()
    if (way !== 'before the ack') {
      assert.equal(tab.value('c/comment', 'author'), 'ada')
      await tab.undo()
      await tab.settle()
    }
    assert.deepEqual([tab.room.state['c/comment'], tab.events], [undefined, []])
  })
}

for (const [name, option, mine, theirs] of [
  ['a long string without a kind', undefined, { text: 'sail on Monday' }, { text: 'ship on Friday' }],
  ['a list of strings without a kind', undefined, { tags: ['mine'] }, { tags: ['theirs'] }],
  ['a text that would be too long', merge, { text: `${'a'.repeat(60)} ship on Monday` }, { text: `ship on Monday ${'b'.repeat(60)}` }],
  ['a set that would be too long', merge, { tags: ['old', 'a'] }, { tags: ['old', 'b', 'c'] }],
  ['a counter that would be negative', merge, { likes: 2 }, { likes: 1 }],
] as [string, MergeOption | undefined, Fields, Fields][]) {
  await test(`${name} keeps the room's value, and the user gets theirs back`, async () => {
    const tab = await open(option)
    await tab.set(key, mine)
    tab.others({ [key]: theirs })
    assert.deepEqual([await tab.settle(), tab.events.map(({ rule, values }) => [rule, values])], [[], [['conflict', mine]]])
  })
}

await test('a difference counts once after a lost ack, and is reported if its receipt is gone', async () => {
  for (const hasReceipt of [true, false]) {
    const tab = await open(merge)
    await tab.set(key, { likes: 6 })
    tab.loseAcks()
    if (!hasReceipt) tab.room.receipts.clear()
    await tab.comeBack({ [key]: { likes: 5 } }, { receiptsFrom: 100 })
    assert.deepEqual([await tab.settle(), tab.events.map(({ difference }) => difference)], [[], hasReceipt ? [] : [1]])
  }
})

await test('only words hold up a deletion, and only words are reported when their component is gone', async () => {
  for (const [change, hasWords] of [
    [{ text: 'ship on Monday!' }, true],
    [{ likes: 9, tags: ['new'], name: 'b' }, false],
  ] as [Fields, boolean][]) {
    for (const option of hasWords ? [merge, undefined] : [merge]) {
      const [deleter, writer] = [await open(option), await open(option)]
      deleter.canvas.removeEntity('n')
      deleter.frame()
      await deleter.comeBack({ [key]: change })
      await writer.set(key, change)
      await writer.comeBack({ [key]: { _exists: false } })
      for (const tab of [deleter, writer]) await tab.settle()
      assert.deepEqual(
        [!!deleter.room.state[key], writer.events.map(({ rule, words }) => [rule, words])],
        [hasWords, hasWords ? [['deleted', change.text]] : []],
      )
    }
  }
})

await test('a removal that loses in its own frame is not undone, which would double the word', async () => {
  const tab = await open(merge)
  tab.others({ [key]: { text: 'Plan\nship' } })
  tab.frame()
  tab.others({ [key]: { text: 'Plan\nship on Monday' } })
  await tab.set(key, { text: 'Plan\n' })
  await tab.settle()
  await tab.undo()
  await tab.settle()
  assert.deepEqual([tab.room.state[key]!.text, tab.events.map(({ rule }) => rule)], ['Plan\nship on Monday', ['conflict']])
})

await test('the redo of a deletion leaves the whole text in which someone has written since', async () => {
  for (const isOnline of [true, false]) {
    const tab = await open(merge)
    tab.canvas.removeEntity('n')
    await tab.undo()
    await tab.settle()
    const theirs = { [key]: { text: 'ship on Monday. Or not' } }
    if (isOnline) tab.others(theirs)
    else tab.client.connection.stop()
    await tab.undo('redo')
    if (!isOnline) await tab.comeBack(theirs)
    await tab.settle()
    assert.deepEqual([tab.room.state[key]?.text, tab.events.map(({ rule }) => rule)], [theirs[key].text, ['conflict']])
  }
})

await test('the undo of a deletion that another tab has sent brings the component back', async () => {
  const tab = await open()
  tab.client.connection.stop()
  tab.canvas.removeEntity('n')
  tab.frame()
  for (const event of ['frozen', 'shown'] as const) tab.happen(event)
  const [edit] = tab.client.pending.edits
  tab.room.receive({ type: 'patch', messageId: `${edit.tab}.${edit.number}`, documentPatches: [edit.patch] })
  await tab.undo()
  await tab.comeBack()
  await tab.settle()
  assert.equal(tab.room.state[key]?.text, stored.text)
})

await test('an edit from before an erasure quotes nothing', async () => {
  for (const erasure of [{ _exists: false }, { text: 'removed' }]) {
    const tab = await open()
    tab.client.connection.stop()
    await tab.set(key, { text: 'ship on Monday!' })
    await tab.comeBack({ [key]: erasure }, { erased: 2 })
    assert.deepEqual([await tab.settle(), tab.events], [[], [{ key, rule: 'erased', values: {} }]])
  }
})

await test('a guarded text goes on after the room has rewritten or refused an earlier keystroke', async () => {
  for (const applied of [[{ [key]: { text: '**** it' } }], []]) {
    const tab = await open()
    for (const text of ['darn it', 'do it']) {
      await tab.set(key, { text })
      await pass(100)
    }
    const [first] = tab.sent.splice(
      tab.sent.findIndex(({ documentPatches }) => documentPatches),
      1,
    )
    const refusal = {
      type: 'ack',
      messageId: first.messageId,
      timestamp: tab.room.timestamp,
      refused: [{ key, field: 'text', rule: 'filter' }],
    }
    tab.hear({ ...(applied.length > 0 ? tab.room.receive({ ...first, documentPatches: applied }) : refusal), applied })
    await tab.settle()
    assert.deepEqual([tab.room.state[key]!.text, tab.events], ['do it', []])
  }
})

await test('the moves of a drag have no condition once the text before them is applied', async () => {
  const tab = await open()
  await tab.set(key, { text: 'mine' })
  const edits = () => tab.sent.filter(({ documentPatches }) => documentPatches)
  for (let likes = 0; likes < 4; likes++) {
    await pass(100)
    await tab.set(key, { likes })
    await pass(100)
    tab.hear(tab.room.receive(edits()[likes]))
  }
  assert.deepEqual(
    edits().map(({ after }) => after !== undefined),
    [false, true, false, false, false],
  )
})

await test("an edit does not overtake a stale one of its tab behind another tab's edit that the room has", async () => {
  const tab = await open(merge)
  await tab.set(key, { text: 'ship on Monday now' })
  await pass(100)
  const other = {
    tab: 'other',
    number: 1,
    time: Date.now(),
    madeAt: 1,
    versions: {},
    patch: { [key]: { likes: 6 } },
    bases: { [key]: { likes: 5 } },
  }
  tab.room.receive({ type: 'patch', messageId: 'other.1', documentPatches: [{ [key]: { likes: 6, text: 'sail on Monday' } }] })
  tab.client.pending.adopt([other])
  tab.client.flush()
  await tab.set(key, { name: 'b' })
  await pass(100)
  tab.hear({
    type: 'patch',
    clientId: 'other',
    documentPatches: [{ [key]: { likes: 6, text: 'sail on Monday' } }],
    timestamp: tab.room.timestamp,
  })
  await tab.settle()
  assert.deepEqual(tab.room.state[key], { _exists: true, ...stored, likes: 6, name: 'b', text: 'sail on Monday now' })
})

await test('a stored edit whose field a migration renames overwrites nothing', async () => {
  const [browser, room] = [newBrowser(), newRoom()]
  const tab = await member(room, build, { user: 'ada' }, browser)
  tab.client.connection.stop()
  await tab.set(key, { text: 'mine' })
  await tab.client.close()
  room.write({ [key]: { text: 'theirs' } })
  const migrations = [{ name: 'v1', upgrade: ({ text, ...rest }: Fields) => ({ ...rest, body: text }) }]
  const next = await member(
    room,
    { note: defineCanvasComponent({ name: 'note', sync: 'document', migrations }, { body: field.string() }) },
    { user: 'ada' },
    browser,
  )
  assert.deepEqual([await next.settle(), next.events.map(({ words }) => words)], [[], ['mine']])
})

await test('two pages that add one component to an entity merge it', async () => {
  const pin = defineCanvasComponent({ name: 'pin', sync: 'document' }, { x: field.uint8() })
  const tab = await member(new StandInRoom({ 'm/pin': { _exists: true, x: 1 } }), { ...build, pin }, { merge })
  tab.frame()
  tab.canvas.add({ 'm/note': { likes: 1, tags: ['mine'] } })
  tab.frame()
  await tab.comeBack({ 'm/note': { _exists: true, text: 'Theirs', likes: 1, tags: ['theirs'] } })
  await tab.settle()
  const { text, likes, tags } = tab.room.state['m/note']!
  assert.deepEqual([text, likes, tags, tab.events], ['Theirs', 2, ['theirs', 'mine'], []])
})

for (const way of ['offline', 'on its way', 'before the screen shows it', 'in a refused edit']) {
  await test(`an undo leaves the elements alone that another user has added or removed too, ${way}`, async () => {
    const tab = await open(merge)
    const theirs = { [key]: { tags: ['both'] } }
    const refused = way === 'in a refused edit'
    tab.frame()
    if (way === 'offline') tab.client.connection.stop()
    if (way === 'before the screen shows it') tab.others(theirs)
    tab.canvas.set(key, { tags: refused ? ['both'] : ['both', 'mine'] })
    tab.frame()
    await pass(50)
    if (way === 'offline') await tab.comeBack(theirs)
    if (way === 'on its way' || refused) tab.others(theirs)
    if (refused) await tab.refuse([{ key, rule: 'role' }])
    await tab.settle()
    await tab.undo()
    await tab.settle()
    assert.deepEqual(tab.room.state[key]!.tags, ['both'])
    await tab.undo('redo')
    await tab.settle()
    assert.deepEqual(tab.room.state[key]!.tags, refused ? ['both'] : ['both', 'mine'])
  })
}

await test("a deletion that is held up does not report the field's default as the user's words", async () => {
  const frame = defineCanvasComponent({ name: 'frame', sync: 'document' }, { title: field.string().default('Frame') })
  const tab = await member(new StandInRoom({ 'f/frame': { _exists: true, title: 'Sprint' } }), { frame }, {})
  tab.frame()
  tab.canvas.removeEntity('f')
  tab.frame()
  await tab.comeBack({ 'f/frame': { title: 'Sprint goals' } })
  await tab.settle()
  assert.deepEqual(
    tab.events.map(({ rule, words }) => [rule, words]),
    [['conflict', '']],
  )
})

await test('a logout merges by the rules of the page that has made the edit', async () => {
  const tab = await open(merge)
  tab.client.connection.stop()
  await tab.set(key, { likes: 6, cells: [0.1, 1, 0, 0] })
  await tab.client.close()
  const missed = { [key]: { likes: 8, cells: [0.1, 0, 2, 0] } }
  const timestamp = tab.room.write(missed)
  const left = sendUnsent(tab.client.persistence.platform, {
    url: 'ws://127.0.0.1/',
    user: 'ada',
    getToken: (room) => token(room, true, 'ada'),
  })
  await pass(0)
  tab.fire('open')
  for (const message of [
    { type: 'session', canWrite: true, conditions: true },
    { type: 'patch', clientId: '', documentPatches: [missed] },
    { type: 'synced' },
  ])
    tab.hear({ ...message, timestamp })
  await tab.settle()
  assert.deepEqual([await left, tab.room.state[key]!.likes, tab.room.state[key]!.cells], [[], 9, [0.1, 1, 2, 0]])
})

await test('a name or a kind that does not fit the schema throws', async () => {
  for (const [option, problem] of [
    [{ text: 'text' }, /"text", which names no component and field/],
    [{ 'Note.text': 'text' }, /no component "Note"/],
    [{ 'Cursor.tags': 'set' }, /no component "Cursor" with sync: 'document'/],
    [{ 'note.txt': 'text' }, /the fields of "note" are .*text, name/],
    [{ 'note.text': 'sum' }, /the kinds are text, set, counter and last/],
    [{ 'note.text': 'counter' }, /which is a string; that kind needs a number/],
    [['note.text'], /needs an object for merge/],
  ] as [MergeOption, RegExp][]) {
    await assert.rejects(open(option), problem)
  }
})

await test('fifty pages that each add 1 within a second reach 50 within ten seconds, at a round trip of 100 ms', async (t) => {
  const random = new Random(1)
  const room = new StandInRoom({ [key]: { _exists: true, ...stored, likes: 0 } })
  const tabs: Awaited<ReturnType<typeof open>>[] = []
  while (tabs.length < 50) tabs.push(await member(room, build, { merge }, newBrowser(`page${tabs.length}-`)))
  const start = clock.now
  const underWay: { at: number; arrive: () => void }[] = []
  const send = (arrive: () => void) => underWay.push({ at: clock.now + 50, arrive })
  let attempts = 0
  for (const tab of tabs) {
    tab.client.connection.platform.random = () => random.below(1000) / 1000
    setTimeout(() => (tab.canvas.set(key, { likes: Number(tab.value(key, 'likes')) + 1 }), tab.frame()), random.below(1000))
  }
  while (room.state[key]!.likes !== 50 && clock.now - start < 10_000) {
    for (const tab of tabs) {
      for (const edit of tab.sent.splice(0)) {
        if (edit.type === 'ping') tab.hear({ type: 'pong' })
        if (!edit.documentPatches) continue
        attempts++
        send(() => {
          const ack = room.receive(edit)
          const broadcast = { type: 'patch', clientId: 'page', documentPatches: edit.documentPatches, timestamp: ack.timestamp }
          for (const other of 'applied' in ack ? [tab] : tabs) send(() => other.hear(other === tab ? ack : broadcast))
        })
      }
    }
    clock.advance(5)
    while (underWay[0]?.at <= clock.now) underWay.shift()!.arrive()
  }
  t.diagnostic(`${clock.now - start} ms on the pages' clock, ${attempts} edits`)
  assert.equal(room.state[key]!.likes, 50)
  assert.ok(attempts <= 10 * tabs.length, `${attempts} edits`)
})

for (const [what, isWhole, text, isKept] of [
  ['words', true, 'their words', true],
  ['no words', true, '', false],
  ['words', false, 'their words', false],
] as const) {
  await test(`a new component with ${what} ${isKept ? 'holds' : 'does not hold'} up the deletion of ${isWhole ? 'its entity' : 'another component'}`, async () => {
    const place = defineCanvasComponent({ name: 'place', sync: 'document' }, { x: field.uint8() })
    const remark = defineCanvasComponent({ name: 'remark', sync: 'document' }, { text: field.string() })
    const tab = await member(
      new StandInRoom({ [key]: { _exists: true, ...stored }, 'n/place': { _exists: true, x: 1 } }),
      { ...build, place, remark },
      { merge },
    )
    tab.client.connection.stop()
    if (isWhole) tab.canvas.removeEntity('n')
    else tab.canvas.removeComponent('n/place')
    tab.frame()
    await tab.comeBack({ 'n/remark': { _exists: true, text } })
    await tab.settle()
    assert.deepEqual([!!tab.room.state['n/place'], tab.events.map(({ rule }) => rule)], [isKept, isKept ? ['conflict'] : []])
  })
}
