// One room's timeline: loads its history and versions, and shows them.
import { type Author, authorsOf, before, type Item, messageOf, nameOf, type Page, Room, statusOf, type Version } from './api'
import { drawChart } from './chart'
import { showDifference } from './difference'
import { labelOf, whoOf } from './kinds'
import { Losses } from './losses'
import { button, byId, clock, counted, when } from './parts'
import { chosenSpan } from './span'
import { offer, restoreAll, restoreDeleted, revert, revertSeveral, type Way } from './undo'

/** One load stops after this many items or requests; pages may be short. */
const itemsAtOnce = 1000
const requestsAtOnce = 20
const mostItems = 10_000
const rowsAtOnce = 10
/** Each load has the room archived first, so an open page does not ask at every poll. */
const reloadEvery = 10_000

export class Timeline {
  readonly room: Room
  private readonly losses: Losses
  private items: Item[] = []
  private alarms: Item[] = []
  private versions: Version[] = []
  private page: Page | null = null
  private rows = rowsAtOnce
  /** Counts loads, so that only the last one shows its result. */
  private round = 0
  private loadedAt = 0
  private loading = false
  private failed = false
  private unavailable = false
  private closed = false
  private readonly writes = may('rooms:write')

  constructor(id: string) {
    this.room = new Room(id)
    this.losses = new Losses(this.room)
    this.say('')
    set(byId('version-failed'), '')
    set(byId('history-note'), '')
    void this.load()
    this.draw() // removes what the previous room showed
  }

  close(): void {
    this.round++
    this.closed = true
  }

  /** Reloads if the room has changed, unless that would move something that is being read or used. */
  note(facts: Facts): void {
    const behind = this.failed || (this.page !== null && facts.timestamp > this.page.latest.timestamp)
    const inUse = this.rows > rowsAtOnce || document.querySelector('dialog[open], #items:hover, #losses:hover, #plot:hover, #history :is(input, select):focus')
    if (behind && !inUse && !this.loading && !this.unavailable && Date.now() - this.loadedAt > reloadEvery) void this.load()
  }

  /** Loads the newest items of the chosen span or, with older, those before the ones that are there. */
  async load(older = false): Promise<void> {
    if (this.closed) return
    const round = ++this.round
    const items = older ? [...this.items] : []
    const enough = items.length + itemsAtOnce
    let page = older ? this.page : null
    let versions = this.versions
    let alarms: Item[] = []
    let problem: unknown = null
    this.loading = true
    set(byId('history-state'), 'loading…')
    try {
      const { from, to } = chosenSpan()
      for (let n = 0; n < requestsAtOnce && items.length < enough && page?.next !== null && round === this.round; n++) {
        page = await this.room.get<Page>('history', { from, to, limit: itemsAtOnce, after: page?.next })
        items.push(...page.items)
      }
      versions = (await this.room.get<{ versions: Version[] }>('versions')).versions
      alarms = await this.losses.open(items, to === undefined)
    } catch (error) {
      problem = error
    }
    if (round !== this.round) return
    this.loading = false
    this.loadedAt = Date.now()
    this.failed = problem !== null
    this.unavailable = this.failed && statusOf(problem) === 501
    this.items = items
    this.alarms = alarms
    this.versions = versions
    this.page = page ?? this.page
    if (!older) this.rows = rowsAtOnce
    set(byId('history-state'), this.failed ? '' : `as of ${when(this.loadedAt)}`)
    set(byId('history-note'), this.unavailable ? 'This server keeps no history. Start it with --archive-url (or WEFT_ARCHIVE_URL) set to a folder, a bucket or a Postgres database.' : this.failed ? messageOf(problem) : '')
    this.draw()
  }

  more(): void {
    this.rows += 5 * rowsAtOnce
    this.draw()
  }

  async saveVersion(name: HTMLInputElement): Promise<void> {
    if (await this.changeVersions(this.room.post('versions', { name: name.value }))) name.value = ''
  }

  showSpan(): void {
    const { from, to } = chosenSpan()
    if (!from || !this.page) return
    void showDifference(this.room, `Changes from ${when(from)} to ${to ? when(to) : 'now'}`, from, to ?? this.page.latest.timestamp)
  }

  undoSpan(): void {
    const { from, to, author } = chosenSpan()
    if (!from) return
    const restores: [Way, Way] = [restoreDeleted({ at: from }), restoreAll({ at: from })]
    const which = to ? `from then until ${when(to)}` : 'since then'
    const authors = new Map(this.items.flatMap((item) => authorsOf(item).slice(0, 1)).map((one) => [JSON.stringify(one), one]))
    const several = authors.size > 1 ? [revertSeveral([...authors.values()], from, to, which)] : []
    this.offer([`Go back to ${when(from)}`], author ? [revert(author, from, to, which), ...restores] : [...restores, ...several])
  }

