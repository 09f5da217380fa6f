// Tests the published client against the server, for the behavior that users drawing together rely on. Each
// test has its own server. Run `go test -run TestClient` in the parent folder.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { seedRoom } from '@woven-ecs/canvas-store'
import { Block, Board, Cursor, Outline, Stroke, traffic } from './lib/board.mjs'
import { asked, published, Server, shared, token, until } from './lib/server.mjs'

let marks = 0

/** Waits until nothing is in flight between the boards: every edit is acked, and every board has seen a
 *  cursor that each of the others set afterwards. */
async function quiet(...boards) {
  await until('all to be settled', () => boards.every((b) => b.settled))
  for (const b of boards) {
    const name = `mark ${++marks}`
    await b.create(Cursor, { x: 0, y: 0, name })
    await until(`all to see the ${name} of ${b.id}`, () => boards.every((other) => other.cursors().includes(name)))
  }
}

/** Waits until all boards are settled and hold the same document, which it returns. */
async function converge(...boards) {
  try {
    await until('the boards to agree', () => boards.every((b) => b.settled && isDeepStrictEqual(b.document(), boards[0].document())))
  } catch (err) {
    const [first, ...others] = boards
    const views = [`${first.id}: settled ${first.settled}`]
    for (const b of others) {
      views.push(`${b.id}: settled ${b.settled}`)
      const [one, other] = [first.document(), b.document()]
      for (const key of new Set([...Object.keys(one), ...Object.keys(other)])) {
        if (isDeepStrictEqual(one[key], other[key])) continue
        views.push(`  ${key}: ${JSON.stringify(one[key])} at ${first.id}, ${JSON.stringify(other[key])} at ${b.id}`)
      }
    }
    throw new Error(`${err.message}\n${views.slice(0, 20).join('\n')}`)
  }
  return boards[0].document()
}

/** The server's document, fetched by a new client. */
async function asksAnew(t, server, room) {
  const visitor = await Board.open(t, { server, room, token: token(room, { canWrite: false }), name: 'visitor' })
  await until('the visitor to have applied all', () => visitor.settled)
  const document = visitor.document()
  await visitor.close()
  return document
}

