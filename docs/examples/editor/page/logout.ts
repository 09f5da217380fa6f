// A logout loses no work without asking, and leaves nothing for the browser's next user: in its storage, in another tab, or behind Back.

import { clearStorage, sendUnsentWork } from '@weftsync/weft/browser'
import type { BoardList } from '../server/app'
import { call, timeoutSignal, tokenFor } from './backend'
import { clearLostWords, keepLostWords, roomsWithLostWords } from './lost-words'
import { forgetVisits, lastTitleOf } from './visited'

const otherTabs = new BroadcastChannel('logout')

function leave() {
  document.body.hidden = true
  location.replace('/login.html')
}

otherTabs.onmessage = leave

// Back can bring up a page as it was left, without asking the backend who is logged in.
addEventListener('pageshow', ({ persisted }) => {
  if (!persisted) return
  document.body.hidden = true
  location.reload()
})

export async function logOut({ url, user, boards }: BoardList) {
  const boardOf = (room: string) => boards.find((board) => board.room === room) ?? { room, title: lastTitleOf(user, room) }
  const unsaved = new Set(roomsWithLostWords())
  const unsent = await sendUnsentWork({
    url,
    user: user.id,
    getToken: tokenFor,
    onRefused: (_, room) => unsaved.add(room),
    signal: timeoutSignal(30_000),
  })
  for (const { room, lostWords = [] } of unsent) {
    unsaved.add(room)
    for (const refusal of lostWords) keepLostWords(boardOf(room), refusal)
  }
  const titles = [...unsaved].map((room) => (room ? `“${boardOf(room).title}”` : 'some boards'))
  if (unsaved.size > 0 && !confirm(`Your last changes to ${titles.join(', ')} could not be saved. Log out and lose them?`)) return
  await call('/logout', 'POST').catch((error: Error) => {
    throw new Error(`You are still logged in. ${error.message}`)
  })
  await clearStorage(user.id).catch(() =>
    alert('You are logged out, but your boards may still be in this browser. Clear this site’s data in the browser’s settings.'),
  )
  clearLostWords()
  forgetVisits(user)
  otherTabs.postMessage(null)
  leave()
}
