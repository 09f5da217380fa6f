// Has the browser ask its user before the page unloads.
import type { Platform } from './platform.js'

export class UnloadGuard {
  #listening?: AbortController

  constructor(
    readonly platform: Platform,
    readonly shouldAsk: () => boolean,
  ) {}

  /** Listens only while it must, because a listener keeps a page out of Firefox's back/forward cache. */
  update(): void {
    if (!this.shouldAsk()) {
      this.#listening?.abort()
      this.#listening = undefined
    } else if (!this.#listening) {
      this.#listening = new AbortController()
      this.platform.guardUnload?.(this.shouldAsk, this.#listening.signal)
    }
  }
}
