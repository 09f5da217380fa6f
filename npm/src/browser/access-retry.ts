// When a page without access asks for a token again. An identity provider may have none while it is offline, or only an expired one just
// after a sleep.
import { Timer, backoff, waitAtMost } from './timers.js'

/** In milliseconds. Several events report one return of a tab, so those within `sameReturn` share an unanswered request. */
const durations = { minBackoff: 1000, maxBackoff: 30_000, firstRound: 300_000, laterRound: 60_000, sameReturn: 1000 }

/** Asks with growing pauses for five minutes from its creation, and for a minute from each `askNow`. */
export class AccessRetry {
  readonly #timer = new Timer()
  #endsAt = performance.now() + durations.firstRound
  #pauses = 0
  #isAsking = false

  /** `ask` must not reject. */
  constructor(
    readonly ask: () => Promise<void>,
    readonly random: () => number,
  ) {
    this.#schedule()
  }

  /** Asks because the tab or the network has returned. A request from before a `newNetwork` may never get its answer. */
  askNow(newNetwork: boolean): void {
    if (this.#isAsking && !newNetwork) return
    this.#isAsking = true
    this.#endsAt = Math.max(this.#endsAt, performance.now() + durations.laterRound)
    this.#pauses = 0
    this.#schedule()
    void waitAtMost(durations.sameReturn, this.ask()).then(() => (this.#isAsking = false))
  }

  stop(): void {
    this.#timer.clear()
  }

  #schedule(): void {
    const delay = backoff(this.#pauses++, durations.minBackoff, durations.maxBackoff) * (0.75 + this.random() / 4)
    if (performance.now() + delay > this.#endsAt) return
    this.#timer.set(delay, () => {
      this.#schedule()
      void this.ask()
    })
  }
}
