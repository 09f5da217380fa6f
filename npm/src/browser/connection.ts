// The connection to a room: it connects, reconnects with a backoff, and detects a dead socket. It knows nothing of the document.
import { AccessRetry } from './access-retry.js'
import { handshakeOf } from './handshake.js'
import type { Platform } from './platform.js'
import { Tokens } from './tokens.js'
import type { CachedToken, TokenSource } from './tokens.js'
import { Timer, backoff } from './timers.js'
import { MessageSocket } from './socket.js'

export type Reason = 'banned' | 'deleted' | 'old-build' | 'no-access' | 'other-user' | 'left'

export interface ConnectionOwner extends TokenSource {
  tokenInUrl?: boolean | undefined
  /** Reports whether a token with this subject, or with none, may bring the page back after `no-access`. Without it, that reason is final. */
  isSameSubject?(subject?: string): boolean
  onOpen(): void
  onMessage(text: string): void
  /** A part of a long message has arrived. */
  onPart?(): void
  /** Sends a message that the server must answer. */
  probe(): void
  /** Returns when a file of this page was last on its way, by `performance.now`. */
  lastTransferAt?(): number
  onClose(code: number, text: string): void
  onChange(): void
}

/**
 * In milliseconds. A socket is probed after `probeAfter` without a message, and counts as dead if `probeTimeout` passes without one too.
 * An answer may be queued behind the page's own files, which delays that by at most `maxTransferDelay`.
 */
const durations = {
  probeAfter: 2000,
  probeTimeout: 3000,
  maxTransferDelay: 25_000,
  pingInterval: 4000,
  joinTimeout: 10_000,
  restartWindow: 10_000,
  maxBackoff: 10_000,
}
const closeCodes = { dead: 0, policy: 1008, restart: 1012, refused: 4000 }

/** How the server begins the reason for closing a socket over the page's token or messages. */
const technicalReason = /^(token (expired|is too long)|(document|ephemeral)Patches|(document|presence) is full|(a|the) buffer delta)/

/** Reports whether a joined socket was closed with a reason that is meant for the user. */
export const isKick = (code: number, text: string): boolean => code === closeCodes.policy && !technicalReason.test(text)

/** One attempt to connect, and the resulting connection. Its times are those of `performance.now`. */
interface Attempt {
  startedAt: number
  receivedAt: number
  sentAt: number
  joinedAt?: number
  socket?: MessageSocket
  /** The token that the server has been given last. */
  token?: CachedToken
  /** Whether that token was fetched for this attempt, so that a refusal is final. */
  tokenIsNew?: boolean
  /** Whether a probe awaits its answer. */
  probed?: boolean
}

export function socketUrlOf(url: string, room: string, clientId: string): URL {
  const address = new URL(new URL(url, globalThis.location?.href).href.replace(/^http/, 'ws'))
  for (const [name, value] of Object.entries({ roomId: room, clientId, weft: '1' })) address.searchParams.set(name, value)
  return address
}

/** Returns the origin and the path of a server's address. They tell servers apart, whereas a query such as `?build=12` does not. */
export function serverOf(url: string): string {
  const { origin, pathname } = socketUrlOf(url, '', '')
  return origin + pathname.replace(/\/+$/, '')
}

export const isServerUrl = (url: string): boolean => /^((ws|http)s?:\/)?\//.test(url)

/** Throws if the options of a public function cannot lead to a connection. */
export function validateAccess(caller: string, access: { url: string; getToken: unknown; formerUrls?: string[] | undefined }): void {
  const { url, getToken, formerUrls = [] } = access
  if (typeof getToken !== 'function') throw new TypeError(`weft: ${caller}() needs getToken, a function that returns a token`)
  if (!isServerUrl(url)) throw new TypeError(`weft: ${caller}() needs url, such as wss://canvas.example.com`)
  if (!Array.isArray(formerUrls) || !formerUrls.every(isServerUrl))
    throw new TypeError(`weft: the formerUrls of ${caller}() must be a list of addresses, such as ['wss://old.example.com']`)
}

