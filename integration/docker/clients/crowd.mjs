// A crowd of users draws with the published client while servers come and go. Nobody edits another user's
// blocks, so the final document is known exactly: each block holds its owner's last write. The parent
// process sends one command per line on standard input, and each is echoed when done:
//
//   mark    wait until all are online and each has had another edit acknowledged
//   reset   clear the counts and durations of outages
//   stats   print a line of JSON before the echo: clients, reconnects (total), perClient (mean),
//           longest and p99 (outages, in milliseconds), acks, resyncs, lost (see Person)
//   end     check that all agree with each other and with fresh clients, and that every edit is
//           there; then exit 0
//
// Failures go to standard error, with exit status 1.
//
// WEFT_URL is the URL to connect to, or a comma-separated list to spread the clients over. CROWD_CLIENTS
// users share CROWD_ROOMS rooms. WEFT_NODES is a comma-separated list of the URLs that the fresh clients
// check; it defaults to WEFT_URL.

import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import { Block, Board } from '../../node/lib/board.mjs'
import { token, until } from '../../node/lib/server.mjs'

const urls = process.env.WEFT_URL.split(',')
const visits = process.env.WEFT_NODES?.split(',') ?? urls
const people = Number(process.env.CROWD_CLIENTS ?? 200)
const rooms = Number(process.env.CROWD_ROOMS ?? 40)
const patience = 120_000
const frame = 50 // milliseconds, for users and visitors
const editEvery = 1000 // milliseconds, per user
const maxBlocks = 40 // per user

const closing = []
const t = { after: (close) => closing.push(close) } // stands in for a Board's test context

/** Runs n tasks, a few at a time, to limit the load on the machine. */
async function few(list, work) {
  const rest = [...list]
  await Promise.all(Array.from({ length: 10 }, async () => {
    while (rest.length > 0) await work(rest.shift())
  }))
}

/** Describes what is wrong with a client's document. */
function lacks(board, expected) {
  const has = board.document()
  const wrong = Object.keys({ ...expected, ...has }).filter((key) => !isDeepStrictEqual(expected[key], has[key]))
  const some = wrong.slice(0, 3).map((key) => `${key}: ${JSON.stringify(has[key])} instead of ${JSON.stringify(expected[key])}, told at ${board.traffic.received.filter((m) => m.documentPatches?.some((p) => key in p)).map((m) => m.timestamp)}`)
  return `${wrong.length} of ${Object.keys(expected).length} blocks are missing or wrong, such as ${some.join('; ')}`
}

/** The timestamps a client reconnected with and those it received, without presence. */
function history(board) {
  const returns = board.traffic.sent.filter((m) => m.type === 'reconnect').map((m) => m.lastTimestamp)
  const heard = board.traffic.received.filter((m) => m.timestamp !== undefined || m.type === 'resync')
  return `came back with ${returns}; heard ${heard.map((m) => `${m.type}${m.clientId === '' ? ' (all that it lacked)' : ''} ${m.timestamp ?? m.since}`).join(', ')}`
}

class Person {
  constructor(number) {
    this.room = `crowd-${number % rooms}`
    this.name = `person-${number}`
    this.url = urls[Math.floor(number / rooms) % urls.length] // spreads each room over all URLs
    this.blocks = []
    this.drawing = true
  }

  async come() {
    this.board = await Board.open(t, { server: { url: this.url }, room: this.room, token: token(this.room), name: this.name, frame })
    this.done = this.draw()
  }

  async draw() {
    for (let i = 1; this.drawing; i++) {
      if (i % 3 === 1 && this.blocks.length < maxBlocks) this.blocks.push(await this.board.create(Block, { x: 0, y: i, label: this.name }))
      else await this.board.change(this.blocks[i % this.blocks.length], Block, { y: i })
      await new Promise((resolve) => setTimeout(resolve, editEvery * (0.5 + Math.random())))
    }
  }

  get acks() {
    return this.board.traffic.received.filter((m) => m.type === 'ack').length
  }

  /** The blocks that this user's client lost by itself. If a socket closes with an edit in flight, the
   *  client keeps the edit for the reconnect, but drops it on applying changes that others made just
   *  before. If the server never read the edit, it is gone. Such a block has no ack, and no other client
   *  saw it created. */
  lost(others) {
    const begins = (m, key) => m.documentPatches?.some((p) => p[key]?._exists)
    const acked = new Set(this.board.traffic.received.filter((m) => m.type === 'ack').map((m) => m.messageId))
    return Object.keys(this.said()).filter((key) =>
      !this.board.traffic.sent.some((m) => m.messageId && acked.has(m.messageId) && begins(m, key)) &&
      !others.some((p) => p.board.traffic.received.some((m) => begins(m, key))))
  }

