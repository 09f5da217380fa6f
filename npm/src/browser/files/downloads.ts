// Gets a room's files from the upload queue, the cache or the server, in that order.
import { backoff, sleep, resultWithin } from '../timers.js'
import type { FileCache } from './cache.js'
import { FileError, toFileError } from './error.js'
import { isReadable } from './stored.js'
import { urlOf } from './urls.js'

export interface Sources {
  /** Waits until the user's storage has been read, and returns the file if it waits there for its upload. */
  queuedUpload(id: string): Promise<Blob | undefined>
  download(id: string): Promise<Blob>
}

/**
 * In milliseconds. A cache that hangs delays a download by at most `cacheTimeout`, and the error of a failed download by at most
 * `cacheFallbackTimeout`.
 */
const durations = { cacheTimeout: 1000, cacheFallbackTimeout: 3000, minBackoff: 500, maxBackoff: 15_000 }
const maxConcurrent = 4

export class Downloads {
  /** The files that have an object URL. They are kept until the room is closed. */
  readonly #loaded = new Map<string, { blob: Blob; url: string }>()
  readonly #inFlight = new Map<string, Promise<string>>()
  #retryWaits = new AbortController()
  readonly #slotWaiters: (() => void)[] = []
  #running = 0

  constructor(
    readonly cache: FileCache,
    readonly sources: Sources,
    readonly signal: AbortSignal,
  ) {
    signal.addEventListener('abort', () => {
      for (const id of [...this.#loaded.keys(), ...this.#inFlight.keys()]) this.evict(id)
      this.retryNow()
    })
  }

  async get(id: string): Promise<Blob> {
    const queued = await this.sources.queuedUpload(id)
    const cached = queued ? Promise.resolve(queued) : this.cache.get(id)
    const local = await resultWithin(durations.cacheTimeout, cached)
    if (this.signal.aborted) throw new FileError('the room is closed', 'closed')
    if (local) return local
    try {
      const blob = await this.#withSlot(() => this.sources.download(id))
      void this.cache.put(id, blob)
      return blob
    } catch (error) {
      const late = await resultWithin(durations.cacheFallbackTimeout, cached)
      if (!late) throw error
      return late
    }
  }

  async #withSlot<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running++ >= maxConcurrent) await new Promise<void>((resolve) => this.#slotWaiters.push(resolve))
    try {
      return await work()
    } finally {
      this.#running--
      this.#slotWaiters.shift()?.()
    }
  }

  /** Reports whether a file has an object URL already. */
  has(id: string): boolean {
    return this.#loaded.has(id)
  }

  /** Returns a file that has an object URL. The cache may have evicted it. */
  inMemory(id: string): Blob | undefined {
    return this.#loaded.get(id)?.blob
  }

  /** Makes one attempt to load a file and create its URL. */
  tryUrl(id: string): Promise<string> {
    const loaded = this.#loaded.get(id)
    if (loaded) return Promise.resolve(loaded.url)
    if (this.#inFlight.has(id)) return this.#inFlight.get(id)!
    const isWanted = () => this.#inFlight.get(id) === attempt
    const attempt: Promise<string> = this.get(id)
      .then(async (blob) => {
        const url = await urlOf(blob)
        if (isWanted()) this.#loaded.set(id, { blob, url })
        else URL.revokeObjectURL(url)
        return isWanted() ? url : this.tryUrl(id)
      })
      .finally(() => isWanted() && this.#inFlight.delete(id))
    this.#inFlight.set(id, attempt)
    return attempt
  }

  /** Returns a file's URL. It retries throughout an outage, because the editor requests a URL only once. */
  async url(id: string): Promise<string> {
    await this.#inFlight.get(id)?.catch(() => {}) // the file may have arrived since that attempt began
    return this.#retry(() => this.tryUrl(id))
  }

  /** Repeats an attempt until it succeeds, or fails for good. */
  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    for (let failures = 0; ; failures++) {
      const { signal } = this.#retryWaits
      const result = await attempt().catch(toFileError)
      if (!(result instanceof FileError)) return result
      if (result.rule) throw result
      await sleep(result.retryAfter || backoff(failures, durations.minBackoff, durations.maxBackoff), signal)
    }
  }

  /** Ends the backoff of all waiting downloads. */
  retryNow(): void {
    this.#retryWaits.abort()
    this.#retryWaits = new AbortController()
  }

  /** Makes sure that the cache has a file, if it can be had. It retries throughout an outage, and does not reject. */
  async ensureCached(id: string): Promise<void> {
    const blob = this.inMemory(id) ?? (await this.#retry(() => this.get(id)).catch(() => undefined))
    if (blob && !(await this.cache.get(id))) await this.cache.put(id, blob)
  }

  /** Evicts the files that the browser can no longer read, so that the next request fetches them again. */
  async evictUnreadable(): Promise<void> {
    for (const [id, { blob }] of [...this.#loaded]) if (!(await isReadable(blob))) this.evict(id)
  }

  evict(id: string): void {
    const loaded = this.#loaded.get(id)
    if (loaded) URL.revokeObjectURL(loaded.url)
    this.#loaded.delete(id)
    this.#inFlight.delete(id)
  }
}
