// All that the module needs of a browser, apart from timers. Tests supply their own.
import { openDisk } from './disk.js'
import type { Disk } from './disk.js'
import { request } from './files/http.js'
import type { HttpRequest, HttpResponse } from './files/http.js'
import { onPageEvent } from './page-events.js'
import type { Patch } from './patch.js'
import { Timer } from './timers.js'

/**
 * What happens to a tab. It is `frozen` when the browser freezes its page, puts it into the back/forward cache or closes it. That lasts
 * until it is `shown`, or `resumed` while it is still hidden. A phone may freeze a hidden tab without saying so. Events may repeat.
 */
export type TabEvent = 'hidden' | 'frozen' | 'resumed' | 'shown' | 'online' | 'offline' | 'pressed' | 'released'

export interface Platform {
  socket(url: string, protocols: string[]): Pick<WebSocket, 'send' | 'close' | 'addEventListener'>
  request(request: HttpRequest): Promise<HttpResponse>
  /** Returns the text of a raw deflate stream. Without it, the server is not asked for parts of long messages. */
  inflate?(deflated: Blob): Promise<string>
  /** Whether a closed room's unsent work goes on. In Node it would keep a program from ending. */
  isPage?: boolean
  random(): number
  /** Returns a new id that nobody can guess. Later ids sort later. */
  id(): string
  disk(onLost?: () => void): Promise<Disk>
  /**
   * Acquires a lock that all tabs share, and returns the function that releases it, or undefined if it is taken. Pages without HTTPS have
   * no locks.
   */
  lock?(name: string): Promise<(() => void) | undefined>
  /** Passes the published client's unsent work to `consume`, and deletes it afterwards. */
  importPublishedWork(room: string, consume: (patch: Patch, timestamp: number) => Promise<void>): Promise<void>
  watchTab(onEvent: (event: TabEvent) => void, signal: AbortSignal): void
  /** Has the browser ask the user before the page unloads, if `shouldAsk` says so then. */
  guardUnload?(shouldAsk: () => boolean, signal: AbortSignal): void
  /** Reports that some tab is deleting the stored keys with a prefix. */
  watchClearing(onClear: (prefix: string) => void, signal: AbortSignal): void
  /** Tells all tabs that their stored edits of the board with a prefix are about to be sent. */
  requestSeal?: ((prefix: string) => void) | undefined
  watchSealRequests?(onRequest: (prefix: string) => void, signal: AbortSignal): void
}

const packageName = '@weftsync/weft'

const channels = { clearing: packageName, seals: `${packageName}/seals` }

function announce(name: string, prefix: string): void {
  const channel = globalThis.BroadcastChannel && new BroadcastChannel(name)
  channel?.postMessage(prefix)
  channel?.close()
}

function listen(name: string, listener: (prefix: string) => void, signal: AbortSignal): void {
  const channel = globalThis.BroadcastChannel && new BroadcastChannel(name)
  channel?.addEventListener('message', ({ data }: MessageEvent<string>) => listener(data))
  signal.addEventListener('abort', () => channel?.close())
}

export const announceClearing = (prefix: string): void => announce(channels.clearing, prefix)

const lock: Platform['lock'] = (name) =>
  new Promise((resolve, reject) => {
    navigator.locks
      .request(`weft:${name}`, { ifAvailable: true }, (held) =>
        held ? new Promise<void>((release) => resolve(release)) : resolve(undefined),
      )
      .catch(reject)
  })

/* eslint-disable compat/compat, tscompat/tscompat -- a browser without DecompressionStream gets its messages whole */
const inflate: Platform['inflate'] = (deflated) =>
  new Response(deflated.stream().pipeThrough(new DecompressionStream('deflate-raw'))).text()

function canInflate(): boolean {
  try {
    return Boolean(new DecompressionStream('deflate-raw'))
  } catch {
    return false
  }
}
/* eslint-enable compat/compat, tscompat/tscompat */

