// One node in the simulator, whose commands are listed in internal/testutil/simulator.
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { Failure } from '../failure'
import type { Mode } from '../modes'
import { Site, env } from './site'
import type { Answer, Link, Listener } from './site'

/** The simulator is taken to hang if a few commands take this many milliseconds of real time. */
const hangsAfter = 120_000

/** The simulator's process. It ends when its input does, and so with the judge. */
class Simulator {
  ended?: Failure
  readonly #process = spawn(path.join(import.meta.dirname, 'simulator'), { env: { ...env, GOMAXPROCS: '1', GOGC: '800' } })
  #waiting?: { since: number; resolve: (lines: string[]) => void; reject: (error: Error) => void }

  constructor() {
    let [output, log] = ['', '']
    const watch = setInterval(() => this.#waiting && Date.now() - this.#waiting.since > hangsAfter && this.#process.kill('SIGQUIT'), 1000)
    this.#process.stdin.on('error', () => {}) // the log says why
    this.#process.stderr.on('data', (text) => (log = (log + String(text)).slice(0, 6000)))
    this.#process.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text
      if (output !== '.\n' && !output.endsWith('\n.\n')) return
      this.#waiting?.resolve(output.split('\n').slice(0, -2))
      this.#waiting = undefined
      output = ''
    })
    this.#process.on('close', () => {
      clearInterval(watch)
      this.ended = new Failure('the server runs', `the simulator has ended:\n${log}`)
      this.#waiting?.reject(this.ended)
    })
  }

  /** Carries out commands, and returns the events. */
  run(commands: string[]): Promise<string[]> {
    if (this.ended) throw this.ended
    this.#process.stdin.write(`${commands.join('\n')}\n.\n`)
    return new Promise((resolve, reject) => (this.#waiting = { since: Date.now(), resolve, reject }))
  }

  end(): void {
    this.#process.stdin.end()
  }
}

let simulator: Simulator | undefined

/** Ends the simulator that all sites share, which keeps this process alive. */
export const endSimulator = (): void => simulator?.end()

/** A folder in memory makes the node's syncs cost nothing. */
const temporary = fs.existsSync('/dev/shm') ? '/dev/shm' : os.tmpdir()

export class SimulatedSite extends Site {
  readonly #simulator = (simulator = simulator && !simulator.ended ? simulator : new Simulator())
  readonly #listeners = new Map<string, Listener>()
  /** Commands wait here until their events are needed, which saves most round trips. */
  readonly #commands = ['reset']
  #passed = 0
  #ids = 0
  #running = false

  constructor(mode: Mode) {
    super(mode, temporary)
  }

  #post(...words: string[]): void {
    if (this.#passed > 0) this.#commands.push(`sleep\t${this.#passed}`)
    this.#passed = 0
    if (words.length > 0) this.#commands.push(words.join('\t'))
  }

  async #run(...words: string[]): Promise<void> {
    this.#post(...words)
    if (this.#commands.length === 0) return
    for (const line of await this.#simulator.run(this.#commands.splice(0))) {
      const [event, id, text, reason] = line.split('\t')
      if (event === 'text') this.#listeners.get(id)?.text(text)
      else this.#end(id, Number(text), reason)
    }
  }

  #listen(listener: Listener): string {
    this.#listeners.set(`${++this.#ids}`, listener)
    return `${this.#ids}`
  }

  #end(id: string, code: number, reason: string): void {
    this.#listeners.get(id)?.end(code, reason)
    this.#listeners.delete(id)
  }

  #close(id: string): void {
    this.#listeners.delete(id)
    this.#post('close', id)
  }

  async start(): Promise<void> {
    if (this.#running) return
    this.#running = true
    this.pass(100)
    await this.#run('start', this.mode.archive ? '' : this.store, this.writeRules(0), this.wal)
  }

  async stop(): Promise<void> {
    this.#running = false
    await this.#run('stop')
    for (const id of this.#listeners.keys()) this.#end(id, 1006, '')
  }

  async kill(): Promise<void> {
    await this.drain()
    for (const id of this.#listeners.keys()) this.#end(id, 1006, '')
    const copy = this.newFolder()
    fs.cpSync(this.store, copy, { recursive: true })
    this.#running = false
    const log = this.#logFiles().map((file) => [file, fs.readFileSync(file)] as const)
    await this.#run('kill')
    fs.rmSync(this.store, { recursive: true })
    fs.renameSync(copy, this.store)
    for (const file of this.#logFiles()) fs.rmSync(file)
    for (const [file, content] of log) fs.writeFileSync(file, content)
  }

  /** The lock file is left out, since a copy of it would make the log a copy. */
  #logFiles(): string[] {
    return this.wal ? fs.readdirSync(this.wal).flatMap((name) => (name === 'wal-lock' ? [] : path.join(this.wal, name))) : []
  }

  export(room: string, folder: string): Promise<void> {
    return this.#run('export', room, folder)
  }

  async import(room: string, folder: string): Promise<void> {
    const { status, text } = await this.call(0, 'PUT', `/v1/rooms/${room}?repair=true`, fs.readFileSync(path.join(folder, `${room}.json`), 'utf8').trim())
    if (status !== 201) throw new Error(`the import: ${status} ${text}`)
  }

  async call(_node: number, method: string, route: string, body = '', type = 'application/json'): Promise<Answer> {
    let answer!: Answer
    await this.#run('call', this.#listen({ text() {}, end: (status, text) => (answer = { status, text }) }), method, route, type, body)
    return answer
  }

  async follow(_node: number, route: string, lastEvent: string, listener: Listener): Promise<() => void> {
    const id = this.#listen(listener)
    await this.#run('follow', id, route, lastEvent)
    return () => this.#close(id)
  }

  connect(_node: number, query: string, protocols: string[], listener: Listener): Link {
    const id = this.#listen(listener)
    this.pass(1) // sessions are ordered by the millisecond in which they began, and then at random
    this.#post('open', id, `/${query}`, protocols.join(', '))
    return {
      send: (text) => {
        this.#post('send', id, text)
        return this.#listeners.has(id)
      },
      close: () => this.#close(id),
    }
  }

  pass(milliseconds: number): void {
    this.#passed += milliseconds
  }

  drain(): Promise<void> {
    return this.#run()
  }

  async eventually(holds: () => boolean | Promise<boolean>): Promise<boolean> {
    if (await holds()) return true
    this.pass(1000)
    await this.drain()
    return holds()
  }
}
