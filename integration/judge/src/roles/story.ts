// A story with roles. No page knows its role, and the model is told only the part of each message that the role permits.
// So the document must have every allowed edit and no other, the authors must be right, and no page may be sent anything else.
import { boardKey, difference, hasEntity, idOf, kindOf, show, template, viewOf } from '../app'
import type { Fields, Patch, View } from '../app'
import type { events } from '../events'
import { componentOf, emptyCopy } from '../model'
import type { Copy } from '../model'
import { Page } from '../page'
import type { Site } from '../site'
import type { Frame } from '../socket'
import { Story, refute } from '../story'
import { until } from '../wait'
import { claim } from './script'
import { asEdit, unbound, withoutRefused } from './supply'
import { Room, roles, rules } from './verdict'
import type { Verdict, Writer } from './verdict'

export interface Message extends Writer {
  patch: Patch
  id?: string
  /** That of its acknowledgement. A reconnect has none. */
  timestamp?: number
}

interface Return {
  page: RolePage
  /** The room as the page saw it last. */
  held: Copy
  shown: View
  /** Whether its answer to a resync is judged like an edit. */
  doubted: boolean
}

const isAnswer = ({ id }: Message) => id?.includes('-resync-') === true

/** A page that notes what it sends, in which role, and what it is sent. */
export class RolePage extends Page {
  /** The role of its session. */
  role = rules.defaultRole
  readonly messages: Message[] = []
  readonly frames: Frame[] = []
  /** The keys for which it was sent a tombstone. */
  readonly dropped = new Set<string>()
  /** The values that it may be sent, as `wordsOf` spells them. */
  readonly mayHear = new Set<string>()

  override sent(frame: Frame) {
    super.sent(frame)
    if (frame.type !== 'patch') this.role = this.traits.role ?? rules.defaultRole
    for (const patch of frame.documentPatches ?? []) this.messages.push({ name: this.name, role: this.role, patch, id: frame.messageId })
  }

  override received(frame: Frame) {
    super.received(frame)
    if (frame.type === 'patch') this.frames.push(frame)
    for (const [key, data] of frame.documentPatches?.flatMap((patch) => Object.entries(patch)) ?? []) if (data._exists === false) this.dropped.add(key)
    for (const message of this.messages) if (frame.type === 'ack' && message.id === frame.messageId) message.timestamp = frame.timestamp
  }
}

const wordsOf = (patch: Patch) =>
  Object.entries(patch).flatMap(([key, data]) => Object.entries(data).flatMap(([name, value]) => (name === '_version' ? [] : [`${key} ${name} ${JSON.stringify(value)}`])))

/** The room begins with shapes that are nobody's. */
const first = { timestamp: 1, state: { ...template, [boardKey]: { _exists: true, _version: null, text: 'board', x: 5 } } }

export class RoleStory extends Story {
  declare readonly pages: RolePage[]
  /** What scripts have sent since the last check. */
  readonly scripted: Message[] = []
  /** Whether the store has ever lost something. For ten minutes after that, the server believes the answer to a resync. */
  hadLoss = false
  /** The pages that have been away since an import. The server cannot tell that from a template, and doubts what they have seen. */
  readonly #doubted = new Set<RolePage>()
  /** Whether a teacher may have ended that doubt. */
  #reported = false
  #returned?: Return
  /** The room as the messages since the last check must have left it. */
  #room = new Room(first)

  constructor(site: Site, seed: number, traced: boolean) {
    super(site, seed, traced)
    const cast = [
      { name: 'Tess', role: 'teacher', persistent: this.random.oneIn(2) },
      { name: 'Sam', role: 'student', persistent: true },
      { name: 'Sue', persistent: false },
      { name: 'Max', role: this.random.pick(Object.keys(roles).slice(1)), persistent: this.random.oneIn(2) },
    ]
    this.pages = cast.map((traits) => new RolePage(this.backend.room, { ...traits, writes: true }, this.trace))
  }

  override async begin(mayFollow: boolean) {
    for (const page of this.pages) await page.open()
    const whole = this.random.oneIn(2)
    this.tell(`the backend creates the room ${whole ? 'from a template' : 'empty, and patches a template into it'}`)
    await this.backend.create(whole ? first : undefined)
    if (!whole) await this.backend.patch(JSON.stringify(first.state))
    this.model.create(viewOf(first.state))
    await this.check()
    if (mayFollow) await this.follow()
    for (const page of this.pages) await this.bringBack(page)
  }

  /** Notes the event that comes next. */
  beforeEvent(event: keyof typeof events) {
    if (['restart', 'backUp', 'killNode', 'killNodes'].includes(event)) return
    this.hadLoss = true
    this.#reported = event !== 'importBackup'
    if (event === 'importBackup') for (const page of this.pages) this.#doubted.add(page)
  }

  /** Returns the room of the last check, or the earlier one that the store has gone back to. */
  room(): Room {
    return new Room(this.moments.findLast(({ copy }) => copy === this.model.room)?.snapshot ?? first)
  }

