// Repeats a piece of work while the page is visible.

/** The pause between two polls, and before a stream connects again, in milliseconds. */
export const interval = 2000

export class Poller {
  #timer = 0
  #running = false
  #wanted = false
  #work
  #ended

  /**
   * @param {() => Promise<void>} work never runs twice at once
   * @param {AbortSignal} ended
   */
  constructor(work, ended) {
    this.#work = work
    this.#ended = ended
    document.addEventListener('visibilitychange', () => document.hidden || this.now(), { signal: ended })
  }

  /** Polls now, or right after the poll that is under way. */
  now() {
    clearTimeout(this.#timer)
    this.#wanted = this.#running
    if (this.#running || this.#ended.aborted) return
    this.#running = true
    this.#work().catch(reportError).finally(() => {
      this.#running = false
      if (this.#wanted) this.now()
      else if (!document.hidden) this.#timer = setTimeout(() => this.now(), interval)
    })
  }
}
