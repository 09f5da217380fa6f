// The history routes of the HTTP API.

/** A room's timestamp, or an RFC 3339 time. */
export type Moment = number | string

export interface Point {
  timestamp: number
  time: string
}

export interface Counts {
  created: number
  changed: number
  deleted: number
}

/** Counts components, and beside them the shapes that they belong to. */
export interface Tally extends Counts {
  entities: Counts
}

export interface Item extends Tally {
  kind: string
  from: number
  to: number
  startedAt: string
  endedAt: string
  clientId: string
  subject: string | null
  onBehalfOf: string | null
}

export interface Page {
  items: Item[]
  next: string | null
  oldest: Point
  latest: Point
}

export interface Version extends Point {
  id: string
  name: string
}

export interface Outcome extends Tally {
  /** The moment that a restore has used. */
  at?: Point
  revived?: boolean
  skipped?: string[]
}

export type Author = { subject: string } | { clientId: string }

/** The names that find an item. The user for whom a backend has acted comes before the backend's key. */
export function authorsOf({ onBehalfOf, subject, clientId }: Item): Author[] {
  const named = [...new Set([onBehalfOf, subject])].flatMap((name) => (name ? { subject: name } : []))
  return named.length > 0 || !clientId ? named : [{ clientId }]
}

/** The moment before an item. */
export const before = (item: Item): number => Math.max(0, item.from - 1)

export interface Difference {
  since: number
  timestamp: number
  /** When those two states came about, if the server says so. */
  sinceTime?: string
  time?: string
  documentPatches: Record<string, { _exists?: boolean }>[]
}

export const nameOf = (author: Author): string => ('subject' in author ? author.subject : author.clientId)

/** An old moment of a large room takes longer than the page's other requests. */
const patience = 120_000

export class Room {
  constructor(readonly id: string) {}

  async get<T>(route: string, query: Record<string, Moment | string[] | undefined> = {}): Promise<T> {
    const given = Object.entries(query).flatMap(([name, value]) => [value ?? []].flat().map((one) => [name, String(one)]))
    return (await this.send(`${route}?${new URLSearchParams(given).toString()}`)).json() as Promise<T>
  }

  /** The number of components that the room has now; 0 if it is deleted. */
  async size(): Promise<number> {
    return unlessMissing(this.send('').then(async (response) => ((await response.json()) as Facts).keys), 0)
  }

  async post<T>(route: string, body: object, headers: Record<string, string> = {}): Promise<T> {
    return (await this.send(route, { method: 'POST', body: JSON.stringify(body), headers })).json() as Promise<T>
  }

  send(route: string, options: RequestInit = {}): Promise<Response> {
    return ask(`/v1/rooms/${encodeURIComponent(this.id)}${route && '/'}${route}`, { ...options, signal: AbortSignal.timeout(patience) })
  }
}

export const statusOf = (error: unknown): number | undefined => (error as { status?: number }).status
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** Resolves to instead if the answer is 404. */
export function unlessMissing<T>(answer: Promise<T>, instead: T): Promise<T> {
  return answer.catch((error: unknown) => {
    if (statusOf(error) === 404) return instead
    throw error
  })
}
