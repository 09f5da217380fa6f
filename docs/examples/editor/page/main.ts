// The page: the room's editor with the history panel or, with ?at=, the preview of an earlier moment.

import type { Editor } from '@woven-canvas/core'
import { WovenCanvas, type WovenCanvasProps } from '@woven-canvas/vue'
import '@woven-canvas/vue/style.css'
import type { CanvasStore } from '@woven-ecs/canvas-store'
import { type Component, createApp, h } from 'vue'
import type { Ticket } from '../server/app'
import type { Snapshot } from '../server/history'
import { call, report, room, roomUrl } from './backend'
import { historyPanel } from './history'
import { reloadIfSelectionIsDeleted } from './selection'
import './style.css'

/** The editor's default keeps an image in the browser of the user who added it. This one shares it. */
const assetProvider: WovenCanvasProps['assetProvider'] = {
  async upload(blob, id) {
    await call(`/images/${encodeURIComponent(id)}`, { method: 'PUT', body: blob }).catch((error: unknown) => {
      report(error)
      throw error
    })
    return {}
  },
  // The editor's own pictures, such as those of tapes, are named by their URL.
  resolveUrl: (id) => Promise.resolve(id.startsWith('https://') ? id : `${roomUrl}/images/${encodeURIComponent(id)}`),
}

function mount(props: WovenCanvasProps, ready?: (store: CanvasStore) => void) {
  function onReady(editor: Editor, store: CanvasStore) {
    ready?.(store)
    Object.assign(window, { board: { editor, store } }) // for the browser's console, and for tests
  }
  const slots = props.editor?.readonly ? { toolbar: () => h('span'), 'floating-menu': () => h('span') } : {}
  createApp(() => h(WovenCanvas as Component, { ...props, assetProvider, onReady }, slots)).mount('#editor')
}

/** The editor reads its token only once, and Weft closes a socket whose token has expired. */
async function refreshTokens(store: CanvasStore, first: Ticket) {
  for (let wait = first.seconds / 2; ; ) {
    await new Promise((resolve) => setTimeout(resolve, wait * 1000))
    try {
      const next = await call<Ticket>('/token')
      store.setToken(next.token)
      if (next.user.canWrite && !first.user.canWrite) location.reload() // to get the tools
      wait = next.seconds / 2
    } catch {
      wait = 5 // offline, or the backend is restarting
    }
  }
}

async function edit() {
  const ticket = await call<Ticket>('/token')
  const { url, token, user } = ticket
  const websocket = { url, token, documentId: room, clientId: crypto.randomUUID() }
  mount({ store: { history: true, websocket }, editor: { user: { userId: user.id, name: user.name }, readonly: !user.canWrite } }, (store) => {
    reloadIfSelectionIsDeleted(store)
    void refreshTokens(store, ticket)
  })
  createApp(historyPanel(user.canWrite)).mount('#history')
}

/** A preview has no socket, so nothing in it can reach the room. */
async function preview(at: string) {
  const { state } = await call<Snapshot>(`/history/${encodeURIComponent(at)}`)
  mount({ initialState: state, editor: { readonly: true } })
}

const at = new URLSearchParams(location.search).get('at')
await (at ? preview(at) : edit()).catch(report)
