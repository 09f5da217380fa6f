// A story is one room, with the pages, the backend and the oracles that its moves concern.
import type { Allowances } from './allowances'
import { template } from './app'
import { Backend } from './backend'
import { clock } from './browser/clock'
import { ModulePage, promises } from './browser/module'
import { Network } from './browser/network'
import { Page, correctedWithin } from './browser/page'
import type { Traits } from './browser/page'
import { Failure, refute } from './failure'
import { Follower } from './follower'
import type { Mode } from './modes'
import { RoomOracle } from './oracle/room'
import { leaks, screenFindings } from './oracle/screen'
import type { Moment } from './oracle/timeline'
import type { Site } from './site/site'
import { describe, differences, idOf, viewOf } from './view'

/** The time from one frame of a page to the next, in milliseconds. */
export const frameTime = 17
/** How long pages and server may go on talking after a move. */
const quietWithin = 60_000

function castOf({ rules, roles }: Mode): Traits[] {
  if (roles) {
    return [
      { name: 'Tess', persistent: true, role: 'teacher' },
      { name: 'Sam', persistent: true, role: 'student' },
      { name: 'Sue', persistent: false },
      { name: 'Max', persistent: false, role: 'assistant', lax: rules },
    ]
  }
  return [
    { name: 'Ada', persistent: true },
    { name: 'Bob', persistent: false },
    { name: 'Cleo', persistent: true, initialState: template },
    rules ? { name: 'Careless', persistent: false, lax: true } : { name: 'Viewer', persistent: false, readOnly: true },
  ]
}

export class Story {
  readonly mode: Mode
  readonly backend: Backend
  readonly network: Network
  readonly oracle: RoomOracle
  readonly follower = new Follower()
  readonly pages: Page[] = []
  /** The named versions, each with its id. */
  readonly versions = new Map<string, { id: string; moment: Moment }>()
  /** The components that scripts have named in forged answers. */
  readonly forgedKeys = new Set<string>()
  /** The latest export. */
  backup?: { folder: string; moment: Moment }
  /** Throws unless the clients that the backend has shut out are still refused. */
  checkBarriers?: () => Promise<void>

  /** Whether there has been a move since the last check. */
  unchecked = false
  /** The index of the moment at the last check. */
  #checked = 0

  /** `trace` gets every move and every frame. */
  constructor(
    readonly site: Site,
    readonly allowances: Allowances,
    readonly trace?: (line: string) => void,
  ) {
    clock.reset()
    this.mode = site.mode
    this.backend = new Backend(site, 'board')
    this.oracle = new RoomOracle(this.backend, allowances)
    this.network = new Network(site, (...message) => this.oracle.handled(...message), trace && ((line) => trace(`#     ${clock.now} ms: ${line}`)))
  }

  get now(): Moment {
    return this.oracle.now
  }

  get line(): number {
    return this.oracle.timeline.line
  }

  /** Starts the site, and loads the pages. They are offline, and there is no room yet. */
  async begin(): Promise<void> {
    await this.site.start()
    for (const traits of castOf(this.mode)) await this.#open(this.backend.room, traits)
  }

