// Runs the snippets of modelling.md against a real server. integration/editor/src/start.test.ts puts this file beside them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { connect } from '@weftsync/weft/browser'
import { startServer } from '@weftsync/weft/testing'
import { CanvasStore, Synced } from '@woven-ecs/canvas-store'
import { World, addComponent, createEntity, defineQuery, defineSystem, removeEntity } from '@woven-ecs/core'
import { closeBallot } from './ballot'
import { Comment, Note, Tally, Timer, Vote } from './components'
import { draftsOf } from './drafts'
import { merge } from './merge'
import { secondsLeft, startTimer } from './timer'
import { countVotes, toggleVote } from './votes'

const components = [Note, Vote, Comment, Tally]
const synced = defineQuery((q) => q.with(Synced))

await test('the board of modelling.md', { timeout: 60_000 }, async (t) => {
  const server = await startServer({ args: ['--rules-file', 'rules.yaml'] })
  const pages = []
  t.after(async () => {
    for (const page of pages) await page.room.close()
    await server.stop()
  })

  /** Runs frames on every page until a condition holds. */
  async function until(holds) {
    do {
      for (const page of pages) await page.frame()
      await setImmediate(undefined, { signal: t.signal })
    } while (!(await holds()))
  }

  async function open(user, { role, room: id = 'retro', token = server.mintToken({ room: id, subject: user, role, canWrite: true }).token } = {}) {
    const store = new CanvasStore({ history: { commitCheckpointAfterFrames: 1 } })
    await store.initialize({ components, singletons: [Timer] })
    const world = new World([...components, Timer, Synced])
    const room = connect(store, { url: server.url, room: id, user, getToken: () => token, merge })
    const sync = defineSystem((ctx) => store.sync(ctx))
    const refused = []
    room.on('refused', ({ key, rule }) => refused.push(`${key} ${rule}`))
    async function run(work) {
      let result
      await world.execute((ctx) => void (result = work(ctx, (id) => [...synced.current(ctx)].find((entity) => Synced.read(ctx, entity).id === id))))
      return result
    }
    const add = (id, def, fields) =>
      run((ctx) => {
        const entity = createEntity(ctx)
        addComponent(ctx, entity, Synced, { id })
        addComponent(ctx, entity, def, fields)
      })
    const set = (id, def, fields) => run((ctx, find) => def.patch(ctx, find(id), fields))
    const page = { store, room, refused, run, add, set, frame: () => world.execute(sync), shown: (key) => store.getState()[key] }
    pages.push(page)
    await until(() => room.getSnapshot().loaded)
    return page
  }

  const stored = async (room = 'retro') => (await server.client.getDocument({ room })).state
  const [ada, bob, lead] = [await open('ada'), await open('bob'), await open('lea', { role: 'lead' })]
  await ada.add('n', Note, { text: 'ship on Monday' })
  await ada.add('c', Comment, { text: 'I disagree' })
  await until(() => bob.shown('c/comment') && ada.shown('c/comment').author === 'ada')

  await t.test('changes that cross are merged by their kinds', async () => {
    bob.room.disconnect()
    await ada.set('n', Note, { text: 'sail on Monday', tags: ['a'], claps: 1 })
    await bob.set('n', Note, { text: 'ship on Friday', tags: ['b'], claps: 1, x: 9 })
    await until(() => lead.shown('n/note').claps === 1)
    bob.room.reconnect()
    await until(() => lead.shown('n/note').x === 9)
    const { text, tags, claps } = (await stored())['n/note']
    assert.deepEqual([text, tags, claps], ['sail on Friday', ['a', 'b'], 2])
  })

  await t.test("a member cannot rewrite or sign another's comment", async () => {
    await bob.set('c', Comment, { text: 'I agree' })
    await bob.add('d', Comment, { author: 'ada', text: 'Me too' })
    await until(() => bob.refused.length === 2 && bob.shown('d/comment').author === 'bob')
    assert.deepEqual([bob.refused.splice(0).sort(), (await stored())['c/comment'].text], [['c/comment role', 'd/comment author'], 'I disagree'])
  })

  await t.test('votes are counted and taken back', async () => {
    const toggle = (page, user) => page.run((ctx, find) => toggleVote(ctx, find('n'), user))
    const counts = (count) => until(async () => (await lead.run((ctx, find) => countVotes(ctx, find('n')))) === count)
    await toggle(ada, 'ada')
    await toggle(bob, 'bob')
    await counts(2)
    await toggle(ada, 'ada')
    await counts(1)
    assert.deepEqual([Object.values(await stored()).flatMap(({ voter }) => voter ?? []), ada.refused, bob.refused], [['bob'], [], []])
  })

  await t.test('only a lead starts the timer', async () => {
    await bob.run((ctx) => startTimer(ctx, 5))
    await until(() => bob.refused.length > 0)
    assert.deepEqual(bob.refused.splice(0), ['SINGLETON/timer role'])
    await lead.run((ctx) => startTimer(ctx, 600))
    await until(async () => (await bob.run(secondsLeft)) > 500)
  })

  await t.test('drafts are in a room of their own', async () => {
    const access = draftsOf(server.jwtSecret, 'retro', 'ada')
    const drafts = await open('ada', access)
    await drafts.add('draft', Note, { text: 'Not yet' })
    await drafts.frame()
    await drafts.room.saved()
    assert.deepEqual([Object.keys(await stored(access.room)), 'draft/note' in (await stored())], [['draft/note'], false])
    assert.notEqual(draftsOf(server.jwtSecret, 'retro', 'bob').room, access.room)
  })

  await t.test("a tally is the backend's, and goes with its note", async () => {
    await closeBallot(server.client, 'retro', new Map([['n', new Set(['ada', 'bob'])]]))
    await until(() => ada.shown('n/tally'))
    await ada.set('n', Tally, { votes: 99 })
    await until(() => ada.refused.length > 0 && ada.shown('n/tally').votes === 2)
    await ada.run((ctx, find) => removeEntity(ctx, find('n')))
    await until(() => !lead.shown('n/note')?._exists && !lead.shown('n/tally')?._exists)
    ada.store.undo()
    await until(() => lead.shown('n/note')?._exists)
    assert.equal((await stored())['n/note'].text, 'sail on Friday')
  })
})
