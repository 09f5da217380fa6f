// One room's timeline: loads its history and versions, and shows them.
import { button, h, isolated, isUnderPointer, list, set } from '../dom.js'
import { clock, many, when } from '../format.js'
import { messageOf, statusOf } from '../server.js'
import { Chart } from './chart.js'
import { showDifference } from './difference.js'
import { authorsOf, before, counted, labelOf, nameOf, whoOf } from './items.js'
import { Losses } from './losses.js'
import { Span } from './span.js'
import { offerWays, restoreAll, restoreDeleted, revert, revertSeveral } from './undo.js'
import { Versions } from './versions.js'

/** @import { RoomClient } from '../room/client.js' */
/** @import { Ways } from './undo.js' */

/** One load stops after this many items or requests; pages may be short. */
const itemsAtOnce = 1000
const requestsAtOnce = 20
const maxItems = 10_000
const rowsAtOnce = 10
/** Each load has the room archived first, so an open page does not ask at every poll. */
const reloadEvery = 10_000

const noArchive = 'This server keeps no history. Start it with --archive-url (or WEFT_ARCHIVE_URL) set to a folder, a bucket or a Postgres database.'

/** @param {unknown} problem why the history was not loaded */
function describe(problem) {
  if (statusOf(problem) === 501) return noArchive
  if (statusOf(problem) === 410) return 'This span ends before the history that is kept.'
  return statusOf(problem) === 404 ? 'No room with this id has a history.' : `The history cannot be shown: ${messageOf(problem)}`
}

export class Timeline {
  /** @type {{ items: Item[], alarms: Item[], versions: Version[], page: HistoryPage | null, problem?: unknown }} */
  #loaded = { items: [], alarms: [], versions: [], page: null }
  /** Whether the chosen span begins before the history that is kept, although the room had changes then. */
  #isCut = false
  /** Settles when the items of the chosen span are there, which say where it begins. */
  #spanLoaded = Promise.resolve()
  #rows = rowsAtOnce
  /** Counts loads, so that only the last one shows its result. */
  #round = 0
  #loadedAt = 0
  #loading = false
  /** Whether the room existed at the last poll, and whether that has changed since the last load began. */
  #existence = { exists: true, changed: false }
  /** The people's names when the timeline was last drawn. */
  #names = ''
  #room
  #view
  #losses
  #span
  #chart
  #versions

