// The browser module on the judge's clock, with a test in the server's place.
import { CanvasStore } from '@woven-ecs/canvas-store'
import { Client } from '../client'
import type { Platform, TabEvent } from '../platform'
import type { Options } from '../types'
import { Board, Cursor, components, template } from '../../../../integration/judge/src/app'
import { token } from '../../../../integration/judge/src/site/site'
import type { Frame } from '../../../../integration/judge/src/site/site'
import type { Patch } from '../../../../integration/judge/src/view'
import { Canvas } from '../../../../integration/judge/src/browser/canvas'
import type { Ids } from '../../../../integration/judge/src/browser/canvas'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { memoryDisk, promises } from '../../../../integration/judge/src/browser/module'

export async function pass(milliseconds: number): Promise<void> {
  for (let left = milliseconds; left >= 0; left -= 50) {
    clock.advance(Math.min(left, 50))
    await promises()
  }
}

/** Returns the parts of a browser that its tabs share. */
export function newBrowser(
  name = 'tab',
): Pick<Platform, 'disk' | 'lock' | 'id' | 'inflate' | 'requestSeal' | 'watchSealRequests'> & Partial<Pick<Platform, 'request'>> {
  const [disk, locks] = [memoryDisk(), new Set<string>()]
  const sealWatchers = new Map<(prefix: string) => void, AbortSignal>()
  let tabs = 0
  const requestSeal = (prefix: string) => sealWatchers.forEach((signal, watcher) => signal.aborted || watcher(prefix))
  return {
    requestSeal,
    watchSealRequests: (watcher, signal) => sealWatchers.set(watcher, signal),
    id: () => `${name}${tabs++}`,
    disk: () => Promise.resolve(disk),
    lock: (name) => Promise.resolve(locks.has(name) ? undefined : locks.add(name) && (() => void locks.delete(name))),
  }
}

export async function openTab(
  {
    browser = newBrowser(),
    build = components,
    initialState = undefined as Patch | undefined,
    early = undefined as Patch | undefined,
  } = {},
  options: Partial<Options> = {},
) {
  const store = new CanvasStore({ history: { commitCheckpointAfterFrames: 1 }, initialState })
  await store.initialize({ components: [...Object.values(build), Cursor], singletons: [Board] })
  const canvas = new Canvas(build, (store as unknown as { ecsAdapter: Ids }).ecsAdapter)
  if (early) canvas.add(early)
  if (early) store.sync(canvas.ctx)
  const [sockets, sent, events] = [
    [] as (EventTarget & { at: number; isClosed: boolean; url: string; protocols: string[] })[],
    [] as Frame[],
    [] as Record<string, unknown>[],
  ]
  const watchers = new Map<(event: TabEvent) => void, AbortSignal>()
  const happen = (event: TabEvent) => watchers.forEach((signal, happened) => signal.aborted || happened(event))
  const unloadGuards = new Set<() => boolean>()
  let clear!: (prefix: string) => void
  const client = new Client(
    store,
    { url: 'ws://127.0.0.1/', room: 'board', getToken: () => token('board', true, 'ada'), ...options },
    {
      request: () => Promise.reject(new Error('no network')),
      ...browser,
      isPage: true,
      random: () => 1,
      importPublishedWork: () => Promise.resolve(),
      watchTab: (happened, signal) => watchers.set(happened, signal),
      guardUnload(shouldAsk, signal) {
        unloadGuards.add(shouldAsk)
        signal.addEventListener('abort', () => unloadGuards.delete(shouldAsk))
      },
      watchClearing: (clearing) => (clear = clearing),
      socket(url, protocols) {
        const socket = Object.assign(new EventTarget(), {
          at: clock.now,
          url,
          protocols,
          isClosed: false,
          send: (text: string) => sent.push(JSON.parse(text) as Frame),
          close: () => void (socket.isClosed = true),
        })
        sockets.push(socket)
        return socket
      },
    },
  )
  for (const type of ['refused', 'event', 'error']) client.on(type, (event) => events.push(event))
  const fire = (type: string, members = {}) => sockets.at(-1)!.dispatchEvent(Object.assign(new Event(type), members))
  const hear = (message: object) => fire('message', { data: JSON.stringify(message) })
  function frame() {
    store.sync(canvas.ctx)
    canvas.draw()
    return canvas.view
  }
  await promises()
  return {
    store,
    canvas,
    client,
    sockets,
    sent,
    events,
    happen,
    clear,
    fire,
    hear,
    frame,
    openSockets: () => sockets.filter(({ isClosed }) => !isClosed).length,
    /** Returns the answer of each listener of `beforeunload`. */
    unloadAnswers: () => [...unloadGuards].map((shouldAsk) => shouldAsk()),
    hide: () => happen('hidden'),
    /** Returns the document patches that were sent since the last call. */
    patches: () => sent.splice(0).flatMap(({ documentPatches = [] }) => documentPatches),
    end: (code: number, reason = '') => fire('close', { code, reason }),
    ack: (timestamp: number, more = {}) => hear({ type: 'ack', messageId: sent.at(-1)!.messageId, timestamp, ...more }),
    async set(key: string, fields: Patch[string]) {
      canvas.set(key, fields)
      frame()
      await pass(50)
    },
    /** Opens the socket and answers each reconnect. Without a greeting, the server is of release 0.4. */
    async join(patch = template, timestamp = 1, greeting: object | null = {}) {
      for (fire('open'); client.connection.state !== 'joined'; hear({ type: 'synced', timestamp })) {
        if (greeting) hear({ type: 'session', canWrite: true, conditions: true, ...greeting })
        hear({ type: 'patch', clientId: '', documentPatches: [patch], timestamp })
      }
      await pass(50)
      return frame()
    },
  }
}

export async function joinedTab(...given: Parameters<typeof openTab>) {
  const tab = await openTab(...given)
  await tab.join()
  return tab
}
