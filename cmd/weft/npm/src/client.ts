import { type Change, follow, type FollowInput } from './follow.js'
import { type operations, routes } from './generated.js'
import { baseUrl, call, type CallOptions, type ClientOptions } from './request.js'

/** The name of an operation, as `/v1/openapi.json` has it. */
export type Operation = keyof typeof routes

type Members<T> = [NonNullable<T>] extends [never] ? unknown : NonNullable<T>
type Parameters<O extends Operation, Place extends 'path' | 'query' | 'header'> = Members<operations[O]['parameters'][Place]>
type Body<O extends Operation> = Members<operations[O]['requestBody']> extends { content: infer Content } ? { body?: Content[keyof Content] } : unknown
type Json<Response> = Response extends { content: { 'application/json': infer Value } } ? Value : void
type Responses<O extends Operation> = operations[O]['responses']

/** What an operation takes: its path and query parameters and its headers by name, and its JSON as `body`. */
export type Input<O extends Operation> = object & Parameters<O, 'path'> & Parameters<O, 'query'> & Parameters<O, 'header'> & Body<O>
/** What an operation answers. */
export type Output<O extends Operation> = Json<Responses<O>[keyof Responses<O> & (200 | 201 | 202 | 204)]>

type Arguments<O extends Operation> = Parameters<O, 'path'> extends object ? [input: Input<O>, options?: CallOptions] : [input?: Input<O>, options?: CallOptions]
type List = { [O in Operation]: Output<O> extends { items: unknown; next: unknown } ? O : never }[Operation]
type Item<O extends List> = Output<O> extends { items: (infer One)[] | null } ? One : never

/** Weft's HTTP API, with a method for each operation. A call that fails throws a `WeftError`. */
export type Client = { [O in Operation]: (...args: Arguments<O>) => Promise<Output<O>> } & {
  /** Yields every item of a list, and fetches its pages as they are needed: `all('listRooms', { prefix })`. */
  all<O extends List>(list: O, ...args: Arguments<O>): AsyncGenerator<Item<O>, void>
  /**
   * Yields a room's changes as they happen, until you leave the loop or the signal aborts. Once connected, it outlasts
   * any outage and misses nothing. It throws if it is refused, as when the room is deleted.
   */
  follow(input: FollowInput, options?: CallOptions): AsyncGenerator<Change, void>
}

/** Returns a client of Weft's HTTP API. It is for your backend: the key must never reach a browser. */
export function createClient(client: ClientOptions = {}): Client {
  if (typeof client !== 'object') throw new TypeError('createClient takes an object: createClient({ url, key })')
  baseUrl(client) // a wrong address fails now, not at the first call
  type Untyped = Record<string, unknown>
  const methods = Object.entries(routes).map(([name, route]) => [name, (input?: Untyped, options?: CallOptions) => call(client, route, input, options)])
  return {
    ...Object.fromEntries(methods),
    async *all(list: List, input: Untyped = {}, options?: CallOptions) {
      let { after } = input
      do {
        const page = (await call(client, routes[list], { ...input, after }, options)) as { items: unknown[] | null; next: unknown }
        yield* page.items ?? []
        after = page.next
      } while (after !== null && after !== undefined)
    },
    follow: (input: FollowInput, options?: CallOptions) => follow(client, input, options),
  } as Client
}
