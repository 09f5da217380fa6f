// Decides how long an edit waits before it is sent. No words depend on that, since the room applies no edit that builds on an older value.
//
// Pages that type in one text take turns: a page keeps its letters back until the other pauses, so that two carets at one spot do not
// fill the same word.
import { kindOf } from './kinds.js'
import type { Patch } from './patch.js'
import type { Edit, Pending } from './pending.js'
import { rulesOf } from './rebase.js'
import { backoff } from './timers.js'

/**
 * In milliseconds. A page waits for another's pause of `idle` plus a random jitter of up to the same length, so that two pages do not
 * begin together. Its own user has stopped typing after `ownPause`.
 */
const durations = { idle: 600, maxWait: 5000, ownPause: 2000, minRetry: 100, maxRetry: 800 }

export class Turns {
  /** By key, until when someone else is taken to be typing. */
  readonly #busyUntil = new Map<string, number>()
  readonly #waitingSince = new WeakMap<Edit, number>()
  /** The text that the room has refused while the user was typing in it. */
  #refusedKey?: string
  /** How often in a row other people's writes have made this page's edit stale. */
  #losses = 0
  #retryAt = 0

  constructor(
    readonly pending: Pending,
    readonly random: () => number,
  ) {}

  #typedKeysIn(patch: Patch): string[] {
    const isTyped = (key: string) =>
      Object.entries(rulesOf(this.pending, key)).some(([field, rule]) => kindOf(rule).isTyped && field in patch[key]!)
    return Object.keys(patch).filter(isTyped)
  }

  onOthersWrite(patches: Patch[]): void {
    const now = performance.now()
    for (const [key, until] of this.#busyUntil) if (until <= now) this.#busyUntil.delete(key)
    for (const key of patches.flatMap((patch) => this.#typedKeysIn(patch)))
      this.#busyUntil.set(key, now + durations.idle * (1 + this.random()))
  }

  onOwnWrite(patches: Patch[]): void {
    this.#losses = 0
    for (const key of patches.flatMap(Object.keys)) this.#busyUntil.delete(key)
  }

  /** Only one of the pages that change a value at once can win in each round trip. The others spread their next attempts. */
  onStale(): void {
    this.#retryAt = performance.now() + this.random() * backoff(++this.#losses, durations.minRetry, durations.maxRetry)
  }

  /** Reports whether the user is still typing in a refused text. If so, the text is sent again only once the user pauses. */
  awaitOwnPause(key: string): boolean {
    if (this.#ownPauseIn(key) <= performance.now()) return false
    this.#refusedKey = key
    return true
  }

  #ownPauseIn(key: string): number {
    const { lastTyped } = this.pending
    return lastTyped?.key === key ? lastTyped.at + durations.ownPause : 0
  }

  /** Returns the milliseconds until an edit may be sent. */
  delayFor(edit: Edit): number {
    const now = performance.now()
    const keys = this.#typedKeysIn(edit.patch)
    const othersPause = Math.max(now, ...keys.map((key) => this.#busyUntil.get(key) ?? 0))
    if (othersPause > now && !this.#waitingSince.has(edit)) this.#waitingSince.set(edit, now)
    const turn = Math.min(othersPause, (this.#waitingSince.get(edit) ?? now) + durations.maxWait)
    const ownPause = this.#refusedKey !== undefined && keys.includes(this.#refusedKey) ? this.#ownPauseIn(this.#refusedKey) : 0
    return Math.max(turn, ownPause, this.#retryAt) - now
  }

  onSent(edit: Edit): void {
    this.#waitingSince.delete(edit)
    if (this.#refusedKey !== undefined && this.#refusedKey in edit.patch) this.#refusedKey = undefined
  }
}
