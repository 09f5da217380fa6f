// The page of these tests: the real editor, connected as docs/browser.md says. It changes boards and users without a reload.

import * as weft from '../../../../cmd/weft/npm/dist/browser'
import { WovenCanvas } from '../../../../docs/examples/editor/node_modules/@woven-canvas/vue/build'
import '../../../../docs/examples/editor/node_modules/@woven-canvas/vue/build/style.css'
import { type App, type Component, createApp, h } from '../../../../docs/examples/editor/node_modules/vue'

export interface Visit {
  url: string
  room: string
  user: string
}

declare global {
  interface Window {
    app: typeof app
  }
}

let mounted: App | undefined

const app = {
  weft,
  errors: [] as string[],
  refusals: [] as weft.Refusal[],
  states: [] as weft.State[],
  token: async (room: string, user: string) => (await fetch(`/token?${new URLSearchParams({ room, user })}`)).text(),

  show({ url, room: id, user }: Visit) {
    function onReady(editor: object, store: NonNullable<Window['board']>['store']) {
      const room = weft.connect(store, { url, room: id, user, editor, getToken: () => app.token(id, user) })
      window.board = { store, room }
      room.subscribe((state) => {
        app.states.push(state)
        document.querySelector('output')!.value = state.status
      })
      room.on('refused', (refusal) => app.refusals.push(refusal))
      room.on('error', ({ error }) => reportError(error))
    }
    mounted?.unmount()
    window.board = undefined
    const nothing = () => h('span')
    const props = { editor: { user: { userId: user, name: user } }, onReady }
    mounted = createApp(() => h(WovenCanvas as Component, props, { loading: nothing, 'floating-menu': nothing }))
    mounted.mount('#editor')
  },
}
window.app = app
// The driver's own list would also have Firefox's reports of failed sockets and blocked fonts.
addEventListener('error', ({ message }) => app.errors.push(message))
addEventListener('unhandledrejection', ({ reason }) => app.errors.push(String(reason)))
