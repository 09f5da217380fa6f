// The page: the list of boards; with ?room=, a board's editor; with ?at= too, the preview of an earlier moment.

import type { Schemas } from '@weftsync/weft'
// This import comes before the editor's, which would not start on plain HTTP otherwise.
import { connect, createAssetProvider, listUnsentWork, sanitizeState, type Room } from '@weftsync/weft/browser'
import { Controls, DeselectAll, type Editor, type EditorResources } from '@woven-canvas/core'
import { WovenCanvas, type WovenCanvasProps } from '@woven-canvas/vue'
import '@woven-canvas/vue/style.css'
import type { CanvasStore } from '@woven-ecs/canvas-store'
import { type Component, createApp, h, reactive, ref, watch, watchEffect } from 'vue'
import type { TokenResponse } from '../server/app'
import { accessTo, at, call, room, roomUrl, tokenFor } from './backend'
import { boardList, deletedBoard, errorPage } from './boards'
import { cameraOn } from './camera'
import { historyPanel } from './history'
import { loadLostWords } from './lost-words'
import { showStatus } from './status'
import { recordVisit } from './visited'
import './style.css'

const readonly = ref(true)

/** The editor reads its option `readonly` only once, but a grant or a new token can change the user's rights at any time. */
function setReadonly(editor: Editor, value: boolean) {
  if (readonly.value === value) return
  readonly.value = value
  const resources = editor._getContext().resources as EditorResources
  resources.readonly = value
  if (!value) return
  editor.command(DeselectAll)
  editor.nextTick((ctx) => Controls.patch(ctx, { leftMouseTool: 'select', activeToolName: 'select', heldSnapshot: '' }))
}

function mount(props: WovenCanvasProps, join?: (editor: Editor, store: CanvasStore) => Room) {
  function onReady(editor: Editor, store: CanvasStore) {
    const room = join?.(editor, store)
    Object.assign(window, { board: { editor, store, room } }) // for the browser's console, and for tests
  }
  const emptySlot = () => h('span')
  readonly.value = props.editor?.readonly ?? false
  // A slot that returns no content shows the editor's own.
  const forWriters = () => (readonly.value ? emptySlot() : [])
  const slots = { 'offline-indicator': emptySlot, toolbar: forWriters, 'floating-menu': forWriters, 'file-drop-zone': forWriters }
  createApp(() => h(WovenCanvas as Component, { ...props, onReady }, slots)).mount('#editor')
}

async function edit() {
  const tokenResponse = await call<TokenResponse>(`${roomUrl}/token`)
  const { url, user } = tokenResponse
  const board = reactive(tokenResponse.board)
  watchEffect(() => (document.title = board.title))
  if (board.deleted) return void createApp(deletedBoard(tokenResponse)).mount('#app')

  async function getToken() {
    const next = await accessTo(room)
    if (next?.credentials && next.url === url && next.user.id === user.id) board.title = next.board.title
    else void listUnsentWork(user.id).then(() => location.reload()) // that call stores the last edits
    return next?.credentials ?? null
  }
  const refreshBoard = () => void getToken().catch(() => {})

  watchEffect(() => recordVisit(user, board))
  loadLostWords(user)
  createApp(historyPanel(board, user)).mount('#app')
  const access = { url, room, getToken, user: user.id, maxPhotoSide: 1600 }
  const assetProvider = createAssetProvider(access)
  mount(
    { store: { history: true }, assetProvider, editor: { user: { userId: user.id, name: user.name }, readonly: !user.canWrite } },
    (editor, store) => {
      const connection = connect(store, { ...access, editor })
      showStatus(connection, board)
      // Until the room has answered, the rights from the login apply.
      connection.subscribe(({ status, canWrite }) => status !== 'connecting' && status !== 'offline' && setReadonly(editor, !canWrite))
      connection.subscribe(({ reason }) => reason === 'deleted' && refreshBoard())
      // The board may be back before the backend has been asked.
      const rejoin = async () => connection.getSnapshot().reason === 'deleted' && (await getToken()) && connection.reconnect()
      setInterval(() => void rejoin().catch(() => {}), 3000)
      // The backend announces a new title with an event, which a page misses while it is offline.
      connection.on('event', (event) => (event as { type?: string } | null)?.type === 'renamed' && refreshBoard())
      const isOnline = ref(false)
      connection.subscribe(({ sessions }) => (isOnline.value = sessions > 0))
      watch(isOnline, (online) => online && refreshBoard())
      return connection
    },
  )
}

/** A preview has no socket, so nothing in it can reach the room. */
async function preview(at: string) {
  const { state } = await call<Schemas['Snapshot']>(`${roomUrl}/history/${encodeURIComponent(at)}`)
  const { url, user, board } = await call<TokenResponse>(`${roomUrl}/token`)
  recordVisit(user, board)
  const assetProvider = createAssetProvider({ url, room, getToken: tokenFor, user: user.id })
  mount({ initialState: { ...sanitizeState(state), ...cameraOn(state) }, assetProvider, editor: { readonly: true } })
}

async function list() {
  createApp(await boardList()).mount('#app')
}

await (!room ? list() : at ? preview(at) : edit()).catch((error: Error) => createApp(errorPage(error)).mount('#app'))
