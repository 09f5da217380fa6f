// Connects one store to one room, and owns the parts that do so. The store shows the room's confirmed state, with the page's pending edits
// on top. After the application has closed the room, the client stays in it until its unsent work is through.
import { isClearedBy } from './boards.js'
import { Confirmed } from './confirmed.js'
import { isEditorStore, isSelectionLock, validateEditor } from './editor/fields.js'
import { EventQueue } from './event-queue.js'
import { Files } from './files/index.js'
import { validatePhotoSide } from './files/photos.js'
import { FrameSync } from './frame-sync.js'
import { internalsOf, withoutProxy } from './internals.js'
import { mergeRulesOf } from './merge-rules.js'
import { displaceClosedClients, limitClosedClients, openClients } from './open-clients.js'
import { Persistence } from './persistence.js'
import { Connection, isKick, serverOf, socketUrlOf, validateAccess } from './connection.js'
import type { Reason } from './connection.js'
import { Pacer } from './pacer.js'
import { entityOf, equal, isEmpty } from './patch.js'
import { Pending, firstNumberOf } from './pending.js'
import type { Platform, TabEvent } from './platform.js'
import { Presence } from './presence.js'
import { schemaOf } from './schema.js'
import type { Screen } from './screen.js'
import { Session } from './session.js'
import type { SessionInfo, Message } from './session.js'
import { StallDetector } from './stall.js'
import { dropClaimed } from './taken-ids.js'
import { Timer } from './timers.js'
import type { Events, Options, Refusal, State } from './types.js'
import { UnloadGuard } from './unload-guard.js'

/** A hidden tab has no frames, so it looks for the application's writes at this interval, in milliseconds. */
const hiddenCaptureInterval = 1000

const closedLink = { state: 'closed', detail: undefined, progress: undefined } as const

/** The latest client of each store. */
const clients = new WeakMap<object, Client>()

export class Client {
  state!: State
  readonly connection: Connection
  readonly pending: Pending
  readonly presence: Presence
  readonly frameSync: FrameSync
  readonly persistence: Persistence
  readonly files: Files
  readonly pacer = new Pacer(() => this.onDue())
  readonly stall = new StallDetector(() => this.update())
  rejectedResyncSize = Infinity
  hasJoined = false
  /** It aborts when the application closes the room. */
  readonly #whileOpen = new AbortController()
  /** It aborts when the client leaves the room. */
  readonly #lifetime = new AbortController()
  /** Resolves when a client that has left has stored its work. */
  #left?: Promise<void>
  readonly #listeners = new Set<{ type: string; listener: (event: never) => void }>()
  readonly #waiters = new Set<() => void>()
  readonly #hiddenCapture = new Timer()
  readonly #events = new EventQueue((event) => this.emit('event', event))
  readonly #unloadGuard: UnloadGuard
  /** Whether the store has been closed, or has another client. */
  #isDetached = false
  #session?: Session
  #sessionInfo?: SessionInfo
  /** The session, once the stored work that it must send first has been read. */
  #readySession?: Session
  #tokenNamesUser = false
  /** The subject of the page's last token, as the token or else the server has named it. */
  #subject?: string
  /** The first exception inside the module, or misuse of the store. It may have left work undone, so the status is never "saved" again. */
  #exception?: Error