/**
 * Reports `hidden`, `frozen`, `resumed` and `shown`. The application's own listeners of `pagehide` and `freeze` may still edit, so `frozen`
 * must come after them, whenever they were added.
 */
function watchLifecycle(onEvent: (event: TabEvent) => void, signal: AbortSignal): void {
  const fallback = new Timer()
  let lateListeners = new AbortController()
  const reportFrozen = () => onEvent('frozen')
  const addLateListener = (target: EventTarget, type: string) => onPageEvent(target, type, reportFrozen, { signal: lateListeners.signal })
  function cancelFreezing() {
    fallback.clear()
    lateListeners.abort()
    lateListeners = new AbortController()
  }
  function reportReturn() {
    cancelFreezing()
    onEvent(document.hidden ? 'resumed' : 'shown')
  }
  // A listener that is added in the capture phase runs last in the same event. Chromium does not run it for `pagehide`, but then a visible
  // tab still gets `visibilitychange`, and a cached one `freeze`. A tab that is already hidden has added the listener at its hiding.
  function beforeFreezing({ type, currentTarget }: Event) {
    addLateListener(currentTarget!, type)
    fallback.set(0, reportFrozen)
    onEvent('hidden')
  }
  function onVisibilityChange() {
    if (!document.hidden) return reportReturn()
    addLateListener(globalThis, 'pagehide')
    onEvent('hidden')
  }
  onPageEvent(document, 'visibilitychange', onVisibilityChange, { signal })
  onPageEvent(document, 'freeze', beforeFreezing, { signal, capture: true })
  onPageEvent(globalThis, 'pagehide', beforeFreezing, { signal, capture: true })
  onPageEvent(document, 'resume', reportReturn, { signal })
  onPageEvent(globalThis, 'pageshow', reportReturn, { signal })
  signal.addEventListener('abort', cancelFreezing)
  if (document.hidden) onEvent('hidden')
}

export const browserPlatform = (): Platform => ({
  socket: (url, protocols) => new WebSocket(url, protocols),
  request,
  inflate: canInflate() ? inflate : undefined,
  isPage: 'document' in globalThis || 'indexedDB' in globalThis,
  random: Math.random,
  id: () => [Date.now(), ...crypto.getRandomValues(new Uint32Array(2))].map((n) => n.toString(36)).join(''),
  disk: (onLost) => openDisk(packageName, 'rooms', true, onLost),
  lock: globalThis.navigator?.locks && lock,

  async importPublishedWork(room, consume) {
    const disk = await openDisk(`${room}-ws`, 'meta', false).catch(() => undefined)
    try {
      const [patch, timestamp] = await Promise.all(['offlineBuffer', 'lastTimestamp'].map(async (key) => (await disk?.read(key))?.[0]?.[1]))
      if (!patch) return
      await consume(patch as Patch, Number(timestamp ?? 0))
      await disk!.write([['offlineBuffer']])
    } finally {
      disk?.close()
    }
  },

  watchTab(onEvent, signal) {
    if (typeof document === 'undefined') return
    watchLifecycle(onEvent, signal)
    for (const type of ['online', 'offline'] as const) onPageEvent(globalThis, type, () => onEvent(type), { signal })
    addEventListener('pointerdown', () => onEvent('pressed'), { signal, capture: true })
    for (const type of ['pointerup', 'pointercancel']) addEventListener(type, () => onEvent('released'), { signal, capture: true })
  },

  guardUnload(shouldAsk, signal) {
    function onBeforeUnload(event: BeforeUnloadEvent) {
      if (!shouldAsk()) return
      event.preventDefault()
      // eslint-disable-next-line tscompat/tscompat -- Chrome before 119 ignores preventDefault, and asks only if this is a string
      event.returnValue = 'unsaved'
    }
    globalThis.addEventListener?.('beforeunload', onBeforeUnload, { signal })
  },

  watchClearing: (onClear, signal) => listen(channels.clearing, onClear, signal),
  requestSeal: (prefix) => announce(channels.seals, prefix),
  watchSealRequests: (onRequest, signal) => listen(channels.seals, onRequest, signal),
})
