// A user who types, deletes, undoes, changes tabs and loses the network, all at random.
import { clock } from '../browser/clock'
import { promises } from '../browser/module'
import type { Random } from '../random'
import { idOf } from '../view'
import { shapeOf } from './app'
import { lettersIn } from './ledger'
import type { Ledger } from './ledger'
import { Tab } from './tab'
import type { Browser } from './tab'

/** A page stores an edit within this many milliseconds. A crash before that loses it, which is outside the promise. */
const storeTime = 100

type Action = (tab: Tab) => unknown

export class Person {
  /** The first is the one in use. */
  tabs: Tab[] = []
  /** The boards that the application has closed, which go on sending their work. */
  readonly closed: Tab[] = []
  /** Settles when the `sendUnsentWork` that is under way has ended. */
  logout?: Promise<void>
  #nextAt = 0
  #editedAt = 0
  #keysLeft = 0

  constructor(
    readonly browser: Browser,
    readonly random: Random,
    readonly ledger: Ledger,
    readonly trace?: (line: string) => void,
  ) {}

  /** The actions, with their weights. */
  readonly #actions: [string, number, Action][] = [
    ['begins to type', 30, (tab) => this.#placeCaret(tab)],
    ['types on', 14, () => (this.#keysLeft = 2 + this.random.below(12))],
    ['deletes the last word', 8, (tab) => this.#deleteLastWord(tab)],
    ['creates a shape', 4, (tab) => this.#create(tab)],
    ['deletes a shape', 3, (tab) => this.#delete(tab)],
    ['moves a shape', 5, (tab) => this.#move(tab)],
    ['undoes', 9, (tab) => this.#undo(tab, 'undo')],
    ['redoes', 4, (tab) => this.#undo(tab, 'redo')],
    ['likes or tags', 10, (tab) => this.#vote(tab)],
    ['loses the network', 8, () => this.#loseNetwork()],
    ['reconnects', 4, (tab) => tab.happen('online')],
    ['reloads', 3, (tab) => this.#reload(tab)],
    ['changes tabs', 4, (tab) => this.#changeTabs(tab)],
    ['closes the board and opens it again', 2, (tab) => this.#reopen(tab)],
    ['sends the unsent work', 2, () => this.#logOut()],
  ]

  /** Does what is due at this time. */
  async act(): Promise<void> {
    const { random } = this
    const [tab] = this.tabs
    if (clock.now < this.#nextAt) return
    if (this.#keysLeft-- > 0 && tab.caret) {
      this.#nextAt = clock.now + 40 + random.below(180)
      this.#pressKey(tab)
      if (!random.oneIn(25)) return // most things happen between two bursts of keys
    } else {
      this.#nextAt = clock.now + 40 + random.below(600)
    }
    let lot = random.below(this.#actions.reduce((sum, [, weight]) => sum + weight, 0))
    const [name, , action] = this.#actions.find(([, weight]) => (lot -= weight) < 0)!
    this.trace?.(`${tab.name} ${name}`)
    const done = action(tab)
    if (done !== this.logout) await done
  }

  #logOut(): Promise<void> {
    return (this.logout ??= this.browser.sendUnsentWork().finally(() => (this.logout = undefined)))
  }

  #pickKey(tab: Tab, component: string): string | undefined {
    const keys = Object.keys(tab.screen).filter((key) => key.endsWith(`/${component}`))
    return this.random.oneIn(2) ? keys.sort()[0] : this.random.pick(keys) // people meet in the first shape
  }

  #placeCaret(tab: Tab): void {
    const { random } = this
    const field = random.pick(this.browser.app.texts)!
    const key = this.#pickKey(tab, field.component)
    if (!key) return
    const text = tab.textAt(key, field)!
    tab.caret = { key, field, text, at: random.oneIn(2) ? text.length : random.below(text.length + 1) }
    this.#keysLeft = 2 + random.below(16)
  }

  #pressKey(tab: Tab): void {
    const { random, ledger } = this
    const { text, at } = tab.caret!
    this.#editedAt = clock.now
    if (at > 0 && random.oneIn(7)) {
      ledger.removed(tab, lettersIn(text[at - 1]))
      tab.type(1, '')
    } else {
      tab.type(0, random.oneIn(4) ? random.pick([' ', ' ', ' ', ' ', '. ', '\n'])! : ledger.newLetter(tab))
    }
  }

  /** Two people may well do this at once, and then undo it. */
  #deleteLastWord(tab: Tab): void {
    const [field] = this.browser.app.texts
    const key = this.#pickKey(tab, field.component)
    if (!key) return
    const text = tab.textAt(key, field)!
    const [word] = /\s?\S*$/.exec(text)!
    tab.caret = { key, field, text, at: text.length }
    this.#editedAt = clock.now
    this.ledger.removed(tab, lettersIn(word))
    tab.type(word.length, '')
  }

  #edit(tab: Tab, change: () => void): void {
    this.#editedAt = clock.now
    change()
    tab.frame()
  }

  #create(tab: Tab): void {
    const { app } = this.browser
    const id = this.browser.newId()
    const [field] = app.texts
    const text = this.random.oneIn(2) ? '' : this.ledger.newLetter(tab)
    this.#edit(tab, () => tab.canvas.add(shapeOf(app, id, text)))
    tab.caret = { key: `${id}/${field.component}`, field, text, at: text.length }
    this.#keysLeft = this.random.below(8)
  }

  #delete(tab: Tab): void {
    const key = this.#pickKey(tab, 'block')
    if (!key) return
    this.ledger.removed(tab, lettersIn(Object.entries(tab.screen).filter(([other]) => idOf(other) === idOf(key))))
    this.#edit(tab, () => tab.canvas.removeEntity(idOf(key)))
  }

  #move(tab: Tab): void {
    const key = this.#pickKey(tab, 'block')
    if (key) this.#edit(tab, () => tab.canvas.set(key, { position: [this.random.below(100), 0] }))
  }

  #likesOn({ screen }: Tab): number {
    const { tally } = this.browser.app
    return tally && tally in screen ? Number(screen[tally].likes) : 0
  }

  #undo(tab: Tab, way: 'undo' | 'redo'): void {
    tab.frame() // so that the next frame shows only what the undo has done
    const [letters, likes] = [lettersIn(tab.screen), this.#likesOn(tab)]
    this.#edit(tab, () => tab.store[way]())
    this.ledger.undone(tab, letters, lettersIn(tab.screen))
    this.ledger.liked(tab, this.#likesOn(tab) - likes)
  }

  #vote(tab: Tab): void {
    const { random, ledger } = this
    const { tally } = this.browser.app
    if (!tally || !(tally in tab.screen)) return
    const tags = tab.screen[tally].tags as string[]
    if (random.oneIn(2)) {
      const difference = random.pick([1, 1, 1, -1])!
      ledger.liked(tab, difference)
      return this.#edit(tab, () => tab.canvas.set(tally, { likes: this.#likesOn(tab) + difference }))
    }
    const removed = random.oneIn(3) ? random.pick(tags) : undefined
    ledger.removed(tab, lettersIn(removed))
    this.#edit(tab, () => tab.canvas.set(tally, { tags: removed ? tags.filter((tag) => tag !== removed) : [...tags, ledger.newLetter(tab)] }))
  }

  /** The answers may stop first, so that edits arrive without their acks. */
  #loseNetwork(): void {
    const { line } = this.browser
    const length = 200 + this.random.below(6000)
    const kind = this.random.pick(['deaf', 'silent', 'stuck'])!
    this.trace?.(`  it is ${kind} for ${length} ms`)
    if (kind === 'stuck') return line.holdMessages(2 * length)
    line.deafUntil = clock.now + length
    if (kind === 'silent') line.muteUntil = line.deafUntil
  }

  async #reload(tab: Tab): Promise<void> {
    if (this.random.oneIn(2) || clock.now - this.#editedAt < storeTime) tab.happen('frozen')
    else this.trace?.('  after a crash')
    await promises()
    tab.end()
    this.tabs[0] = await Tab.open(this.browser)
  }

  async #reopen(tab: Tab): Promise<void> {
    this.closed.push(tab)
    void tab.client.close()
    await promises()
    this.tabs[0] = await Tab.open(this.browser)
  }

  /** The other tab may be in a window of its own, and then this one stays visible. */
  async #changeTabs(tab: Tab): Promise<void> {
    const event = this.random.pick(['hidden', 'hidden', 'frozen', undefined] as const)
    this.trace?.(`  it is ${event ?? 'still visible'}`)
    if (event) tab.happen(event)
    await promises()
    this.tabs = [this.tabs[1] ?? (await Tab.open(this.browser)), tab]
    if (this.tabs[0].isHidden) this.tabs[0].happen('shown')
  }
}