  constructor(
    store: object,
    readonly options: Options,
    platform: Platform,
  ) {
    const previous = clients.get(withoutProxy(store))
    if (previous?.isClosed && previous.options.room === options.room) previous.#release()
    const world = internalsOf(store)
    if (typeof options.room !== 'string' || !options.room) throw new TypeError("weft: connect() needs room, the room's id")
    validateAccess('connect', options)
    validateEditor(options.editor, world.defs)
    validatePhotoSide('connect', options.maxPhotoSide)
    this.#unloadGuard = new UnloadGuard(platform, () => this.#wouldLoseWork)
    const tab = platform.id()
    const address = socketUrlOf(options.url, options.room, options.clientId || platform.id())
    const board = { room: options.room, server: serverOf(options.url), formerServers: options.formerUrls?.map(serverOf) ?? [] }
    if (previous && ![board.server, ...board.formerServers].includes(previous.persistence.board.server))
      throw new TypeError('weft: this store has the board of another server; create a new store, or name that server in formerUrls')
    const schema = schemaOf(world.defs, options.trees)
    const rules = mergeRulesOf(world.defs, options.merge, !!options.editor || isEditorStore(world.defs))
    const redraw = (key: string) => void (schema(key) && this.frameSync.worldWriter.dirty.add(key))
    const confirmed = new Confirmed(
      (key) => {
        this.persistence.storage?.copy.markDirty(key)
        redraw(key)
      },
      (key) => this.screen.beforeDeletion(key),
    )
    this.pending = new Pending(tab, confirmed, schema, redraw, !!options.editor, rules)
    const isShared = (key: string) => world.defs.some(({ name }) => this.pending.tryView(`${entityOf(key)}/${name}`))
    this.presence = new Presence(redraw, options.editor ? isSelectionLock : undefined, isShared)
    this.persistence = new Persistence(
      platform,
      board,
      this.pending,
      {
        isConnected: () => !!this.#session,
        canSend: () => this.canSend,
        onRefused: (refusals) => this.onRefused(refusals),
        onChange: () => this.update(),
      },
      previous?.persistence.predecessors,
    )
    this.files = new Files(this, platform, address, this.#lifetime.signal, this.#whileOpen.signal)
    this.frameSync = new FrameSync(world, this, this.#whileOpen.signal)
    this.connection = new Connection(platform, address, {
      beforeRequest: () => (options.user ? this.#openStorage(String(options.user)) : undefined),
      getToken: () => options.getToken(options.room),
      tokenInUrl: options.tokenInUrl,
      isSameSubject: (subject) => (subject === undefined ? !this.#tokenNamesUser : this.#isSameSubject(subject)),
      identify: (subject) => {
        this.#tokenNamesUser = true
        return this.#identify(subject)
      },
      onOpen: () => {
        this.tryRun(() => (this.#session = new Session(this)))
        this.update()
      },
      onPart: () => this.stall.onProgress(),
      onMessage: (text) => this.tryRun(() => this.#receive(JSON.parse(text) as Message)),
      probe: () => this.#session?.probe(),
      lastTransferAt: () => Math.max(...Array.from(openClients, ({ files }) => files.lastTransferAt)),
      onClose: (code, text) => {
        this.tryRun(() => this.#session?.onClose(code, text))
        this.#session = this.#readySession = undefined
        this.stall.onClose()
        this.pacer.reset()
        this.presence.clearOthers()
        if (this.connection.state === 'joined' && isKick(code, text)) queueMicrotask(() => this.emit('kicked', { reason: text }))
      },
      onChange: () => {
        if (this.connection.reason === 'deleted') {
          this.persistence.storage?.copy.setEnabled(false)
          void this.files.cache.clear()
        }
        this.update()
      },
    })

    this.pending.initialState = previous ? previous.pending.initialState : this.pending.placeholder
    this.frameSync.importWorld(!!previous)
    if (previous && previous.persistence.user === undefined)
      for (const { patch } of previous.persistence.unstoredEdits) this.pending.add(patch)
    for (const def of world.defs) if (def.sync === 'document') redraw(`SINGLETON/${def.name}`)
    world.attach(
      () => this.tryRun(() => this.frameSync.run()),
      () => {
        this.#isDetached = true
        void this.close()
        this.update()
      },
    )
    platform.watchTab((event) => this.#onTabEvent(event), this.#lifetime.signal)
    platform.watchClearing((prefix) => this.#onStorageCleared(prefix), this.#lifetime.signal)
    platform.watchSealRequests?.((prefix) => this.persistence.onSealRequest(prefix), this.#lifetime.signal)
    clients.set(withoutProxy(store), this)
    openClients.add(this)
    this.update()
    this.connection.start()
  }

  get reason(): Reason | undefined {
    return this.isClosed ? 'left' : this.connection.reason
  }

  get canSend(): boolean {
    return !this.isClosed && this.connection.state === 'joined' && this.#sessionInfo?.canWrite !== false
  }

  get storesEdits(): boolean {
    return !this.files.outbox.hasFailed && !this.persistence.isStalled && (this.persistence.isAvailable ?? false)
  }

  get joinedSession(): Partial<SessionInfo> | undefined {
    return this.#readySession && (this.#sessionInfo ?? {})
  }

  #onTabEvent(event: TabEvent): void {
    switch (event) {
      case 'pressed':
      case 'released':
        this.pacer.setPointerPressed(event === 'pressed')
        return this.update()
      case 'hidden':
      case 'frozen':
        this.presence.setHidden(true)
        if (!this.isClosed) this.tryRun(() => this.frameSync.runHiddenFrame())
        this.flush(true)
        if (event === 'frozen') this.connection.suspend()
        return this.#workWhileHidden()
      case 'resumed':
        this.connection.resume()
        return this.#workWhileHidden()
      case 'shown':
        this.#hiddenCapture.clear()
        this.persistence.setSuspended(this.isClosed)
        this.presence.setHidden(false)
        this.tryRun(() => this.send())
        return this.connection.resume()
      case 'online':
        return this.connection.onReturn(true)
      case 'offline':
        return this.connection.retryNow()
    }
  }

  #workWhileHidden(): void {
    const { isSuspended, isStopped, reason } = this.connection
    // After `disconnect`, this tab keeps its unsent work, and other tabs must not send it unless this one is frozen.
    this.persistence.setSuspended(isSuspended || !isStopped || !!reason)
    this.#scheduleHiddenCapture()
  }

  #scheduleHiddenCapture(): void {
    if (this.isClosed) return
    this.#hiddenCapture.set(hiddenCaptureInterval, () => {
      this.tryRun(() => this.frameSync.captureNow())
      this.update()
      this.#scheduleHiddenCapture()
    })
  }

  /** Detaches from the store so that another client can use it, as when React runs an effect twice. */
  #release(): void {
    this.leave()
    if (this.frameSync.worldWriter.shown.size > 0 && !this.frameSync.world.misuse())
      this.frameSync.run() // removes the presence of others
    else if (!this.frameSync.world.misuse()) this.frameSync.captureNow()
    this.frameSync.world.detach()
    this.#isDetached = true
    this.#unloadGuard.update()
  }

  async #identify(subject: string): Promise<void> {
    const { user = subject } = this.persistence
    const { options } = this
    const maySend = user === subject || (options.user && (!subject || (this.isClosed ? subject === this.#subject : options.anySubject)))
    if (!maySend) return this.connection.stop('other-user', `this page has the work of "${user}", and the token's subject is "${subject}"`)
    this.#subject = subject
    return this.#openStorage(user)
  }

  /** A closed client of this board goes on until this one has its work, since this one may be closed at once. */
  async #openStorage(user: string): Promise<void> {
    await this.persistence.open(user)
    if (!this.isClosed) displaceClosedClients(this)
  }

  /** A page that has had no subject yet takes that of its option `user`, or none. Without that option, it takes any. */
  #isSameSubject(subject: string): boolean {
    if (this.#subject !== undefined) return subject === this.#subject
    return !subject || subject === (this.persistence.user ?? subject)
  }

  #onStorageCleared(prefix: string): void {
    if (!isClearedBy(prefix, this.persistence.name)) return
    this.persistence.discard()
    void this.close()
    this.update()
  }

  /** Sends and stores all edits now, without waiting for a frame. If the user `isLeaving`, that includes an input method's unfinished word. */
  flush(isLeaving = false): void {
    if (!this.isClosed) this.tryRun(() => this.frameSync.captureNow(isLeaving))
    this.tryRun(() => this.#readySession?.flush(true))
    void this.persistence.saveWork()
    this.update()
  }

  #receive(m: Message): void {
    const serverNamesUser = m.type === 'session' && !this.#tokenNamesUser
    if (serverNamesUser && this.connection.isRegainingAccess && !this.#isSameSubject(m.subject ?? '')) return this.connection.rejectToken()
    if (m.type === 'session' && !m.canWrite && this.isClosed && this.#hasUnsentWork) return this.leave()
    if (m.type === 'event' && !this.isClosed) this.#events.add(m.event)
    if (m.type === 'clientCount') this.pacer.sessions = m.count
    if (m.type === 'pace') this.pacer.setIntervals(m)
    if (m.type === 'session') this.#sessionInfo = m
    if (!this.#tokenNamesUser && (m.type === 'session' || m.type === 'synced')) void this.#identify(this.#sessionInfo?.subject ?? '')
    this.#session?.receive(m)
    this.persistence.storage?.copy.recordTimestamp()
    this.update()
  }

  /** Whether the room's changes are being collected, so that no frame can show them yet. */
  get #isJoining(): boolean {
    return this.#session?.live === false
  }

  onDrawn(): void {
    if (!this.#isJoining) this.#events.flush()
  }

  #raiseEvents(): void {
    if (this.#isJoining) return
    if (this.frameSync.isBehind && !this.isClosed) this.#events.awaitFrame()
    else this.#events.flush()
  }

  onReplaced(): void {
    this.persistence.storage?.copy.invalidate()
  }

  onJoined(): void {
    const { placeholder, initialState, onChange } = this.pending
    const initial = isEmpty(placeholder) ? {} : initialState // only at the first join
    this.hasJoined = true
    this.pending.placeholder = {}
    Object.keys({ ...placeholder, ...initial }).forEach(onChange)
    const session = this.#session
    const canWrite = this.#sessionInfo?.canWrite !== false
    if (canWrite) this.pending.seedEmptyRoom(initial)
    this.persistence.storage?.copy.setEnabled(true)
    void Promise.all([this.persistence.onJoined(canWrite), this.files.onJoined(this.#sessionInfo?.erased)]).then(() => {
      if (session === this.#session) this.#readySession = session
      this.update()
    })
  }

  onRefused(refusals: Refusal[]): void {
    for (const refusal of refusals) {
      this.screen.onRefused(refusal)
      this.emit('refused', refusal)
    }
  }

  get screen(): Screen {
    return this.frameSync.screen
  }

  onTakenIds(keys: string[]): void {
    for (const key of keys) this.frameSync.displace(key)
    if (this.isClosed) dropClaimed(this.frameSync.pending, keys)
  }

  /** Follows a sender of this page that has found some ids taken in this client's stored edits. */
  followTakenIds(keys: string[]): void {
    const own = [this.pending, this.frameSync.pending].flatMap((pending) => dropClaimed(pending, keys))
    for (const key of new Set(own)) this.frameSync.displace(key)
    this.update()
  }

  onNoConditions(problem: string): void {
    const error = new Error(`weft: ${problem}`)
    console.error(error)
    this.emit('error', { key: '', error })
  }

  onDue(): void {
    this.update()
  }

  send(): void {
    const sender = this.#readySession
    if (sender) this.pacer.sendIfDue(sender.unsent, () => sender.flush())
  }

  /** Runs `work`, and reports an exception through the state and the `error` event instead of throwing it. */
  tryRun(work: () => unknown): void {
    try {
      work()
    } catch (cause) {
      this.fail(`an exception in the browser module may have left work undone; reload the page: ${String(cause)}`, { cause })
    }
  }

  /** Makes the state `failing` for good. Only the first problem is reported. */
  fail(problem: string, options?: ErrorOptions): void {
    if (this.#exception) return
    this.#exception = new Error(`weft: ${problem}`, options)
    console.error(this.#exception)
    this.emit('error', { key: '', error: this.#exception })
    this.update()
  }

  /** Runs after every change. It sends and stores what is due, and notifies the state's subscribers. */
  update(): void {
    if (this.isClosed && !this.#goesOn) this.leave()
    this.tryRun(() => this.send())
    this.persistence.scheduleSave()
    this.tryRun(() => this.files.update())
    if (this.#session) this.stall.update(this.#session.isWaiting)
    const state = this.#currentState()
    if (!equal(state, this.state)) {
      this.state = state
      this.emit('state', state)
    }
    this.#raiseEvents()
    this.#unloadGuard.update()
    for (const check of this.#waiters) check()
  }

  /** Whether the room has yet to answer edits or uploads that this client sends. */
  get #hasUnsentWork(): boolean {
    return this.pending.edits.length > 0 || this.files.uploads.owned.length > 0
  }

  /** Whether that work would outlast the tab. */
  get isWorkStored(): boolean {
    return this.storesEdits && !this.files.outbox.hasUnwritten
  }

  /**
   * Whether closing the page could lose work. A private window takes its storage along, and the page cannot tell that it is one. A client
   * that has left has only the edits that the store's next client would send.
   */
  get #wouldLoseWork(): boolean {
    const { state, persistence, connection } = this
    if (!state.unsaved || persistence.isCleared) return false
    if (this.#lifetime.signal.aborted) return !this.#isDetached && !state.persistent && persistence.unstoredEdits.length > 0
    const isHeldUp = connection.state === 'offline' || connection.state === 'connecting' || this.stall.isStalled
    return !state.persistent || isHeldUp
  }

  #currentState(): State {
    const { reason } = this
    const { state: link, detail, progress } = this.isClosed ? closedLink : this.connection
    const { canWrite = true, role } = this.#sessionInfo ?? {}
    const { hasWaitingFiles, isLoaded: loaded } = this.frameSync
    const isOnlyInStore = hasWaitingFiles || this.persistence.lateEdits.length > 0
    const unsaved = this.#hasUnsentWork || isOnlyInStore
    const failing = !!this.frameSync.failure || !!this.#exception || undefined
    let status: State['status'] = unsaved || failing ? 'saving' : 'saved'
    if (link !== 'joined') status = link
    else if (!this.#readySession) status = 'connecting'
    const isOpeningStorage = this.persistence.isAvailable === undefined && !this.persistence.isStalled && status === 'connecting'
    const persistent = (this.isWorkStored && !isOnlyInStore) || (isOpeningStorage && !unsaved)
    const stalled = this.stall.isStalled && !this.isClosed
    const sessions = link === 'joined' ? this.pacer.sessions : 0
    return {
      status,
      loaded,
      reason,
      detail,
      progress,
      canWrite: canWrite && !reason,
      role,
      failing,
      stalled,
      unsaved,
      persistent,
      sessions,
    }
  }

  on(type: string, listener: (event: never) => void): () => void {
    const entry = { type, listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  /** Listeners run after the module's own work, so they may call it, or throw. */
  emit<K extends keyof Events | 'state'>(type: K, event: (Events & { state: State })[K]): void {
    if (type === 'refused' && this.isClosed && this.persistence.keepRefusal(event as Refusal)) return
    for (const entry of this.#listeners)
      if (entry.type === type) queueMicrotask(() => this.#listeners.has(entry) && entry.listener(event as never))
  }

  async saved(): Promise<void> {
    this.flush()
    await this.files.conditions.until(() => !this.frameSync.hasWaitingFiles || this.reason !== undefined)
    await this.persistence.adopt()
    await this.files.uploads.saved()
    this.tryRun(() => this.#readySession?.flush(true)) // the edits that have come meanwhile
    // By tab, the number of its last edit. Edits may join or split while they wait.
    let numbers: Map<string, number> | undefined
    return new Promise((resolve, reject) => {
      const check = () => {
        if (this.#readySession) numbers ??= new Map(this.pending.edits.map(({ tab, number }) => [tab, number]))
        if (this.#exception) reject(this.#exception)
        else if (this.frameSync.failure) reject(new Error(`weft: ${this.frameSync.failure}`))
        else if (numbers && this.pending.edits.every((edit) => firstNumberOf(edit) > (numbers!.get(edit.tab) ?? 0))) resolve()
        else if (this.reason) reject(new Error(`weft: the room is closed: ${this.reason}`))
        else return
        this.#waiters.delete(check)
      }
      this.#waiters.add(check)
      check()
    })
  }

  get isClosed(): boolean {
    return this.#whileOpen.signal.aborted
  }

  /** Whether a closed client has work for which it stays in the room. */
  get #goesOn(): boolean {
    const { persistence, connection } = this
    const isAble = persistence.platform.isPage && persistence.user !== undefined && !connection.isStopped && !this.#exception
    return !!isAble && !persistence.isCleared && (this.pending.edits.length > 0 || this.files.isBusy)
  }

  async close(): Promise<void> {
    if (this.isClosed) return
    this.#hiddenCapture.clear()
    this.flush(true)
    this.frameSync.pending = this.persistence.leave()
    this.presence.leave()
    // After a change of board, `getToken` may answer with the token of the new one.
    this.connection.keepToken(this.options.room)
    this.#whileOpen.abort()
    this.update()
    limitClosedClients()
    await (this.#left ?? this.persistence.release())
  }

  /** Ends a closed client. */
  leave(): void {
    if (this.#lifetime.signal.aborted) return
    this.#lifetime.abort()
    openClients.delete(this)
    this.connection.stop('left')
    this.#left = this.persistence.close().then(() => this.update())
  }
}
