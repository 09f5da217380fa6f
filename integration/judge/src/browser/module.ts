// A page with @weftsync/weft/browser in place of the published socket and persistence.
import { CanvasStore } from '@woven-ecs/canvas-store'
import { Client } from '../../../../npm/src/browser/client'
import type { Disk, Writes } from '../../../../npm/src/browser/disk'
import type { Platform } from '../../../../npm/src/browser/platform'
import { takenId } from '../../../../npm/src/browser/taken-ids'
import { Board, Cursor, components, defaultRole, laxComponents } from '../app'
import { Failure } from '../failure'
import type { Frame } from '../site/site'
import { idOf } from '../view'
import type { Patch } from '../view'
import { Canvas } from './canvas'
import { Page } from './page'

/** Waits for all promises that need neither the clock nor the network. */
export const promises = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

export function memoryDisk(): Disk {
  const values = new Map<string, unknown>()
  const below = (prefix: string) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort()
  function write(writes: Writes) {
    for (const [key, value] of writes) {
      if (value !== undefined) values.set(key, structuredClone(value))
      else for (const gone of key.endsWith('/') ? below(key) : [key]) values.delete(gone)
    }
    return Promise.resolve()
  }
  return {
    write,
    read: (prefix) => Promise.resolve(below(prefix).map((key) => [key, structuredClone(values.get(key))])),
    firstKey: (from) => Promise.resolve(below('').find((key) => key >= from)),
    update: (key, decide) => write(decide(values.get(key))),
    close() {},
  }
}

export class ModulePage extends Page {
  #client!: Client
  #disk = memoryDisk()
  #loads = 0
  #error?: string
  /** The keys that the page has asked the room to lack, and the entities for which it did not. The module raises an error for those. */
  readonly #claims = new Set<string>()
  readonly #lostIds = new Set<string>()

  override get unsent(): Patch {
    return {}
  }

  override get lastTimestamp(): number {
    return this.#client.pending.confirmed.timestamp
  }

  override get buffering(): boolean {
    return false
  }

  override get busy(): boolean {
    const { state, frameSync, pacer } = this.#client
    return (this.online && (state.status !== 'saved' || pacer.isWaiting)) || (!this.hidden && (frameSync.worldWriter.dirty.size > 0 || this.internals.historyAdapter.dirty))
  }

  override async load(initialState?: Patch): Promise<void> {
    const build = this.traits.lax ? laxComponents : components
    this.store = new CanvasStore({ history: { commitCheckpointAfterFrames: 1 }, initialState: structuredClone(initialState) })
    await this.store.initialize({ components: [...Object.values(build), Cursor], singletons: [Board] })
    this.canvas = new Canvas(build, this.internals.ecsAdapter)
    const platform: Platform = {
      socket: (url, protocols) => new WebSocket(url, protocols),
      request: () => Promise.reject(new Error('the stories have no files')),
      random: () => 0.5,
      id: () => `tab${1000 + this.#loads++}`,
      disk: () => (this.traits.persistent ? Promise.resolve(this.#disk) : Promise.reject(new Error('no IndexedDB'))),
      importPublishedWork: () => Promise.resolve(),
      watchTab() {},
      watchClearing() {},
    }
    this.#client = new Client(this.store, { url: 'ws://127.0.0.1/', room: this.room, clientId: this.clientId, user: this.name, getToken: () => this.token }, platform)
    this.#client.on('error', ({ key, error }) => {
      if (!String(error).includes(takenId) || !this.#lostIds.has(idOf(String(key)))) this.#error = `${String(key)}: ${String(error)}`
    })
    this.#client.connection.stop()
    await promises()
  }

  override async unload(keep: Parameters<Page['unload']>[0]): Promise<void> {
    await this.#client.close()
    if (keep === 'nothing') this.#disk = memoryDisk()
  }

  override frame(): void {
    if (this.#error) throw new Failure('no page throws', `${this.name} cannot show ${this.#error}`)
    super.frame()
  }

  override renewToken(role: string): void {
    this.traits.role = role
    void this.#client.connection.renewToken()
  }

  override connect(): void {
    this.online = true
    this.#client.connection.start()
  }

  override disconnect(): void {
    this.online = false
    this.#client.connection.stop()
  }

  override sent({ type, expect = {} }: Frame): void {
    for (const key in expect) if (expect[key]._exists === false) this.#claims.add(key)
    if (type === 'reconnect' || type === 'auth-refresh') this.ownRole = this.traits.role ?? defaultRole
  }

  override received(frame: Frame): void {
    for (const key of frame.stale ?? []) if (this.#claims.has(key)) this.#lostIds.add(idOf(key))
    this.log.push({ ...frame, sent: false, silence: 0, unsent: {} })
  }
}
