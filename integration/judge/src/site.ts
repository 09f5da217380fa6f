// The server under test: one node, or two nodes with a Redis of their own, and perhaps an archive in a folder. All on loopback.
import { execFile, spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { createHmac, randomInt } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { patience, until } from './wait'

export const allModes = ['single', 'cluster', 'archive', 'single-archive'] as const
export type Mode = (typeof allModes)[number]

const secret = 'the-judge-signs-its-tokens-with-this-text'
const env = { ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('WEFT_'))), WEFT_AUTH_JWT_SECRET: secret }
/** The ring depends only on the nodes' names. */
const [partitions, firstShare] = [271, 103]
const loopback = (port: number) => `127.0.0.1:${port}`

export function token(roomId: string, canWrite: boolean, sub?: string, role?: string): string {
  const exp = Math.floor(Date.now() / 1000) + 3600
  const body = [{ alg: 'HS256', typ: 'JWT' }, { roomId, canWrite, sub, role, exp }].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${body}.${createHmac('sha256', secret).update(body).digest('base64url')}`
}

let nextPort = randomInt(10_000)

/** Returns a free port below those that the system hands out, so that it stays free while its process is restarted. */
async function freePort(): Promise<number> {
  for (;;) {
    const port = 10_000 + (nextPort++ % 10_000)
    const server = net.createServer().listen(port, '127.0.0.1')
    try {
      await once(server, 'listening')
      await once(server.close(), 'close')
      return port
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
    }
  }
}

/** Stops a process, and waits for that: its other threads run on until one of them has taken the signal. */
async function halt(child: ChildProcess) {
  const pid = String(child.pid)
  const state = async () =>
    process.platform === 'linux'
      ? fs.readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/^.*\) /, '')
      : (await promisify(execFile)('ps', ['-o', 'stat=', '-p', pid])).stdout.trim()
  if (child.kill('SIGSTOP')) await until('a node has halted', async () => (await state()).startsWith('T'))
}

async function end(child: ChildProcess | undefined, signal: NodeJS.Signals) {
  if (child?.kill(signal)) await once(child, 'exit')
}

interface Node {
  ports: Record<'listen' | 'admin' | 'gossip' | 'peer', number>
  process?: ChildProcess
}

export interface Answer {
  status: number
  text: string
}

export class Site {
  readonly nodes: Node[] = []
  /** The data folder of the node, or of Redis. */
  store: string
  /** The end of what the processes have logged. */
  log = ''
  /** Further flags of each node, from its next start on. */
  moreFlags: string[][] = []
  readonly #root = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-judge-'))
  readonly #archiveURL = pathToFileURL(this.newFolder()).href
  #redisPort = 0
  #redis?: ChildProcess

  constructor(
    readonly binary: string,
    readonly mode: Mode,
  ) {
    this.store = this.newFolder()
  }

  get single(): boolean {
    return this.mode.startsWith('single')
  }

  get hasArchive(): boolean {
    return this.mode.endsWith('archive')
  }

  newFolder(): string {
    return fs.mkdtempSync(path.join(this.#root, 'folder-'))
  }

  async open() {
    this.#redisPort = await freePort()
    while (this.nodes.length < (this.single ? 1 : 2)) {
      this.nodes.push({ ports: { listen: await freePort(), admin: await freePort(), gossip: await freePort(), peer: await freePort() } })
    }
    if (this.hasArchive) await promisify(execFile)(this.binary, ['archive', 'init', '--archive-url', this.#archiveURL], { env })
    await this.start()
  }

  /** Kills every process and removes every folder, without waiting: it also runs when this process exits. */
  close() {
    for (const child of [this.#redis, ...this.nodes.map((node) => node.process)]) child?.kill('SIGKILL')
    fs.rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 })
  }

  socketURL(node: number): string {
    return `ws://${loopback(this.nodes[node % this.nodes.length].ports.listen)}/`
  }

  apiURL(node: number): string {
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

  /** Starts whatever is not running, and waits until the site serves every room. */
  async start() {
    if (!this.single && !this.#redis) {
      // Redis writes to its disk only in saveRedis, so that a kill rolls it back to a known moment.
      this.#redis = this.#spawn('redis-server', ['--bind', '127.0.0.1', '--port', `${this.#redisPort}`, '--dir', this.store, '--save', '', '--loglevel', 'warning'])
      await until('Redis answers', async () => (await this.#askRedis('PING').catch(() => '')) === '+PONG')
    }
    for (const [i, node] of this.nodes.entries()) {
      node.process ??= this.#spawn(this.binary, ['serve', '--log-level', 'warn', ...this.#flags(i), ...(this.moreFlags[i] ?? [])])
      await until(`node ${i} is ready`, async () => (await this.#try(i, 'GET', '/readyz'))?.status === 200)
    }
  }

  #flags(i: number): string[] {
    const { listen, admin, gossip, peer } = this.nodes[i].ports
    const addresses = ['--listen', loopback(listen), '--admin-listen', loopback(admin)]
    // With this interval, what a crash loses depends on the steps and not on their speed.
    if (this.mode === 'single') return [...addresses, '--data-dir', this.store, '--save-interval', '1h']
    if (this.single) return [...addresses, '--data-dir', this.store, '--archive-url', this.#archiveURL, '--archive-interval', '1h']
    return [
      ...addresses,
      ...['--redis-url', `redis://${loopback(this.#redisPort)}`, '--node-name', `node-${i}`, '--cluster-id', 'judge', '--peer-listen', loopback(peer)],
      ...['--gossip-listen', loopback(gossip), '--gossip-advertise', loopback(gossip), '--join', this.nodes.map((node) => loopback(node.ports.gossip)).join()],
      ...(this.mode === 'archive' ? ['--archive-url', this.#archiveURL, '--archive-interval', '2s', '--cold-after', '1s', '--room-idle-timeout', '1s'] : []),
    ]
  }

  async stop(signal: NodeJS.Signals, nodes = this.nodes) {
    await Promise.all(nodes.map((node) => end(node.process, signal)))
    for (const node of nodes) node.process = undefined
  }

  /** Halts the nodes, so that what is sent to them stays unanswered until they are killed. */
  async freeze() {
    await Promise.all(this.nodes.flatMap((node) => (node.process ? [halt(node.process)] : [])))
  }

  async killRedis() {
    await end(this.#redis, 'SIGKILL')
    this.#redis = undefined
  }

  /** Waits until no partition is being handed over. A new owner does not hold the idle rooms, so a rollback would lose their edits. */
  async settle() {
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
    await this.settle()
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
    await until(() => `every room has left Redis (now: ${keys})`, async () => (keys = await this.#askRedis('KEYS weft:*:r:*')) === '*0', 3 * patience)
  }

  async saveRedis() {
    const answer = await this.#askRedis('SAVE')
    if (answer !== '+OK') throw new Error(`Redis did not save: ${answer}`)
  }

  async #askRedis(command: string): Promise<string> {
    const socket = net.connect(this.#redisPort, '127.0.0.1')
    try {
      socket.write(`${command}\r\n`)
      return String(await once(socket, 'data')).trim()
    } finally {
      socket.destroy()
    }
  }

  async #try(node: number, method: string, route: string, body?: string, type = 'application/json'): Promise<Answer | undefined> {
    try {
      const request = http.request(this.apiURL(node) + route, { method, headers: { 'content-type': type }, timeout: patience })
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
    await until(
      () => `${method} ${route} is answered (last: ${answer?.text})`,
      async () => ((answer = await this.#try(node, method, route, body, type))?.status ?? 503) !== 503,
    )
    return answer!
  }

  /** Runs a weft command against the site. It throws unless the command exits with 0. */
  async command(...args: string[]) {
    await promisify(execFile)(this.binary, [...args, '--api-url', this.apiURL(0)], { env })
  }
}
