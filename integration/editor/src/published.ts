// Stands in for @weftsync/weft/browser in a second build of the example's page, which then uses the published client's socket.

import type { Options } from '../../../npm/dist/browser'
import { type CanvasStore, WebsocketAdapter } from '../../../docs/examples/editor/node_modules/@woven-ecs/canvas-store'

type Definitions = Parameters<CanvasStore['initialize']>[0]

export function connect(store: { adapters: object[] }, { url, room, getToken, editor }: Options) {
  const { components, singletons } = editor as Definitions
  let status = 'connecting'
  const adapter = new WebsocketAdapter({ url, documentId: room, clientId: crypto.randomUUID(), usePersistence: false, components, singletons, onSynced: () => (status = 'saved') })
  store.adapters.push(adapter)
  void Promise.resolve(getToken(room)).then((credentials) => {
    adapter.setToken((credentials as { token: string }).token)
    return adapter.init()
  })
  return {
    getSnapshot: () => ({ status, unsaved: (adapter['documentSendBuffer'] as unknown[]).length > 0 }),
    disconnect: () => adapter.disconnect(),
    reconnect: () => adapter.reconnect(),
    subscribe() {},
    on() {},
  }
}

export { clearStorage, createAssetProvider, listUnsentWork, sanitizeState, sendUnsentWork } from '../../../npm/dist/browser'
