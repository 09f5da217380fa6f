// Notices a server that keeps the socket alive, but answers neither a join nor an edit, as when its storage is down.
import { Timer } from './timers.js'

/** In milliseconds. */
const stallAfter = 10_000

export class StallDetector {
  isStalled = false
  readonly #timer = new Timer()
  /** When the page has begun to wait, or has last seen progress. It is undefined unless the page waits on an open socket. */
  #since?: number
  /** The wait on the last socket. The page replaces a silent socket, so the wait goes on if another opens soon. */
  #interrupted?: { at: number; waited: number }
  /** Whether a pong has shown that no backlog delays the answer. */
  #hasNoBacklog = false

  constructor(readonly onChange: () => void) {}

  /** Follows the open socket. It does not call `onChange`. */
  update(isWaiting: boolean): void {
    if (!isWaiting) return this.#stop()
    if (this.#since !== undefined) return
    const { at = -Infinity, waited = 0 } = this.#interrupted ?? {}
    this.#start(performance.now() - at <= stallAfter ? waited : 0)
  }

  /** An answer has arrived, or a part of a long message has in either direction. */
  onProgress(): void {
    const { isStalled } = this
    if (this.#since === undefined) return
    this.#start(0)
    if (isStalled) this.onChange()
  }

  /** Someone else's change has arrived. On a slow network, the answer may be queued behind many of them. */
  onBroadcast(): void {
    if (!this.#hasNoBacklog) this.onProgress()
  }

  onPong(): void {
    this.#hasNoBacklog = true
  }

  onClose(): void {
    const at = performance.now()
    const since = this.#since
    this.#stop()
    if (since !== undefined) this.#interrupted = { at, waited: at - since }
  }

  #start(waited: number): void {
    this.#stop()
    this.#since = performance.now() - waited
    this.isStalled = waited >= stallAfter
    if (this.isStalled) return
    this.#timer.set(stallAfter - waited, () => {
      this.isStalled = true
      this.onChange()
    })
  }

  #stop(): void {
    this.#timer.clear()
    this.#since = this.#interrupted = undefined
    this.isStalled = this.#hasNoBacklog = false
  }
}
