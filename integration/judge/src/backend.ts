// A backend's calls for one room.
import { Failure } from './failure'
import type { Answer, Site } from './site/site'
import type { Patch } from './view'

export interface Snapshot {
  timestamp: number
  state: Patch
  /** When each field was last written. */
  timestamps?: Record<string, Record<string, number>>
  /** Who first created each entity. */
  authors?: Record<string, string>
}

interface Session {
  id: string
  clientId: string
  role?: string
}

/** Rights that take the place of a token's. */
export interface Grant {
  role?: string
  permissions?: 'readonly'
}

/** Names a moment. */
export type When = { at: number } | { version: string }

/** The answer to a restore or a revert. */
export interface Undone {
  timestamp: number
  skipped?: string[]
  repairs?: { key: string }[]
}

/** The client id that the server gives a backend's changes. */
export const backendClient = 'server'

export class Backend {
  /** The node that gets the calls. */
  node = 0

  constructor(
    readonly site: Site,
    readonly room: string,
  ) {}

  call(method: string, route: string, body?: unknown, type?: string): Promise<Answer> {
    return this.site.call(this.node, method, `/v1/rooms/${this.room}${route}`, typeof body === 'string' ? body : JSON.stringify(body), type)
  }

  async #must(method: string, route: string, body?: unknown, type?: string): Promise<string> {
    const { status, text } = await this.call(method, route, body, type)
    if (status >= 300) throw new Failure(`${method} answers ${status}`, `${method} ${this.room}${route}: ${status} ${text}`)
    return text
  }

  documentText(when?: When): Promise<string> {
    return this.#must('GET', `/document${when ? `?${Object.entries(when)[0].join('=')}` : ''}`)
  }

  async document(when?: When): Promise<Snapshot> {
    return JSON.parse(await this.documentText(when)) as Snapshot
  }

  /** Takes JSON text, as restore does, since JavaScript would round a 64-bit integer. */
  async patch(patch: string) {
    await this.#must('PATCH', '/document', `{"documentPatches":[${patch}]}`)
  }

  async jsonPatch(operations: object[]) {
    await this.#must('PATCH', '/document', operations, 'application/json-patch+json')
  }

  async create(snapshot?: Snapshot) {
    await this.#must('PUT', snapshot && this.site.mode.rules ? '?repair=true' : '', snapshot)
  }

  /** Waits until the room does not exist. One that is empty exists until the server notices that its last visitor has left. */
  async gone() {
    if (!(await this.site.eventually(async () => (await this.call('GET', '')).status === 404))) throw new Error('the empty room stays')
  }

  async delete() {
    await this.#must('DELETE', '')
  }

  async ban(clientId: string) {
    await this.#must('PUT', `/bans/${clientId}`, { ttl: '1h', reason: 'banned by the judge' })
  }

  async impose(measure: 'ban' | 'grant', subject: string, grant?: Grant, ttl = '24h') {
    await this.#must('PUT', `/subjects/${subject}/${measure}`, { ttl, ...grant })
  }

  async lift(measure: 'ban' | 'grant', subject: string) {
    await this.#must('DELETE', `/subjects/${subject}/${measure}`)
  }

  /** Returns the latest session of a client. */
  async session(clientId: string): Promise<Session> {
    const { items } = JSON.parse(await this.#must('GET', '/sessions')) as { items: Session[] }
    return items.findLast((session) => session.clientId === clientId)!
  }

  async setRole(clientId: string, role: string) {
    await this.#must('PATCH', `/sessions/${(await this.session(clientId)).id}`, { role })
  }

  async createFrom(other: Backend) {
    await other.#must('POST', '/copy', { to: this.room })
  }

  /** Copies the room to a new one, whose id ends with n. */
  async copy(n: number): Promise<Backend> {
    const other = new Backend(this.site, `${this.room}-copy-${n}`)
    await other.createFrom(this)
    return other
  }

  async saveVersion(name: string, when?: When): Promise<{ id: string }> {
    return JSON.parse(await this.#must('POST', '/versions', { name, ...when })) as { id: string }
  }

  async undo(route: 'restore' | 'revert', request: object, dryRun = false): Promise<Undone> {
    const answer = await this.#must('POST', `/${route}`, { ...request, dryRun })
    return JSON.parse(answer) as Undone
  }

  async restore(document: string) {
    await this.#must('POST', '/restore', `{"document":${document},"dryRun":false}`)
  }
}
