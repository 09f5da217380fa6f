// A user's browser, and its tabs with the real module.
import { CanvasStore } from '@woven-ecs/canvas-store'
import { Client } from '../../../../npm/src/browser/client'
import { openClients } from '../../../../npm/src/browser/open-clients'
import type { Disk } from '../../../../npm/src/browser/disk'
import { mapCaret } from '../../../../npm/src/browser/merge'
import type { Platform, TabEvent } from '../../../../npm/src/browser/platform'
import type { Refusal } from '../../../../npm/src/browser/types'
import { sendUnsent } from '../../../../npm/src/browser/unsent'
import { Board, Cursor } from '../app'
import { Canvas } from '../browser/canvas'
import type { Ids } from '../browser/canvas'
import { memoryDisk } from '../browser/module'
import type { Random } from '../random'
import { token } from '../site/site'
import type { Patch } from '../view'
import type { App, TextField } from './app'
import type { Line } from './line'

const url = 'ws://127.0.0.1/'

export class Browser {
  readonly #disk = memoryDisk()
  readonly #locks = new Set<string>()
  readonly #sealWatchers = new Set<(prefix: string) => void>()
  #ids = 0

  /** A page on plain HTTP has no locks. */
  constructor(
    readonly user: string,
    readonly room: string,
    readonly app: App,
    readonly line: Line,
    readonly random: Random,
    readonly hasLocks: boolean,
    readonly onRefused: (refusal: Refusal) => void,
  ) {}

  newId(): string {
    return `${this.user}${1000 + this.#ids++}`
  }

  /** Returns the platform of a page. Once `ended` is aborted, nothing that the page does has an effect. */
  platform(name: string, ended: AbortSignal, watchers: Set<(event: TabEvent) => void>): Platform {
    const unlessEnded = <T>(work: () => Promise<T>) => (ended.aborted ? new Promise<T>(() => {}) : work())
    const disk: Disk = {
      ...this.#disk,
      write: (writes) => unlessEnded(() => this.#disk.write(writes)),
      update: (key, decide) => unlessEnded(() => this.#disk.update(key, decide)),
    }
    const lock: Platform['lock'] = (name) => {
      if (ended.aborted || this.#locks.has(name)) return Promise.resolve(undefined)
      let isHeld = true
      const release = () => void (isHeld &&= !this.#locks.delete(name))
      this.#locks.add(name)
      ended.addEventListener('abort', release)
      return Promise.resolve(release)
    }
    return {
      socket: (url, protocols) => {
        const socket = this.line.socket(name, url, protocols)
        return { addEventListener: socket.addEventListener.bind(socket), close: () => socket.close(), send: (text) => void (ended.aborted || socket.send(text)) }
      },
      request: () => Promise.reject(new Error('the typists have no files')),
      random: () => this.random.below(1000) / 1000,
      id: () => this.newId(),
      disk: () => Promise.resolve(disk),
      lock: this.hasLocks ? lock : undefined,
      importPublishedWork: () => Promise.resolve(),
      watchTab(onEvent, signal) {
        watchers.add(onEvent)
        signal.addEventListener('abort', () => watchers.delete(onEvent))
      },
      watchClearing() {},
      isPage: true,
      requestSeal: (prefix) => void setTimeout(() => this.#sealWatchers.forEach((watcher) => watcher(prefix)), this.random.below(100)),
      watchSealRequests: (onRequest, signal) => {
        this.#sealWatchers.add(onRequest)
        signal.addEventListener('abort', () => this.#sealWatchers.delete(onRequest))
      },
    }
  }

  /** Sends the stored work from a page without a board. Its lost words stay stored until a board raises them. */
  async sendUnsentWork(): Promise<void> {
    const { user, app } = this
    const platform = this.platform(`${user}'s logout`, new AbortController().signal, new Set())
    const onRefused = (refusal: Refusal) => refusal.words || this.onRefused(refusal)
    await sendUnsent(platform, { url, user, merge: app.options.merge, getToken: (room) => token(room, true, user), onRefused })
  }
}

/** Where a user types. */
export interface Caret {
  key: string
  field: TextField
  at: number
  /** The text as it was when the caret was last placed. */
  text: string
}

export class Tab {
  isHidden = false
  caret?: Caret
  readonly errors: string[] = []
  readonly user: string
  readonly name: string
  readonly canvas: Canvas
  readonly client: Client
  readonly #ended = new AbortController()
  readonly #watchers = new Set<(event: TabEvent) => void>()

  static async open(browser: Browser): Promise<Tab> {
    const store = new CanvasStore({ history: { commitCheckpointAfterFrames: 12 } })
    await store.initialize({ components: [...Object.values(browser.app.components), Cursor], singletons: [Board] })
    return new Tab(browser, store)
  }

  private constructor(
    readonly browser: Browser,
    readonly store: CanvasStore,
  ) {
    const { user, room, app } = browser
    this.user = user
    this.name = browser.newId()
    this.canvas = new Canvas(app.components, (store as unknown as { ecsAdapter: Ids }).ecsAdapter)
    const options = { url, room, user, clientId: this.name, getToken: () => token(room, true, user), ...app.options }
    this.client = new Client(store, options, browser.platform(this.name, this.#ended.signal, this.#watchers))
    openClients.delete(this.client) // each tab is a page of its own
    this.client.on('refused', (refusal: Refusal) => this.#ended.signal.aborted || browser.onRefused(refusal))
    // The stand-in for the editor has none of its private members, which the module reports.
    this.client.on('error', ({ error }) => String(error).includes('editor.tick') || this.errors.push(String(error)))
  }

  /** The components on the screen. */
  get screen(): Patch {
    return Object.fromEntries(Object.entries(this.store.getState()).filter(([key, data]) => data._exists !== false && !key.startsWith('SINGLETON/')))
  }

  textAt(key: string, field: TextField): string | undefined {
    const data = this.screen[key] as Patch[string] | undefined
    return data && field.read(data[field.name])
  }

  /** Captures the user's changes, draws the room's, and keeps the caret at its word. */
  frame(): void {
    this.store.sync(this.canvas.ctx)
    const { caret } = this
    const text = caret && this.textAt(caret.key, caret.field)
    if (text === undefined) this.caret = undefined
    else if (text !== caret!.text) Object.assign(caret!, { at: mapCaret(caret!.text, text, caret!.at), text })
  }

  /** Replaces some letters before the caret. */
  type(removed: number, added: string): void {
    const caret = this.caret!
    const before = caret.text.slice(0, caret.at - removed) + added
    Object.assign(caret, { text: before + caret.text.slice(caret.at), at: before.length })
    this.canvas.set(caret.key, { [caret.field.name]: caret.field.store(caret.text) })
    this.frame()
  }

  happen(event: TabEvent): void {
    if (event !== 'online') this.isHidden = event !== 'shown'
    for (const watcher of [...this.#watchers]) watcher(event)
  }

  /** Ends the page without a warning. */
  end(): void {
    this.#ended.abort()
    this.client.connection.stop()
    void this.client.close()
  }
}
