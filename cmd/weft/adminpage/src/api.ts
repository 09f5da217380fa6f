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

export interface Item extends Counts {
  kind: string
  from: number
  to: number
  startedAt: string
  endedAt: string
  clientId: string
  subject: string | null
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

export interface Outcome extends Counts {
  skipped?: string[]
}

export type Author = { subject: string } | { clientId: string }

export function authorOf({ subject, clientId }: Item): Author | null {
  if (subject) return { subject }
  return clientId ? { clientId } : null
}

export const nameOf = (author: Author): string => ('subject' in author ? author.subject : author.clientId)

/** An old moment of a large room takes longer than the page's other requests. */
const patience = 120_000

export class Room {
  constructor(readonly id: string) {}

  async get<T>(route: string, query: Record<string, Moment | undefined> = {}): Promise<T> {
    const given = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]]))
    return (await this.send(`${route}?${new URLSearchParams(given).toString()}`)).json() as Promise<T>
  }

  async post<T>(route: string, body: object, headers: Record<string, string> = {}): Promise<T> {
    return (await this.send(route, { method: 'POST', body: JSON.stringify(body), headers })).json() as Promise<T>
  }

  send(route: string, options: RequestInit = {}): Promise<Response> {
    return ask(`/v1/rooms/${encodeURIComponent(this.id)}/${route}`, { ...options, signal: AbortSignal.timeout(patience) })
  }
}

export const statusOf = (error: unknown): number | undefined => (error as { status?: number }).status
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
