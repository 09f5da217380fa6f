// Shows the words that a board could not take, until the user dismisses them or logs out. They outlast a reload.

import type { Refusal } from '@weftsync/weft/browser'
import { h, ref } from 'vue'
import type { Board } from '../server/boards'
import type { User } from '../server/login'
import { room as openRoom } from './backend'
import { button } from './ui'

/** The words of one text. `versions` has each wording that was lost, since a later one may lack the words of an earlier one. */
interface Entry {
  room: string
  title: string
  key: string
  rule: string
  versions: string[]
}

const reasons: Record<string, string> = {
  conflict: 'Someone else changed the same sentence, so theirs stays. Your version was:',
  deleted: 'Someone deleted the shape that you wrote on. It said:',
  role: 'Your role may not change that text. Yours was:',
  readonly: 'You can only view this board. Your text was:',
}

const entries = ref<Entry[]>([])
let storageKey = ''

function load() {
  try {
    entries.value = JSON.parse(localStorage.getItem(storageKey) ?? '[]') as Entry[]
  } catch (error) {
    console.warn(error) // the browser forbids storage
  }
}

function save(next: Entry[]) {
  entries.value = next
  try {
    if (next.length > 0) localStorage.setItem(storageKey, JSON.stringify(next))
    else localStorage.removeItem(storageKey)
  } catch (error) {
    console.warn(error) // the words stay in this tab
  }
}

/** Reads a user's words, and follows what their other tabs do with them. */
export function loadLostWords(user: User) {
  storageKey = `lost-words/${user.id}`
  load()
}

addEventListener('storage', ({ key }) => key === storageKey && load())

export function keepLostWords({ room, title }: Board, { key, rule, words }: Refusal) {
  if (!words) return
  const old = entries.value.find((entry) => entry.room === room && entry.key === key)
  const versions = [...(old?.versions ?? []).filter((earlier) => !words.includes(earlier)), words]
  save([...entries.value.filter((entry) => entry !== old), { room, title, key, rule, versions }])
}

export const roomsWithLostWords = () => entries.value.map(({ room }) => room)

/** Drops the words of one board, or of all. */
export const clearLostWords = (room?: string) => save(room ? entries.value.filter((entry) => entry.room !== room) : [])

/** Shows words for copying, beside a button that closes the card. */
export function wordsCard(title: string, reason: string, words: string[], closeLabel: string, close: () => unknown) {
  const field = ref<HTMLTextAreaElement>()
  // Unlike navigator.clipboard, this also works on plain HTTP.
  const copy = () => (field.value!.select(), document.execCommand('copy'))
  return h('div', [
    !openRoom && h('h2', title),
    h('p', reason),
    h('textarea', { ref: field, readonly: true, rows: 3, value: words.join('\n'), dir: 'auto', 'aria-label': 'Your words' }),
    h('div', { class: 'actions' }, [button('Copy', copy, { class: 'primary' }), button(closeLabel, close)]),
  ])
}

function card(entry: Entry) {
  const dismiss = () => save(entries.value.filter((other) => other !== entry))
  return wordsCard(entry.title, reasons[entry.rule] ?? 'The board did not accept your text. It was:', entry.versions, 'Dismiss', dismiss)
}

/** A board shows its own words, and the list of boards shows all. */
export function lostWords() {
  const shown = entries.value.filter(({ room }) => !openRoom || room === openRoom)
  return shown.length > 0 && h('section', { class: 'words', role: 'alert' }, shown.map(card))
}
