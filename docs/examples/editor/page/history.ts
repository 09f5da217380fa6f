// A board's header and its history panel: who changed what, named versions, a preview, restore and undo.

import type { Output, Schemas } from '@weftsync/weft'
import { h, ref, watchEffect } from 'vue'
import { authorOf } from '../server/author'
import type { Board } from '../server/boards'
import type { History, Undo } from '../server/history'
import type { User } from '../server/login'
import { call, room, roomUrl } from './backend'
import { avatar, button, formatTime, formatDay, notify, textForm, formatDateTime } from './ui'
import { statusBadge } from './status'
import { lostWords } from './lost-words'

type Item = History['items'][number]

const kindLabels: Record<string, string> = {
  restore: 'restored an earlier state',
  revert: "undid someone's changes",
  resent: 'sent lost changes again',
  import: 'created the board',
  delete: 'deleted the board',
  erase: 'erased the board',
  gap: 'changes that were not recorded',
}

/** Says what a change did, such as "3 shapes added, 1 changed". */
function summary({ created, changed, deleted }: Item['entities']): string {
  const counts = Object.entries({ added: created, changed, removed: deleted }).filter(([, count]) => count > 0)
  return counts.map(([verb, count], n) => `${count} ${n > 0 ? '' : count === 1 ? 'shape ' : 'shapes '}${verb}`).join(', ')
}

/** Returns the header and the panel as a Vue component. */
export function historyPanel(board: Board, user: User) {
  const open = ref(false)
  const list = ref<History>()
  const versions = ref<Schemas['Version'][]>([])
  /** The moment that is previewed, and the row that was chosen for it. */
  const chosen = ref<{ at: number; row: string }>()
  /** The title that the user is typing, or that is being saved. */
  const draft = ref<string>()
  let paged = false

  // The board makes room for the header and the panel. Firefox 115 has no selector that could tell.
  document.documentElement.classList.add('with-header')
  watchEffect(() => document.documentElement.classList.toggle('with-panel', open.value))

  async function load(after?: string) {
    paged = Boolean(after)
    const page = await call<History>(`${roomUrl}/history${after ? `?after=${encodeURIComponent(after)}` : ''}`)
    if (!after) versions.value = (await call<Output<'listVersions'>>(`${roomUrl}/versions`)).versions
    list.value = { ...page, items: [...((after && list.value?.items) || []), ...page.items] }
  }

  // New changes appear by themselves, unless the user is looking at an earlier page or moment.
  setInterval(() => open.value && !paged && !chosen.value && !document.hidden && void load().catch(() => {}), 3000)

  async function toggle() {
    chosen.value = undefined
    if (!open.value) await load()
    open.value = !open.value
  }

  async function change(path: string, body?: Undo) {
    const done = await call<Output<'restoreRoom'> & { skipped?: string[] }>(roomUrl + path, 'POST', body)
    chosen.value = undefined
    notify(`${summary(done.entities) || 'Nothing had to change'}.${done.skipped?.length ? ' What others have worked on since stays.' : ''}`)
    await load()
  }

  async function saveVersion(name: string) {
    await call(`${roomUrl}/versions`, 'POST', { name, at: chosen.value?.at })
    await load()
  }

  async function rename() {
    const title = draft.value
    if (title === undefined) return
    await call<Board>(`${roomUrl}/title`, 'PUT', { title }).then((saved) => (board.title = saved.title), notify)
    if (draft.value === title) draft.value = undefined
  }

  function onTitleInput(event: Event) {
    const { value } = event.target as HTMLInputElement
    draft.value = value === board.title ? undefined : value
  }

  async function preview(at: number, row: string) {
    await call(`${roomUrl}/token`) // without a network, the frame would show the browser's error page
    chosen.value = { at, row }
  }

  /** A row previews its moment when it is clicked, and then offers what can be done with it. */
  function row(id: string, at: number, content: ReturnType<typeof h>[], undo?: ReturnType<typeof h>) {
    const pressed = chosen.value?.row === id
    const restore = button('Restore this for everybody', () => change(`/history/${at}/restore`), { class: 'primary restore' })
    return h('li', { key: id }, [
      button(content, () => (pressed ? (chosen.value = undefined) : preview(at, id)), { class: 'row', 'aria-pressed': pressed }),
      pressed && user.canManage && h('p', { class: 'actions' }, [undo, restore]),
    ])
  }

  const version = ({ id, name, timestamp, time, savedAt = time }: Schemas['Version']) =>
    row(id, timestamp, [
      h('span', { class: 'avatar star', 'aria-hidden': true }, '★'),
      h('span', [h('b', name), h('small', formatDateTime(savedAt))]),
    ])

  /** A restore or an undo is taken back alone, so that its author's later work stays. */
  function undoButton(item: Item, who: string) {
    const { kind, from, to } = item
    const subject = authorOf(item)
    if (!subject) return undefined
    if (kind === 'restore') return button('Undo this restore', () => change('/undo', { subject, from, to }))
    if (kind === 'revert') return button('Take this undo back', () => change('/undo', { subject, from, to }))
    return button(`Undo ${who}’s changes from here`, () => change('/undo', { subject, from }))
  }

  function historyRow(item: Item, n: number, items: Item[]) {
    const who = item.author ?? 'Someone'
    const what = [kindLabels[item.kind], summary(item.entities)].filter(Boolean).join(': ')
    const content = [
      avatar(who),
      h('span', [h('b', who), h('small', what || 'no visible change')]),
      h('time', { datetime: item.endedAt }, formatTime(item.endedAt)),
    ]
    const newDay = n === 0 || formatDay(item.endedAt) !== formatDay(items[n - 1].endedAt)
    // Nothing is left at a deletion, so its row shows the moment before.
    return [
      newDay && h('li', h('h2', formatDay(item.endedAt))),
      row(`${item.from}`, item.kind === 'delete' ? item.from - 1 : item.to, content, undoButton(item, who)),
    ]
  }

  function panel({ items, next }: History) {
    return h('aside', { 'aria-label': 'History' }, [
      user.canManage && textForm(chosen.value ? 'Name this moment' : 'Name the present state', 'Save', saveVersion),
      versions.value.length > 0 && [h('h2', 'Versions'), h('ul', versions.value.map(version))],
      h('ul', items.flatMap(historyRow)),
      next ? button('Earlier', () => load(next)) : items.length === 0 && h('p', 'Nothing has changed yet.'),
    ])
  }

  return () => {
    const at = chosen.value?.at
    return [
      h('header', [
        h('a', { href: '/' }, '‹ Boards'),
        h('input', {
          class: 'title',
          'aria-label': 'Title',
          value: draft.value ?? board.title,
          maxlength: 100,
          readonly: !user.canManage,
          onInput: onTitleInput,
          onChange: rename,
        }),
        h(statusBadge),
        button('History', toggle, { 'aria-expanded': open.value }),
      ]),
      at !== undefined && [
        h('iframe', { key: at, title: 'Preview', src: `/?room=${encodeURIComponent(room)}&at=${at}` }),
        button('Back to now', () => (chosen.value = undefined), { class: 'primary back' }),
      ],
      open.value && list.value && panel(list.value),
      h(lostWords),
    ]
  }
}
