// The page of these tests: the real editor, connected as docs/woven-canvas.md says. It changes boards and users without a reload.

import * as weft from '../../../../npm/dist/browser'
import { WovenCanvas } from '../../../../docs/examples/editor/node_modules/@woven-canvas/vue/build'
import '../../../../docs/examples/editor/node_modules/@woven-canvas/vue/build/style.css'
import { type App, type Component, createApp, h } from '../../../../docs/examples/editor/node_modules/vue'
import { type Editor, watchClipping, watchExceptions, watched } from './frames'

export interface Visit {
  url: string
  room: string
  user: string
  /** Who keeps the images: by default the room. */
  provider?: 'own' | 'none'
  /** The members that the module does not find on the editor, as with another version. */
  lacks?: string[]
  maxPhotoSide?: number
}

declare global {
  interface Window {
    app: typeof app
  }
}

let mounted: App | undefined
let isDeaf = false

window.WebSocket = class extends WebSocket {
  constructor(url: string | URL, protocols?: string | string[]) {
    super(url, protocols)
    this.addEventListener('message', (event) => isDeaf && event.stopImmediatePropagation())
  }
}

/** Stands in for an application's own server of images. */
const ownImages = { isDown: false, uploads: [] as { room: string; user: string; id: string; url: string }[] }

const ownProvider = (room: string, user: string) => ({
  retryDelay: 20,
  upload(blob: Blob, id: string) {
    if (ownImages.isDown) return Promise.reject(new Error('down'))
    ownImages.uploads.push({ room, user, id, url: URL.createObjectURL(blob) })
    return Promise.resolve({})
  },
  resolveUrl: (id: string) => Promise.resolve(ownImages.uploads.find((upload) => upload.id === id)?.url),
})

const app = {
  weft,
  editor: undefined as Editor | undefined,
  ownImages,
  watched,
  /** The messages of the event `error` about the editor itself. */
  troubles: [] as string[],
  /** The files that the event `error` has named. */
  failedFiles: [] as string[],
  errors: [] as string[],
  refusals: [] as weft.Refusal[],
  states: [] as weft.State[],
  token: async (room: string, user: string) => (await fetch(`/token?${new URLSearchParams({ room, user })}`)).text(),
  /** Keeps the room's messages from the page, until it shows a board again. */
  deafen: () => (isDeaf = true),

  show({ url, room: id, user, provider, lacks, maxPhotoSide }: Visit) {
    const access = { url, room: id, user, maxPhotoSide, getToken: () => app.token(id, user) }
    const assetProvider = { room: weft.createAssetProvider(access), own: ownProvider(id, user), none: undefined }[provider ?? 'room']
    function onReady(editor: Editor, store: NonNullable<Window['board']>['store']) {
      app.editor = editor
      watchExceptions(editor)
      watchClipping(store)
      const given = lacks ? new Proxy(editor, { get: (_, name: keyof Editor) => (lacks.includes(name) ? undefined : editor[name]) }) : editor
      const room = weft.connect(store, { ...access, editor: given })
      window.board = { store, room }
      room.subscribe((state) => {
        app.states.push(state)
        document.querySelector('output')!.value = state.status
      })
      room.on('refused', (refusal) => app.refusals.push(refusal))
      room.on('error', ({ key, error, file }) => {
        if (file) app.failedFiles.push(file)
        else if (key) reportError(error)
        else app.troubles.push(String(error))
      })
    }
    mounted?.unmount()
    window.board = undefined
    isDeaf = false
    const nothing = () => h('span')
    const props = { editor: { user: { userId: user, name: user } }, assetProvider, onReady }
    mounted = createApp(() => h(WovenCanvas as Component, props, { loading: nothing }))
    mounted.config.errorHandler = (error) => watched.inVue.push(String((error as Error).stack ?? error))
    mounted.mount('#editor')
  },
}
window.app = app
// The driver's own list would also have Firefox's reports of failed sockets and blocked fonts.
addEventListener('error', ({ message }) => app.errors.push(message))
addEventListener('unhandledrejection', ({ reason }) => app.errors.push(String(reason)))
