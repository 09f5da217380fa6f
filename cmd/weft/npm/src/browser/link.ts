// The socket: tokens, retries, and the watch for a dead connection. It knows no document.
import type { Platform } from './platform.js'

export type Token = string | { token: string; /** In milliseconds since 1970. By default it is a JWT's `exp`. */ expiresAt?: number }
export type Reason = 'banned' | 'deleted' | 'old-build' | 'no-access' | 'other-user' | 'left'

export interface LinkOwner {
  getToken(): Token | null | Promise<Token | null>
  /** Called with a token's subject before the token is used. */
  identify(subject: string): Promise<void>
  opened(): void
  received(text: string): void
  /** Asks the server for a sign of life. */
  probe(): void
  ended(code: number, text: string): void
  changed(): void
}

/** In milliseconds. A socket is probed after `quiet`, and is dead if `answer` more pass in silence. */
const times = { quiet: 2000, answer: 3000, join: 10_000, restart: 10_000, longestPause: 10_000, opaqueToken: 300_000 }
const codes = { dead: 0, policy: 1008, restart: 1012, refused: 4000 }

function claimsOf(token: string): { sub?: unknown; exp?: number; iat?: number } {
  try {
    const bytes = Uint8Array.from(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/')), (letter) => letter.charCodeAt(0))
    return { ...(JSON.parse(new TextDecoder().decode(bytes)) as object) }
  } catch {
    return {}
  }
}

export class Link {
  state: 'connecting' | 'joined' | 'offline' | 'closed' = 'connecting'
  reason?: Reason
  detail?: string
  #socket?: ReturnType<Platform['socket']>
  #token?: string
  #tokenIsNew = false
  /** Rises whenever an attempt ends, so that the attempt's callbacks do nothing. */
  #attempt = 0
  #failures = 0
  #shortJoins = 0
  /** Doubles with each time-out, since a long message on a slow line looks like silence. */
  #patience = 1
  #restartUntil = 0
  #joinedAt = 0
  #waiting = false
  #timer?: ReturnType<typeof setTimeout>
  #renewal?: ReturnType<typeof setTimeout>

  constructor(
    readonly platform: Platform,
    readonly url: URL,
    readonly owner: LinkOwner,
  ) {}

  /** Connects now, or checks the connection if there is any. */
  start(): void {
    if (this.state === 'joined') return this.#probe()
    if (this.state === 'closed') this.#become('connecting')
    if (!this.#socket) void this.#open()
  }

  /** Cuts a pause short. */
  hurry(): void {
    if (this.#waiting || this.state === 'joined') this.start()
  }

  /** Disconnects until `start`. Without a reason, the state is offline. */
  stop(reason?: Reason, detail?: string): void {
    this.#drop(codes.dead, '')
    clearTimeout(this.#renewal)
    this.#token = undefined
    this.#become(reason ? 'closed' : 'offline', reason, detail)
  }

  send(message: object): void {
    this.#socket?.send(JSON.stringify(message))
  }

  /** Notes that the page is up to date. */
  joined(): void {
    this.#joinedAt = performance.now()
    this.#tokenIsNew = false
    this.state = 'joined'
    this.reason = this.detail = undefined
    this.#watch()
  }

  /** Notes that the line keeps up. */
  answered(): void {
    this.#patience = 1
  }

  /** Gets a new token, and gives it to the session. */
  async renew(): Promise<void> {
    const attempt = this.#attempt
    this.#token = undefined
    if (!this.#socket) return
    this.#renewIn(times.quiet) // in case this fails
    const token = this.state === 'joined' && (await this.#fetchToken().catch(() => undefined))
    if (token && attempt === this.#attempt) this.send({ type: 'auth-refresh', token })
  }

  #renewIn(milliseconds: number): void {
    clearTimeout(this.#renewal)
    this.#renewal = setTimeout(() => void this.renew(), Math.min(Math.max(milliseconds, 500), 2 ** 30))
  }

  async #fetchToken(): Promise<string | undefined> {
    const attempt = this.#attempt
    const answer = await this.owner.getToken()
    if (attempt !== this.#attempt) return
    if (answer === null) return void this.stop('no-access', 'getToken has returned null')
    const { token, expiresAt } = typeof answer === 'object' ? answer : { token: answer }
    if (!token || typeof token !== 'string') throw new TypeError('it must return a token, { token } or null')
    const { sub, exp = NaN, iat = NaN } = claimsOf(token)
    if (typeof sub === 'string' || typeof sub === 'number') await this.owner.identify(String(sub))
    if (attempt !== this.#attempt) return
    // The computer's clock may be wrong, so the token's whole life counts too.
    const lives = [(expiresAt ?? exp * 1000) - Date.now(), (exp - iat) * 1000].filter((life) => life > 0)
    this.#renewIn(lives.length > 0 ? Math.min(...lives) / 2 : times.opaqueToken)
    return (this.#token = token)
  }

  async #open(): Promise<void> {
    const attempt = ++this.#attempt
    const current = () => attempt === this.#attempt
    this.#waiting = false
    this.#tokenIsNew = !this.#token
    this.#watch()
    try {
      const token = this.#token ?? (await this.#fetchToken())
      if (!token || !current()) return
      this.url.searchParams.set('token', token)
      const socket = (this.#socket = this.platform.socket(this.url.href))
      socket.addEventListener('open', () => current() && this.owner.opened())
      socket.addEventListener('close', ({ code, reason }: CloseEvent) => current() && this.#ended(code, reason))
      socket.addEventListener('error', () => current() && this.state !== 'joined' && this.#ended(codes.dead))
      socket.addEventListener('message', ({ data }: MessageEvent<string>) => {
        if (!current()) return
        this.#watch()
        this.owner.received(data)
      })
    } catch (error) {
      if (current()) this.#ended(codes.dead, this.#token ? 'the browser does not allow this socket' : `getToken has failed: ${String(error)}`)
    }
  }

  #after(milliseconds: number, then: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(then, milliseconds)
  }

  #watch(): void {
    if (this.state === 'joined') this.#after(times.quiet, () => this.#probe())
    else this.#expect(times.join)
  }

  #probe(): void {
    this.#expect(times.answer)
    this.owner.probe()
  }

  #expect(milliseconds: number): void {
    this.#after(milliseconds * this.#patience, () => {
      this.#patience = Math.min(this.#patience * 2, 16)
      this.#ended(codes.dead)
    })
  }

  #drop(code: number, text: string): void {
    this.#attempt++
    this.#waiting = false
    clearTimeout(this.#timer)
    this.#socket?.close()
    this.#socket = undefined
    this.owner.ended(code, text)
  }

  #ended(code: number, text = ''): void {
    const [now, wasJoined] = [performance.now(), this.state === 'joined']
    const refused = code === codes.refused || code === codes.policy
    const [, label, detail = text] = (code === codes.refused && /^(\w+): (.*)/s.exec(text)) || []
    if (label === 'banned') return this.stop('banned', detail)
    if (refused && detail === 'the room was deleted') return this.stop('deleted', detail)
    if (refused && this.#tokenIsNew && label !== 'expired_token') return this.stop('no-access', detail)
    if (refused) this.#token = undefined
    this.#drop(code, text)

    // A socket that ends right after each join must not be retried without a pause.
    if (wasJoined && now - this.#joinedAt > times.quiet) this.#shortJoins = 0
    if (wasJoined) this.#failures = this.#shortJoins++
    if (wasJoined) this.#restartUntil = code === codes.restart ? now + times.restart : 0
    const [restarting, failures] = [now < this.#restartUntil, this.#failures++]
    const pause = restarting ? Math.min(failures * 40, 400) : Math.min(250 * 2 ** failures, times.longestPause)
    this.#waiting = true
    this.#after((pause * (1 + this.platform.random())) / 2, () => void this.#open())
    const hopeful = restarting || (refused && !this.#tokenIsNew) || (wasJoined && code !== codes.dead)
    this.#become(hopeful ? 'connecting' : 'offline', undefined, detail || (this.#token ? `no connection to ${this.url.origin}` : 'getToken has not answered'))
  }

  #become(state: Link['state'], reason?: Reason, detail?: string): void {
    Object.assign(this, { state, reason, detail })
    this.owner.changed()
  }
}