  /** This user's last write to each field of their own blocks. A client sends other users' blocks only when
   *  the server asks for data it has lost. */
  said() {
    const own = new Set(this.blocks.map((id) => `${id}/Block`))
    const last = {}
    for (const { documentPatches = [] } of this.board.traffic.sent) {
      for (const [key, value] of documentPatches.flatMap(Object.entries)) if (own.has(key)) last[key] = { ...last[key], ...value }
    }
    return last
  }
}

class Crowd {
  constructor() {
    this.lost = 0 // blocks lost by clients
    this.all = Array.from({ length: people }, (_, n) => new Person(n))
  }

  async come() {
    await few(this.all, (p) => p.come())
  }

  async mark() {
    const before = new Map(this.all.map((p) => [p, p.acks]))
    for (const p of this.all) {
      await until(`${p.name} to be online, with another edit acked`, () => p.board.online && p.acks > before.get(p), patience)
    }
  }

  reset() {
    for (const { board } of this.all) board.outages.length = 0
  }

  stats() {
    const outages = this.all.flatMap(({ board }) => [...board.outages, ...(board.offlineSince === null ? [] : [performance.now() - board.offlineSince])])
    outages.sort((a, b) => a - b)
    const received = (type) => this.all.reduce((sum, p) => sum + p.board.traffic.received.filter((m) => m.type === type).length, 0)
    console.log(JSON.stringify({
      clients: people,
      reconnects: outages.length,
      perClient: outages.length / people,
      longest: Math.round(outages.at(-1) ?? 0),
      p99: Math.round(outages[Math.floor(outages.length * 0.99)] ?? 0),
      acks: received('ack'),
      resyncs: received('resync'),
      lost: this.lost,
    }))
  }

  async end() {
    for (const p of this.all) p.drawing = false
    await Promise.all(this.all.map((p) => p.done))
    for (const p of this.all) await until(`${p.name} to be settled`, () => p.board.settled, patience)
    // The client sends edits that were pending at a close after its newer offline edits, so every user
    // repeats their last write.
    for (const p of this.all) await Promise.all(p.blocks.map((block) => p.board.change(block, Block, { x: -1, y: -1 })))
    for (const p of this.all) await until(`${p.name} to be settled at last`, () => p.board.settled, patience)
    for (let n = 0; n < rooms; n++) await this.agree(`crowd-${n}`)
    this.stats()
  }

  async agree(room) {
    const here = this.all.filter((p) => p.room === room)
    if (here.length === 0) return
    const last = Object.assign({}, ...here.map((p) => p.said()))
    const expected = {}
    for (const [key, { _exists, _version, ...data }] of Object.entries(last)) expected[key] = data
    assert.equal(Object.keys(expected).length, here.reduce((sum, p) => sum + p.blocks.length, 0), `every block of ${room} was sent`)
    const lost = here.flatMap((p) => p.lost(here.filter((other) => other !== p)))
    this.lost += lost.length
    for (const key of lost) delete expected[key]
    const sees = (board) => Object.fromEntries(Object.entries(board.document()).filter(([key]) => !lost.includes(key)))
    for (const p of here) {
      await until(`${p.name} to have all of ${room}`, () => isDeepStrictEqual(sees(p.board), expected), patience).catch((err) => {
        throw new Error(`${err.message}; ${lacks(p.board, expected)}\n${history(p.board)}`)
      })
    }
    for (const node of visits) {
      const visitor = await Board.open(t, { server: { url: node }, room, token: token(room), name: 'visits', frame })
      const seen = () => isDeepStrictEqual(visitor.document(), expected)
      await until(`${node} to give all of ${room}`, seen, 10_000).catch((err) => {
        throw new Error(`${err.message}; ${lacks(visitor, expected)}`)
      })
      await visitor.close()
    }
  }
}

async function main() {
  const crowd = new Crowd()
  await crowd.come()
  for await (const word of createInterface({ input: process.stdin })) {
    assert.ok(['mark', 'reset', 'stats', 'end'].includes(word), `unknown word ${word}`)
    await crowd[word]()
    console.log(word)
    if (word === 'end') return Promise.all(closing.map((close) => close()))
  }
  throw new Error('the standard input ended before the word "end"')
}

main().then(
  () => process.exit(0),
  (err) => {
    console.error(err)
    process.exit(1)
  },
)
