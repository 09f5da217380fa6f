// Puts the parts together. The screen is the room's confirmed state, with the page's pending edits on top.
import { Confirmed } from './confirmed.js'
import { EditorGuard } from './editor.js'
import { insidesOf, origins } from './insides.js'
import type { Insides, Mutation } from './insides.js'
import { Keeper } from './keeper.js'
import { Link } from './link.js'
import { equal, expanded, isEmpty, isSingleton, joined, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'
import { Pending } from './pending.js'
import type { Edit } from './pending.js'
import type { Platform } from './platform.js'
import { Presence, applyTo } from './presence.js'
import { schemaOf } from './schema.js'
import { Screen } from './screen.js'
import { Session } from './session.js'
import type { Greeting, Message } from './session.js'
import { prefixOf } from './storage.js'
import type { Events, Options, Refusal, State } from './types.js'

/** The least time between two messages, in milliseconds. */
const sendInterval = 30

/** The latest client of each store. */
const clients = new WeakMap<object, Client>()

function addressOf({ url, room, getToken }: Options, clientId: string): URL {
  if (typeof room !== 'string' || !room) throw new TypeError("weft: connect() needs room, the room's id")
  if (typeof getToken !== 'function') throw new TypeError('weft: connect() needs getToken, a function that returns a token')
  if (!/^((ws|http)s?:\/)?\//.test(url)) throw new TypeError('weft: connect() needs url, such as wss://canvas.example.com')
  const address = new URL(new URL(url, globalThis.location?.href).href.replace(/^http/, 'ws'))
  for (const [name, value] of Object.entries({ roomId: room, clientId, weft: '1' })) address.searchParams.set(name, value)
  return address
}

export class Client {
  state!: State
  readonly link: Link
  readonly pending: Pending
  readonly presence: Presence
  readonly screen: Screen
  readonly keeper: Keeper
  /** Set while the next message has to wait. */
  pause?: ReturnType<typeof setTimeout>
  tooLong = Infinity
  readonly #world: Insides
  readonly #guard?: EditorGuard
  /** What an empty room gets. The placeholder of a store that connects again has more, which may be another user's work. */
  readonly #initial: Patch
  readonly #life = new AbortController()
  readonly #listeners = new Set<{ type: string; listener: (event: never) => void }>()
  readonly #waiters = new Set<() => void>()
  #session?: Session
  #greeting?: Greeting
  /** The session, once the stored work that it must send first has been read. */
  #sender?: Session
  #sessions = 0
  #tokenNamesUser = false

  constructor(
    store: object,
    readonly options: Options,
    platform: Platform,
  ) {
    const previous = clients.get(store)
    if (previous?.left && previous.options.room === options.room) previous.#release()
    const [world, tab] = [(this.#world = insidesOf(store)), platform.id()]
    const [address, schema] = [addressOf(options, options.clientId || tab), schemaOf(world.defs, options.trees)]
    const redraw = (key: string) => void (schema(key) && this.screen.dirty.add(key))
    const confirmed = new Confirmed((key) => {
      this.keeper.storage?.touch(key)
      redraw(key)
    })
    this.pending = new Pending(tab, confirmed, schema, redraw)
    this.presence = new Presence(redraw)
    this.screen = new Screen(world, schema, (key) => this.#view(key), (key, error) => this.#emit('error', { key, error }))
    this.keeper = new Keeper(platform, options.room, this.pending, {
      isConnected: () => !!this.#session,
      canSend: () => this.link.state === 'joined' && this.#greeting?.canWrite !== false,
      changed: () => this.#update(),
    }, previous?.keeper.leftovers)
    this.#guard = options.editor && new EditorGuard(world)
    this.link = new Link(platform, address, {
      getToken: async () => {
        if (options.user) await this.keeper.open(String(options.user))
        return options.getToken()
      },
      identify: (subject) => {
        this.#tokenNamesUser = true
        return this.#identify(subject)
      },
      opened: () => (this.#session = new Session(this)),
      received: (text) => this.#receive(JSON.parse(text) as Message),
      probe: () => this.#session?.probe(),
      ended: (code, text) => {
        this.#session?.ended(code, text)
        this.#session = this.#sender = undefined
        this.presence.forgetOthers()
      },
      changed: () => {
        if (this.link.reason === 'deleted') this.keeper.storage?.keepCopy(false)
        this.#update()
      },
    })

    this.#takeWorld(previous)
    this.#initial = previous ? previous.#initial : this.pending.placeholder
    for (const def of world.defs) if (def.sync === 'document') redraw(`SINGLETON/${def.name}`)
    world.takeOver(() => this.#frame(), () => void this.close())
    platform.watch(() => this.flush(), () => this.link.hurry(), this.#life.signal)
    platform.watchClearing((prefix) => this.#clearing(prefix), this.#life.signal)
    clients.set(store, this)
    this.#update()
    this.link.start()
  }

  /** Takes the components that the store has already. They are edits, unless they are its initial state or came from the room. */
  #takeWorld(previous?: Client): void {
    const [{ state, initialState }, early] = [this.#world, {} as Patch]
    for (const [key, data] of Object.entries(state)) applyTo(this.screen.shown, key, data)
    for (const [key, data] of Object.entries({ ...initialState, ...state })) {
      if (data._exists) this.#route(key, data, previous || key in initialState || isSingleton(key) ? this.pending.placeholder : early)
    }
    if (!isEmpty(early)) this.pending.add(early)
    if (previous && previous.keeper.user === undefined) for (const { patch } of previous.keeper.unstored) this.pending.add(patch)
  }

  /** Leaves the store to the next client, as when React runs an effect twice. */
  #release(): void {
    if (this.screen.shown.size > 0) this.#frame() // removes the presence of others
    this.#world.release()
  }

  async #identify(subject: string): Promise<void> {
    const [{ user = subject }, { options }] = [this.keeper, this]
    if (user === subject || (options.user && (!subject || options.anySubject))) return this.keeper.open(user)
    this.link.stop('other-user', `this page has the work of "${user}", and the token's subject is "${subject}"`)
  }

  #clearing(prefix: string): void {
    if (!prefixOf(this.keeper.user ?? '').startsWith(prefix)) return
    this.keeper.discard()
    void this.close()
  }

  #view(key: string): Fields | undefined {
    const { sync } = this.pending.schema(key)!.def
    return sync === 'document' ? this.pending.view(key) : sync === 'local' ? this.keeper.local.get(key) : this.presence.view(key)
  }

  #isGone(key: string): boolean {
    try {
      return this.screen.shown.has(key) && !this.#view(key)
    } catch {
      return false // the screen reports it
    }
  }

  /** Gives an entry to the part that holds such components. The document's entries are gathered in `patch`. */
  #route(key: string, entry: Fields, patch: Patch): void {
    const sync = this.pending.schema(key)?.def.sync
    if (!sync) this.#emit('error', { key, error: new Error('weft: this component cannot be synced; the id of an entity must have no "/"') })
    if (sync === 'document') patch[key] = joined(patch[key], entry)
    if (sync === 'ephemeral') this.presence.edit(key, entry)
    if (sync === 'local') this.keeper.editLocal(key, entry)
    this.pending.changed(key)
  }

  /** Takes the user's changes since the last call, and returns those that the undo history must record. */
  #capture(): Mutation[] {
    const [mutations, edit, { shown }] = [this.#world.pull(), {} as Patch, this.screen]
    for (const { patch, origin } of mutations) {
      for (const [key, raw] of Object.entries(patch)) {
        const inWorld = origin === origins.world
        let entry = expanded(this.#world.state[key], raw)
        if (inWorld) applyTo(shown, key, entry)
        if (inWorld && this.#guard?.repeats(key, entry)) continue
        if (entry._exists === false && isSingleton(key)) entry = this.pending.schema(key)!.def.default()
        if (inWorld || entry._exists || shown.has(key)) this.#route(key, entry, edit)
        else this.pending.changed(key) // an undo of something that others have deleted
      }
    }
    if (!isEmpty(edit)) this.pending.add(edit)
    return mutations.filter(({ origin }) => origin === origins.world)
  }

  #frame(): void {
    const mutations = this.#capture()
    const changed = this.screen.dirty.size > 0
    if (changed) this.#send() // first, since it may take back a link
    if (this.#guard?.mayDraw(this.screen.dirty, (key) => this.#isGone(key)) ?? true) {
      mutations.push(...this.#capture()) // the guard's changes
      const patch = this.screen.draw((key) => this.pending.edits.some((edit) => key in edit.patch))
      mutations.push({ patch, origin: origins.room, syncBehavior: 'document' })
    }
    this.#world.tellHistory(mutations)
    if (changed) this.#update()
  }

  /** Sends and stores all edits now, without waiting for a frame. */
  flush(): void {
    const mutations = this.#capture()
    if (mutations.length > 0) this.#world.tellHistory(mutations)
    this.#sender?.flush(true)
    void this.keeper.save()
    this.#update()
  }

  #receive(m: Message): void {
    if (m.type === 'event') this.#emit('event', m.event)
    if (m.type === 'clientCount') this.#sessions = m.count
    if (m.type === 'session') this.#greeting = m
    if (!this.#tokenNamesUser && (m.type === 'session' || m.type === 'synced')) void this.#identify(this.#greeting?.subject ?? '')
    this.#session?.receive(m)
    this.keeper.storage?.pass()
    this.#update()
  }

  replaced(): void {
    this.keeper.storage?.pass(true)
  }

  joined(): void {
    const { placeholder, confirmed, tab, changed } = this.pending
    const initial = isEmpty(placeholder) ? {} : this.#initial // only at the first join
    this.pending.placeholder = {}
    Object.keys({ ...placeholder, ...initial }).forEach(changed)
    const [session, canWrite] = [this.#session, this.#greeting?.canWrite !== false]
    if (canWrite && !confirmed.timestamp && !isEmpty(initial)) this.pending.edits.unshift({ tab, piece: '-initial', number: 1, time: 0, patch: initial, versions: {}, madeAt: 0 })
    this.keeper.storage?.keepCopy(true)
    void this.keeper.joined(canWrite).then(() => {
      if (session === this.#session) this.#sender = session
      this.#update()
    })
  }

  refused(edit: Edit, refusals: Refusal[]): void {
    const keys = new Set(refusals.map(({ key }) => key))
    for (const [key, entry] of Object.entries(pick(edit.patch, (key) => keys.has(key)))) this.#guard?.noteRefusal(key, entry)
    for (const refusal of refusals) this.#emit('refused', refusal)
  }

  #send(): void {
    if (this.pause || !this.#sender?.flush()) return
    this.pause = setTimeout(() => {
      this.pause = undefined
      this.#update()
    }, sendInterval)
  }

  /** Follows every change: it sends, stores, and publishes the state. */
  #update(): void {
    this.#send()
    this.keeper.saveSoon()
    const [{ state: link, reason, detail }, unsaved] = [this.link, this.pending.edits.length > 0]
    const status = link !== 'joined' ? link : !this.#sender ? 'connecting' : unsaved ? 'saving' : 'saved'
    const { canWrite = true, role } = this.#greeting ?? {}
    const persistent = this.keeper.works ?? (status === 'connecting' && !unsaved)
    const state: State = { status, reason, detail, canWrite: canWrite && !reason, role, unsaved, persistent, sessions: link === 'joined' ? this.#sessions : 0 }
    if (!equal(state, this.state)) this.#emit('state', (this.state = state))
    for (const check of this.#waiters) check()
  }

  on(type: string, listener: (event: never) => void): () => void {
    const entry = { type, listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  /** Listeners run after the module's own work, so they may call it, or throw. */
  #emit<K extends keyof Events | 'state'>(type: K, event: (Events & { state: State })[K]): void {
    for (const entry of this.#listeners) if (entry.type === type) queueMicrotask(() => this.#listeners.has(entry) && entry.listener(event as never))
  }

  async saved(): Promise<void> {
    this.flush()
    await this.keeper.adopt()
    let edits: Set<Edit> | undefined
    return new Promise((resolve, reject) => {
      const check = () => {
        if (this.#sender) edits ??= new Set(this.pending.edits)
        if (edits && !this.pending.edits.some((edit) => edits!.has(edit) || edit.piece)) resolve()
        else if (this.link.reason) reject(new Error(`weft: the room is closed: ${this.link.reason}`))
        else return
        this.#waiters.delete(check)
      }
      this.#waiters.add(check)
      check()
    })
  }

  get left(): boolean {
    return this.#life.signal.aborted
  }

  async close(): Promise<void> {
    if (this.left) return
    this.#life.abort()
    this.flush()
    clearTimeout(this.pause)
    this.link.stop('left')
    await this.keeper.close()
  }
}
