// A room's files on the server. They have the address of its socket.
import type { Platform } from '../platform.js'
import { Timer } from '../waiting.js'
import { FileError } from './error.js'
import type { HttpResponse } from './http.js'
import type { Upload } from './outbox.js'

export const isFileId = (id: unknown): id is string => typeof id === 'string' && /^[\w-][\w.-]{0,127}$/.test(id)

/** The rule for each `Weft-Reason` that is final. After a ban or a deletion an upload waits, as an edit does. */
const rules: Record<string, string> = {
  file_too_large: 'fileSize',
  room_files_full: 'filesFull',
  files_off: 'filesOff',
  file_differs: 'fileDiffers',
  file_damaged: 'fileDamaged',
  no_file: 'fileMissing',
  bad_request: 'fileId',
  read_only: 'readonly',
}

/** A browser shows a refusal only after it has sent the whole body. So the page asks before it sends a file of this size. */
const askFromBytes = 1 << 20

/** In milliseconds. */
const times = { silence: 30_000, longestSilence: 480_000, longestWait: 60_000, betweenRenewals: 5000 }

async function errorOf(response: HttpResponse): Promise<FileError> {
  const reason = response.header('Weft-Reason')
  const retryAfter = Math.min(Number(response.header('Retry-After')) * 1000 || 0, times.longestWait)
  if (response.status === 426) return new FileError('this release of Weft stores no files', 'filesOff')
  if (reason) return new FileError((await response.body.text()).trim() || reason, rules[reason], retryAfter)
  if (response.status === 413) return new FileError('the file is too large for a proxy in front of Weft', 'fileSize')
  return new FileError(`a proxy in front of Weft has answered with the status ${response.status}`, undefined, retryAfter)
}

export class Remote {
  /** Doubles whenever a request times out, since large buffers can hide the progress on a slow line. */
  #silence = times.silence
  #renewedAt = -Infinity

  constructor(
    readonly platform: Pick<Platform, 'request'>,
    readonly socketUrl: URL,
    /** Returns nothing while the page must not use the network. */
    readonly token: () => string | undefined | Promise<string | undefined>,
    readonly signal: AbortSignal,
    readonly renewToken?: () => unknown,
  ) {}

  async get(id: string): Promise<Blob> {
    return (await this.#call('GET', { file: id })).body
  }

  async send({ id, blob, isCopy }: Pick<Upload, 'id' | 'blob' | 'isCopy'>): Promise<void> {
    if (isCopy && (await this.#has(id))) return
    if (!blob) throw new FileError('this browser does not have the file: open its board, and copy it again', 'fileMissing')
    if (blob.size >= askFromBytes) await this.#call('GET', { file: id, size: String(blob.size) })
    await this.#call('PUT', { file: id }, blob)
  }

  async #has(id: string): Promise<boolean> {
    try {
      await this.#call('HEAD', { file: id })
      return true
    } catch (error) {
      if ((error as FileError).rule) return false
      throw error
    }
  }

  async #call(method: string, query: Record<string, string>, body?: Blob): Promise<HttpResponse> {
    const token = await this.token()
    if (!token || this.signal.aborted) throw new FileError('the page is offline')
    const url = new URL(this.socketUrl.href.replace(/^ws/, 'http'))
    for (const name of ['token', 'weft', 'parts']) url.searchParams.delete(name)
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value)
    const response = await this.#request(method, url, token, body)
    if (response.status === 401) this.#renew()
    if (response.status >= 300) throw await errorOf(response)
    // Weft never sends HTML, but many web servers answer every unknown address with the application's page.
    if (response.body.type.startsWith('text/html')) throw new FileError(`${url.origin} forwards only sockets to Weft, and must forward HTTP requests too`)
    return response
  }

  /** A token may end while its socket stays open. All of a board's images notice that together. */
  #renew(): void {
    if (performance.now() - this.#renewedAt < times.betweenRenewals) return
    this.#renewedAt = performance.now()
    this.renewToken?.()
  }

  async #request(method: string, url: URL, token: string, body?: Blob): Promise<HttpResponse> {
    const attempt = new AbortController()
    const abort = () => attempt.abort()
    const watch = new Timer()
    const timeOut = () => {
      this.#silence = Math.min(2 * this.#silence, times.longestSilence)
      abort()
    }
    const progressed = () => watch.set(this.#silence, timeOut)
    progressed()
    this.signal.addEventListener('abort', abort)
    try {
      const headers = { Authorization: `Bearer ${encodeURIComponent(token)}` }
      return await this.platform.request({ method, url: url.href, headers, body, signal: attempt.signal, progressed })
    } catch {
      throw new FileError(`${url.origin} has not answered a request for a file`)
    } finally {
      watch.clear()
      this.signal.removeEventListener('abort', abort)
    }
  }
}
