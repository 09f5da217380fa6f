// Takes the files of copied or cut images to the board on which the user pastes them. The first board downloads them into the cache, also
// after it has been closed. Until a file is there, the cache has a note of it, for which a paste in any tab waits.
import { Locks } from '../locks.js'
import type { FilesContext } from './context.js'
import { BusyError, FileError } from './error.js'

/** In milliseconds. A paste looks for its file at `pollInterval`, and nobody waits for a file that was copied over `maxAge` ago. */
const durations = { pollInterval: 1000, maxAge: 24 * 3_600_000 }

export class Copies {
  readonly #downloading = new Set<string>()
  readonly #locks: Locks

  constructor(readonly files: FilesContext) {
    this.#locks = new Locks(files.platform)
    files.signal.addEventListener('abort', () => this.#locks.close())
  }

  get isBusy(): boolean {
    return this.#downloading.size > 0
  }

  /** Gets a file of this board into the cache. It retries throughout an outage. */
  async add(id: string, time = Date.now()): Promise<void> {
    const { cache, downloads, owner, signal } = this.files
    if (this.#downloading.has(id)) return
    this.#downloading.add(id)
    const lock = `copies/${owner.pending.tab}/${id}`
    await this.#locks.tryAcquire(lock).catch(() => {}) // a paste waits all the same
    await cache.setAwaited(id, { id, lock, time })
    await downloads.ensureCached(id)
    if (signal.aborted) return // the board's next visit goes on
    await cache.setAwaited(id, undefined)
    this.#locks.release((name) => name === lock)
    this.#downloading.delete(id)
    owner.update()
  }

  /** Goes on with the downloads that an earlier visit of this board has left. */
  async resume(): Promise<void> {
    const { cache } = this.files
    for (const { id, time } of await cache.awaited()) {
      if (Date.now() - time < durations.maxAge) void this.add(id, time)
      else await cache.setAwaited(id, undefined)
    }
  }

  /** Looks for a pasted file on all of the user's boards. It returns an error that is worth a retry if one of them has yet to download it. */
  async find(id: string): Promise<Blob | FileError | undefined> {
    const { cache, downloads, owner, platform } = this.files
    const { user } = owner.persistence.name
    const awaited = await cache.searchAwaited(user, id) // first, since it goes once the file is there
    const blob = downloads.inMemory(id) ?? (await cache.search(user, id))
    if (blob || !awaited || Date.now() - awaited.time >= durations.maxAge) return blob
    const release = await platform.lock?.(awaited.lock)
    release?.()
    const problem = 'this browser has yet to download the file: open the board from which it was copied'
    return release ? new FileError(problem) : new BusyError(problem, undefined, durations.pollInterval)
  }
}
