// One story of the typists: three people and a backend work on a few shapes for a while, and then everything comes to rest.
import { isDeepStrictEqual } from 'node:util'
import { listUnsent } from '../../../../npm/src/browser/unsent'
import { clock } from '../browser/clock'
import { promises } from '../browser/module'
import { Failure } from '../failure'
import { Random } from '../random'
import { ProcessSite } from '../site/processes'
import type { Site } from '../site/site'
import { idOf } from '../view'
import type { Patch } from '../view'
import { editorApp, ownApp, shapeOf } from './app'
import type { App } from './app'
import { Ledger, lettersIn, liveParts } from './ledger'
import { Line, Wires } from './line'
import { Person } from './person'
import { Browser, Tab } from './tab'

/** In milliseconds of the pages' clock. */
const durations = { tick: 20, work: 15_000, rest: 3000, maxSettling: 120_000 }

const backend = { name: 'the backend', user: '' }

export class TypistsStory {
  readonly ledger = new Ledger()
  readonly #random: Random
  readonly #app: App
  readonly #room: string
  readonly #wires: Wires
  readonly #people: Person[] = []
  /** The node of a cluster that is down. */
  #deadNode?: number

  constructor(
    readonly site: Site,
    seed: number,
    readonly trace?: (line: string) => void,
  ) {
    this.#random = new Random(seed)
    this.#app = seed % 2 === 0 ? editorApp : ownApp
    this.#room = `room${seed}`
    this.#wires = new Wires(site, trace)
    this.#wires.pickNode = () => this.#random.below(site.variants.length)
  }

