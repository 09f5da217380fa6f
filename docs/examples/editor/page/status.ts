// Tells the user whether their work is saved, and why an edit or an image was refused.

import type { Reason, Refusal, Room, State } from '@weftsync/weft/browser'
import { h, shallowRef } from 'vue'
import type { Board } from '../server/boards'
import { notify } from './ui'
import { keepLostWords } from './lost-words'

const labels = { connecting: 'Connecting…', saving: 'Saving…', saved: 'Saved', offline: 'Offline', closed: 'Closed' }

const reasons: Record<Reason, string> = {
  banned: 'You are banned from this board',
  deleted: 'This board is gone',
  'old-build': 'There is a new version: reload the page',
  'no-access': 'You have no access to this board',
  'other-user': 'Someone else has logged in: reload the page',
  left: 'Closed',
}

const rules: Record<string, string> = {
  role: 'Your role may not change that.',
  lock: 'That is locked.',
  readonly: 'You can only view this board.',
  length: 'That text is too long, so the rest was left out.',
  tree: 'A frame cannot be inside itself.',
  maxEntities: 'This board is full.',
  limit: 'This board is full.',
}

/** Explains a conflict that has cost the user no words. An undo can cause either kind. */
const conflictNotice = ({ values }: Refusal) =>
  values._exists === false
    ? 'Someone else has written in a shape that you removed, so it stays.'
    : 'Someone else has changed the same sentence, so theirs stays.'

const state = shallowRef<State>()

function label({ status, reason, unsaved, persistent, canWrite, progress, failing, stalled }: State): string {
  if (reason) return reasons[reason]
  const whereabouts = persistent ? 'kept on this device' : 'keep this tab open'
  if (failing) return unsaved ? `The editor is failing: ${whereabouts}` : 'The editor is failing'
  if (stalled) return unsaved ? `The server cannot save: ${whereabouts}` : 'The server cannot save'
  if (progress !== undefined) return `Loading… ${Math.round(progress * 100)} %`
  if (status === 'offline' && unsaved) return `Offline: ${whereabouts}`
  return status === 'saved' && !canWrite ? 'View only' : labels[status]
}

export const statusBadge = () =>
  state.value && h('output', { class: state.value.stalled ? 'offline' : state.value.status, title: state.value.detail }, label(state.value))

export function showStatus(room: Room, board: Board) {
  // An idle editor computes arrows, which may be refused too. That needs no explanation.
  let userHasActed = false
  let idleTimer: number | undefined
  function restartIdleTimer() {
    clearTimeout(idleTimer)
    idleTimer = window.setTimeout(() => (userHasActed &&= room.getSnapshot().unsaved), 2000)
  }
  for (const type of ['pointerdown', 'pointerup', 'keydown'])
    addEventListener(type, () => ((userHasActed = true), restartIdleTimer()), true)
  room.subscribe((now) => {
    state.value = now
    document.querySelector<HTMLElement>('#editor')!.toggleAttribute('inert', now.status === 'closed')
    userHasActed ||= now.unsaved && now.status !== 'saving'
    restartIdleTimer()
  })
  room.on('refused', (refusal: Refusal) => {
    const { rule, file, problem, words } = refusal
    if (words) keepLostWords(board, refusal)
    else if (file) notify(new Error(`The image was not saved: ${problem}`))
    else if (rule === 'conflict') notify(conflictNotice(refusal))
    else if (userHasActed) notify(rules[rule] ?? `That change is not allowed here (rule “${rule}”).`)
  })
  room.on('kicked', ({ reason }) => notify(new Error(`You were removed from the board: “${reason}”`)))
  room.on('error', ({ file, error }) => {
    console.warn(error)
    if (file) notify('An image cannot be sent or loaded just now. This page keeps trying.')
  })
}
