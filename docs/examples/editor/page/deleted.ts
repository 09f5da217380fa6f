// What this browser still has of deleted boards. It shows the user's unsent words, and removes the boards that were deleted for good.

import { clearStorage, listUnsentWork } from '@weftsync/weft/browser'
import { h, ref } from 'vue'
import type { Erasures } from '../server/app'
import type { User } from '../server/login'
import { call } from './backend'
import { clearLostWords, loadLostWords, wordsCard } from './lost-words'
import { forgetVisits, lastTitleOf } from './visited'

/** So many ids fit into the address of one request. */
const roomsAtOnce = 50

interface Unsent {
  room: string
  title: string
  words: string[]
  isErased: boolean
  user: User
}

/** The words are read from the unsent edits, which the board gets if it comes back. Those of an erased board are left only here. */
const unsent = ref<Unsent[]>([])

/** Looks after boards that the user cannot open. */
export async function checkDeleted(rooms: string[]) {
  unsent.value = unsent.value.filter(({ room, isErased }) => isErased || rooms.includes(room))
  for (let n = 0; n < rooms.length; n += roomsAtOnce) {
    const some = rooms.slice(n, n + roomsAtOnce)
    const { user, erased } = await call<Erasures>(`/api/erasures?${String(new URLSearchParams(some.map((room) => ['room', room])))}`)
    loadLostWords(user)
    for (const { room, words = [], lostWords = [] } of await listUnsentWork(user.id)) {
      const all = [...lostWords.flatMap((refusal) => refusal.words ?? []), ...words]
      if (!some.includes(room) || all.length === 0) continue
      const entry = { room, title: lastTitleOf(user, room), words: all, isErased: false, user }
      unsent.value = [...unsent.value.filter((other) => other.room !== room), entry].sort((a, b) => a.title.localeCompare(b.title))
    }
    for (const entry of unsent.value) entry.isErased ||= erased.includes(entry.room)
    for (const room of erased) {
      await clearStorage({ room })
      clearLostWords(room)
      forgetVisits(user, room)
    }
  }
}

function card({ room, title, words, isErased, user }: Unsent) {
  async function discard() {
    await clearStorage({ user: user.id, room })
    unsent.value = unsent.value.filter((other) => other.room !== room)
  }
  const reason = isErased
    ? 'This board was deleted for good before it had your words. Copy them before you leave this page:'
    : 'This board was deleted before it had your words. It gets them if you open it after it is brought back:'
  return wordsCard(title, reason, words, isErased ? 'Dismiss' : 'Discard my changes', discard)
}

export const unsentWords = () => unsent.value.length > 0 && h('section', { class: 'words', role: 'alert' }, unsent.value.map(card))