export class Connection {
  state: 'connecting' | 'joined' | 'offline' | 'closed' = 'connecting'
  reason?: Reason
  detail?: string
  /** It is true from `stop` until `start`, or until the page has regained its access. */
  isStopped = false
  /** It is true from `suspend` to `resume`. */
  isSuspended = false
  /** It is set while the page tries to regain its access. The state stays closed during those attempts. */
  #accessRetry?: AccessRetry
  /** The last token that the server has refused since the page has joined. */
  #refusedToken?: string
  readonly #tokens: Tokens
  /** Times either the backoff before the next attempt, or the current attempt's next probe or timeout. */
  readonly #timer = new Timer()
  #attempt?: Attempt
  #failures = 0
  #shortJoins = 0
  /**
   * Multiplies the timeouts, and doubles whenever an open socket times out: if the server does not split a long message into parts, a slow
   * network looks like a dead one.
   */
  #timeoutFactor = 1
  #restartUntil = 0

  constructor(
    readonly platform: Platform,
    readonly url: URL,
    readonly owner: ConnectionOwner,
  ) {
    this.#tokens = new Tokens(owner, {
      random: () => platform.random(),
      accepts: (token, subject) => !this.#accessRetry || (token !== this.#refusedToken && owner.isSameSubject!(subject)),
      onToken: () => this.#onToken(),
      onDenied: () => this.#accessRetry || this.stop('no-access', 'getToken has returned null'),
    })
  }

  get isRegainingAccess(): boolean {
    return this.#accessRetry !== undefined
  }

  /** How much of the room's document has arrived, while the page waits for a long one. */
  get progress(): number | undefined {
    return this.state === 'joined' || this.state === 'closed' ? undefined : this.#attempt?.socket?.progress
  }

  /** The token for HTTP requests. A stopped connection has none. */
  get token(): string | undefined {
    return this.isStopped ? undefined : this.#tokens.valid?.token
  }

  /** Waits a while for a new token, if that of a joined page has expired. */
  async awaitToken(): Promise<void> {
    if (this.state === 'joined') await this.#tokens.awaitRenewal()
  }

  /** Connects now, in place of an attempt that makes no progress. If the page is connected, it checks the connection. */
  start(): void {
    const attempt = this.#attempt
    if (attempt && this.state === 'joined') return this.#probe(attempt)
    if (attempt && !this.#accessRetry && performance.now() - attempt.receivedAt < durations.probeAfter) return
    if (attempt) this.#closeAttempt(closeCodes.dead, '')
    this.#endAccessRetry()
    this.isStopped = false
    this.#failures = 0
    if (this.state === 'closed') this.#setState('connecting')
    void this.#open()
  }

  /**
   * Skips the backoff, or probes the open connection. On a `newNetwork` it also replaces a running attempt, which may never get a response.
   */
  retryNow(newNetwork = false): void {
    if (this.isStopped) return
    if (newNetwork || !this.#attempt || this.state === 'joined') this.start()
  }

  /** Like `retryNow`, for a tab or a network that has returned. A page without access asks for a token. */
  onReturn(newNetwork: boolean): void {
    if (this.#accessRetry) this.#accessRetry.askNow(newNetwork)
    else this.retryNow(newNetwork)
  }

  /** Leaves the room until `resume`. A browser keeps the socket of a frozen page open, and even answers the server's pings. */
  suspend(): void {
    this.isSuspended = true
    this.#closeAttempt(closeCodes.dead, '')
    this.#setState(this.state === 'joined' ? 'connecting' : this.state, this.reason, this.detail)
  }

  /** Ends `suspend`, if it is in force, and acts as `onReturn`. */
  resume(): void {
    this.isSuspended = false
    this.onReturn(false)
  }

  /** Disconnects until `start`. Without a reason, the state is offline. */
  stop(reason?: Reason, detail?: string): void {
    this.isStopped = true
    if (reason === 'no-access' && this.owner.isSameSubject) {
      this.#accessRetry ??= new AccessRetry(
        () => this.#regainAccess(),
        () => this.platform.random(),
      )
    } else {
      this.#endAccessRetry()
    }
    this.#closeAttempt(closeCodes.dead, '')
    this.#tokens.stopRenewing()
    if (reason) this.#tokens.invalidate()
    this.#setState(reason ? 'closed' : 'offline', reason, detail)
  }

  /** Ends an attempt to regain access, because the server has named another subject for its token. */
  rejectToken(): void {
    this.#refusedToken = this.#attempt?.token?.token
    this.stop('no-access', this.detail)
  }

  async #regainAccess(): Promise<void> {
    if (!this.#tokens.valid) await this.#tokens.request()
    else if (!this.#attempt) await this.#open()
  }

  #endAccessRetry(): void {
    this.#accessRetry?.stop()
    this.#accessRetry = undefined
  }

  send(message: object): void {
    if (!this.#attempt?.socket) return
    this.#attempt.sentAt = performance.now()
    this.#attempt.socket.send(message)
  }

  /** Records that the page has caught up with the room. */
  markJoined(): void {
    const attempt = this.#attempt!
    attempt.joinedAt = performance.now()
    attempt.tokenIsNew = false
    if (this.#accessRetry) this.#tokens.startRenewing()
    this.#endAccessRetry()
    this.#refusedToken = undefined
    this.isStopped = false
    this.state = 'joined'
    this.reason = this.detail = undefined
    this.#armTimer(attempt)
  }

  /** Resets the timeouts to their base values, because the server has responded in time. */
  resetTimeout(): void {
    this.#timeoutFactor = 1
  }

  /** Asks for no new token while the last one is valid, and takes none that names another room. */
  keepToken(room: string): void {
    this.#tokens.onlyRoom = room
  }

  /** Gets a new token, and gives it to the session. A stopped connection gets one when it starts, unless it is regaining its access. */
  async renewToken(): Promise<void> {
    if (this.#accessRetry) await this.#regainAccess()
    else if (!this.isStopped) await this.#tokens.renew()
  }

  #onToken(): void {
    if (!this.#accessRetry) return this.#sendToken()
    this.#tokens.stopRenewing() // only the retry may call `getToken` now
    if (!this.#attempt) void this.#open()
  }

  #sendToken(): void {
    const attempt = this.#attempt
    const current = this.#tokens.valid
    if (!current || !attempt?.socket?.isOpen || attempt.token === current) return
    attempt.token = current
    this.send({ type: 'auth-refresh', token: current.token })
  }

  async #open(): Promise<void> {
    if (this.isSuspended) return
    if (this.#accessRetry && !this.#tokens.valid) return
    const now = performance.now()
    const attempt: Attempt = { startedAt: now, receivedAt: -Infinity, sentAt: now }
    const earlierToken = this.#tokens.valid
    this.#attempt = attempt
    this.#armTimer(attempt)
    try {
      if (!this.#accessRetry) await this.#tokens.prepare()
      attempt.token = this.#tokens.valid
      attempt.tokenIsNew = attempt.token !== earlierToken
      if (attempt === this.#attempt && attempt.token) attempt.socket = this.#dial(attempt, attempt.token)
    } catch (error) {
      const description = attempt.token ? 'the browser does not allow this socket' : `getToken has failed: ${String(error)}`
      if (attempt === this.#attempt) this.#onAttemptEnded(attempt, closeCodes.dead, description)
    }
  }

  #dial(attempt: Attempt, { token }: CachedToken): MessageSocket {
    return new MessageSocket(this.platform, handshakeOf(this.url, token, this.owner.tokenInUrl), {
      onOpen: () => {
        this.#armTimer(attempt)
        this.owner.onOpen()
        this.#sendToken()
      },
      onActivity: (isPart) => this.#onActivity(attempt, isPart),
      onMessage: (text) => this.owner.onMessage(text),
      onError: () => this.state !== 'joined' && this.#onAttemptEnded(attempt, closeCodes.dead),
      onClose: (code, reason) => this.#onAttemptEnded(attempt, code, reason),
    })
  }

  #onActivity(attempt: Attempt, isPart: boolean): void {
    if (isPart) this.owner.onPart?.()
    attempt.receivedAt = performance.now()
    this.#armTimer(attempt)
    this.#tokens.renewIfDue()
    // On a slow network the server's ping is queued behind other data, so the page shows by itself that it is alive.
    if (attempt.receivedAt - attempt.sentAt > durations.pingInterval) this.send({ type: 'ping' })
    if (this.progress !== undefined) this.#setState('connecting')
  }

  #armTimer(attempt: Attempt): void {
    attempt.probed = false
    if (this.state === 'joined') this.#timer.set(durations.probeAfter, () => this.#probe(attempt))
    else if (attempt.socket?.isOpen) this.#armResponseTimeout(attempt, durations.joinTimeout)
    else this.#timer.set(durations.joinTimeout, () => this.#onAttemptEnded(attempt, closeCodes.dead))
  }

  #probe(attempt: Attempt): void {
    if (attempt.probed) return
    attempt.probed = true
    this.#armResponseTimeout(attempt, durations.probeTimeout)
    this.owner.probe()
  }

  #armResponseTimeout(attempt: Attempt, milliseconds: number): void {
    const dueAt = performance.now() + milliseconds * this.#timeoutFactor
    this.#timer.set(milliseconds * this.#timeoutFactor, () => {
      // A page that was too busy to run this timer on time may not have read the answer either.
      if (attempt.socket?.isInflating || performance.now() - dueAt > durations.probeAfter / 2)
        return this.#timer.set(durations.probeAfter / 2, timeOut)
      timeOut()
    })
    const timeOut = () => {
      const now = performance.now()
      const isBehindFiles = now - (this.owner.lastTransferAt?.() ?? -Infinity) < durations.probeTimeout
      if (isBehindFiles && now - dueAt < durations.maxTransferDelay) return this.#timer.set(durations.probeAfter / 2, timeOut)
      this.#timeoutFactor = Math.min(this.#timeoutFactor * 2, 16)
      this.#onAttemptEnded(attempt, closeCodes.dead)
    }
  }

  #closeAttempt(code: number, text: string): void {
    this.#timer.clear()
    this.#attempt?.socket?.close()
    this.#attempt = undefined
    this.owner.onClose(code, text)
  }

  #onAttemptEnded(attempt: Attempt, code: number, text = ''): void {
    const refused = code === closeCodes.refused || code === closeCodes.policy
    const [, label, detail = text] = (code === closeCodes.refused && /^(\w+): (.*)/s.exec(text)) || []
    if (label === 'banned') return this.stop('banned', detail)
    if (refused && detail === 'the room was deleted') return this.stop('deleted', detail)
    if (refused) this.#refusedToken = attempt.token?.token
    if (refused && attempt.tokenIsNew && label !== 'expired_token') return this.stop('no-access', detail)
    if (refused) this.#tokens.invalidate(attempt.token)
    this.#closeAttempt(code, text)
    this.#timer.set(this.#backoffAfter(attempt, code), () => this.#open())
    if (this.#accessRetry) return

    const restarting = performance.now() < this.#restartUntil
    const expectsQuickRetry = restarting || (refused && !attempt.tokenIsNew) || (this.state === 'joined' && code !== closeCodes.dead)
    const description = detail || (attempt.token ? `no connection to ${this.url.origin}` : 'getToken has not answered')
    this.#setState(expectsQuickRetry ? 'connecting' : 'offline', undefined, description)
  }

  /** Counts a failure, and returns the time until the next attempt. */
  #backoffAfter({ startedAt, joinedAt }: Attempt, code: number): number {
    const now = performance.now()
    if (joinedAt !== undefined) {
      // A socket that ends right after each join must not be retried without a backoff.
      if (now - joinedAt > durations.probeAfter) this.#shortJoins = 0
      this.#failures = this.#shortJoins++
      this.#restartUntil = code === closeCodes.restart ? now + durations.restartWindow : 0
    }
    const failures = this.#failures++
    const elapsed = joinedAt === undefined ? now - startedAt : 0
    const maxDelay = Math.max(0, durations.maxBackoff - elapsed)
    const delay = now < this.#restartUntil ? Math.min(failures * 40, 400) : backoff(failures, 250, maxDelay)
    return (delay * (1 + this.platform.random())) / 2
  }

  #setState(state: Connection['state'], reason?: Reason, detail?: string): void {
    Object.assign(this, { state, reason, detail })
    this.owner.onChange()
  }
}
