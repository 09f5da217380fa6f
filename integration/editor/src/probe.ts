import type { Room } from '../../../npm/dist/browser'

/** Components by key, as the client's store holds them. */
export type Components = Record<string, Record<string, unknown>>

/** What the test sees of a page. */
export interface Probe {
  state(): Components
  /** Runs one frame of the editor, unless the tab is hidden. Once a frame has failed, all later ones do. */
  frame(): Promise<void>
  /** The page's first socket. */
  socket?: WebSocket
}

/** The page's store, with one of its private parts. */
interface Store {
  getState(): Components
  ecsAdapter: { entityToStableId: Map<number, string> }
}

declare global {
  interface Window {
    probe: Probe
    /** Set by the example once its editor is ready. */
    board?: { store: Store; room: Room }
  }
}

/** Runs in a page before its scripts. It takes over the frames: several pages at 60 a second would keep a small machine busy. */
export function installProbe() {
  const waiting = new Map<number, (time: number) => unknown>()
  let last = 0
  window.requestAnimationFrame = (callback) => (waiting.set(++last, callback), last)
  window.cancelAnimationFrame = (id) => void waiting.delete(id)
  async function paint() {
    if (document.hidden) return
    for (const [id, callback] of [...waiting]) if (waiting.delete(id)) await callback(performance.now())
  }
  let frames = Promise.resolve()
  window.probe = {
    frame: () => (frames = frames.then(paint)),
    state() {
      const { store } = window.board!
      // After a partial update, the store reports a reference by the page's own entity number.
      const stable = (name: string, value: unknown) =>
        /^(startBlock|endBlock|parentId|layerId)$/.test(name) && typeof value === 'number' ? store.ecsAdapter.entityToStableId.get(value) : value
      return JSON.parse(JSON.stringify(store.getState(), stable)) as Components
    },
  }
  window.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols)
      window.probe.socket ??= this
    }
  }
  const idle = () => void window.probe.frame().then(() => setTimeout(idle, 100))
  idle()
}

/** Runs in a page whose frames stay the browser's own. */
export function installPassiveProbe() {
  window.probe = { frame: () => new Promise((resolve) => requestAnimationFrame(() => resolve())), state: () => window.board!.store.getState() }
}
