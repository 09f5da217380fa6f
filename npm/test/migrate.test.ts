// Migrations against a real server. `make test-npm` runs this, with the program in WEFT_BIN.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { createClient, migrateRooms } from '@weftsync/weft'
import { readBoard } from '@weftsync/weft/editor'
import { startServer } from '@weftsync/weft/testing'

type Fields = Record<string, unknown>
const float = { type: 'number', btype: 'float64' }

/** Returns what defineCanvasComponent would, after a migration from `width` in centimetres to `widthMm`. */
function define(name: string, isSingleton = false) {
  const upgrade = (data: Fields) => ({ ...data, widthMm: Number(data.width) * 10 })
  const migrations = [{ name: 'mm', upgrade }]
  return { name, sync: 'document', isSingleton, currentVersion: 'mm', migrations, schema: { widthMm: { def: float } } }
}

const components = { Node: define('node'), Page: define('page', true) }
const described = { sync: 'document', versions: ['mm'], fields: { widthMm: float } }
const rules = { unknown: 'refuse', schema: { components: { node: described, page: { ...described, singleton: true } } } }
const old = (width: unknown) => ({ _exists: true, _version: null, width })
const latest = (widthMm: number) => ({ _exists: true, _version: 'mm', widthMm })

/** Starts a server with some rooms. `intercept` sees each request of `weft` first, and may answer it. */
async function start(t: TestContext, rooms: Record<string, Record<string, Fields>>, given: object | null = rules) {
  const server = await startServer({ args: given ? [`--rules=${JSON.stringify(given)}`] : [] })
  t.after(() => server.stop())
  const direct = server.client
  for (const [room, state] of Object.entries(rooms)) await direct.createRoom({ room, body: { timestamp: 1, state } })
  const hooks: { intercept?: (method: string) => Promise<Response | void> | Response | void } = {}
  const weft = createClient({
    url: server.apiUrl,
    key: server.apiKey,
    retries: 0,
    fetch: async (url, init) => (await hooks.intercept?.(init!.method!)) ?? fetch(url, init),
  })
  return { direct, weft, hooks, stateOf: async (room: string) => (await direct.getDocument({ room })).state }
}

await test("a customer's rooms are migrated once, and lose their dropped fields", async (t) => {
  const plan = { 'door/node': old(90), 'wall/node': latest(5), 'SINGLETON/page': old(21) }
  const { direct, weft, stateOf } = await start(t, { 'a/empty': {}, 'b/plan': { 'door/node': old(1) } })
  await direct.createRoom({ room: 'a/plan', body: { timestamp: 1, state: plan, authors: { door: 'ada' } } })
  const before = await stateOf('a/plan')
  const counts = { rooms: 2, migrated: 1, components: 2, failed: 0, failures: [] }
  assert.deepEqual(await migrateRooms(weft, { components, prefix: 'a/', dryRun: true }), counts)
  assert.deepEqual(await stateOf('a/plan'), before)

  const seen: string[] = []
  assert.deepEqual(await migrateRooms(weft, { components, prefix: 'a/', onProgress: ({ room }) => seen.push(room) }), counts)
  assert.deepEqual(seen.sort(), ['a/empty', 'a/plan'])
  assert.deepEqual(await stateOf('a/plan'), { ...before, 'door/node': latest(900), 'SINGLETON/page': latest(210) })
  assert.equal((await direct.getEntity({ room: 'a/plan', entity: 'door' })).author, 'ada')
  assert.deepEqual((await direct.checkRoom({ room: 'a/plan' })).violations, [])
  assert.deepEqual(await stateOf('b/plan'), { 'door/node': old(1) })
  assert.deepEqual(await migrateRooms(weft, { components, prefix: 'a/' }), { ...counts, migrated: 0, components: 0 })
})

await test('without rules, what a page has migrated loses its old fields too, and other components stay', async (t) => {
  const others = { 'a/other': old(1), 'gone/node': { _exists: false } }
  const { weft, stateOf } = await start(t, { plan: { 'a/node': { ...latest(7), width: 1 }, 'SINGLETON/page': old(2), ...others } }, null)
  const before = await stateOf('plan')
  assert.equal((await migrateRooms(weft, { components: Object.values(components) })).failed, 0)
  assert.deepEqual(await stateOf('plan'), { ...before, 'a/node': latest(7), 'SINGLETON/page': { ...latest(20), width: 2 } })
})

await test('an edit or a deletion between the read and the write is kept', async (t) => {
  const { direct, weft, hooks, stateOf } = await start(t, { deleted: { 'a/node': old(1) }, edited: { 'a/node': old(1) } })
  const meanwhile = [
    () => direct.deleteRoom({ room: 'deleted' }),
    () => direct.patchDocument({ room: 'edited', body: { documentPatches: [{ 'a/node': old(2) }] } }),
  ]
  hooks.intercept = async (method) => void (method === 'PATCH' && (await meanwhile.shift()?.()))
  assert.deepEqual(await migrateRooms(weft, { components, concurrency: 1 }), {
    rooms: 2,
    migrated: 1,
    components: 1,
    failed: 0,
    failures: [],
  })
  assert.deepEqual(await stateOf('edited'), { 'a/node': latest(20) })
  await assert.rejects(stateOf('deleted'), { status: 404 })
})

