// The page's token. It is renewed halfway through its lifetime, and stays in use until another has arrived or it has expired.
import { Timer, waitAtMost, backoff } from './timers.js'

export type Token =
  string | { token: string; /** In milliseconds since 1970. By default it is a JWT's `exp`. */ expiresAt?: number | undefined }

export interface TokenSource {
  /** The work that must be done before `getToken` is called. */
  beforeRequest?(): Promise<void> | undefined
  getToken(): Token | null | Promise<Token | null>
  /** Called with a token's subject before the token is used. */
  identify(subject: string): Promise<void>
}

export interface TokensOwner {
  random(): number
  /** Reports whether a token may be used. `subject` is undefined if the token does not name one. */
  accepts(token: string, subject?: string): boolean
  onToken(): void
  onDenied(): void
}

/** In milliseconds. An attempt to connect waits at most `refreshTimeout` for a fresher token, and a request for a file `expiredTimeout`. */
const durations = {
  refreshTimeout: 1000,
  expiredTimeout: 10_000,
  minBackoff: 2000,
  maxBackoff: 60_000,
  minRenewalDelay: 500,
  opaqueRenewalInterval: 300_000,
  maxTimerDelay: 2 ** 30,
}

function claimsOf(token: string): { sub?: unknown; roomId?: string | number; exp?: number; iat?: number } {
  try {
    const bytes = Uint8Array.from(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/')), (letter) => letter.charCodeAt(0))
    return { ...(JSON.parse(new TextDecoder().decode(bytes)) as object) }
  } catch {
    return {}
  }
}

/** One result of `getToken`. */
export interface CachedToken {
  token: string
  /** These times are those of `Date.now`. */
  validUntil: number
  renewAt: number
}

export class Tokens {
  /** If it is set, a token is replaced only once it has expired or has been refused, and never by one that names another room. */
  onlyRoom?: string
  #cached?: CachedToken
  /** Whether the user's rights may have changed since the token was fetched. */
  #stale = false
  #failures = 0
  #requests = 0
  /** The results of the requests up to this number are stale, and are ignored. */
  #ignoreUpTo = 0
  readonly #renewal = new Timer()
  /** When that timer is due by `Date.now`, which runs on while the computer sleeps and its timers rest. */
  #renewalDueAt = Infinity
  #lastRenewal = Promise.resolve()

  constructor(
    readonly source: TokenSource,
    readonly owner: TokensOwner,
  ) {}

  get valid(): CachedToken | undefined {
    return this.#cached && Date.now() < this.#cached.validUntil ? this.#cached : undefined
  }

  /** Gets a token for a new socket, unless the page has a good one. It throws if `getToken` fails and no token is valid. */
  async prepare(): Promise<void> {
    if (!this.valid) await this.#fetch()
    else if (this.#stale) await waitAtMost(durations.refreshTimeout, this.renew())
  }

  /** Requests a new token, and retries with a backoff until one arrives. */
  renew(): Promise<void> {
    this.#stale = false
    const delay = backoff(this.#failures++, durations.minBackoff, durations.maxBackoff)
    this.#scheduleRenewal(delay * (0.75 + this.owner.random() / 4))
    this.#lastRenewal = this.request()
    return this.#lastRenewal
  }

  /** Requests a new token once. It never rejects. */
  request(): Promise<void> {
    return this.#fetch().catch(() => {})
  }

  /** Starts the renewal if its timer is late by the wall clock. */
  renewIfDue(): void {
    if (this.#renewal.isSet && Date.now() >= this.#renewalDueAt) void this.renew()
  }

  /** If the token has expired, as during a sleep, this waits a while for its renewal. */
  async awaitRenewal(): Promise<void> {
    this.renewIfDue()
    if (!this.valid) await waitAtMost(durations.expiredTimeout, this.#lastRenewal)
  }

  /** Schedules the renewal of the current token. */
  startRenewing(): void {
    this.#stale = false
    this.#scheduleRenewal(Math.max(0, (this.#cached?.renewAt ?? 0) - Date.now()))
  }

  #scheduleRenewal(delay: number): void {
    this.#renewalDueAt = Date.now() + delay
    this.#renewal.set(delay, () => this.renew())
  }

  /** Ends the renewals until the next `prepare` or `startRenewing`. */
  stopRenewing(): void {
    this.#renewal.clear()
    this.#ignoreUpTo = this.#requests
    this.#stale = true
  }

  /** Drops a token that the server has refused, unless another has taken its place. */
  invalidate(refused = this.#cached): void {
    if (refused === this.#cached) this.#cached = undefined
  }

  async #fetch(): Promise<void> {
    if (this.onlyRoom && this.valid) return
    const request = ++this.#requests
    const preparation = this.source.beforeRequest?.()
    if (preparation) await preparation
    if (request <= this.#ignoreUpTo) return
    const result = await this.source.getToken()
    if (request <= this.#ignoreUpTo) return
    if (result === null) return this.owner.onDenied()
    const { token, expiresAt } = typeof result === 'object' ? result : { token: result }
    if (!token || typeof token !== 'string') throw new TypeError('it must return a token, { token } or null')
    const { sub, roomId = this.onlyRoom, exp = NaN, iat = NaN } = claimsOf(token)
    if (this.onlyRoom && String(roomId) !== this.onlyRoom) return this.owner.onDenied()
    const subject = typeof sub === 'string' || typeof sub === 'number' ? String(sub) : undefined
    if (!this.owner.accepts(token, subject)) return
    if (subject !== undefined) await this.source.identify(subject)
    if (request <= this.#ignoreUpTo) return

    // The computer's clock may be wrong, so the token's total lifetime is a limit too.
    const lifetimes = [(expiresAt ?? exp * 1000) - Date.now(), (exp - iat) * 1000].filter((lifetime) => lifetime > 0)
    const lifetime = Math.max(Math.min(...lifetimes), 2 * durations.minRenewalDelay)
    const renewalDelay = lifetime === Infinity ? durations.opaqueRenewalInterval : Math.min(lifetime / 2, durations.maxTimerDelay)
    this.#cached = { token, validUntil: Date.now() + lifetime, renewAt: Date.now() + renewalDelay }
    this.#ignoreUpTo = request
    this.#failures = 0
    this.#stale = false
    this.#scheduleRenewal(renewalDelay)
    this.owner.onToken()
  }
}
