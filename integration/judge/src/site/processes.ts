// Real processes: one node, or two nodes with a Redis of their own, and perhaps an archive in a folder. All on loopback.
import { execFile, spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import os from 'node:os'
import readline from 'node:readline'
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { Mode } from '../modes'
import { RealLink } from './link'
import { Site, env } from './site'
import type { Answer, Link, Listener } from './site'
import { eventually, defaultTimeout, until } from './wait'

/** The ring depends only on the nodes' names. */
const [partitions, firstShare] = [271, 128]
/** Reads the log position up to which the partition of the room "board" is saved. Other fields of that key change before a save has ended. */
const readPosition = 'HGET weft:{p114}:base position'
const loopback = (port: number) => `127.0.0.1:${port}`

const portsPerSite = 10

/**
 * Reserves a block of free ports by listening on the first of them, which keeps other stories out while a process
 * is restarted. The block is below the ports that the system hands out.
 */
async function reservePorts(): Promise<{ first: number; guard: net.Server }> {
  for (let tries = 0; tries < 100; tries++) {
    const first = 10_000 + portsPerSite * randomInt(1000)
    const servers: net.Server[] = []
    while (servers.length < portsPerSite) {
      const server = net.createServer().listen(first + servers.length, '127.0.0.1')
      if (!(await once(server, 'listening').catch(() => false))) break
      servers.push(server)
    }
    const guard = servers.length === portsPerSite ? servers.shift() : undefined
    await Promise.all(servers.map((server) => once(server.close(), 'close')))
    if (guard) return { first: first + 1, guard }
  }
  throw new Error('there are no free ports between 10000 and 20000')
}

async function end(child: ChildProcess | undefined, signal: NodeJS.Signals) {
  if (child?.kill(signal)) await once(child, 'exit')
}

interface Node {
  ports: Record<'listen' | 'admin' | 'gossip' | 'peer', number>
  process?: ChildProcess
}

export class ProcessSite extends Site {
  readonly nodes: Node[] = []
  /** The end of the processes' logs. */
  log = ''
  readonly #archiveURL = pathToFileURL(this.newFolder()).href
  #guard?: net.Server
  #redisPort = 0
  #redis?: ChildProcess
  #links: RealLink[] = []
  #markers = 0
  /** The answers to `readPosition` just before and after Redis was last saved. */
  #savedPositions: string[] = []
  /** The real time before which the nodes must not be spoken to. */
  #resumeAt = 0

  constructor(
    mode: Mode,
    readonly binary: string,
  ) {
    super(mode, os.tmpdir())
  }

  async #prepare() {
    const { first, guard } = await reservePorts()
    let port = first
    this.#guard = guard
    this.#redisPort = port++
    this.nodes.push(...this.variants.map(() => ({ ports: { listen: port++, admin: port++, gossip: port++, peer: port++ } })))
    if (this.mode.archive) await promisify(execFile)(this.binary, ['archive', 'init', '--archive-url', this.#archiveURL], { env })
  }

  override close() {
    for (const child of [this.#redis, ...this.nodes.map((node) => node.process)]) child?.kill('SIGKILL')
    this.#guard?.close()
    super.close()
  }

  socketURL(node: number): string {
    return `ws://${loopback(this.nodes[node % this.nodes.length].ports.listen)}/`
  }

  #apiURL(node: number): string {
    return `http://${loopback(this.nodes[node % this.nodes.length].ports.admin)}`
  }

  #spawn(program: string, args: string[]): ChildProcess {
    const child = spawn(program, args, { env })
    const log = (line: unknown) => (this.log = (this.log + String(line)).slice(-8000))
    child.on('error', log)
    child.stdout.on('data', log)
    child.stderr.on('data', log)
    return child
  }

  async start() {
    if (!this.#guard) await this.#prepare()
    if (this.mode.site === 'cluster' && !this.#redis) {
      // Redis writes to its disk only in save, so that a kill rolls it back to a known moment.
      this.#redis = this.#spawn('redis-server', ['--bind', '127.0.0.1', '--port', `${this.#redisPort}`, '--dir', this.store, '--save', '', '--loglevel', 'warning'])
      await until('Redis answers', async () => (await this.#askRedis('PING').catch(() => '')) === '+PONG')
    }
    for (const [i, node] of this.nodes.entries()) {
      const rules = node.process ? '' : this.writeRules(i)
      node.process ??= this.#spawn(this.binary, ['serve', '--log-level', 'warn', ...this.#flags(i), ...(rules ? ['--rules-file', rules] : [])])
      await until(`node ${i} is ready`, async () => (await this.#try(i, 'GET', '/readyz'))?.status === 200)
    }
  }

  #flags(i: number): string[] {
    const { listen, admin, gossip, peer } = this.nodes[i].ports
    const addresses = ['--listen', loopback(listen), '--admin-listen', loopback(admin)]
    // With this interval, the loss in a crash depends on the moves and not on their speed.
    if (this.mode.site === 'binary') return [...addresses, '--data-dir', this.store, '--wal', this.wal || 'off', '--save-interval', '1h']
    return [
      ...addresses,
      ...['--redis-url', `redis://${loopback(this.#redisPort)}`, '--redis-volatile', '--node-name', `node-${i}`, '--cluster-id', 'judge', '--peer-listen', loopback(peer)],
      ...['--gossip-listen', loopback(gossip), '--gossip-advertise', loopback(gossip), '--join', this.nodes.map((node) => loopback(node.ports.gossip)).join()],
      ...(this.mode.archive ? ['--archive-url', this.#archiveURL, '--archive-interval', '2s', '--cold-after', '1s', '--room-idle-timeout', '1s'] : []),
    ]
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM', nodes = this.nodes) {
    await Promise.all(nodes.map((node) => end(node.process, signal)))
    for (const node of nodes) node.process = undefined
  }

  async kill() {
    await this.stop('SIGKILL')
    await this.killRedis()
  }

  async killRedis() {
    await end(this.#redis, 'SIGKILL')
    this.#redis = undefined
  }

  /** Waits until no partition is being handed over. A new owner does not hold the idle rooms, so a rollback would lose their edits. */
  async #settle() {
    let owned: number[] = []
    await until(
      () => `node-0 owns ${firstShare} partitions and node-1 the rest (now: ${owned.join()})`,
      async () => {
        const { items } = JSON.parse((await this.call(0, 'GET', '/v1/nodes')).text) as { items: { name: string; partitions: number }[] }
        owned = this.nodes.map((_, i) => items.findLast(({ name }) => name === `node-${i}`)?.partitions ?? 0)
        return owned[0] === firstShare && owned[1] === partitions - firstShare
      },
    )
  }

  /** Waits until the nodes report that the archive has everything. */
  async archived() {
    await this.#settle()
    for (const i of this.nodes.keys()) {
      let left: string[] = []
      await until(
        () => `node ${i} has archived every room (now: ${left.join()})`,
        async () => {
          left = (await this.call(i, 'GET', '/metrics')).text.match(/^weft_archive_(pending|copying)_rooms .*/gm) ?? []
          return left.length === 2 && left.every((line) => line.endsWith(' 0'))
        },
      )
    }
  }

  /** Waits until Redis has no room left. */
  async cold() {
    let keys = ''
    await until(() => `every room has left Redis (now: ${keys})`, async () => (keys = await this.#askRedis('KEYS weft:*:r:*')) === '*0', 3 * defaultTimeout)
  }

  /** Makes the present the moment to which a kill takes Redis back. */
  async save() {
    await (this.mode.archive ? this.archived() : this.#settle())
    const position = await this.#askRedis(readPosition)
    const answer = await this.#askRedis('SAVE')
    this.#savedPositions = [position, await this.#askRedis(readPosition)]
    if (answer !== '+OK') throw new Error(`Redis did not save: ${answer}`)
  }

  /** Waits until the room's owner has written back the changes that Redis has lost. Until then, a kill may lose them for good. */
  async rewritten() {
    await until('the owner has rewritten the room', async () => !['$-1', ...this.#savedPositions].includes(await this.#askRedis(readPosition)))
  }

  async #askRedis(command: string): Promise<string> {
    const socket = net.connect(this.#redisPort, '127.0.0.1')
    try {
      socket.write(`${command}\r\n`)
      const [reply] = (await once(socket, 'data')) as [Buffer]
      return reply.toString('latin1').trim()
    } finally {
      socket.destroy()
    }
  }

  async #try(node: number, method: string, route: string, body?: string, type = 'application/json'): Promise<Answer | undefined> {
    try {
      const request = http.request(this.#apiURL(node) + route, { method, headers: { 'content-type': type }, timeout: defaultTimeout })
      request.on('timeout', () => request.destroy()).end(body)
      const [response] = (await once(request, 'response')) as [http.IncomingMessage]
      return { status: response.statusCode!, text: await text(response) }
    } catch {
      return undefined
    }
  }

  /** Calls the HTTP API as a backend does: again after a broken connection or a 503. */
  async call(node: number, method: string, route: string, body?: string, type?: string): Promise<Answer> {
    let answer: Answer | undefined
    await this.#pace()
    await until(
      () => `${method} ${route} is answered (last: ${answer?.text})`,
      async () => ((answer = await this.#try(node, method, route, body, type))?.status ?? 503) !== 503,
    )
    return answer!
  }

  async export(_room: string, folder: string) {
    await this.#command('export', '--dir', folder)
  }

  async import(_room: string, folder: string) {
    await this.#command('import', folder, '--verify')
  }

  #command(...args: string[]) {
    return promisify(execFile)(this.binary, [...args, '--api-url', this.#apiURL(0)], { env })
  }

  async follow(node: number, route: string, lastEvent: string, listener: Listener): Promise<() => void> {
    const headers = { accept: 'text/event-stream', ...(lastEvent && { 'last-event-id': lastEvent }) }
    const [stream] = (await once(http.get(this.#apiURL(node) + route, { agent: false, headers }), 'response')) as [http.IncomingMessage]
    const ended = () => listener.end(stream.statusCode!, '')
    const lines = readline.createInterface(stream.on('close', ended)).on('error', () => {}) // a killed node cuts the stream
    lines.on('line', (line) => listener.text(line))
    return () => void stream.off('close', ended).destroy()
  }

  async connect(node: number, query: string, protocols: string[], listener: Listener): Promise<Link | undefined> {
    await this.#pace()
    const link = new RealLink(new URL(query, this.socketURL(node)), protocols, listener, () => this.#pace())
    this.#links.push(link)
    return (await link.gets('clientCount')) ? link : undefined
  }

  pass(milliseconds: number) {
    this.#resumeAt += milliseconds
  }

  /** The server's habits depend on how long a page has been silent, so the pages' clock must not run ahead of it. */
  async #pace() {
    if (this.#resumeAt > Date.now()) await setTimeout(this.#resumeAt - Date.now())
    this.#resumeAt = Date.now()
  }

  /** A backend's event reaches each socket in the room's order, and has no effect on its session. Pages are not given it. */
  async drain() {
    this.#links = this.#links.filter((link) => !link.closed)
    const marker = `marker-${++this.#markers}`
    const waiting = () => this.#links.find((link) => link.synced && !link.closed && !link.has(marker))
    await until('every socket gets an event of the backend', async () => {
      const room = waiting()?.url.searchParams.get('roomId')
      if (room) await this.call(0, 'POST', `/v1/rooms/${room}/events`, JSON.stringify({ marker }))
      return eventually(() => !waiting(), 200)
    })
  }

  eventually(holds: () => boolean | Promise<boolean>): Promise<boolean> {
    return eventually(holds)
  }
}
