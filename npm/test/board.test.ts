// Edits and diagrams, without a server. integration/editor/src/diagrams.test.ts shows them in a browser.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Board, type Diagram, textToHtml } from '@weftsync/weft/editor'

const shapesOf = (board: Board) => Object.fromEntries(board.shapes().map((shape) => [shape.id, shape]))

function placeOf(board: Board, id: string) {
  const { x, y, width, height, frame = 'board' } = shapesOf(board)[id]
  return `${x},${y} ${width}x${height} in ${frame}`
}

/** Returns a board with two shapes and a labelled arrow between them. */
function pair(more: Record<string, object> = {}): Board {
  const board = new Board()
  board.add({ id: 'a', type: 'shape', x: 1000, y: 1000 })
  board.add({ id: 'b', type: 'shape', x: 1400, y: 1000 })
  board.add({ id: 'ab', type: 'arrow', from: 'a', to: 'b', text: 'next' })
  return new Board({ ...board.takePatch(), ...more })
}

await test('arrows follow their shapes, and are removed with them', () => {
  const board = pair({
    'arc/block': { tag: 'arc-arrow', position: [1100, 950], size: [400, 50] },
    'arc/arcArrow': { value: [0, 1, 0.5, 0, 1, 1, 4] },
    'arc/connector': { startBlock: 'a', startBlockUv: [0.5, 0], endBlock: 'b', endBlockUv: [0.5, 0] },
  })
  board.move('b', { dx: 400 })
  assert.equal(placeOf(board, 'arc'), '1100,900 800x100 in board')
  board.update('b', { x: 1000, y: 1400 })
  assert.equal(placeOf(board, 'ab'), '1100,1100 1x300 in board')
  assert.equal(board.shapes().find(({ labelOf }) => labelOf === 'ab')?.x, 1110)
  board.add({ id: 'between', type: 'shape', x: 1000, y: 1200 })
  assert.deepEqual(board.problems(), [])
  board.remove('b')
  assert.deepEqual(Object.keys(shapesOf(board)), ['a', 'between'])
})

await test('a frame takes in what it surrounds, carries it, and hides nothing', () => {
  const board = pair()
  board.add({ id: 'f', type: 'frame', x: 950, y: 950, width: 700, height: 200 })
  board.move(['f', 'a'], { dy: 1000 })
  assert.deepEqual(
    ['a', 'ab'].map((id) => placeOf(board, id)),
    ['1000,2000 200x100 in f', '1200,2050 200x1 in board'],
  )
  for (let n = 0; n < 5; n++) board.add({ type: 'note', frame: 'f' })
  board.move('b', { dx: 1000 })
  assert.equal(placeOf(board, 'b'), '2400,2000 200x100 in board')
  assert.deepEqual([...board.problems(), ...board.shapes().filter(({ hidden }) => hidden)], [])
  board.remove('f')
  assert.equal(placeOf(board, 'a'), '1000,2000 200x100 in board')
})

await test('new work and groups land in free space', () => {
  const board = pair()
  const notes = Array.from({ length: 30 }, (_, n) => board.add({ type: 'note', text: 'some words '.repeat(n) }))
  assert.deepEqual(board.problems(), [])
  const frames = [0, 1, 2].map((topic) => board.group(notes.filter((_, n) => n % 3 === topic)))
  board.update(notes[0], { frame: frames[2] })
  board.addDiagram({ nodes: [{ id: 'alone' }] })
  board.group(['a', 'b', 'ab'], { id: 'f', inPlace: true })
  assert.equal(placeOf(board, 'f'), '960,960 680x180 in board')
  assert.deepEqual(
    frames.map(({ id }) => board.shapes().filter(({ frame }) => frame === id).length),
    [9, 10, 11],
  )
  assert.deepEqual(board.problems(), [])
})

await test('a frame that grows pushes down what is in its way, and keeps a diagram whole', () => {
  for (const isNested of [false, true]) {
    const board = new Board()
    for (const [id, x, y] of [
      ['full', 0, 0],
      ['beside', 400, 0],
      ['below', 0, 400],
      ['far', 0, 5000],
    ] as const)
      board.group([board.add({ type: 'note' })], { id, x, y })
    const nodes = [...'abcd'].map((id) => ({ id }))
    const chart = board.addDiagram({ x: 0, y: 800, nodes, edges: [...'bcd'].map((to) => ({ from: 'a', to, text: 'or' })) })
    if (isNested) board.group(['full', 'below'], { inPlace: true })
    const before = shapesOf(board)
    board.add({ type: 'note', frame: 'full' })
    const shiftOf = (id: string) => shapesOf(board)[id].y - before[id].y
    assert.deepEqual(['full', 'beside', 'below', 'far'].map(shiftOf), [0, 0, 240, 0])
    for (const { id } of [...Object.values(chart.nodes), ...chart.arrows]) assert.equal(shiftOf(id), 240)
    assert.deepEqual(board.problems(), [])
  }
})

