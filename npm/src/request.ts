// Turns a call into an HTTP request, and retries it while that is safe and may help.

export interface ClientOptions {
  /** Where the API is served, without `/v1`; `http://127.0.0.1:9090` by default. */
  url?: string | undefined
  /** An API key, from `weft keys new`. A server without keys admits programs on its own machine. */
  key?: string | undefined
  /**
   * How often a failed call is repeated; 5 by default. A change gets an `Idempotency-Key`, so it is applied once. A room
   * takes 4096 keys in five minutes. With 0, no key is added, which suits a faster writer.
   */
  retries?: number | undefined
  /** How long one attempt may take, in milliseconds; a minute by default. */
  timeout?: number | undefined
  fetch?: typeof fetch | undefined
}

export interface CallOptions {
  /** Ends the call, with its retries. */
  signal?: AbortSignal | undefined
}

/** What the OpenAPI description says about an operation's request. */
export interface Route {
  method: string
  path: string
  query: readonly string[]
  headers: readonly string[]
  /** Whether the request or the answer has a file's bytes in place of JSON. */
  sendsFile?: boolean
  returnsFile?: boolean
}

/** A call has failed. The message says what to do. */
export class WeftError extends Error {
  override name = 'WeftError'
  constructor(
    message: string,
    /** The HTTP status, or 0 if no answer came. */
    readonly status: number,
    /** The whole answer (RFC 9457), which may have further members such as `oldest`. */
    readonly problem: Record<string, unknown> = {},
    /** How long the server has asked us to wait, in seconds. */
    readonly retryAfter = 0,
    options?: { cause?: unknown },
  ) {
    super(message, options)
  }
}

export interface PreparedRequest {
  url: URL
  method: string
  headers: Headers
  body?: string | Blob
}