  /** @param {RoomClient} room */
  constructor(room) {
    const view = (this.#view = room.view)
    this.#room = room
    this.#losses = new Losses(room)
    this.#span = new Span(view)
    this.#versions = new Versions(room, this)
    /** @type {(from?: number, to?: number) => void} */
    const choose = (from, to) => {
      this.#span.choose(from, to)
      this.#spanLoaded = this.load()
    }
    this.#chart = new Chart(room, choose)
    /** @type {(id: string, type: string, act: () => unknown) => void} */
    const on = (id, type, act) => view.get(id).addEventListener(type, act)
    on('span-hour', 'click', () => choose(Date.now() - 3_600_000))
    on('span-all', 'click', () => {
      view.field('span-author').value = ''
      choose()
    })
    on('span-from', 'change', () => (this.#spanLoaded = this.load()))
    on('span-to', 'change', () => (this.#spanLoaded = this.load()))
    on('history-reload', 'click', () => this.load())
    on('older-items', 'click', () => this.load(true))
    on('span-author', 'change', () => this.#draw())
    on('span-changes', 'click', () => this.#spanLoaded.then(() => this.#showSpan()))
    on('span-undo', 'click', () => this.#spanLoaded.then(() => this.#undoSpan()))
    on('more-items', 'click', () => {
      this.#rows += 5 * rowsAtOnce
      this.#draw()
    })
    view.get('history-reads').hidden = view.may('rooms:write')
    view.get('span-undo').hidden = !view.may('rooms:write')
    void this.load()
  }

  /** The room's timestamp at the last load. */
  get latest() {
    return this.#loaded.page?.latest.timestamp
  }

  /**
   * Reloads if the room has changed, unless that would move something that is being read or used.
   * @param {RoomInfo | null} facts null while there is no such room
   */
  note(facts) {
    if (this.#existence.exists !== (facts !== null)) this.#existence = { exists: facts !== null, changed: true }
    const { problem } = this.#loaded
    if (this.#loading || statusOf(problem) === 501) return
    const isBehind = problem !== undefined || (facts !== null && facts.timestamp > (this.latest ?? 0))
    const isDue = this.#existence.changed || (isBehind && Date.now() - this.#loadedAt > reloadEvery)
    const isPointedAt = ['items', 'losses', 'plot'].some((id) => isUnderPointer(this.#view.get(id)))
    if (this.#rows > rowsAtOnce || isPointedAt || this.#view.root.querySelector('dialog')) return
    if (isDue) void this.load()
    else if (this.#names !== JSON.stringify([...this.#room.names])) this.#draw()
  }

  /** Loads the newest items of the chosen span or, with older, those before the ones that are there. */
  async load(older = false) {
    const round = ++this.#round
    const items = older ? [...this.#loaded.items] : []
    const enough = items.length + itemsAtOnce
    let page = older ? this.#loaded.page : null
    let { versions } = this.#loaded
    /** @type {Item[]} */
    let alarms = []
    let problem
    let isCut = older && this.#isCut
    this.#loading = true
    this.#existence.changed = false
    set(this.#view.get('history-state'), 'loading…')
    try {
      const { from, to } = this.#span.chosen
      for (let n = 0; n < requestsAtOnce && items.length < enough && page?.next !== null && round === this.#round; n++) {
        /** @type {() => Promise<HistoryPage>} */
        const ask = () => this.#room.get('history', { from: isCut ? undefined : from, to, limit: itemsAtOnce, after: page?.next })
        const next = await ask().catch((/** @type {unknown} */ error) => {
          if (statusOf(error) !== 410) throw error
          isCut = true
          return ask()
        })
        items.push(...next.items)
        page = next
      }
      /** @type {{ versions: Version[] }} */
      const saved = await this.#room.get('versions')
      versions = saved.versions
      alarms = await this.#losses.open(items, to === undefined)
    } catch (error) {
      problem = error
    }
    if (round !== this.#round) return
    this.#loading = false
    this.#loadedAt = Date.now()
    this.#isCut = isCut
    for (const author of items.flatMap(authorsOf)) if ('subject' in author) this.#room.subjects.add(author.subject)
    this.#loaded = { items, alarms, versions, page: page ?? this.#loaded.page, problem }
    if (!older) this.#rows = rowsAtOnce
    set(this.#view.get('history-state'), problem ? '' : `as of ${when(this.#loadedAt)}`)
    set(this.#view.get('history-note'), problem ? describe(problem) : '')
    this.#draw()
  }

  /**
   * @param {Child[]} title
   * @param {Ways} ways
   */
  offer(title, ways) {
    offerWays(this.#room, title, ways, (sentence) => {
      const done = this.#view.get('history-done')
      set(done, `${sentence} This can be undone like any other change.`)
      done.focus() // the button that opened the dialog may go away
      this.#view.refresh()
      void this.load()
    })
  }

  /**
   * Where a span begins that is chosen from a time on. That time may be earlier than the history.
   * @param {string} from
   * @returns {{ at: Moment, label: string }}
   */
  #beginning(from) {
    const { items, page } = this.#loaded
    if (!page || Date.parse(from) > Date.parse(page.oldest.time)) return { at: from, label: when(from) }
    if (this.#isCut) return { at: page.oldest.timestamp, label: `the beginning of the history (${when(page.oldest.time)})` }
    if (page.next) return { at: page.oldest.timestamp, label: `the room’s first change (${when(page.oldest.time)})` }
    const first = items.at(-1)
    return { at: first && first.created > 0 && this.#isOrigin(first) ? first.to : 0, label: 'the room’s beginning' }
  }

  /**
   * Reports whether an item is the import with which the room has begun.
   * @param {Item} item
   */
  #isOrigin(item) {
    return item.kind === 'import' && item.startedAt === this.#loaded.page?.oldest.time
  }

  /** @param {Item} item */
  #before(item) {
    return this.#isOrigin(item) ? 0 : before(item)
  }

  #showSpan() {
    const { from, to } = this.#span.chosen
    if (!from) return
    const { at, label } = this.#beginning(from)
    void showDifference(this.#room, `Changes from ${label} to ${to ? when(to) : 'now'}`, at, to ?? this.latest ?? 0)
  }

  /** Without a beginning, it undoes the listed changes of the chosen author. */
  #undoSpan() {
    const { from, to, author } = this.#span.chosen
    const { items } = this.#loaded
    // A revert needs every change since its beginning, and those of the listed items are known to be kept.
    const [oldest] = items.toSorted((a, b) => a.from - b.from)
    const since = from && !this.#isCut ? from : (oldest?.from ?? this.latest ?? 0)
    const start = !from && oldest ? when(oldest.startedAt) : 'then'
    const which = to ? `from ${start} until ${when(to)}` : `since ${start}`
    const own = author ? [revert(this.#room, author, since, to, which)] : []
    if (!from) {
      if (author) this.offer(['Undo the changes of ', isolated(nameOf(this.#room, author))], /** @type {Ways} */ (own))
      return
    }
    const { at, label } = this.#beginning(from)
    const authors = new Map(items.flatMap((item) => authorsOf(item).slice(0, 1)).map((one) => [JSON.stringify(one), one]))
    const several = !author && authors.size > 1 ? [revertSeveral([...authors.values()], since, to, which)] : []
    const deleted = at === 0 ? [] : [restoreDeleted({ at })] // an empty room has nothing to bring back
    this.offer([`Go back to ${label}`], /** @type {Ways} */ ([...own, ...deleted, restoreAll({ at }), ...several]))
  }

  #draw() {
    const view = this.#view
    const { items: all, alarms, versions, page, problem } = this.#loaded
    const { from, author } = this.#span.chosen
    const items = author ? all.filter((item) => authorsOf(item).some((one) => JSON.stringify(one) === JSON.stringify(author))) : all
    const hasArchive = statusOf(problem) !== 501
    this.#names = JSON.stringify([...this.#room.names])
    view.get('history-body').hidden = view.get('versions').hidden = page === null || !hasArchive
    view.get('history-reload').hidden = !hasArchive
    view.get('span-acts').hidden = problem !== undefined || !(from ?? (author && items.length > 0))
    view.get('span-changes').hidden = !from
    this.#drawAuthors()
    this.#chart.draw(items, versions, (item) => this.#losses.lookOf(item))
    this.#versions.draw(versions)
    /** @param {Item} item */
    const idOf = (item) => JSON.stringify([item, this.#losses.lookOf(item), authorsOf(item).map((one) => nameOf(this.#room, one))])
    list(view.get('losses'), alarms, idOf, (item) => this.#loss(item))
    list(view.get('items'), items.slice(0, this.#rows), idOf, (item) => this.#row(item))
    view.get('no-items').hidden = items.length > 0 || problem !== undefined
    view.get('more-items').hidden = items.length <= this.#rows
    const partial = Boolean(page?.next) && !problem
    view.get('older-items').hidden = !partial || all.length >= maxItems
    set(view.get('history-reach'), partial ? 'There is more before this. Load it, or choose an earlier span.' : '')
  }

  #drawAuthors() {
    const select = this.#view.field('span-author')
    const authors = [this.#span.chosen.author ?? [], this.#loaded.items.flatMap(authorsOf)].flat()
    const options = authors.map((author) => ({ id: JSON.stringify(author), name: nameOf(this.#room, author) })).sort((a, b) => a.name.localeCompare(b.name))
    const { value } = select
    list(select, [{ id: '', name: 'Everyone' }, ...options], ({ id }) => id, ({ id }) => Object.assign(h('option'), { value: id }), (option, { name }) => set(option, name))
    select.value = value
  }

  /** @param {Item} item */
  #loss(item) {
    const what = item.kind === 'delete' ? 'the room' : many(item.entities.deleted, 'shape')
    const text = h('span', '', h('strong', '', ...whoOf(this.#room, item), ` deleted ${what}`), ` (${many(item.deleted, 'component')}) at ${when(item.endedAt)}`)
    return h('li', '', text, ...(this.#view.may('rooms:write') ? [button('Bring it back…', () => this.#undo(item), 'strong')] : []))
  }

  /** @param {Item} item */
  #row(item) {
    const look = this.#losses.lookOf(item)
    const label = labelOf(item, look)
    const lasted = when(item.startedAt) === when(item.endedAt) ? when(item.startedAt) : `${when(item.startedAt)} – ${clock(item.endedAt)}`
    const who = item.kind === 'gap' ? ['Changes are missing here'] : whoOf(this.#room, item)
    const text = h('span', '', h('time', '', lasted), ...(label ? [h('span', `tag ${look}`, label)] : []), ...who, h('span', 'quiet', counted(item) && `: ${counted(item)}`))
    const acts = h('span', 'do')
    if (item.kind !== 'erase') {
      acts.append(button('Changes', () => showDifference(this.#room, `Changes at ${lasted}`, this.#before(item), item.to)))
      if (this.#view.may('rooms:write')) acts.append(button('Undo…', () => this.#undo(item)))
    }
    return h('li', '', text, acts)
  }

  /**
   * After a loss, the first way is the one that deletes nothing.
   * @param {Item} item
   */
  #undo(item) {
    const deleted = restoreDeleted({ at: this.#before(item) })
    const all = restoreAll({ at: this.#before(item) })
    const [author] = authorsOf(item)
    const look = this.#losses.lookOf(item)
    const title = [`Go back to before ${when(item.startedAt)}`]
    if (look === 'gone' || look === 'gap' || !author) return this.offer(title, [deleted, all])
    const then = revert(this.#room, author, item.from, item.to, 'then')
    const since = revert(this.#room, author, item.from, undefined, 'then and since')
    this.offer(title, look === 'loss' ? [deleted, then, since, all] : [then, since, deleted, all])
  }
}