describe('the published client', { concurrency: shared ? 3 : 6 }, () => {
  test('several clients that edit at once agree in the end', async (t) => {
    const room = 'together'
    const server = await Server.start(t)
    const boards = []
    for (const name of ['ann', 'bob', 'cem']) boards.push(await Board.open(t, { server, room, token: token(room), name }))
    const shared = await boards[0].create(Block, { x: 0, y: 0, label: 'shared' })
    for (const b of boards) await until('all to have the shared block', async () => (await b.see(shared, Block)) !== null)

    await Promise.all(
      boards.map(async (b, n) => {
        const own = []
        for (let i = 0; i < 40; i++) {
          await b.change(shared, Block, i % 2 ? { x: 1000 * n + i } : { y: i, label: `${b.id} ${i} ü😀` })
          own.push(await b.create(Block, { x: n, y: i, label: 'own' }))
          if (i % 4 === 3) await b.remove(own[i - 2])
          if (i % 10 === 9) await b.zoom(n * 100 + i)
        }
      }),
    )
    // The client lets an incoming field overwrite its own unsent edit of that field, then sends the edit
    // anyway, so it alone ends up with the other value. One client therefore writes last, once all is
    // quiet.
    await quiet(...boards)
    await boards[1].change(shared, Block, { x: -1, y: -2, label: 'the last word' })
    await boards[1].zoom(-3)
    const document = await converge(...boards)
    assert.equal(Object.keys(document).length, 1 + 3 * 30 + 1)
    assert.deepEqual(await asksAnew(t, server, room), document)
  })

  test("an application's own events do no harm", { skip: published && 'it sends none' }, async (t) => {
    const room = 'events'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
    for (const event of [{ saved: true }, null, 'text', [{ type: 'patch' }]]) {
      const url = `http://127.0.0.1:${server.nodes[0].adminPort}/v1/rooms/${room}/events`
      const { status } = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(event) })
      assert.equal(status, 204)
      await ann.create(Block, { x: 1, y: 1, label: 'goes on' })
    }
    assert.equal(Object.keys(await converge(ann, bob)).length, 4)
  })

  test('offline edits of both sides meet', async (t) => {
    const room = 'offline'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
    const block = await ann.create(Block, { x: 1, y: 1, label: 'first' })
    const doomed = await ann.create(Block, { x: 2, y: 2, label: 'doomed' })
    await until('bob to see both', async () => (await bob.see(block, Block)) && (await bob.see(doomed, Block)))

    bob.store.disconnect()
    await ann.change(block, Block, { x: 10, label: 'by ann' })
    await ann.create(Block, { x: 3, y: 3, label: 'new by ann' })
    await until('ann to be heard', () => ann.settled)
    await bob.change(block, Block, { y: 20, label: 'by bob' })
    await bob.create(Block, { x: 4, y: 4, label: 'new by bob' })
    await bob.remove(doomed)
    await until('bob to have nothing left to edit', () => bob.edits.length === 0)
    await bob.store.connect()

    const document = await converge(ann, bob)
    assert.deepEqual(document[`${block}/Block`], { x: 10, y: 20, label: 'by bob' })
    assert.equal(document[`${doomed}/Block`], undefined)
    assert.equal(Object.keys(document).length, 3)
  })

  for (const restart of [false, true]) {
    test(`a client that was away learns of deletions${restart ? ', over a restart of the server too' : ''}`, async (t) => {
      const room = 'deletions'
      const server = await Server.start(t)
      const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
      const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
      const kept = await ann.create(Block, { x: 1, y: 1, label: 'kept' })
      const gone = await ann.create(Block, { x: 2, y: 2, label: 'gone' })
      await until('bob to see both', async () => (await bob.see(kept, Block)) && (await bob.see(gone, Block)))

      bob.store.disconnect()
      await ann.remove(gone)
      await until('the deletion to be acked', () => ann.settled)
      if (restart) {
        ann.store.disconnect()
        await server.stop()
        await server.start()
        await ann.store.connect()
      }
      await bob.store.connect()
      const document = await converge(ann, bob)
      assert.deepEqual(Object.keys(document), [`${kept}/Block`])
      assert.equal(await bob.see(gone, Block), null)
    })
  }

  test('a pen stroke grows by deltas and arrives whole', async (t) => {
    const room = 'pen'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
    const points = new Array(512).fill(0)
    const stroke = await ann.create(Stroke, { points, used: 0 })
    await until('bob to see the stroke begin', async () => (await bob.see(stroke, Stroke)) !== null)
    for (let i = 0; i < 400; i += 2) {
      points[i] = 3 * i
      points[i + 1] = 65535 - i
      const now = [...points]
      await ann.edit((ctx) => {
        const pen = Stroke.write(ctx, ann.entity(stroke))
        pen.points = now
        pen.used = i + 2
      })
    }
    await converge(ann, bob)
    assert.deepEqual(Array.from((await bob.see(stroke, Stroke)).points), points)
    const deltas = bob.traffic.received.filter((m) => m.type === 'patch' && m.documentPatches?.[0]?.[`${stroke}/Stroke`]?.points?.__buf === 1)
    assert.ok(deltas.length >= 3, `bob got ${deltas.length} deltas`)

    const late = await Board.open(t, { server, room, token: token(room), name: 'late' })
    await converge(ann, bob, late)
    assert.deepEqual(Array.from((await late.see(stroke, Stroke)).points), points)
  })

  test('an offline edit to a buffer that was emptied does not lock its client out', async (t) => {
    const room = 'emptied'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const points = new Array(2048).fill(1)
    const outline = await ann.create(Outline, { points })
    await quiet(ann)
    ann.store.disconnect()
    await ann.change(outline, Outline, { points: points.with(2000, 2) })
    const block = await ann.create(Block, { x: 1, y: 1, label: 'made offline' })

    // The client's buffers have a fixed size, so only another program can shorten one.
    const program = new WebSocket(`${server.url}?${new URLSearchParams({ roomId: room, clientId: 'eraser', token: token(room) })}`)
    program.on('open', () => program.send(JSON.stringify({ type: 'patch', messageId: 'm', documentPatches: [{ [`${outline}/Outline`]: { points: [] } }] })))
    await until('the buffer to be emptied', () => program.seen.received.some((m) => m.type === 'ack'))
    program.close()

    await ann.store.connect()
    await ann.change(outline, Outline, { points: points.with(2001, 3) })
    const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
    await quiet(ann, bob)
    assert.equal((await bob.see(block, Block)).label, 'made offline')
    assert.deepEqual(ann.traffic.closes.filter((c) => c.code === 1008), [])
    if (!published) await converge(ann, bob)
  })

  test('a readonly client sees everything and changes nothing', async (t) => {
    const room = 'readonly'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const eve = await Board.open(t, { server, room, token: token(room, { canWrite: false }), name: 'eve' })
    const block = await ann.create(Block, { x: 1, y: 1, label: 'by ann' })
    await until('eve to see the block', async () => (await eve.see(block, Block)) !== null)
    await eve.change(block, Block, { x: 666 })
    await eve.create(Block, { x: 666, y: 666, label: 'by eve' })
    await eve.create(Cursor, { x: 1, y: 1, name: 'eve' })
    await until('eve to have sent her edits', () => eve.traffic.sent.some((m) => m.type === 'patch'))
    await until('eve to be acked', () => eve.settled)
    await ann.change(block, Block, { y: 2 })
    await until('eve to see the change', async () => (await eve.see(block, Block)).y === 2)
    assert.deepEqual(ann.document(), { [`${block}/Block`]: { x: 1, y: 2, label: 'by ann' } })
    assert.deepEqual(ann.cursors(), [])
    assert.deepEqual(await asksAnew(t, server, room), ann.document())
    if (published) return
    // She must not keep seeing an edit that nobody else sees.
    await until('eve to see what is true', () => isDeepStrictEqual(eve.document(), ann.document()))
    eve.store.disconnect()
    await until('eve to be offline', () => !eve.online)
    await eve.change(block, Block, { x: 777 })
    await eve.create(Block, { x: 777, y: 777, label: 'offline' })
    await eve.store.connect()
    await until('eve to see it after coming back', () => eve.settled && isDeepStrictEqual(eve.document(), ann.document()))

    // If the room has changed meanwhile, her client ignores the first correction.
    eve.store.disconnect()
    await until('eve to be offline again', () => !eve.online)
    await eve.change(block, Block, { x: 888 })
    await ann.change(block, Block, { y: 3 })
    await until('ann to be acked', async () => (await asksAnew(t, server, room))[`${block}/Block`].y === 3)
    await eve.store.connect()
    await until('eve to catch up', async () => (await eve.see(block, Block)).y === 3)
    await eve.create(Cursor, { x: 2, y: 2, name: 'eve' })
    await until('eve to see what is true once more', () => isDeepStrictEqual(eve.document(), ann.document()))
  })

  test('a new token changes what an open session may do', async (t) => {
    const room = 'token'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const dan = await Board.open(t, { server, room, token: token(room, { canWrite: false }), name: 'dan' })
    await dan.create(Block, { x: 1, y: 1, label: 'too early' })
    await until('the early block to be acked', () => dan.settled && dan.traffic.received.some((m) => m.type === 'ack'))

    dan.store.setToken(token(room))
    // The change is not acknowledged, so retry until an edit gets through.
    await until('dan to be allowed to write', async () => {
      await dan.create(Block, { x: 2, y: 2, label: 'allowed' })
      await until('dan to be acked', () => dan.settled)
      return Object.values(ann.document()).some((b) => b.label === 'allowed')
    })
    assert.ok(!Object.values(ann.document()).some((b) => b.label === 'too early'))
    assert.equal(dan.traffic.closes.length, 0, 'the session stayed open')

    dan.store.setToken(`${token(room).slice(0, -6)}forged`)
    await until('dan to be thrown out', () => dan.traffic.closes.length > 0)
    await dan.create(Block, { x: 3, y: 3, label: 'while out' })
    dan.store.setToken(token(room))
    await until('ann to see what dan did meanwhile', () => Object.values(ann.document()).some((b) => b.label === 'while out'))
  })

  test('presence comes, is told to latecomers, and ends with its client', async (t) => {
    const room = 'presence'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const bob = await Board.open(t, { server, room, token: token(room), name: 'bob' })
    const cursor = await ann.create(Cursor, { x: 1, y: 1, name: 'ann' })
    await bob.create(Cursor, { x: 2, y: 2, name: 'bob' })
    await until('both to see both', () => [ann, bob].every((b) => isDeepStrictEqual(b.cursors(), ['ann', 'bob'])))
    await ann.change(cursor, Cursor, { x: 77 })
    await until("bob to see ann's cursor move", async () => (await bob.see(cursor, Cursor))?.x === 77)

    const late = await Board.open(t, { server, room, token: token(room), name: 'late' })
    await until('the latecomer to see both', () => isDeepStrictEqual(late.cursors(), ['ann', 'bob']))

    await ann.close()
    await until("ann's cursor to go", () => [bob, late].every((b) => isDeepStrictEqual(b.cursors(), ['bob'])))
    bob.store.websocketAdapter.ws.terminate()
    await until("bob's cursor to go, and to come back with him", () => {
      const seen = traffic.get(late.id).received.filter((m) => m.type === 'patch' && m.clientId === bob.id)
      const ended = seen.findIndex((m) => m.ephemeralPatches && Object.values(m.ephemeralPatches[0]).some((v) => v._exists === false))
      return ended >= 0 && ended < seen.length - 1 && isDeepStrictEqual(late.cursors(), ['bob'])
    })
    assert.equal(Object.keys(await asksAnew(t, server, room)).length, 0, 'presence is no part of the document')
  })

  test('clients heal a server that was rolled back', async (t) => {
    const room = 'rollback'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    const kept = await ann.create(Block, { x: 1, y: 1, label: 'kept' })
    const gone = await ann.create(Block, { x: 2, y: 2, label: 'gone' })
    const stroke = await ann.create(Stroke, { points: [1, 2, 3], used: 3 })
    await until('the stroke to be kept', async () => (await server.kept(room))?.state[`${stroke}/Stroke`])
    const old = await server.backUp()

    await ann.change(kept, Block, { x: 100, label: 'changed later' })
    await ann.remove(gone)
    await ann.change(stroke, Stroke, { points: [1, 2, 3, 4, 5, 6, 7, 8, 9], used: 9 })
    await ann.create(Block, { x: 3, y: 3, label: 'made later' })
    const want = await converge(ann)
    await server.stop()
    await server.putBack(old)
    await server.start()

    await until('ann to be asked for what was lost', () => ann.traffic.received.some((m) => m.type === 'resync'))
    assert.deepEqual(await converge(ann), want)
    assert.deepEqual(await asksAnew(t, server, room), want)
  })

  // On the published server, bob misses ann's edit that has the last timestamp he saw.
  test('clients that come back to a rolled back server one after the other agree', { skip: published }, async (t) => {
    const room = 'rollback-later'
    const server = await Server.start(t)
    const ann = await Board.open(t, { server, room, token: token(room), name: 'ann' })
    let bob = await Board.open(t, { server, room, token: token(room), name: 'bob', persist: true })
    const kept = await ann.create(Block, { x: 1, y: 1, label: 'kept' })
    await until('the block to be kept', async () => (await server.kept(room))?.state[`${kept}/Block`])
    const old = await server.backUp()

    await ann.change(kept, Block, { x: 2 })
    await until('ann to be acked', () => ann.settled)
    const lost = await bob.create(Block, { x: 3, y: 3, label: 'forgotten' })
    await until('ann to see it', async () => (await ann.see(lost, Block)) !== null)
    await quiet(ann, bob)
    await bob.close()
    await server.stop()
    await server.putBack(old)
    await server.start()

    await until('ann to be asked for what was lost', () => ann.traffic.received.some((m) => m.type === 'resync'))
    await until('ann to be settled', () => ann.settled)
    for (let i = 0; i < 3; i++) {
      await ann.create(Block, { x: i, y: 4, label: `made later ${i}` })
      await until('ann to be acked', () => ann.settled)
    }
    bob = await Board.open(t, { server, room, token: token(room), name: 'bob', persist: true })
    await until('bob to be asked, too', () => bob.traffic.received.some((m) => m.type === 'resync'))
    const document = await converge(ann, bob)
    assert.equal(Object.keys(document).length, 5)
    assert.deepEqual(await asksAnew(t, server, room), document)
  })

  // The published server upgrades and then closes, so its clients reconnect every half second forever.
  test('a client that is refused waits longer each time', { skip: published }, async (t) => {
    const server = await Server.start(t)
    const forged = `${token('closed').slice(0, -6)}forged`
    const board = await Board.open(t, { server, room: 'closed', token: forged, name: 'refused', offline: true })
    await assert.rejects(board.store.connect())
    await until('four attempts', () => traffic.get(board.id)?.attempts.length >= 4)
    const { attempts, closes } = traffic.get(board.id)
    assert.ok(attempts[3] - attempts[2] >= 1500, `it came back ${attempts.map((at) => Math.round(at - attempts[0]))} ms after the first time`)
    assert.deepEqual(closes, [])
  })

  test('seedRoom fills a room in one frame', async (t) => {
    const room = 'seed'
    const server = await Server.start(t)
    const document = {}
    for (let i = 0; i < 5000; i++) {
      document[`${crypto.randomUUID()}/Block`] = { _exists: true, _version: null, x: i, y: 2 * i, label: `block ${i}` }
    }
    const refused = { url: server.url, roomId: room, document, token: `${token(room).slice(0, -6)}forged` }
    assert.equal(await seedRoom(refused), false)
    const watching = await Board.open(t, { server, room, token: token(room, { canWrite: false }), name: 'watching' })
    assert.equal(await seedRoom({ ...refused, token: token(room, { canWrite: false }) }), true, 'readonly is acked')
    assert.deepEqual(watching.document(), {}, 'but not applied')
    await watching.close()

    assert.equal(await seedRoom({ ...refused, token: token(room) }), true)
    await until('the room to be kept', async () => Object.keys((await server.kept(room))?.state ?? {}).length === 5000)
    const kept = await server.kept(room)
    const lastChange = await asked(server.url, room, kept.timestamp - 1)
    assert.equal(Object.keys(lastChange.state).length, 5000)
    assert.ok(isDeepStrictEqual(kept.state, document), 'what is kept is the seed')
  })

  test('edits that a closed tab had kept reach the server when it opens again, and can seed a room', async (t) => {
    const room = 'persisted'
    const server = await Server.start(t)
    const before = await Board.open(t, { server, room, token: token(room), name: 'tab', persist: true })
    const block = await before.create(Block, { x: 1, y: 1, label: 'online' })
    await until('the block to be acked', () => before.settled && before.traffic.received.some((m) => m.type === 'ack'))
    before.store.disconnect()
    await before.change(block, Block, { x: 2, label: 'offline' })
    await before.close()

    const after = await Board.open(t, { server, room, token: token(room), name: 'tab', persist: true })
    await until('the change to be on the server', async () => (await server.kept(room))?.state[`${block}/Block`].label === 'offline')
    assert.deepEqual(await asksAnew(t, server, room), { [`${block}/Block`]: { x: 2, y: 1, label: 'offline' } })
    await after.close()

    const copy = 'persisted-copy'
    assert.equal(await seedRoom({ url: server.url, roomId: copy, token: token(copy), documentId: room }), true)
    assert.deepEqual(await asksAnew(t, server, copy), { [`${block}/Block`]: { x: 2, y: 1, label: 'offline' } })
  })

  // If both reconnect at once, the published server creates the room twice and loses one copy.
  const testWeft = published ? test.skip : test

  testWeft('a restart in the middle of edits loses nothing', async (t) => {
    const room = 'restart'
    const server = await Server.start(t)
    const boards = []
    for (const name of ['ann', 'bob']) boards.push(await Board.open(t, { server, room, token: token(room), name }))
    const made = []
    // Only one client edits: with any server, a client that receives a patch and a close together drops its
    // in-flight edits.
    for (const editor of boards) {
      let done = false
      const block = await editor.create(Block, { x: 0, y: 0, label: editor.id })
      const before = made.length
      const editing = (async () => {
        for (let i = 1; !done; i++) {
          await editor.change(block, Block, { x: i })
          if (i % 5 === 0 && made.length < before + 150) made.push(await editor.create(Block, { x: i, y: i, label: 'made on the way' }))
        }
      })()
      await until('edits to be under way', () => made.length > before + 20)
      await server.stop()
      for (const b of boards) await until('the boards to notice', () => !b.online)
      await server.start()
      for (const b of boards) await until('the boards to come back', () => b.online)
      done = true
      await editing
      // The client sends an edit that was pending at the close after its newer offline edits, so the last
      // write must be repeated.
      await quiet(...boards)
      await editor.change(block, Block, { x: -1 })
    }
    const document = await converge(...boards)
    for (const id of made) assert.ok(document[`${id}/Block`], `${id} is still there`)
    assert.deepEqual(await asksAnew(t, server, room), document)
    assert.deepEqual([...new Set(boards.flatMap((b) => b.traffic.closes.map((c) => c.code)))], [1012])
  })

  // A killed server loses edits that were acked but not saved. Clients that saw them restore them, and a
  // client with an edit still in flight resends it. Nodes that share a Redis lose nothing that was acked.
  testWeft('after kill -9 the clients bring back what the server lost', async (t) => {
    const room = 'killed'
    const server = await Server.start(t, ['--save-interval', '1h', ...(shared ? [] : ['--wal', 'off'])])
    const boards = []
    for (const name of ['ann', 'bob']) boards.push(await Board.open(t, { server, room, token: token(room), name }))
    const ids = []
    for (const b of boards) for (let i = 0; i < 5; i++) ids.push(await b.create(Block, { x: 0, y: i, label: b.id }))
    const [ann, bob] = boards
    for (const id of ids) {
      for (const b of boards) await until('all to see all blocks', async () => (await b.see(id, Block)) !== null)
    }
    let i = 0
    const move = async (rounds) => {
      for (const end = i + rounds; i < end; i++) {
        await Promise.all([ann.change(ids[i % 5], Block, { x: i }), bob.change(ids[5 + (i % 5)], Block, { x: -i })])
      }
    }
    await move(30)
    const acks = (b) => b.traffic.received.filter((m) => m.type === 'ack').length
    const acked = acks(ann)
    await until('more edits to be acked', async () => {
      await move(1)
      return acks(ann) > acked + 3
    })
    const moving = move(20)
    await server.stop('SIGKILL')
    await moving
    if (!shared) assert.equal(await server.kept(room), null, 'nothing was saved')
    await server.start()
    const wasAsked = (b) => b.traffic.received.some((m) => m.type === 'resync')
    for (const b of boards) {
      if (shared) await until(`${b.id} to come back`, () => b.online && b.settled)
      else await until(`${b.id} to be asked for what was lost`, () => wasAsked(b))
      assert.equal(wasAsked(b), !shared)
    }
    await quiet(...boards)
    await move(25)
    await quiet(...boards) // an echo follows its ack, so the boards may agree for a moment on an older value
    const document = await converge(...boards)
    assert.equal(Object.keys(document).length, 10)
    assert.deepEqual(await asksAnew(t, server, room), document)
  })
})
