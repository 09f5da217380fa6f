import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { type components, routes } from './generated.js'
import { backOff, type CallOptions, type ClientOptions, isTransient, prepare, send, WeftError } from './request.js'

/** A change to a document. After a `reset`, discard your copy: the room has gone back, and the next change has everything. */
export type Change = ({ type: 'patch' } & components['schemas']['Event']) | { type: 'reset' }

export interface FollowInput {
  room: string
  /** The timestamp that you have, or an RFC 3339 time. The first change then has all later ones, merged. By default 0. */
  since?: number | string
}

/** The server sends something every 15 seconds, so a connection that is silent for this long is dead. */
const idleTimeout = 45_000

/** Another server may answer with a page, in which no event would ever come. */
function streamOf({ headers, body, status }: Response): ReadableStream<Uint8Array<ArrayBuffer>> {
  if (body && headers.get('Content-Type')?.startsWith('text/event-stream')) return body
  throw new WeftError("the answer is not a stream of events: is url that of Weft's API?", status)
}

/** Yields a stream's events until it ends, breaks or falls silent. */
async function* events(body: ReadableStream<Uint8Array<ArrayBuffer>>, connection: AbortController): AsyncGenerator<EventSourceMessage> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  // In Deno, an abort does not always end a read that is under way.
  const cancel = () => void reader.cancel().catch(() => {})
  connection.signal.addEventListener('abort', cancel)
  if (connection.signal.aborted) cancel()
  const arrived: EventSourceMessage[] = []
  const parser = createParser({ onEvent: (event) => arrived.push(event) })
  for (;;) {
    const timer = setTimeout(() => connection.abort(), idleTimeout)
    const chunk = await reader.read().catch(() => undefined)
    clearTimeout(timer)
    if (!chunk || chunk.done) return
    parser.feed(chunk.value)
    yield* arrived.splice(0)
  }
}

/** See Client.follow. */
export async function* follow(
  client: ClientOptions,
  { room, since }: FollowInput,
  { signal }: CallOptions = {},
): AsyncGenerator<Change, void> {
  let retries = client.retries ?? 5
  for (let failures = 0; !signal?.aborted; failures++) {
    const request = prepare(client, routes.getChanges, { room, since })
    request.headers.set('Accept', 'text/event-stream')
    const connection = new AbortController()
    const abort = () => connection.abort()
    signal?.addEventListener('abort', abort)
    let retryAfter = 0
    try {
      const timer = setTimeout(abort, client.timeout ?? 60_000)
      const body = await send(client, request, connection.signal, streamOf).finally(() => clearTimeout(timer))
      ;[failures, retries] = [0, Infinity] // the address is right, so any outage will end
      for await (const { event, id, data } of events(body, connection)) {
        if (signal?.aborted) return
        since = id ?? since
        if (event === 'reset') yield { type: 'reset' }
        if (event === 'patch') yield { ...(JSON.parse(data) as components['schemas']['Event']), type: 'patch' }
      }
    } catch (error) {
      if (signal?.aborted) return
      if (!isTransient(error) || failures >= retries) throw error
      retryAfter = error.retryAfter
    } finally {
      signal?.removeEventListener('abort', abort)
      abort()
    }
    await backOff(failures, retryAfter, signal).catch(() => {}) // the loop sees the signal
  }
}