  protected override async connect(page: RolePage, held: Copy, url: string, eager: boolean) {
    const needsWitness = this.#doubted.delete(page) && page.traits.role !== 'teacher'
    const doubted = needsWitness && !this.#reported && this.random.oneIn(2)
    this.#reported ||= !doubted
    if (needsWitness && !doubted) {
      this.tell('  but first, a teacher who has seen as much reports the loss')
      await claim(this, { name: 'Tess', role: 'teacher' }, page.lastTimestamp)
    }
    this.#returned = { page, held, shown: page.view(), doubted }
    await page.connect(url, eager)
    if (!this.random.oneIn(8)) return
    // A check sends a patch, which brings the corrections. An idle page must get them too.
    let wrong = ''
    await until(
      () => `${page.name} snaps back by itself\n${wrong}`,
      async () => {
        page.frame()
        return !(wrong = difference(page.name, page.view(), viewOf((await this.backend.document()).state)))
      },
    )
  }

  protected override takeEdits() {
    this.#room = this.room()
    this.#allowState(this.#room.state)
    const messages = [...this.scripted.splice(0), ...this.pages.flatMap((page) => page.messages.splice(0))].sort((a, b) => (a.timestamp ?? 0) - (b.timestamp ?? 0))
    // What a page sends before its answer is judged by a room that still lacks what it has lost.
    const early = messages.splice(0, messages.some(isAnswer) ? messages.findIndex(isAnswer) : messages.length).map((message) => this.#judge(message))
    if (this.#returned) this.#fillIn(this.#returned, early)
    this.#returned = undefined
    for (const { taken } of early) this.model.edit('', taken)
    if (messages.length === 0) return
    for (const [key, fields] of this.model.expected()) if (fields || key in this.#room.state) this.#room.state[key] = { _exists: fields !== undefined, ...fields }
    this.#allowState(this.#room.state)
    for (const message of messages) {
      if (isAnswer(message)) this.#retry(message, early)
      else this.model.edit('', this.#judge(message).taken)
    }
  }

  #fillIn({ page, held, shown, doubted }: Return, early: Verdict[]) {
    if (!roles[page.role]) return this.model.fillIn(emptyCopy)
    // A page that was told to drop what the room lacked takes that for a deletion, and may supply it after the next loss.
    held = { ...held, components: { ...Object.fromEntries([...page.dropped].map((key) => [key, componentOf(held, key)])), ...held.components } }
    for (const verdict of early) held = withoutRefused(this.model, held, shown, verdict)
    if (doubted) held = withoutRefused(this.model, held, shown, this.#judge({ name: page.name, role: page.role, id: '-resync-', patch: asEdit(this.model, held, early, this.#room) }))
    this.model.fillIn(held)
    this.model.fillIn(unbound(this.model, held))
  }

  /** An answer repeats the page's refused edits. The room may take those fields that are allowed now that it has its losses back. */
  #retry(answer: Message, early: Verdict[]) {
    for (const { refused } of early) {
      const updates = Object.entries(refused).flatMap(([key, { _exists, ...fields }]) => (_exists !== false && this.#room.live(key) ? [[key, fields] as const] : []))
      const allowed = this.#room.permitted(answer, Object.fromEntries(updates))
      this.model.mayEdit(allowed)
      this.#allow(allowed)
    }
  }

  #judge(message: Message): Verdict {
    const { taken, refused } = this.#room.take(message, message.patch, isAnswer(message))
    if (Object.keys(refused).length > 0) this.tell(`  as ${message.role}, ${message.name} may not write ${JSON.stringify(refused)}`)
    this.#allow(taken)
    this.#allowState(this.#room.state)
    return { taken, refused }
  }

  /** Lets the pages hear a state of the room. They are sent null for an arrow whose target is gone. */
  #allowState(state: Patch) {
    const view = viewOf(state)
    this.#allow(state)
    for (const key of Object.keys(view)) if (kindOf(key) === 'Pin' && !hasEntity(view, view[key].to)) this.#allow({ [key]: { to: null } })
  }

  #allow(patch: Patch) {
    for (const word of wordsOf(patch)) for (const page of this.pages) page.mayHear.add(word)
  }

  override async check() {
    const before = this.room()
    await super.check()
    const { state, authors = {} } = this.now.snapshot
    if (show(authors) !== show(this.#room.authors)) refute(`the authors are ${show(authors)}, and should be ${show(this.#room.authors)}`)
    this.#allowState(state)
    for (const page of this.pages) {
      if (page.hidden) continue
      for (const frame of page.frames.splice(0)) refute(this.#unheardOf(page, frame, before).map((word) => `${page.name} was sent ${word}`).join('\n'))
      page.mayHear.clear()
    }
  }

  /** Returns the forbidden values in a frame. Updating or deleting a component that does not exist shows nothing. */
  #unheardOf(page: RolePage, { documentPatches = [], ephemeralPatches = [] }: Frame, before: Room): string[] {
    const forged = ([key, { userId = idOf(key) }]: [string, Fields]) => kindOf(key) === 'User' && userId !== idOf(key)
    const shows = ([key, { _exists }]: [string, Fields]) => (_exists === false ? before.live(key) && key in viewOf(this.now.snapshot.state) : _exists || page.mayHear.has(`${key} _exists true`))
    return [
      ...documentPatches.flatMap((patch) => wordsOf(Object.fromEntries(Object.entries(patch).filter(shows)))).filter((word) => !page.mayHear.has(word)),
      ...ephemeralPatches.flatMap((patch) => wordsOf(Object.fromEntries(Object.entries(patch).filter(forged)))),
    ]
  }
}
