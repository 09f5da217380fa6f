// Gets a room's files from the nearest place that has them.
import { sleep } from '../waiting.js'
import type { Cache } from './cache.js'
import { FileError, fileErrorOf } from './error.js'
import { urlOf } from './urls.js'

export interface Sources {
  /** Waits until the user's storage has been read, and returns the file if it waits there for its upload. */
  waiting(id: string): Promise<Blob | undefined>
  download(id: string): Promise<Blob>
}

/** In milliseconds. */
const times = { firstRetry: 500, longestRetry: 15_000 }
const mostAtOnce = 4

export class Downloads {
  /** The files that have an address, until the room is closed. */
  readonly #shown = new Map<string, Promise<{ blob: Blob; url: string }>>()
  #pauses = new AbortController()
  readonly #turns: (() => void)[] = []
  #running = 0

  constructor(
    readonly cache: Cache,
    readonly sources: Sources,
    readonly signal: AbortSignal,
  ) {
    signal.addEventListener('abort', () => {
      for (const id of this.#shown.keys()) this.forget(id)
      this.hurry()
    })
  }

  async get(id: string): Promise<Blob> {
    const near = (await this.sources.waiting(id)) ?? (await this.cache.get(id))
    if (this.signal.aborted) throw new FileError('the room is closed', 'closed')
    if (near) return near
    const blob = await this.#inTurn(() => this.sources.download(id))
    void this.cache.put(id, blob)
    return blob
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running++ >= mostAtOnce) await new Promise<void>((resolve) => this.#turns.push(resolve))
    try {
      return await work()
    } finally {
      this.#running--
      this.#turns.shift()?.()
    }
  }

  /** It waits through an outage, because the editor does not ask twice. */
  async url(id: string): Promise<string> {
    const earlier = this.#shown.get(id)
    // A file may have arrived since the earlier request was made.
    if (earlier) return earlier.then(({ url }) => url, () => this.url(id))
    const shown = this.#insist(id).then(async (blob) => ({ blob, url: await urlOf(blob) }))
    shown.catch(() => this.#shown.delete(id))
    this.#shown.set(id, shown)
    return (await shown).url
  }

  async #insist(id: string): Promise<Blob> {
    for (let failures = 0; ; failures++) {
      const { signal } = this.#pauses
      const result = await this.get(id).catch(fileErrorOf)
      if (!(result instanceof FileError)) return result
      if (result.rule) throw result
      await sleep(result.retryAfter || Math.min(times.firstRetry * 2 ** failures, times.longestRetry), signal)
    }
  }

  /** Cuts the pauses between attempts short. */
  hurry(): void {
    this.#pauses.abort()
    this.#pauses = new AbortController()
  }

  /** Brings a file that is shown back into the cache, if that has evicted it. */
  async keep(id: string): Promise<void> {
    const shown = await this.#shown.get(id)?.catch(() => undefined)
    if (shown && !(await this.cache.get(id))) await this.cache.put(id, shown.blob)
  }

  forget(id: string): void {
    this.#shown.get(id)?.then(({ url }) => URL.revokeObjectURL(url), () => {})
    this.#shown.delete(id)
  }
}
