// The files that a user has seen. The room can supply them again, so a cache that fails is no error. The keys below USER/ROOM/ are:
//
//   cache/blobs/ID/blob   a file
//   cache/blobs/ID/bytes  its bytes instead, if the storage has refused the file
//   cache/uses/ID         its size and the time of its last use, apart from it so that a use does not write the file again
//   cache/awaited/ID/     a note that the file was copied, and is not here yet
//   cache/erased          the timestamp of the room's last erasure for which the cache was cleared
import { listBoards } from '../boards.js'
import type { StoredBoard } from '../boards.js'
import type { Disk } from '../disk.js'
import { storedUploads } from './outbox.js'
import { blobOf, storeFile } from './stored.js'
import type { Bytes, BoardStorage } from './stored.js'

/** The size of the files that a browser keeps, of all users and boards together. */
export const maxCachedBytes = 512 << 20

/** A smaller file counts as this size, which bounds the number of files. */
const minEntryBytes = 64 << 10

interface Usage {
  id: string
  bytes: number
  usedAt: number
}

/** A copied file that its board is downloading. */
interface Awaited {
  id: string
  /** The lock that the downloading tab holds. */
  lock: string
  /** When the user has copied it, by the wall clock. */
  time: number
}

const awaitedKey = (prefix: string, id: string) => `${prefix}cache/awaited/${encodeURIComponent(id)}/`
const filePrefix = (prefix: string, id: string) => `${prefix}cache/blobs/${encodeURIComponent(id)}/`
const usageKey = (prefix: string, id: string) => `${prefix}cache/uses/${encodeURIComponent(id)}`
const usageOf = (id: string, { size }: Blob): Usage => ({ id, bytes: Math.max(size, minEntryBytes), usedAt: Date.now() })

async function readBlob({ disk, prefix }: BoardStorage, id: string): Promise<Blob | undefined> {
  const [[key, value] = []] = await disk.read(filePrefix(prefix, id))
  return key?.endsWith('/bytes') ? blobOf(value as Bytes) : (value as Blob | undefined)
}

/** Evicts the least recently used files until the rest fits. It reports whether it has evicted any. */
export async function trimCache(disk: Disk, maxBytes: number): Promise<boolean> {
  const usages: (Usage & { prefix: string })[] = []
  for (const { prefix } of await listBoards(disk)) {
    for (const [, usage] of await disk.read(`${prefix}cache/uses/`)) usages.push({ ...(usage as Usage), prefix })
  }
  usages.sort((a, b) => b.usedAt - a.usedAt)
  const keys: [string][] = []
  let total = 0
  for (const { prefix, id, bytes } of usages) {
    total += bytes
    if (total > maxBytes) keys.push([filePrefix(prefix, id)], [usageKey(prefix, id)])
  }
  if (keys.length > 0) await disk.write(keys)
  return keys.length > 0
}

export class FileCache {
  /** The bytes that were added since the last trim, which reads the list of all files. */
  #bytesSinceTrim = Infinity

  /**
   * `boardStorage` returns undefined while the user's storage is not open. While the storage `isStalled`, the cache only performs
   * deletions.
   */
  constructor(
    readonly boardStorage: () => BoardStorage | undefined,
    readonly isStalled: () => boolean = () => false,
  ) {}

  async #withStorage<T>(work: (boardStorage: BoardStorage) => Promise<T>): Promise<T | undefined> {
    const boardStorage = this.boardStorage()
    return boardStorage && work(boardStorage).catch(() => undefined)
  }

  async get(id: string): Promise<Blob | undefined> {
    if (this.isStalled()) return undefined
    const blob = await this.#withStorage((boardStorage) => readBlob(boardStorage, id))
    if (blob) void this.#withStorage(({ disk, prefix }) => disk.write([[usageKey(prefix, id), usageOf(id, blob)]]))
    return blob
  }

  async put(id: string, blob: Blob): Promise<void> {
    if (this.isStalled()) return
    return this.#withStorage(async ({ disk, prefix }) => {
      const usage = usageOf(id, blob)
      const keyPrefix = filePrefix(prefix, id)
      await storeFile(blob, (form) =>
        disk.write([
          [`${keyPrefix}blob`, form.blob],
          [`${keyPrefix}bytes`, form.bytes],
          [usageKey(prefix, id), usage],
        ]),
      )
      this.#bytesSinceTrim += usage.bytes
      if (this.#bytesSinceTrim < maxCachedBytes / 32) return
      this.#bytesSinceTrim = 0
      await trimCache(disk, maxCachedBytes)
    })
  }

  /** Looks for a file on a user's boards, also among their uploads. */
  async search(user: string, id: string, isSource: (board: StoredBoard) => boolean = () => true): Promise<Blob | undefined> {
    if (this.isStalled()) return undefined
    return this.#withStorage(async ({ disk }) => {
      for (const { prefix } of (await listBoards(disk, user)).filter(isSource)) {
        const waiting = (await storedUploads(disk, prefix)).find((upload) => upload.id === id)
        const blob = waiting?.blob ?? (await readBlob({ disk, prefix }, id))
        if (blob) return blob
      }
    })
  }

  async setAwaited(id: string, awaited: Awaited | undefined): Promise<void> {
    if (awaited && this.isStalled()) return
    return this.#withStorage(({ disk, prefix }) => disk.write([[awaitedKey(prefix, id), awaited]]))
  }

  /** Lists the awaited files of this board. */
  async awaited(): Promise<Awaited[]> {
    const entries = await this.#withStorage(({ disk, prefix }) => disk.read(`${prefix}cache/awaited/`))
    return entries?.map(([, awaited]) => awaited as Awaited) ?? []
  }

  /** Looks for an awaited file on all boards of a user. */
  async searchAwaited(user: string, id: string): Promise<Awaited | undefined> {
    if (this.isStalled()) return undefined
    return this.#withStorage(async ({ disk }) => {
      const entries = await Promise.all((await listBoards(disk, user)).map(({ prefix }) => disk.read(awaitedKey(prefix, id))))
      return entries.flat()[0]?.[1] as Awaited | undefined
    })
  }

  clear(): Promise<void> {
    return this.#withStorage(({ disk, prefix }) => disk.write([[`${prefix}cache/`]]))
  }

  /** Clears the cache once for each erasure of the room. */
  clearAfterErasure(timestamp: number): Promise<void> {
    return this.#withStorage(({ disk, prefix }) => {
      const key = `${prefix}cache/erased`
      return disk.update(key, (known) => (known === timestamp ? [] : [[`${prefix}cache/`], [key, timestamp]]))
    })
  }
}