await test('a card keeps to its column, and what must get wider pushes its neighbors aside', () => {
  const board = new Board()
  for (const [n, id] of ['todo', 'doing', 'done'].entries()) board.add({ id, type: 'frame', x: 320 * n, y: 0, width: 280, height: 600 })
  const text = 'Customers get two invoices when they change their billing address in the middle of a month; find out why, and refund them'
  const cards = (['note', 'shape', 'text'] as const).map((type) => board.add({ type, text, frame: 'todo' }))
  const [upper, lower] = [0, 1].map(() => board.add({ type: 'note', text: 'Short', frame: 'doing' }))
  board.update(upper, { text })
  const outside = board.add({ type: 'note', text })
  assert.ok(outside.width > 280)
  board.update(outside, { frame: 'done' })
  for (const { id } of [...cards, upper, lower, outside]) assert.equal(shapesOf(board)[id].width, 200)
  assert.deepEqual(
    ['todo', 'doing', 'done'].map((id) => placeOf(board, id).split('x')[0]),
    ['0,0 280', '320,0 280', '640,0 280'],
  )
  assert.deepEqual(board.problems(), [])
  board.add({ type: 'shape', width: 400, frame: 'todo' })
  assert.deepEqual(
    ['todo', 'doing', 'done'].map((id) => placeOf(board, id).split('x')[0]),
    ['0,0 480', '520,0 280', '840,0 280'],
  )
  assert.deepEqual(board.problems(), [])
})

await test('a frame that grows moves no locked shape, and the overlap is reported', () => {
  const board = new Board({
    'f/block': { tag: 'frame' },
    'l/layer': { locked: true },
    'fixed/block': { tag: 'shape', position: [0, 200], layerId: 'l' },
  })
  board.add({ type: 'note', frame: 'f' })
  assert.equal(shapesOf(board).fixed.y, 200)
  assert.ok(board.problems().some(({ id, kind, others }) => kind === 'overlaps' && [id, ...others].includes('fixed')))
})

await test('a patch of new shapes has the type that it had in 0.5', () => {
  const board = new Board()
  board.add({ id: 'n', type: 'note', x: 0, y: 0 })
  const patch: Record<string, { _exists: true }> = board.takePatch()
  assert.equal(patch['n/block']._exists, true)
})

await test('an update writes only what changes, and keeps the text readable', () => {
  const board = pair({ 'a/text': { content: '<p>a <b>bold</b></p>' } })
  board.update('a', { color: '#000' })
  const white = (text: string) => `<span style="color: rgb(255, 255, 255);">${text}</span>`
  assert.deepEqual(board.takePatch(), {
    'a/shape': { fillRed: 0, fillGreen: 0, fillBlue: 0, fillAlpha: 255 },
    'a/text': { content: `<p>${white('a ')}<b>${white('bold')}</b></p>` },
  })
  board.update('a', { color: '#eee' })
  assert.doesNotMatch(JSON.stringify(board.takePatch()), /255, 255/)
  for (const text of ['Is a <b> smaller than the limit that we have set?', '倉庫に十分な在庫が残っていますか？'])
    assert.equal(board.update('a', { kind: 'diamond', color: '#000', text }).text, text)
})

await test('a full note grows for more text, but not for a correction', () => {
  const board = new Board()
  const note = board.add({ type: 'note', width: 200, height: 200, text: 'teh plan '.repeat(10) })
  assert.equal(board.update(note, { text: 'the plan '.repeat(10) }).height, 200)
  assert.ok(board.update(note, { text: 'the plan '.repeat(20) }).height > 200)
})

