// Sends uploads, a few at a time, and retries each until it is stored or refused.
import { Timer, backoff } from '../timers.js'
import { BusyError, toFileError } from './error.js'
import type { FileError } from './error.js'
import type { Upload } from './outbox.js'

/**
 * Times are in milliseconds. The backoff doubles from `retryDelay`. An upload counts as stalled after `maxRetries`, or after several
 * failures over more than `stallTimeout`, but the retries continue.
 */
export interface RetryPolicy {
  maxConcurrent: number
  retryDelay: number
  maxRetries: number
  maxBackoff: number
  stallTimeout: number
}

/** A `BusyError` does not count as a failure, unless the server stays busy for this many milliseconds. */
const maxBusyWait = 300_000

export interface SenderOwner {
  /** Returns the uploads that may be sent now. */
  sendable(): Upload[]
  retryPolicy(upload: Upload): RetryPolicy
  transfer(upload: Upload): Promise<unknown>
  /** Takes an upload out of the queue. */
  settle(upload: Upload, refusal?: FileError): Promise<void>
  onStalled(upload: Upload, error: FileError): void
  onChange(): void
}

export class Sender {
  readonly #inFlight = new Set<Upload>()
  readonly #retryStates = new Map<Upload, { since: number; failures: number; timer: Timer; stallError?: FileError }>()
  #succeededAt = -Infinity

  constructor(
    readonly owner: SenderOwner,
    readonly signal: AbortSignal,
  ) {
    signal.addEventListener('abort', () => this.reset())
  }

  /** When an upload was last on its way, by `performance.now`. Its progress says little, since the system's buffers take it early. */
  get lastSentAt(): number {
    return this.#inFlight.size > 0 ? performance.now() : this.#succeededAt
  }

  /** Returns the last error of an upload that has stalled. */
  stallErrorOf(upload: Upload): FileError | undefined {
    return this.#retryStates.get(upload)?.stallError
  }

  /** Clears all failures, as after an outage. */
  reset(): void {
    for (const { timer } of this.#retryStates.values()) timer.clear()
    this.#retryStates.clear()
  }

  send(): void {
    if (this.signal.aborted) return
    for (const upload of this.owner.sendable()) {
      if (this.#inFlight.size >= this.owner.retryPolicy(upload).maxConcurrent) continue
      if (!this.#inFlight.has(upload) && !this.#retryStates.get(upload)?.timer.isSet) void this.#attempt(upload)
    }
  }

  async #attempt(upload: Upload): Promise<void> {
    this.#inFlight.add(upload)
    const error = await this.owner.transfer(upload).then(() => undefined, toFileError)
    if (this.signal.aborted) return
    if (!error) this.#succeededAt = performance.now()
    if (error && !error.rule) {
      this.#onFailure(upload, error)
    } else {
      this.#retryStates.delete(upload)
      await this.owner.settle(upload, error)
    }
    this.#inFlight.delete(upload)
    this.owner.onChange()
  }

  #onFailure(upload: Upload, error: FileError): void {
    const { retryDelay, maxRetries, maxBackoff, stallTimeout } = this.owner.retryPolicy(upload)
    const state = this.#retryStates.get(upload) ?? { since: performance.now(), failures: 0, timer: new Timer() }
    this.#retryStates.set(upload, state)
    const pause = Math.max(error.retryAfter, backoff(state.failures, retryDelay, maxBackoff))
    const elapsed = performance.now() + pause - state.since
    state.timer.set(pause, () => this.send())
    if (!(error instanceof BusyError)) state.failures++
    const hasStalled =
      error instanceof BusyError ? elapsed > maxBusyWait : state.failures > maxRetries || (state.failures > 3 && elapsed > stallTimeout)
    if (!hasStalled || state.stallError) return
    state.stallError = error
    this.owner.onStalled(upload, error)
  }
}