await test("a server that is short of space is asked again, beyond the client's retries", async (t) => {
  const { weft, hooks, stateOf } = await start(t, { plan: { 'a/node': old(1) } })
  let refusals = 2
  const refusal = () => new Response('{}', { status: 503, headers: { 'Retry-After': '1' } })
  hooks.intercept = (method) => (method === 'PATCH' && refusals-- > 0 ? refusal() : undefined)
  assert.equal((await migrateRooms(weft, { components })).migrated, 1)
  assert.deepEqual(await stateOf('plan'), { 'a/node': latest(10) })

  const stop = new AbortController()
  hooks.intercept = () => (stop.abort(), refusal())
  await assert.rejects(migrateRooms(weft, { components, signal: stop.signal }), { name: 'AbortError' })
})

await test('a room that is always refused fails in the end', async (t) => {
  const { weft, hooks } = await start(t, { plan: { 'a/node': old(1) } })
  hooks.intercept = (method) => (method === 'PATCH' ? new Response('{}', { status: 503, headers: { 'Retry-After': '0.1' } }) : undefined)
  assert.equal((await migrateRooms(weft, { components })).failed, 1)
})

await test('a room that fails is reported and left alone, and a large one takes several changes', async (t) => {
  const large = Object.fromEntries(Array.from({ length: 2500 }, (_, n) => [`n${n}/node`, old(n)]))
  const broken = { 'a/node': old(1), 'b/node': old('wide') }
  const { weft, stateOf } = await start(t, { broken, large })
  const { failures, ...counts } = await migrateRooms(weft, { components })
  assert.deepEqual(counts, { rooms: 2, migrated: 1, components: 2500, failed: 1 })
  assert.match(`${failures[0].room}: ${failures[0].error.message}`, /^broken: "b\/node" cannot be migrated: .*NaN at "widthMm"/)
  assert.deepEqual(await stateOf('broken'), broken)
  assert.deepEqual(await stateOf('large'), Object.fromEntries(Object.keys(large).map((key, n) => [key, latest(10 * n)])))
})

await test('wrong options and an old schema are refused before any room is read', async (t) => {
  const { weft } = await start(t, {}, { schema: { components: { node: { ...described, versions: [] } } } })
  await assert.rejects(migrateRooms(weft, { components }), /lacks the migration "mm" of "node"/)
  await assert.rejects(migrateRooms(weft, { components: {} }), /defineCanvasComponent/)
  await assert.rejects(migrateRooms(weft, { components, concurrency: 0 }), /concurrency/)
  await assert.rejects(migrateRooms(weft, { components, dryrun: true } as never), /no option "dryrun"/)
})

await test('a migration that returns no fields fails, and empties no component', async (t) => {
  const { weft, stateOf } = await start(t, { plan: { 'a/node': old(1) } })
  for (const upgrade of [() => {}, () => null, (data: Fields) => Promise.resolve(data), () => Promise.reject(new Error('late'))]) {
    const { failures } = await migrateRooms(weft, { components: [{ ...components.Node, migrations: [{ name: 'mm', upgrade }] }] })
    assert.match(failures[0].error.message, /"mm" must return the fields/)
    assert.deepEqual(await stateOf('plan'), { 'a/node': old(1) })
  }
})

await test('a room that the list marks as damaged fails, and is not waited for', async (t) => {
  const { weft, hooks } = await start(t, {})
  const answers = [undefined, Response.json({ items: [{ id: 'cut', damaged: true }], next: null })] // after the schema
  hooks.intercept = () => answers.shift()
  const { failures } = await migrateRooms(weft, { components })
  assert.match(`${failures[0].room}: ${failures[0].error.message}`, /^cut: the room is damaged/)
})

await test("the library's shapes name their version, for an app that has added a migration to the editor's components", async (t) => {
  const migrated = { sync: 'document', versions: ['v1'], fields: {} }
  const { weft, stateOf } = await start(
    t,
    { plan: {} },
    { extends: 'woven-canvas', schema: { components: { block: migrated, text: migrated } } },
  )
  const board = await readBoard(weft, { room: 'plan' })
  board.addDiagram({
    nodes: [
      { id: 'a', text: 'A' },
      { id: 'b', text: 'B' },
    ],
    edges: [{ from: 'a', to: 'b', text: 'next' }],
  })
  await weft.patchDocument({ room: 'plan', body: { documentPatches: [board.takePatch()] } })
  assert.deepEqual(new Set(Object.values(await stateOf('plan')).map(({ _version }) => _version)), new Set([null]))
})