  get #tabs(): Tab[] {
    return this.#people.flatMap(({ tabs }) => tabs)
  }

  /** It throws a `Failure` if the promise is broken. */
  async play(): Promise<void> {
    clock.reset()
    try {
      await this.#begin()
      const failoverAt = 2000 + this.#random.below(durations.work - 4000)
      while (clock.now < durations.work) {
        for (const person of this.#people) await person.act()
        if (this.#random.oneIn(250)) await this.#backendWrites()
        if (clock.now >= failoverAt && clock.now - durations.tick < failoverAt) await this.#killNode()
        await this.#tick()
        if (this.#random.oneIn(25)) this.ledger.checkNothingDoubled(await this.#document())
      }
      await this.#settle()
      this.#check(await this.#document())
    } finally {
      for (const tab of [...this.#tabs, ...this.#people.flatMap(({ closed }) => closed)]) tab.end()
    }
  }

  async #call(method: string, route: string, body?: object): Promise<string> {
    const { status, text } = await this.site.call(this.#deadNode === 0 ? 1 : 0, method, `/v1/rooms/${this.#room}${route}`, body && JSON.stringify(body))
    if (status >= 300) throw new Error(`${method} ${route}: ${status} ${text}`)
    return text
  }

  async #document(): Promise<Patch> {
    return liveParts((JSON.parse(await this.#call('GET', '/document')) as { state: Patch }).state)
  }

  #word(): string {
    return this.ledger.newLetter(backend) + this.ledger.newLetter(backend)
  }

  async #begin(): Promise<void> {
    const [random, app] = [this.#random, this.#app]
    const board: Patch = { ...shapeOf(app, 'a', `${this.#word()} ${this.#word()}.\n${this.#word()}`), ...shapeOf(app, 'b', this.#word()) }
    if (app.tally) board[app.tally] = { likes: 0, tags: [] }
    for (const data of Object.values(board)) data._exists = true
    await this.site.start()
    await this.#call('PUT', '')
    await this.#call('PATCH', '/document', { documentPatches: [board] })
    for (const user of ['ada', 'bob', 'cleo']) {
      const line = new Line(this.#wires, random.pick([10, 10, 80, 300])!)
      const browser = new Browser(user, this.#room, app, line, random, !random.oneIn(4), (refusal) => {
        this.trace?.(`${user} is told ${JSON.stringify(refusal)}`)
        this.ledger.refused(user, refusal)
      })
      const person = new Person(browser, random, this.ledger, this.trace)
      person.tabs.push(await Tab.open(browser))
      this.#people.push(person)
    }
  }

  async #tick(): Promise<void> {
    const isSimulated = !(this.site instanceof ProcessSite)
    clock.advance(durations.tick)
    if (isSimulated) this.site.pass(durations.tick)
    if ((await this.#wires.deliver()) > 0 && isSimulated) await this.site.drain()
    await promises()
    // A frame is left out now and then, so that people also edit a screen that lags.
    for (const tab of this.#tabs) if (!tab.isHidden && !this.#random.oneIn(3)) tab.frame()
  }

  /** The backend's write is not conditional. It adds a word to what it has just read. */
  async #backendWrites(): Promise<void> {
    const [field] = this.#app.texts
    const state = await this.#document()
    const key = this.#random.pick(Object.keys(state).filter((key) => key.endsWith(`/${field.component}`)))
    if (!key || this.#deadNode !== undefined) return // after a kill, edits may still be on their way through the cluster
    const text = field.store(`${field.read(state[key][field.name])} ${this.#word()}`)
    this.trace?.(`the backend writes ${key}: ${text}`)
    await this.#call('PATCH', '/document', { documentPatches: [{ [key]: { [field.name]: text } }] })
  }

  /** Kills a node while edits are on their way. A single node comes back at once, and a cluster's at the end. */
  async #killNode(): Promise<void> {
    const { site } = this
    if (site instanceof ProcessSite) {
      this.#deadNode = this.#random.below(site.nodes.length)
      this.trace?.(`node ${this.#deadNode} is killed`)
      clock.advance(5 * durations.tick)
      await this.#wires.deliver(false)
      await promises()
      await site.stop('SIGKILL', [site.nodes[this.#deadNode]])
    } else if (this.#random.oneIn(3)) {
      this.trace?.('the node is killed')
      await site.kill()
      await site.start()
    }
  }

  async #settle(): Promise<void> {
    const until = async (isDone: () => boolean) => {
      const deadline = clock.now + durations.maxSettling
      for (let since = clock.now; clock.now - since < durations.rest; await this.#tick()) {
        if (!isDone()) since = clock.now
        if (clock.now > deadline) throw new Failure('pages get saved', JSON.stringify(this.#tabs.map(({ name, client }) => [name, client.state, client.pending.edits])))
      }
    }
    const isSaved = () => this.#tabs.every(({ client }) => client.state.status === 'saved') && this.#people.every(({ logout, closed }) => !logout && closed.every(({ client }) => client.connection.isStopped))
    this.trace?.('everything comes to rest')
    for (const tab of this.#tabs) if (tab.isHidden) tab.happen('shown')
    await until(isSaved)
    // Without locks, only a page that loads takes over the work of closed tabs, and raises the words that a logout has kept.
    for (const { tabs, browser } of this.#people) {
      const left = await listUnsent(browser.platform('', new AbortController().signal, new Set()), browser.user)
      if (left.length > 0) tabs.push(await Tab.open(browser))
    }
    await until(isSaved)
    if (this.#deadNode !== undefined) await this.site.start()
    await this.site.drain()
    await until(isSaved)
  }

  #check(state: Patch): void {
    this.ledger.checkEnd(state, this.#app.tally)
    const shapes = Object.keys(state).filter((key) => key !== this.#app.tally)
    for (const key of shapes) {
      if (shapes.filter((other) => idOf(other) === idOf(key)).length !== 2) throw new Failure('a shape stays whole', `${key} is alone`)
    }
    const lettersByKey = (parts: Patch) => Object.fromEntries(Object.entries(parts).map(([key, data]) => [key, lettersIn(data).sort()]))
    for (const tab of this.#tabs) {
      tab.frame()
      if (tab.errors.length > 0) throw new Failure('no page throws', `${tab.name}: ${tab.errors[0]}`)
      if (!isDeepStrictEqual(lettersByKey(tab.screen), lettersByKey(state)))
        throw new Failure('pages show the room', `${tab.name} shows ${JSON.stringify(tab.screen)}, and the room has ${JSON.stringify(state)}`)
    }
  }
}
