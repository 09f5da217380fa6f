// A story is what one seed does to one room: its pages, its backend, and the model that they are held against.
import { difference, template, viewOf } from './app'
import type { Patch } from './app'
import { Backend } from './backend'
import type { Snapshot } from './backend'
import { comparable, mayReturn, mayStartFromTemplate } from './clientfaults'
import { Follower } from './follower'
import { Model, emptyCopy } from './model'
import type { Copy, Edit } from './model'
import { Page, settle } from './page'
import type { Acknowledged, Traits } from './page'
import { Random } from './random'
import type { Site } from './site'
import { until } from './wait'

/** The room after a step. */
export interface Moment {
  snapshot: Snapshot
  copy: Copy
  /** What has led here from the previous moment, unless that was more than edits. */
  edits?: Edit[]
  /** Whether an archive's history must have it. */
  recorded: boolean
}

export class Story {
  readonly random: Random
  readonly model = new Model()
  readonly backend: Backend
  readonly pages: Page[]
  /** The steps so far, and with `traced` the frames too. */
  readonly told: string[] = []
  readonly moments: Moment[] = []
  /** The named versions, by name and by id. */
  readonly versions = new Map<string, Moment>()
  /** The index of the earliest moment that the store may go back to. */
  durable = 0
  failure?: Error

  readonly trace = (line: string) => void (this.traced && this.told.push(`      ${line}`))
  readonly #follower = new Follower(this.trace)
  /** The room as each page saw it last. */
  readonly #held = new Map<Page, Copy>()
  #serial = 10
  /** The highest timestamp that the room has had, and the one that it has now. */
  #timestamps = { highest: 0, current: 0 }

  constructor(
    readonly site: Site,
    readonly seed: number,
    readonly traced: boolean,
  ) {
    this.random = new Random(seed)
    this.backend = new Backend(site, `seed-${seed}`)
    const cast: Traits[] = [
      { name: 'Ada', writes: true, persistent: true },
      { name: 'Bob', writes: true, persistent: false },
      { name: 'Cleo', writes: true, persistent: true, initialState: template },
      { name: 'Viewer', writes: false, persistent: this.random.oneIn(2) },
    ]
    this.pages = cast.map((traits) => new Page(this.backend.room, traits, this.trace))
  }

  get checks(): number {
    return this.moments.length
  }

  get now(): Moment {
    return this.moments.at(-1)!
  }

  tell(step: string) {
    this.told.push(step)
  }

  /** Returns a number that the story has not used, so that every value names its edit. */
  serial(): number {
    return ++this.#serial
  }

  async begin(mayFollow: boolean) {
    for (const page of this.pages) await page.open()
    if (this.random.oneIn(4) && mayFollow) {
      this.tell('somebody looks into the room before it exists, and a follower opens its change stream')
      await this.visit(this.backend.room, () => this.follow())
      await this.backend.gone()
    }
    this.tell('the backend creates the room from the template')
    await this.backend.create({ timestamp: 1, state: template })
    this.model.create(viewOf(template))
    await this.check()
    for (const page of this.pages) await this.bringBack(page)
  }

  /** Brings everybody back, and compares them with a new page. */
  async end() {
    for (const page of this.random.shuffled(this.pages)) if (!page.online) await this.bringBack(page)
    await this.follow()
    await this.check()
    await this.checkNewPage(this.backend.room)
  }

  async close() {
    this.#follower.stop()
    await Promise.all(this.pages.map((page) => page.close()))
  }