  draw(): void {
    const { from, author } = chosenSpan()
    const items = author ? this.items.filter((item) => authorsOf(item).some((one) => same(one, author))) : this.items
    const usable = this.page !== null && !this.unavailable
    byId('history-body').hidden = byId('versions').hidden = !usable
    byId('history-reload').hidden = this.unavailable
    byId('history-reads').hidden = this.writes
    byId('span-undo').hidden = byId('version-form').hidden = !this.writes
    byId('span-acts').hidden = !from
    this.drawAuthors()
    drawChart(items, this.versions, (item) => this.losses.lookOf(item))
    const idOf = (item: Item) => JSON.stringify([item, this.losses.lookOf(item)])
    list(byId('losses'), this.alarms, idOf, (item) => this.loss(item))
    list(byId('items'), items.slice(0, this.rows), idOf, (item) => this.row(item))
    list(byId('version-list'), this.versions, (version) => version.id, (version) => this.version(version))
    byId('no-items').hidden = items.length > 0 || this.failed
    byId('no-versions').hidden = this.versions.length > 0
    byId('more-items').hidden = items.length <= this.rows
    const partial = Boolean(this.page?.next) && !this.failed
    byId('older-items').hidden = !partial || this.items.length >= mostItems
    set(byId('history-reach'), partial ? 'There is more before this. Load it, or choose an earlier span.' : '')
  }

  private drawAuthors(): void {
    const select = byId<HTMLSelectElement>('span-author')
    const chosen = chosenSpan().author
    const authors = new Map([chosen, ...this.items.flatMap(authorsOf)].flatMap((author) => (author ? [[JSON.stringify(author), nameOf(author)]] : [])))
    const options = [['', 'Everyone'] as const, ...[...authors].sort((a, b) => a[1].localeCompare(b[1]))]
    const { value } = select
    list(select, options, ([id]) => id, ([id, name]) => Object.assign(h('option', '', name), { value: id }))
    select.value = value
  }

  private loss(item: Item): HTMLElement {
    const what = item.kind === 'delete' ? 'the room' : many(item.entities.deleted, 'shape')
    const text = h('span', '', h('strong', '', ...whoOf(item), ` deleted ${what}`), ` (${many(item.deleted, 'component')}) at ${when(item.endedAt)}`)
    return h('li', '', text, ...(this.writes ? [button('Bring it back…', () => this.undo(item), 'strong')] : []))
  }

  private row(item: Item): HTMLElement {
    const look = this.losses.lookOf(item)
    const label = labelOf(item, look)
    const lasted = when(item.startedAt) === when(item.endedAt) ? when(item.startedAt) : `${when(item.startedAt)} – ${clock(item.endedAt)}`
    const text = h('span', '', h('time', '', lasted), ...(label ? [h('span', `tag ${look}`, label)] : []), ...(item.kind === 'gap' ? ['Changes are missing here'] : whoOf(item)), h('span', 'quiet', counted(item) && `: ${counted(item)}`))
    const acts = h('span', 'do')
    if (item.kind !== 'erase') {
      acts.append(button('Changes', () => void showDifference(this.room, `Changes at ${lasted}`, before(item), item.to)))
      if (this.writes) acts.append(button('Undo…', () => this.undo(item)))
    }
    return h('li', '', text, acts)
  }

  /** After a loss, the first way is the one that deletes nothing. */
  private undo(item: Item): void {
    const [deleted, all] = [restoreDeleted({ at: before(item) }), restoreAll({ at: before(item) })]
    const [author] = authorsOf(item)
    const look = this.losses.lookOf(item)
    const title = [`Go back to before ${when(item.startedAt)}`]
    if (look === 'gone' || look === 'gap' || !author) return this.offer(title, [deleted, all])
    const [then, since] = [revert(author, item.from, item.to, 'then'), revert(author, item.from, undefined, 'then and since')]
    this.offer(title, look === 'loss' ? [deleted, then, since, all] : [then, since, deleted, all])
  }

  private offer(title: Child[], ways: [Way, ...Way[]]): void {
    offer(this.room, title, ways, (sentence) => {
      if (this.closed) return
      this.say(`${sentence} This can be undone like any other change.`)
      byId('history-done').focus() // the button that opened the dialog may go away
      void look()
      void this.load()
    })
  }

  private version(version: Version): HTMLElement {
    const target = { version: version.id }
    const acts = h('span', 'do')
    acts.append(button('Changes since', () => void showDifference(this.room, `Changes since ${when(version.time)}`, version.timestamp, this.page?.latest.timestamp ?? version.timestamp)))
    if (this.writes) {
      const remove = () => {
        if (!confirm(h('span', '', `Delete the version “${version.name}”?`).textContent)) return
        byId('version-name').focus()
        void this.changeVersions(this.room.send(`versions/${encodeURIComponent(version.id)}`, { method: 'DELETE' }))
      }
      acts.append(button('Restore…', () => this.offer(['Go back to ', isolated(version.name)], [restoreAll(target), restoreDeleted(target)])), button('Delete', remove))
    }
    return h('li', '', h('span', '', h('time', '', when(version.time)), isolated(version.name)), acts)
  }

  /** Reports whether the request succeeded. */
  private async changeVersions(request: Promise<unknown>): Promise<boolean> {
    const failure = await request.then(() => '', messageOf)
    if (this.closed) return false
    set(byId('version-failed'), failure)
    void this.load()
    return !failure
  }

  private say(sentence: string): void {
    set(byId('history-done'), sentence)
  }
}

const same = (a: Author, b: Author): boolean => JSON.stringify(a) === JSON.stringify(b)
