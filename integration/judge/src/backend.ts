// A backend's calls for one room.
import fs from 'node:fs'
import path from 'node:path'
import type { Patch } from './app'
import type { Site } from './site'
import { until } from './wait'

export interface Snapshot {
  timestamp: number
  state: Patch
  /** Under roles, who first created each entity. */
  authors?: Record<string, string>
}

/** Names a moment. */
export type When = { at: number } | { version: string }

/** The answer to a restore or a revert. */
export interface Undone {
  timestamp: number
  skipped?: string[]
}

/** The client id that the server gives a backend's changes. */
export const backendClient = 'server'

export class Backend {
  /** The node that gets the calls. */
  node = 0
  /** Set whenever the server has confirmed a change of the document. */
  wrote = false

  constructor(
    readonly site: Site,
    readonly room: string,
  ) {}

  #call(method: string, route: string, body?: unknown, type?: string) {
    return this.site.call(this.node, method, `/v1/rooms/${this.room}${route}`, typeof body === 'string' ? body : JSON.stringify(body), type)
  }

  async #write(method: string, route: string, body?: unknown, type?: string) {
    await this.#must(method, route, body, type)
    this.wrote = true
  }

  async #must(method: string, route: string, body?: unknown, type?: string): Promise<string> {
    const { status, text } = await this.#call(method, route, body, type)
    if (status >= 300) throw new Error(`${method} ${this.room}${route}: ${status} ${text}`)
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
    await this.#write('PATCH', '/document', `{"documentPatches":[${patch}]}`)
  }

  async jsonPatch(operations: object[]) {
    await this.#write('PATCH', '/document', operations, 'application/json-patch+json')
  }

  async create(snapshot?: Snapshot) {
    await this.#write('PUT', '', snapshot)
  }

  /** Waits until the room does not exist. One that is empty exists until the server notices that its last visitor has left. */
  async gone() {
    await until('the room is gone', async () => (await this.#call('GET', '')).status === 404)
  }

  async delete() {
    await this.#must('DELETE', '')
  }

  async ban(clientId: string) {
    await this.#must('PUT', `/bans/${clientId}`, { ttl: '1h', reason: 'banned by the judge' })
  }

  /** Gives the latest session of a client another role. */
  async setRole(clientId: string, role: string) {
    const { items } = JSON.parse(await this.#must('GET', '/sessions')) as { items: { id: string; clientId: string }[] }
    const { id } = items.findLast((session) => session.clientId === clientId)!
    await this.#must('PATCH', `/sessions/${id}`, { role })
  }

  async createFrom(other: Backend) {
    await other.#must('POST', '/copy', { to: this.room })
    this.wrote = true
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
    this.wrote ||= !dryRun
    return JSON.parse(answer) as Undone
  }

  /** Restores by the route, or by the command if the server is a release that lacks the route. */
  async restore(document: string) {
    const { status, text } = await this.#call('POST', '/restore', `{"document":${document},"dryRun":false}`)
    this.wrote = true
    if (status === 200) return
    if (status !== 404) throw new Error(`POST ${this.room}/restore: ${status} ${text}`)
    const file = path.join(this.site.newFolder(), 'room.json')
    fs.writeFileSync(file, document)
    await this.site.command('restore', this.room, '--file', file)
  }
}