  async follow() {
    if (!this.#follower.following) await this.#follower.follow(`${this.site.apiURL(this.seed)}/v1/rooms/${this.backend.room}/changes`)
  }

  /** Disconnects everybody, and returns the pages that were online. */
  async disconnect(): Promise<Page[]> {
    const online = this.pages.filter((page) => page.online)
    this.#follower.stop()
    await Promise.all(online.map((page) => page.disconnect()))
    return online
  }

  /** Brings back most of these pages, in any order. The others stay away for now. */
  async bringBackMost(pages: Page[]) {
    for (const page of this.random.shuffled(pages)) if (!this.random.oneIn(3)) await this.bringBack(page)
  }

  async reload(page: Page, forget = false) {
    await page.close()
    if (forget) page.forget()
    if (forget || !page.traits.persistent) this.#held.delete(page)
    await page.open(mayStartFromTemplate(this.now.snapshot.state) ? undefined : {})
  }

  async startAfresh(page: Page) {
    this.tell(`${page.name} starts afresh, to avoid a fault of the client`)
    await this.reload(page, true)
  }

  async bringBack(page: Page) {
    if (!mayReturn(page, this.#held.get(page) ?? emptyCopy, this.model.room)) await this.startAfresh(page)
    const [node, eager] = [this.random.below(this.site.nodes.length), this.random.oneIn(2)]
    const unsent = Object.keys(page.unsent).length > 0 ? ` with ${JSON.stringify(page.unsent)}` : ''
    this.tell(`${page.name} connects to node ${node}${eager ? ', with a frame after every message' : ''}${unsent}`)
    await this.connect(page, this.#held.get(page) ?? emptyCopy, this.site.socketURL(node), eager)
    await this.check()
  }

  /** Connects a page, and tells the model what it brings. `held` is the room as the page saw it last. */
  protected async connect(page: Page, held: Copy, url: string, eager: boolean) {
    if (page.traits.writes) {
      this.model.fillIn(held)
      this.model.edit(page.name, page.unsent)
    }
    await page.connect(url, eager)
  }

  /** Tells the model the edits that were acknowledged since the last check, in their order. */
  protected takeEdits(edits: (Acknowledged & { page: Page })[]) {
    for (const { page, patch } of edits) this.model.edit(page.name, patch)
  }

  /** Throws unless the document is what the edits allow, and everybody who is connected shows it. */
  async check() {
    const online = this.pages.filter((page) => page.online && !page.hidden)
    await settle(online)
    const edits = this.pages.flatMap((page) => page.takeAcknowledged().flatMap((edit) => (page.traits.writes ? [{ ...edit, page }] : [])))
    this.takeEdits(edits.sort((a, b) => a.timestamp - b.timestamp))
    for (const page of this.pages) {
      if (page.resent) this.model.loseTrack()
      page.resent = false
    }

    const snapshot = await this.backend.document()
    const document = viewOf(snapshot.state)
    this.model.judge(document)
    if (this.site.hasArchive) this.#checkTimestamps(edits.map(({ timestamp }) => timestamp), snapshot.timestamp)
    const changed = snapshot.timestamp !== this.moments.at(-1)?.snapshot.timestamp
    this.moments.push({ snapshot, copy: this.model.room, edits: this.model.takeEdits(), recorded: true })
    // No client would resend a backend's change, so one node has it on disk before it answers.
    if (this.backend.wrote && changed && this.site.single) this.stored()
    this.backend.wrote = false
    for (const page of online) {
      refute(difference(page.name, comparable(page, document), document))
      this.#held.set(page, this.model.room)
    }
    const behind = () => (this.#follower.following ? difference('the follower', viewOf(this.#follower.state), document) : '')
    await until(() => `the follower catches up\n${behind()}`, () => !behind())
  }

  /** Throws unless every timestamp since the last check is above all earlier ones, also those that the store has lost. */
  #checkTimestamps(acknowledged: number[], current: number) {
    let { highest } = this.#timestamps
    for (const timestamp of current === this.#timestamps.current || acknowledged.includes(current) ? acknowledged : [...acknowledged, current]) {
      if (timestamp <= highest) throw new Error(`timestamp ${timestamp} was issued after ${highest}`)
      highest = timestamp
    }
    this.#timestamps = { highest, current }
  }

  /** Opens a new page in a room, and closes it after `meanwhile`. */
  async visit(room: string, meanwhile: (page: Page) => unknown) {
    const page = new Page(room, { name: 'a new page', writes: true, persistent: false }, this.trace)
    await page.open()
    try {
      await page.connect(this.site.socketURL(this.random.below(2)), false)
      await settle([page])
      await meanwhile(page)
    } finally {
      await page.close()
    }
  }

  /** Throws unless a new page in this room shows the story's document. */
  async checkNewPage(room: string) {
    await this.visit(room, (page) => refute(difference(page.name, page.view(), viewOf(this.now.snapshot.state))))
  }

  /** Finds the moment that the store has gone back to. It throws if there is none that the guarantees allow. */
  async findMoment() {
    const { timestamp, state } = await this.backend.document()
    const same = (other: Patch) => !difference('', viewOf(other), viewOf(state))
    const moment = this.moments.slice(this.durable).findLast(({ snapshot }) => snapshot.timestamp === timestamp && same(snapshot.state))
    if (!moment) throw new Error(`the room is back in a state that it has not had since it was last stored: timestamp ${timestamp}, ${JSON.stringify(state)}`)
    this.tell(`the room is back at timestamp ${timestamp}, from ${this.now.snapshot.timestamp}`)
    this.model.goBack(moment.copy)
    this.mayLoseHistory(this.moments.indexOf(moment))
    this.#timestamps.current = timestamp
  }

  /** Notes that the history may lack the moments after the one with this index. */
  mayLoseHistory(after = this.durable) {
    for (const moment of this.moments.slice(after + 1)) moment.recorded = false
    this.model.loseTrack()
  }

  /** Waits until a room that Redis has rolled back has taken what it lacks from the archive. */
  async awaitRecovery() {
    this.model.loseTrack()
    let lacking = ''
    await until(
      () => `the room has what the archive had\n${lacking}`,
      async () => {
        const { timestamp, state } = await this.backend.document()
        this.#timestamps.current = timestamp
        return !(lacking = difference('the room', viewOf(state), viewOf(this.now.snapshot.state)))
      },
    )
  }

  /** Notes that the store has the room as it is now. */
  stored() {
    this.durable = this.moments.length - 1
  }
}

export function refute(difference: string) {
  if (difference) throw new Error(difference)
}
