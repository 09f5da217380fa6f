// The page under test: the Woven Canvas editor, connected as its address says.

import type { Editor } from '@woven-canvas/core'
import { WovenCanvas, type WovenCanvasProps } from '@woven-canvas/vue'
import '@woven-canvas/vue/style.css'
import { type CanvasStore, Synced } from '@woven-ecs/canvas-store'
import { type Component, type ComponentPublicInstance, createApp } from 'vue'
import type { Components, Probe } from './probe'

const query = new URLSearchParams(location.search)
let frames = Promise.resolve()
const probe: Probe = { state: () => ({}), frame: () => (frames = frames.then(() => editor.render())), connections: 0 }

const props: WovenCanvasProps = {
  autoRender: false, // three pages at 60 frames a second would keep a small machine busy
  store: {
    history: true,
    websocket: {
      url: query.get('url') ?? '',
      documentId: query.get('room') ?? '',
      clientId: crypto.randomUUID(),
      token: query.get('token') ?? '',
      onConnectivityChange(online) {
        if (online) probe.connections++
      },
      onSync() {
        window.probe = probe
      },
    },
  },
}

function onReady(core: Editor, store: CanvasStore) {
  core.nextTick((ctx) => {
    // After a partial update, the store reports a reference by the page's own entity number.
    const stable = (name: string, value: unknown) => (/^(start|end)Block$/.test(name) && typeof value === 'number' ? Synced.read(ctx, value).id : value)
    probe.state = () => JSON.parse(JSON.stringify(store.getState(), stable)) as Components
  })
  const idle = () => void probe.frame().then(() => setTimeout(idle, 100))
  idle()
}

const editor = createApp(WovenCanvas as Component, { ...props, onReady }).mount('#editor') as ComponentPublicInstance & { render(): Promise<void> }
