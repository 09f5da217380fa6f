// A room's files on the server. They are served at the URL of its socket.
import type { Platform } from '../platform.js'
import { Timer } from '../timers.js'
import { BusyError, FileError, NoResponseError } from './error.js'
import type { HttpRequest, HttpResponse } from './http.js'
import type { Upload } from './outbox.js'

export const isFileId = (id: unknown): id is string => typeof id === 'string' && /^[\w-][\w.-]{0,127}$/.test(id)

/** The rule for each `Weft-Reason` that is final. After a ban or a deletion an upload waits, as an edit does. */
const rulesByReason: Record<string, string> = {
  file_too_large: 'fileSize',
  room_files_full: 'filesFull',
  files_off: 'filesOff',
  file_differs: 'fileDiffers',
  file_damaged: 'fileDamaged',
  no_file: 'fileMissing',
  bad_request: 'fileId',
  read_only: 'readonly',
}

const busyReasons = ['limited', 'overloaded', 'draining']

const tooLargeForProxy = 'the file is too large for a proxy in front of Weft; raise its limit on request bodies'

/** A proxy counts as the cause after this many refusals in a row. A single one may be a node's restart. */
const proxyRefusalThreshold = 2

/** A browser reports a refusal only after it has sent the whole body. So a file of at least this size is checked with the server first. */
const precheckMinBytes = 1 << 20

/** In milliseconds. */
const durations = { idleTimeout: 30_000, maxIdleTimeout: 480_000, maxRetryAfter: 60_000, minRenewalInterval: 5000 }

async function errorOf(response: HttpResponse): Promise<FileError> {
  const reason = response.header('Weft-Reason')
  const retryAfter = Math.min(Number(response.header('Retry-After')) * 1000 || 0, durations.maxRetryAfter)
  if (response.status === 426) return new FileError('this release of Weft stores no files', 'filesOff')
  if (reason)
    return new (busyReasons.includes(reason) ? BusyError : FileError)(
      (await response.body.text()).trim() || reason,
      rulesByReason[reason],
      retryAfter,
    )
  if (response.status === 413) return new FileError(tooLargeForProxy, 'fileSize')
  return new FileError(`a proxy in front of Weft has answered with the status ${response.status}`, undefined, retryAfter)
}

export class RemoteFiles {
  /** When bytes have last moved, by `performance.now`. */
  lastProgressAt = -Infinity
  /** Doubles whenever a request times out, since large buffers can hide the progress on a slow network. */
  #idleTimeout = durations.idleTimeout
  #renewedAt = -Infinity
  /** By file, the number of refusals by a proxy in a row. It is -1 once the network or Weft has turned out to be the cause. */
  readonly #proxyRefusals = new WeakMap<Blob, number>()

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
    if (isCopy && (await this.has(id))) return
    if (!blob) throw new FileError('this browser does not have the file: open its board, and copy it again', 'fileMissing')
    if (blob.size >= precheckMinBytes) await this.#precheck(id, blob)
    try {
      await this.#call('PUT', { file: id }, blob)
    } catch (error) {
      const isProxy = error instanceof NoResponseError && (await this.#isRefusedByProxy(id, blob).catch(() => false))
      throw isProxy ? new FileError(tooLargeForProxy, 'fileSize') : error
    }
  }

  async #precheck(id: string, { size }: Blob): Promise<void> {
    await this.#call('GET', { file: id, size: String(size) })
  }

  /**
   * A proxy's own 413 has no CORS headers, so to a page on another origin it looks like a network error. But Weft answers a POST in a way
   * that the page may read. If the same bytes get only an answer that it may not read, and small requests work, a proxy has refused them.
   */
  async #isRefusedByProxy(id: string, blob: Blob): Promise<boolean> {
    const refusals = this.#proxyRefusals.get(blob) ?? 0
    if (refusals < 0) return false
    const post = { method: 'POST', url: this.#urlOf({ file: id }).href, headers: {}, body: blob.slice() }
    const getsResponse = (allowOpaque: boolean) =>
      this.#request({ ...post, allowOpaque }).then(
        () => true,
        () => false,
      )
    this.#proxyRefusals.delete(blob)
    await this.#precheck(id, blob)
    if ((await getsResponse(false)) || !(await getsResponse(true))) {
      this.#proxyRefusals.set(blob, -1)
      return false
    }
    await this.#precheck(id, blob)
    this.#proxyRefusals.set(blob, refusals + 1)
    return refusals + 1 >= proxyRefusalThreshold
  }

  async has(id: string): Promise<boolean> {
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
    const url = this.#urlOf(query)
    const response = await this.#request({ method, url: url.href, headers: { Authorization: `Bearer ${encodeURIComponent(token)}` }, body })
    if (response.status === 401) this.#renew()
    if (response.status >= 300) throw await errorOf(response)
    // Weft never sends HTML, but many web servers answer every unknown address with the application's page.
    if (response.body.type.startsWith('text/html'))
      throw new FileError(`${url.origin} forwards only sockets to Weft, and must forward HTTP requests too`)
    return response
  }

  #urlOf(query: Record<string, string>): URL {
    const url = new URL(this.socketUrl.href.replace(/^ws/, 'http'))
    for (const name of ['token', 'weft', 'parts']) url.searchParams.delete(name)
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value)
    return url
  }

  /**
   * Renews the token, which may expire while its socket stays open. This is rate limited, because all of a board's images fail together.
   */
  #renew(): void {
    if (performance.now() - this.#renewedAt < durations.minRenewalInterval) return
    this.#renewedAt = performance.now()
    this.renewToken?.()
  }

  async #request(request: Omit<HttpRequest, 'signal' | 'onProgress'>): Promise<HttpResponse> {
    const attempt = new AbortController()
    const abort = () => attempt.abort()
    const idleTimer = new Timer()
    const timeOut = () => {
      this.#idleTimeout = Math.min(2 * this.#idleTimeout, durations.maxIdleTimeout)
      abort()
    }
    const onProgress = () => {
      this.lastProgressAt = performance.now()
      idleTimer.set(this.#idleTimeout, timeOut)
    }
    idleTimer.set(this.#idleTimeout, timeOut)
    this.signal.addEventListener('abort', abort)
    try {
      return await this.platform.request({ ...request, signal: attempt.signal, onProgress })
    } catch {
      throw new (attempt.signal.aborted ? FileError : NoResponseError)(
        `${new URL(request.url).origin} has not answered a request for a file`,
      )
    } finally {
      idleTimer.clear()
      this.signal.removeEventListener('abort', abort)
    }
  }
}
