// The page: the list of boards; with ?room=, a board's editor; with ?at= too, the preview of an earlier moment.

import type { Schemas } from '@weftsync/weft'
import type { Editor } from '@woven-canvas/core'
import { WovenCanvas, type WovenCanvasProps } from '@woven-canvas/vue'
import '@woven-canvas/vue/style.css'
import type { CanvasStore } from '@woven-ecs/canvas-store'
import { type Component, createApp, h } from 'vue'
import type { Ticket } from '../server/app'
import { call, room, roomUrl } from './backend'
import { boardList, deletedBoard } from './boards'
import { historyPanel } from './history'
import { saveWhenLeaving } from './leaving'
import { notify } from './parts'
import { reloadIfSelectionIsDeleted } from './selection'
import './style.css'

/** The editor's default keeps an image in the browser of the user who added it. This one shares it. */
const assetProvider: WovenCanvasProps['assetProvider'] = {
  async upload(blob, id) {
    await call(`${roomUrl}/images/${encodeURIComponent(id)}`, 'PUT', blob).catch((error: unknown) => {
      notify(error)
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

/**
 * The editor reads its token only once, and Weft closes a socket whose token has expired. The client does not say
 * why it is offline either, so the backend is then asked often: the board may have been deleted.
 */
async function refreshTokens(store: CanvasStore, first: Ticket, online: () => boolean) {
  for (let last = Date.now(); ; ) {
    await new Promise((resolve) => setTimeout(resolve, 1000))
    if (Date.now() - last < (online() ? first.seconds * 500 : 3000)) continue
    const next = await call<Ticket>(`${roomUrl}/token`).catch(() => undefined)
    if (!next) continue // the network is gone, or the backend is restarting
    last = Date.now()
    if (!next.credentials || next.url !== first.url || (next.user.canWrite && !first.user.canWrite)) return location.reload()
    store.setToken(next.credentials.token)
  }
}

async function edit() {
  const ticket = await call<Ticket>(`${roomUrl}/token`)
  const { url, credentials, user, board } = ticket
  document.title = board.title
  if (!credentials) return void createApp(deletedBoard(ticket)).mount('#app')
  let online = false
  const websocket = { url, token: credentials.token, documentId: room, clientId: crypto.randomUUID(), onConnectivityChange: (now: boolean) => (online = now) }
  // With persistence, work that was done offline outlasts a reload.
  const store = { history: true as const, persistence: { documentId: `board:${room}` }, websocket }
  createApp(historyPanel(ticket)).mount('#app')
  mount({ store, editor: { user: { userId: user.id, name: user.name }, readonly: !user.canWrite } }, (store) => {
    reloadIfSelectionIsDeleted(store)
    void refreshTokens(store, ticket, () => online)
    saveWhenLeaving(store)
  })
}

/** A preview has no socket, so nothing in it can reach the room. */
async function preview(at: string) {
  const { state } = await call<Schemas['Snapshot']>(`${roomUrl}/history/${encodeURIComponent(at)}`)
  mount({ initialState: state, editor: { readonly: true } })
}

async function list() {
  createApp(await boardList()).mount('#app')
}

const at = new URLSearchParams(location.search).get('at')
await (!room ? list() : at ? preview(at) : edit()).catch(notify)
