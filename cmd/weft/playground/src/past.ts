// Reads a room's earlier moments from the server that served the page.

export interface Moment {
  timestamp: number
  /** In milliseconds; within a burst of work, an estimate. */
  time: number
}

type State = Record<string, Record<string, unknown>>

interface Page {
  items: { kind: string; from: number; to: number; startedAt: string; endedAt: string }[]
  next: string | null
  oldest: { timestamp: number; time: string }
}

/** The slider reaches back over this many pages of history, and stops this often in one burst. */
const mostPages = 10
const stopsPerItem = 200

export class Past {
  constructor(private readonly room: string) {}

  /** False if the server keeps no history, or does not show it to this page. Throws if it cannot tell now. */
  async exists(): Promise<boolean> {
    const response = await this.ask('history?limit=1')
    if (response.status >= 500 && response.status !== 501) throw new Error(`status ${response.status}`)
    return response.ok
  }

  /** The moments before the present, oldest first. They are listed because timestamps may jump. */
  async moments(): Promise<Moment[]> {
    const times = new Map<number, number>()
    let after = ''
    for (let n = 0; n < mostPages; n++) {
      const { items, next, oldest } = await this.read<Page>(`history?limit=1000${after}`)
      for (const { from, to, startedAt, endedAt } of items) {
        const start = Date.parse(startedAt)
        const steps = Math.min(to - from, stopsPerItem)
        for (let step = 0; step <= steps; step++) {
          const part = steps > 0 ? step / steps : 0
          times.set(from + Math.round(part * (to - from)), start + part * (Date.parse(endedAt) - start))
        }
      }
      if (next === null) {
        if (!times.has(oldest.timestamp) && times.size > 0) times.set(oldest.timestamp, Date.parse(oldest.time))
        break
      }
      after = `&after=${encodeURIComponent(next)}`
    }
    return Array.from(times, ([timestamp, time]) => ({ timestamp, time })).sort((a, b) => a.timestamp - b.timestamp).slice(0, -1)
  }

  async state({ timestamp }: Moment): Promise<State> {
    return (await this.read<{ state: State }>(`document?at=${timestamp}`)).state
  }

  private async read<T>(route: string): Promise<T> {
    const response = await this.ask(route)
    if (!response.ok) throw new Error(`the server answered with ${response.status}`)
    return response.json() as Promise<T>
  }

  private ask(route: string): Promise<Response> {
    return fetch(`/replay/v1/rooms/${encodeURIComponent(this.room)}/${route}`, { cache: 'no-store', signal: AbortSignal.timeout(30_000) })
  }
}
