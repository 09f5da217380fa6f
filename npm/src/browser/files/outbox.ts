// The uploads that wait for a room, in memory and under the keys USER/ROOM/uploads/KEY.
import type { Disk } from '../disk.js'
import { FileError } from './error.js'
import { blobOf, isReadable, storeFile } from './stored.js'
import type { Bytes, BoardStorage, StoredForm } from './stored.js'

export interface Upload {
  /** Later uploads sort later. */
  key: string
  /** The file's id in the room. */
  id: string
  /** It is missing until a pasted file has been found, or a photo has been scaled. */
  blob?: Blob
  /** Whether the file was pasted, so that the room may have it already. */
  isCopy?: boolean
  /** Set if the file goes to the application's own provider, which gets this. */
  metadata?: object
  /** `tab`, `time` and `madeAt` mean the same as in `Edit`. */
  tab: string
  time: number
  madeAt: number
}

/** Returns a board's stored uploads, or those whose keys begin with `key`. */
export async function storedUploads(disk: Disk, prefix: string, key = ''): Promise<Upload[]> {
  return (await disk.read(`${prefix}uploads/${key}`)).map(([, stored]) => {
    const { bytes, ...upload } = stored as Upload & StoredForm
    return bytes ? { ...upload, blob: blobOf(bytes) } : upload
  })
}

export interface OutboxOwner {
  /** Returns nothing while the user's storage is not open. */
  boardStorage(): BoardStorage | undefined
  freeSpace(disk: Disk): Promise<unknown>
  onChange(): void
}

export class Outbox {
  uploads: Upload[] = []
  /** The storage connection to which each upload was last written. */
  readonly #writtenTo = new WeakMap<Upload, Disk>()
  readonly #unstored = new WeakSet<Upload>()
  /** The uploads that have been written to the storage. */
  readonly #stored = new WeakSet<Upload>()
  /** The files that the storage takes only as bytes. That is so in a private window, whose storage is lost together with its Blobs. */
  readonly #bytes = new WeakMap<Upload, Bytes>()
  /** The keys of all uploads that this tab has had. A read that was in flight must not add a removed one again. */
  readonly #seenKeys = new Set<string>()

  constructor(readonly owner: OutboxOwner) {}

  /** Whether the storage has refused an upload. */
  get hasFailed(): boolean {
    return this.uploads.some((upload) => this.#unstored.has(upload))
  }

  /** Whether an upload is not in the storage yet, as while its photo is prepared or written. */
  get hasUnwritten(): boolean {
    return this.uploads.some((upload) => !this.#stored.has(upload))
  }

  add(upload: Upload): void {
    this.#seenKeys.add(upload.key)
    this.uploads.push(upload)
  }

  /** Sets an upload's file, and stores the upload. */
  setBlob(upload: Upload, blob: Blob): void {
    upload.blob = blob
    this.#writtenTo.delete(upload)
    this.save()
  }

  /** Stores the uploads that were not written to the current connection, and with `retry` also those whose write has failed. */
  save(retry = false): void {
    const boardStorage = this.owner.boardStorage()
    if (!boardStorage) return
    for (const upload of this.uploads.filter(({ blob, isCopy }) => blob ?? isCopy)) {
      if (this.#writtenTo.get(upload) !== boardStorage.disk || (retry && this.#unstored.has(upload))) void this.#store(boardStorage, upload)
    }
  }

  async #store({ disk, prefix }: BoardStorage, upload: Upload): Promise<void> {
    const key = `${prefix}uploads/${upload.key}`
    const isRepeated = this.#writtenTo.has(upload)
    this.#writtenTo.set(upload, disk)
    const write = (form: StoredForm) => {
      if (form.bytes) this.#bytes.set(upload, form.bytes)
      return this.uploads.includes(upload) ? disk.write([[key, { ...upload, blob: undefined, ...form }]]) : undefined
    }
    const store = async () => {
      // WebKit loses a stored Blob that is written over itself.
      if (isRepeated && (await this.#storedBlobOf(upload))) return
      if (isRepeated) await this.restore(upload)
      await (upload.blob ? storeFile(upload.blob, write) : write({}))
    }
    try {
      await store().catch(async () => {
        await this.owner.freeSpace(disk)
        await store()
      })
      this.#unstored.delete(upload)
      this.#stored.add(upload)
    } catch {
      this.#unstored.add(upload)
    }
    this.owner.onChange()
  }

  /** Replaces an upload's Blob if the browser has lost it. It throws if the file cannot be had, with a `rule` if that is final. */
  async restore(upload: Upload): Promise<void> {
    if (!upload.blob || (await isReadable(upload.blob))) return
    const bytes = this.#bytes.get(upload)
    const blob = bytes ? blobOf(bytes) : await this.#storedBlobOf(upload)
    if (!blob) throw new FileError('this browser has lost the file: add it again', 'fileMissing')
    upload.blob = blob
  }

  /** Returns the stored file of an upload, if that can be read. */
  async #storedBlobOf({ key }: Upload): Promise<Blob | undefined> {
    const boardStorage = this.owner.boardStorage()
    if (!boardStorage) throw new FileError("the browser's storage has the file, and does not answer")
    const blob = (await storedUploads(boardStorage.disk, boardStorage.prefix, key)).find((stored) => stored.key === key)?.blob
    return blob && (await isReadable(blob)) ? blob : undefined
  }

  /** Takes over stored uploads. Repeating an upload is harmless, so two tabs may have the same one. */
  async adopt(isWanted: (upload: Upload) => Promise<boolean> | boolean = () => true): Promise<void> {
    const boardStorage = this.owner.boardStorage()
    if (!boardStorage) return
    for (const upload of await storedUploads(boardStorage.disk, boardStorage.prefix)) {
      if (!(await isWanted(upload)) || this.#seenKeys.has(upload.key)) continue
      this.#writtenTo.set(upload, boardStorage.disk)
      this.#stored.add(upload)
      this.add(upload)
    }
  }

  remove(upload: Upload): void {
    this.uploads = this.uploads.filter((other) => other !== upload)
    const boardStorage = this.owner.boardStorage()
    boardStorage?.disk.write([[`${boardStorage.prefix}uploads/${upload.key}`]]).catch(() => {}) // it would only be sent again
  }
}

/** Reports whether an upload or an edit was made before the room's last erasure. */
export const predatesErasure = ({ madeAt }: { madeAt: number }, erased = 0): boolean => madeAt > 0 && madeAt < erased

/** Throws if the room has been erased since the user added a file, which must not bring a part of the room back. */
export function checkErasure(upload: Upload, erased?: number): void {
  if (predatesErasure(upload, erased)) throw new FileError('the room has been erased', 'erased')
}