/** Returns the API's address without a final slash, or throws if the options have none that can work. */
export function baseUrl({ url = 'http://127.0.0.1:9090' }: ClientOptions): string {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    throw new TypeError("url must be the address of Weft's API, with http:// or https://, such as http://127.0.0.1:9090")
  return url.replace(/(\/v1)?\/*$/, '')
}

/** JSON would turn NaN and Infinity into null, which in a list or a tuple freezes every page. */
function rejectNonFinite(name: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new TypeError(`body has ${value} at "${name}", and JSON has no such number`)
  return value
}

/** A stream could not be sent again, and a string is more likely a file's name than its content. */
function blobOf(body: unknown): Blob {
  const isBytes = ArrayBuffer.isView(body) || /^\[object (Blob|File|ArrayBuffer)]$/.test(Object.prototype.toString.call(body))
  if (!isBytes) throw new TypeError("body must be the file's bytes: a Buffer, a Uint8Array, an ArrayBuffer or a Blob")
  return new Blob([body as Blob], { type: 'application/octet-stream' })
}

export function prepare(client: ClientOptions, route: Route, { body, ...input }: Record<string, unknown>): PreparedRequest {
  const path = route.path.replace(/{(\w+)}/g, (_, name: string) => {
    const value = input[name]
    // A URL would drop such a segment, and so name another resource.
    if (typeof value !== 'string' || ['', '.', '..'].includes(value))
      throw new TypeError(`${name} must be a string other than "", "." and ".."`)
    delete input[name]
    return encodeURIComponent(value)
  })
  const url = new URL(baseUrl(client) + path)
  const key = client.key?.trim() // a file of secrets leaves its line end and its byte order mark
  const headers = new Headers(key ? { Authorization: `Bearer ${key}` } : {})
  for (const [name, value] of Object.entries(input)) {
    const texts = [value ?? []].flat().map(String)
    // A URL cannot carry an empty list, and without the parameter the answer would have every entity.
    if (route.path.endsWith('/entities') && ['id', 'component', 'text'].includes(name) && value !== undefined && texts.length === 0) {
      throw new TypeError(`${name} is an empty list or null; to list all entities, leave it out`)
    }
    if (route.headers.includes(name))
      for (const text of texts) headers.append(name, name === 'Weft-On-Behalf-Of' ? encodeURIComponent(text) : text)
    else if (route.query.includes(name)) for (const text of texts) url.searchParams.append(name, text)
    else throw new TypeError(`${route.method} ${route.path} has no parameter "${name}"; the request's JSON goes into body`)
  }
  if (route.headers.includes('Idempotency-Key') && !headers.has('Idempotency-Key') && client.retries !== 0)
    headers.set('Idempotency-Key', crypto.randomUUID())
  if (route.sendsFile) return { url, method: route.method, headers, body: blobOf(body) }
  if (body !== undefined)
    headers.set('Content-Type', route.method === 'PATCH' && Array.isArray(body) ? 'application/json-patch+json' : 'application/json')
  return { url, method: route.method, headers, body: JSON.stringify(body, rejectNonFinite) }
}

/** Frameworks replace fetch, and Next.js 14 caches every response unless it is told not to. */
const fetchOptions = { cache: 'no-store', redirect: 'manual' } as const

/** While Next.js renders ahead of time, its fetch throws such an error to mark the route as dynamic, and must get the error back. */
const isForFramework = (error: unknown) => typeof error === 'object' && error !== null && ('digest' in error || '$$typeof' in error)

/** Makes one attempt, and throws a WeftError unless it succeeds. */
export async function send<T>(
  client: ClientOptions,
  { url, ...init }: PreparedRequest,
  signal: AbortSignal,
  read: (response: Response) => T | Promise<T>,
): Promise<T> {
  try {
    const response = await (client.fetch ?? fetch)(url, { ...init, ...fetchOptions, signal })
    if (response.ok) return await read(response)
    const problem = ((await response.json().catch(() => null)) ?? {}) as Record<string, unknown>
    const hint = response.status === 426 ? ": this is the port for browsers, and url must be the API's" : ''
    const message =
      typeof problem.detail === 'string' ? problem.detail : `${url.origin} answered ${response.status} ${response.statusText}${hint}`
    throw new WeftError(message, response.status, problem, Number(response.headers.get('Retry-After')) || 0)
  } catch (cause) {
    if (cause instanceof WeftError || isForFramework(cause)) throw cause
    const { message } = ((cause as Error).cause ?? cause) as Error
    throw new WeftError(`Weft's API at ${url.origin} has not answered: ${message}`, 0, {}, 0, { cause })
  }
}

/** Says whether an error is transient. A 409 that names the key means that an earlier attempt is still running. */
export const isTransient = (error: unknown): error is WeftError =>
  error instanceof WeftError &&
  ([0, 429, 500, 502, 503, 504].includes(error.status) || (error.status === 409 && error.message.includes('Idempotency-Key')))

/** Calls back after the milliseconds or when the signal aborts, until the returned function is called. Some runtimes lack AbortSignal.any. */
function onTimeoutOrAbort(milliseconds: number, signal: AbortSignal | undefined, callback: () => void): () => void {
  signal?.throwIfAborted()
  const timer = setTimeout(callback, milliseconds)
  signal?.addEventListener('abort', callback)
  return () => {
    clearTimeout(timer)
    signal?.removeEventListener('abort', callback)
  }
}

/** Waits before another attempt: longer each time, and at random, so that many callers spread out. */
export async function backOff(failures: number, retryAfter: number, signal?: AbortSignal): Promise<void> {
  const delay = Math.min(250 * 2 ** failures, 8000) * (0.5 + Math.random() / 2)
  let release = () => {}
  await new Promise<void>((resolve) => (release = onTimeoutOrAbort(Math.max(delay, Math.min(retryAfter, 60) * 1000), signal, resolve)))
  release()
  signal?.throwIfAborted()
}

/** Makes a call. Every operation may be repeated: it reads, has an Idempotency-Key, stores a file, sets presence or repairs. */
export async function call(
  client: ClientOptions,
  route: Route,
  input: Record<string, unknown> = {},
  { signal }: CallOptions = {},
): Promise<unknown> {
  const request = prepare(client, route, input)
  for (let failures = 0; ; failures++) {
    const attempt = new AbortController()
    const release = onTimeoutOrAbort(client.timeout ?? 60_000, signal, () =>
      attempt.abort(new DOMException('the timeout has passed', 'TimeoutError')),
    )
    try {
      if (route.returnsFile) return await send(client, request, attempt.signal, (response) => response.blob()).finally(release)
      const text = await send(client, request, attempt.signal, (response) => response.text()).finally(release)
      return text ? JSON.parse(text) : undefined
    } catch (error) {
      signal?.throwIfAborted()
      if (error instanceof SyntaxError)
        throw new WeftError(`${request.url.origin} has not answered with JSON: is url that of Weft's API?`, 200)
      if (!isTransient(error) || failures >= (client.retries ?? 5)) throw error
      await backOff(failures, error.retryAfter, signal)
    }
  }
}