await test('an invalid edit throws an error that says what is allowed, and changes nothing', () => {
  const board = pair({ 'f/block': { tag: 'frame' } })
  const nodes = [{ id: 'one' }, { id: 'two' }]
  for (const [edit, message] of [
    [() => board.update('a', { x: 5, color: 'red' }), /#rrggbb/],
    [() => board.update('ab', { x: 5 }), /one of from, to/],
    [() => board.update('ab', { text: 'new', to: 'a' }), /different/],
    [() => board.update('f', { text: 'new', frame: 'f' }), /another frame/],
    [() => board.move('ab', { dx: 1 }), /follow their shapes/],
    [() => board.remove(['a', 'none']), /shapes\[1\]/],
    [() => board.group(['a'], { text: 'long'.repeat(40) }), /shorten/],
    [() => board.add({ type: 'note', x: 1 }), /leave out both/],
    [() => board.addDiagram({ nodes, edges: [{ from: 'one', to: 'three' }] }), /edges\[0\]: to .* one, two/],
    [() => board.addDiagram({ nodes: [...nodes, { id: 'one' }] }), /nodes\[2\]/],
    [() => textToHtml('a', '"><img>' as 'left'), /alignment/],
  ] as const)
    assert.throws(edit, message)
  assert.deepEqual(board.takePatch(), {})
})

await test('unavoidable layout problems are reported', () => {
  const board = pair()
  board.add({ id: 'wall', type: 'shape', x: 1280, y: 0, width: 40, height: 3000 })
  board.add({ id: 'small', type: 'shape', x: 1250, y: 0, width: 60, height: 30, text: 'far too long' })
  assert.deepEqual(
    board.problems().map(({ id, kind, others }) => [id, kind, ...others].join(' ')),
    ['ab crosses wall', 'small overflows', 'small overlaps wall'],
  )

  const nodes = [...'abcdefg'].map((id) => ({ id, kind: 'diamond' as const }))
  const edges = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from: from.id, to: to.id })))
  const { arrows, problems } = new Board().addDiagram({ nodes, edges })
  assert.ok(problems.length > 0 && problems.every((problem) => arrows.some(({ id }) => id === problem.id)))
})

await test('flow charts with branches, shortcuts and cycles are laid out without problems', () => {
  let seed = 1
  const below = (limit: number) => (seed = (seed * 48271) % 2147483647) % limit
  for (let round = 0; round < 20; round++) {
    const nodes: Diagram['nodes'] = Array.from({ length: 15 }, (_, n) => ({
      id: `${n}`,
      text: 'a step '.repeat(1 + below(5)),
      kind: below(4) ? 'rectangle' : 'diamond',
    }))
    const steps = nodes.slice(1).map(({ id }, n) => ({ from: `${Math.max(0, n - below(3))}`, to: id }))
    const jumps = Array.from({ length: 4 }, () => ({ from: `${below(15)}`, to: `${below(15)}`, text: 'if not' }))
    assert.deepEqual(
      new Board().addDiagram({ nodes, edges: [...steps, ...jumps], direction: round % 2 ? 'right' : 'down' }).problems,
      [],
      `round ${round}`,
    )
  }
})

await test('an edit reads no shape that is far away', () => {
  const board = new Board()
  for (const [place, x] of Object.entries({ here: 0, far: 5000 })) {
    board.add({ id: `${place}-a`, type: 'note', x, y: 0 })
    board.add({ id: `${place}-b`, type: 'note', x: x + 500, y: 0 })
    board.add({ id: `${place}-frame`, type: 'frame', x, y: 600 })
    board.add({ id: `${place}-arrow`, type: 'arrow', from: `${place}-a`, to: `${place}-b`, text: 'next' })
  }
  board.update('here-a', { y: 5 }) // the indexes catch up
  const { scene } = board as unknown as { scene: { get(id: string): object } }
  const get = scene.get.bind(scene)
  const read = new Set<string>()
  scene.get = (id) => (read.add(id), get(id))
  board.update('here-a', { y: 10 })
  board.move('here-frame', { dx: 10 })
  board.remove('here-b')
  assert.ok(read.has('here-arrow'))
  assert.deepEqual(
    [...read].filter((id) => id?.startsWith('far')),
    [],
  )
})

await test('a shape finds a frame of any size, at any place', () => {
  const frame = (position: number[], size: number[]) => ({ tag: 'frame', rank: 'a0', position, size })
  const board = new Board({ 'vast/block': frame([-1e6, -1e6], [2e6, 2e6]), 'lost/block': frame([1e300, 1e300], [1e300, 1]) })
  board.add({ id: 'n', type: 'note', x: 2e6, y: 0 })
  assert.equal(board.update('n', { x: 0 }).frame, 'vast')
})
