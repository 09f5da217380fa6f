// The history panel: a list of moments, the preview of one, and a button that restores it.

import { h, ref } from 'vue'
import type { History } from '../server/history'
import { call, report, room } from './backend'

/** Returns the panel as a Vue component. */
export function historyPanel(canRestore: boolean) {
  const list = ref<History>()
  const chosen = ref<number>()

  async function load(after?: string) {
    const page = await call<History>(after ? `/history?after=${encodeURIComponent(after)}` : '/history')
    list.value = { ...page, items: [...((after && list.value?.items) || []), ...page.items] }
  }

  function close() {
    list.value = chosen.value = undefined
  }

  async function restore() {
    await call(`/history/${chosen.value}/restore`, { method: 'POST' })
    close()
  }

  const button = (label: string, action: () => unknown, props = {}) =>
    h('button', { ...props, onClick: () => void Promise.resolve(action()).catch(report) }, label)

  function moment(item: History['items'][number]) {
    const who = item.kind === 'edit' ? (item.subject ?? item.clientId) : item.kind
    const label = `${who}\n${new Date(item.endedAt).toLocaleString()}`
    return button(label, () => (chosen.value = item.to), { class: 'moment', 'aria-pressed': chosen.value === item.to })
  }

  return () => {
    if (!list.value) return h('aside', [button('History', load)])
    const { items, next } = list.value
    const at = chosen.value
    return [
      at !== undefined && h('iframe', { key: at, title: 'Preview', src: `/?room=${encodeURIComponent(room)}&at=${at}` }),
      h('aside', [
        button('Back to now', close),
        at !== undefined && canRestore && button('Restore this for everybody', restore, { class: 'restore' }),
        ...items.map(moment),
        next ? button('Earlier', () => load(next)) : !items.length && h('p', 'Nothing has changed yet.'),
      ]),
    ]
  }
}
