// A story under rules has no model. After every step the room must obey the rules, and every connected page must show it.
import { isDeepStrictEqual } from 'node:util'
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { boardKey, idOf } from '../app'
import type { Patch, View } from '../app'
import { Backend } from '../backend'
import { Page, settle } from '../page'
import { Random } from '../random'
import type { Site } from '../site'
import { until } from '../wait'
import { breaches, components, differences, entitiesOf, files, inCycle, laxComponents, viewOf } from './app'

/** A page that notes what would have ended an application: an exception, or a cycle, in which an editor hangs. */
export class WatchedPage extends Page {
  readonly faults: string[] = []
  /** The node that it connected to last. */
  node = 0
  /** While true, it may show a cycle that the server has had no chance to prevent. */
  excused = false

  get honest(): boolean {
    return this.traits.components === components
  }

  override frame() {
    try {
      super.frame()
      const id = this.honest && !this.excused && inCycle(this.view())
      if (id) this.faults.push(`in a frame of ${this.name}, ${id} is its own ancestor`)
    } catch (error) {
      this.faults.push(`${this.name} throws ${(error as Error).stack}`)
    }
  }
}

export class RuledStory {
  readonly random: Random
  readonly backend: Backend
  readonly pages: WatchedPage[]
  /** The steps so far, and with `traced` the frames too. */
  readonly told: string[] = []
  /** The room at the last check. */
  state: Patch = {}
  /** The position in `files` of each node's file. */
  fileOf = [0, 1]
  checks = 0
  failure?: Error

  readonly trace = (line: string) => void (this.traced && this.told.push(`      ${line}`))
  #serial = 10

  constructor(
    readonly site: Site,
    readonly seed: number,
    readonly traced: boolean,
  ) {
    this.random = new Random(seed)
    this.backend = new Backend(site, `seed-${seed}`)
    this.pages = [
      { name: 'Ada', persistent: true, components },
      { name: 'Bob', persistent: false, components },
      { name: 'Cleo', persistent: true, components },
      { name: 'Careless', persistent: this.random.oneIn(2), components: laxComponents },
    ].map((traits) => new WatchedPage(this.backend.room, { ...traits, writes: true }, this.trace))
  }

  tell(step: string) {
    this.told.push(step)
  }

  /** Returns a number that the story has not used. */
  serial(): number {
    return ++this.#serial
  }

  anyNode(): number {
    return this.random.below(this.site.nodes.length)
  }

  async begin() {
    for (const page of this.pages) await page.open()
    await this.backend.create()
    for (const page of this.pages) await this.bringBack(page)
  }

  async end() {
    for (const page of this.random.shuffled(this.pages)) if (!page.online) await this.bringBack(page)
    await this.checkNewPage()
  }

  async close() {
    await Promise.all(this.pages.map((page) => page.close()))
  }

  /** Without a model, it does not matter what the store has. */
  stored() {}

  async disconnect(): Promise<Page[]> {
    const online = this.pages.filter((page) => page.online)
    await Promise.all(online.map((page) => page.disconnect()))
    return online
  }

  async bringBackMost(pages: Page[]) {
    for (const page of this.random.shuffled(this.pages)) if (pages.includes(page) && !this.random.oneIn(3)) await this.bringBack(page)
  }

  async bringBack(page: WatchedPage) {
    const [unsent, eager] = [page.unsent, this.random.oneIn(2)]
    page.node = this.anyNode()
    this.tell(`${page.name} connects to node ${page.node}${eager ? ', with a frame after every message' : ''}, with ${JSON.stringify(unsent)}`)
    await this.sending(page, unsent, () => page.connect(this.site.socketURL(page.node), eager))
  }

  /** Lets a page send a patch, and checks the story. If the page is honest, the room must take all for which it has space. */
  async sending(page: WatchedPage, patch: Patch, send: () => unknown) {
    const [before, view] = [this.state, page.view()]
    page.resent = false
    await send()
    if (!page.online) return this.#refute([])
    await this.check()
    if (page.resent) return // it has also sent what the room had lost
    const { maxEntities } = files[this.fileOf[page.node]]
    const [had, has] = [entitiesOf(before), entitiesOf(this.state)]
    if (has.size > Math.max(had.size, maxEntities)) throw new Error(`the room has grown to ${has.size} entities through a node that allows ${maxEntities}`)
    if (page.honest) this.#refute(this.#refused(patch, view, before, has.size >= maxEntities).map((what) => `${page.name}'s ${what} was refused`))
  }

  /** Returns what the room lacks of a patch. `view` is that of its page, and has a whole buffer where the patch has a delta. */
  #refused(patch: Patch, view: View, before: Patch, full: boolean): string[] {
    const [was, is] = [viewOf(before), viewOf(this.state)]
    return Object.entries(patch).flatMap(([key, { _exists, ...fields }]) => {
      if (_exists === false) return key in is ? [`deletion of ${key}`] : []
      if (!_exists && !(key in was)) return []
      if (!(key in is)) return full && key !== boardKey && !entitiesOf(before).has(idOf(key)) ? [] : [key]
      // A link that the room had already counts as an earlier one, and may have to give way.
      const written = Object.keys(fields).filter((name) => name !== '_version' && (name !== 'parent' || fields.parent !== was[key]?.parent))
      return written.filter((name) => !isDeepStrictEqual(is[key][name], isBufferDelta(fields[name]) ? view[key][name] : fields[name])).map((name) => `${name} of ${key}`)
    })
  }

  /** Throws unless the room obeys the rules, and every connected page comes to show it. A page that has returned may be corrected a moment later. */
  async check(pages = this.pages.filter((page) => page.online)) {
    const most = Math.max(...this.site.nodes.map((_, i) => files[this.fileOf[i]].maxEntities))
    let wrong: string[] = []
    await until(
      () => `the pages show the room\n${wrong.join('\n')}`,
      async () => {
        await settle(pages)
        this.state = (await this.backend.document()).state
        this.#refute(breaches(this.state, most), pages)
        return (wrong = pages.flatMap((page) => differences(page.name, page.view(), viewOf(this.state)))).length === 0
      },
    )
    for (const page of pages) page.excused = false
    this.checks++
  }

  async checkNewPage() {
    const page = new WatchedPage(this.backend.room, { name: 'a new page', writes: true, persistent: false, components }, this.trace)
    await page.open()
    try {
      await page.connect(this.site.socketURL(this.anyNode()), false)
      await this.check([page])
    } finally {
      await page.close()
    }
  }

  #refute(wrong: string[], pages = this.pages) {
    const all = new Set([...wrong, ...[...this.pages, ...pages].flatMap((page) => page.faults)])
    if (all.size > 0) throw new Error([...all].join('\n'))
  }
}
