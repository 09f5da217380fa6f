import type { CanvasStore } from '@woven-ecs/canvas-store'

/** What canvas-store 2.0.1 keeps to itself. */
interface Internals {
  websocketAdapter: { flush(): void; requeueInFlight(): void }
}

/**
 * The client sends and stores its changes up to a second late. A page that is reloaded sooner would lose them, and its
 * stored copy would differ from the room from then on. This finishes that work when the page goes away.
 */
export function saveWhenLeaving(store: CanvasStore) {
  addEventListener('pagehide', () => {
    const socket = (store as unknown as Internals).websocketAdapter
    socket.flush()
    socket.requeueInFlight() // no acknowledgement will arrive, so these count as offline edits

    // close() begins the last writes. The browser drops those of a leaving page unless they are committed at once.
    const begin = Reflect.get(IDBDatabase.prototype, 'transaction')
    IDBDatabase.prototype.transaction = function (...args) {
      const transaction = begin.apply(this, args)
      queueMicrotask(() => transaction.commit())
      return transaction
    }
    store.close()
  })
  addEventListener('pageshow', (event) => event.persisted && location.reload())
}