  async #open(room: string, traits: Traits): Promise<Page> {
    const module = this.mode.module === 'all' || this.mode.module === (this.pages.length % 2 ? 'odd' : 'even')
    const page = module ? new ModulePage(room, { ...traits, module }) : new Page(room, traits)
    await page.load(traits.initialState)
    page.frame()
    this.network.clients.set(page.clientId, page)
    this.pages.push(page)
    return page
  }

  #advance(milliseconds: number): void {
    clock.advance(milliseconds)
    this.site.pass(milliseconds)
  }

  /** Runs the pages' frames, and delivers the messages between them, until a condition holds. */
  async runUntil(holds: () => boolean): Promise<void> {
    for (const deadline = clock.now + quietWithin; !holds(); ) {
      if (clock.now > deadline) throw new Failure('pages come to rest', 'the pages and the server never come to rest')
      if (this.mode.module) await promises()
      if (this.network.due) await this.network.deliver()
      this.#advance(frameTime)
      for (const page of this.pages) if (page.busy) page.frame()
    }
  }

  get #quiet(): boolean {
    return this.network.idle && !this.pages.some((page) => page.busy)
  }

  /** Lets time pass. While all is quiet, it passes in longer strides than a frame. */
  async wait(milliseconds: number): Promise<void> {
    for (const end = clock.now + milliseconds; clock.now < end; ) {
      if (this.#quiet) this.#advance(Math.min(end - clock.now, 1000))
      await this.site.drain()
      await this.runUntil(() => this.#quiet || clock.now >= end)
    }
  }

  /** Waits until no page has anything to send or to receive. It sends nothing in a page's name. */
  async settle(): Promise<void> {
    if (this.mode.module) await promises()
    if (this.#quiet) await this.site.drain()
    await this.runUntil(() => this.#quiet)
    this.oracle.settle()
  }

  /** Throws unless everybody who is connected comes to show the room. Without `again`, a move is checked only once. */
  async check(again = false): Promise<void> {
    if (!this.unchecked && !again) return
    this.unchecked = false
    for (let round = 0; !(await this.#judgePages()); round++) if (round > this.pages.length) throw new Failure('remedies work', 'a page stays wrong after its remedy')
    if (this.follower.following) await this.#judgeFollower()
  }

  async #judgeFollower(): Promise<void> {
    const { follower } = this
    const findings = () => differences(viewOf(follower.state), this.now.view)
    await this.site.eventually(async () => {
      if (follower.ended) await follower.follow(this.backend)
      return !follower.ended && findings().length === 0
    })
    refute('the change stream', findings().map((found) => describe(found, 'the follower has', 'the room has')))
    if (follower.ended) throw new Failure('the change stream', `the change stream keeps ending, with status ${follower.ended}`)
  }

  /** Judges the pages. If an allowance covers a wrong screen, it applies the remedy and returns false. */
  async #judgePages(): Promise<boolean> {
    const { allowances, oracle } = this
    await this.settle()
    const shown = this.pages.filter((page) => page.online && !page.hidden)
    const look = () => shown.flatMap((page) => screenFindings(page, oracle.timeline, this.mode))
    let findings = look()
    if (findings.some((finding) => allowances.covering('screen', finding)?.remedy !== 'none')) {
      await this.wait(correctedWithin)
      await this.settle()
      findings = look()
    }

    const remedies = new Map<Page, string>()
    for (const finding of findings) {
      const failure = () => new Failure('pages show the room', describe(finding, `${finding.page.name} shows`, 'the room has'))
      const { remedy = 'start afresh' } = allowances.excuse('screen', finding, failure)
      if (remedy !== 'none' && remedies.get(finding.page) !== 'move the cursor') remedies.set(finding.page, remedy)
    }
    for (const page of this.pages) {
      if (page.cycles.size > 0) allowances.excuse('cycle', { page, mode: this.mode }, new Failure('no page hangs', `in a frame of ${page.name}, ${idOf([...page.cycles][0])} is its own ancestor`))
      page.cycles.clear()
      if (this.mode.roles) refute('refused values stay private', leaks(page, oracle.timeline.moments.slice(this.#checked), oracle.taken))
    }
    for (const page of shown) oracle.shows(page)
    for (const [page, remedy] of remedies) {
      this.trace?.(`#     the remedy for ${page.name}: ${remedy}`)
      if (remedy === 'move the cursor') page.moveCursor()
      else await this.startAfresh(page)
    }
    if (remedies.size > 0) return false
    for (const page of shown) page.unjudged = []
    if (this.pages.some((page) => page.hidden)) return true
    for (const page of this.pages) page.log = []
    oracle.taken = []
    this.#checked = this.now.index
    return true
  }

  /** Takes pages offline. Their last edits may be on their way, and go unacknowledged. */
  async disconnect(pages: Page[]): Promise<void> {
    const buffering = () => pages.some((page) => page.buffering)
    if (buffering() && this.allowances.use('buffered-edit-overtaken')) await this.runUntil(() => !buffering())
    for (const page of pages) page.disconnect()
  }

  /** Shows the hidden tabs, and checks them. */
  async showTabs(): Promise<void> {
    const hidden = this.pages.filter((page) => page.hidden)
    for (const page of hidden) page.show()
    if (hidden.length > 0) await this.check(true)
  }

  async everybodyLeaves(): Promise<void> {
    await this.showTabs()
    await this.disconnect(this.pages)
    this.follower.stop()
  }

  /** Loads a page again. It is then offline, and has run no frame. */
  async reload(page: Page, keep: Parameters<Page['unload']>[0]): Promise<void> {
    page.disconnect()
    await this.runUntil(() => this.network.idle)
    await page.unload(keep)
    const { initialState, persistent } = page.traits
    const unfit = initialState && !page.traits.module && (!persistent || Object.keys(initialState).some((key) => !(key in this.now.snapshot.state)))
    await page.load(unfit && this.allowances.use(persistent ? 'initial-state-unsent' : 'initial-state') ? undefined : initialState)
  }

  /** Reloads a page without its stored copy. */
  async startAfresh(page: Page): Promise<void> {
    const { online } = page
    await this.reload(page, 'nothing')
    page.frame()
    if (online) page.connect()
  }

  /** Opens a new page in a room, and closes it after `meanwhile`. */
  async visit(room: string, meanwhile: () => Promise<void>): Promise<void> {
    const page = await this.#open(room, { name: 'Newcomer', persistent: false })
    page.route = { ...page.route, node: this.backend.node }
    page.connect()
    await this.settle()
    await meanwhile()
    page.disconnect()
    await this.settle()
    this.pages.pop()
  }
}
