// The first page, which lists the boards, and the pages of a board that cannot be opened.

import { listUnsentWork } from '@weftsync/weft/browser'
import { h, ref } from 'vue'
import type { BoardList, TokenResponse } from '../server/app'
import type { Board } from '../server/boards'
import { accessTo, at, call, NotFound, room, roomUrl } from './backend'
import { checkDeleted, unsentWords } from './deleted'
import { logOut } from './logout'
import { loadLostWords, lostWords, roomsWithLostWords } from './lost-words'
import { avatar, button, notify, textForm, formatDateTime } from './ui'
import { recordVisit, visitedBoards } from './visited'

const link = (board: Board) => `/?room=${board.room}`

function eraseButton({ room, title }: Board, done: () => unknown) {
  async function erase() {
    if (!confirm(`Delete “${title}” for good, with its images and its history? Nobody can bring it back.`)) return
    await call(`/api/rooms/${room}/erase`, 'POST')
    await done()
  }
  return button('Delete for good', erase, { class: 'quiet', 'aria-label': `Delete for good: ${title}` })
}

export async function boardList() {
  const load = () => call<BoardList>('/api/boards')
  const list = ref(await load())
  const { user } = list.value
  loadLostWords(user)

  const withWork = listUnsentWork(user.id).then((boards) => boards.map(({ room }) => room))
  /** What the last check has seen of the boards that are gone. Only a change of that needs another one. */
  let checked = ''

  async function checkStored() {
    const { boards } = list.value
    const visited = visitedBoards(user)
    for (const board of boards) if (visited.has(board.room) && visited.get(board.room) !== board.title) recordVisit(user, board)
    const stored = new Set([...visited.keys(), ...(await withWork), ...roomsWithLostWords()])
    const gone = [...stored].filter((room) => room && !boards.some((board) => board.room === room && !board.deleted))
    const seen = JSON.stringify([gone, boards.filter(({ deleted }) => deleted).length])
    if (seen !== checked) await checkDeleted(gone)
    checked = seen
  }
  checkStored().catch(console.warn)

  async function refresh() {
    const next = await load()
    if (next.user.id !== user.id) return location.reload()
    list.value = next
    await checkStored().catch(console.warn)
  }

  // During a logout, a refresh would leave for the login page while the boards are still being deleted.
  let isLoggingOut = false
  setInterval(() => document.hidden || isLoggingOut || void refresh().catch(() => {}), 3000)

  async function leave() {
    isLoggingOut = true
    await logOut(list.value).finally(() => (isLoggingOut = false))
  }

  async function remove({ room, title }: Board) {
    await call(`/api/rooms/${room}/delete`, 'POST')
    await refresh()
    notify(`“${title}” is deleted. Open it to bring it back.`)
  }

  function row(board: Board) {
    const { title, editedAt, editedBy, deleted } = board
    const about = [editedBy && `Last edited by ${editedBy}`, editedAt && formatDateTime(editedAt)].filter(Boolean).join(' · ')
    return h('li', { key: board.room }, [
      h('a', { class: 'row', href: link(board) }, [
        avatar(editedBy || title),
        h('span', [h('b', title), h('small', about || 'Not edited yet')]),
      ]),
      list.value.user.canManage && !deleted && button('Delete', () => remove(board), { class: 'quiet', 'aria-label': `Delete ${title}` }),
      deleted && eraseButton(board, refresh),
    ])
  }

  return () => {
    const { user, boards } = list.value
    const [present, deleted] = [false, true].map((wanted) => boards.filter((board) => Boolean(board.deleted) === wanted))
    return h('main', [
      h('header', [h('h1', 'Boards'), button(`Log out ${user.name}`, leave, { class: 'quiet' })]),
      h(lostWords),
      h(unsentWords),
      user.canManage &&
        textForm('Title of a new board', 'Create', async (title) =>
          location.assign(link(await call<Board>('/api/boards', 'POST', { title }))),
        ),
      present.length > 0 ? h('ul', present.map(row)) : h('p', 'There are no boards yet.'),
      deleted.length > 0 && [h('h2', 'Deleted'), h('ul', deleted.map(row))],
    ])
  }
}

/** Looks after what the browser has of the page's board, and opens the board as soon as someone has brought it back. */
function awaitBoard() {
  async function check() {
    if (!(await accessTo(room))?.credentials) await checkDeleted([room])
    else if (!at) location.reload() // a preview may lack only its moment
  }
  if (!at) checkDeleted([room]).catch(console.warn)
  setInterval(() => document.hidden || void check().catch(() => {}), 3000)
}

export function deletedBoard({ board }: TokenResponse) {
  awaitBoard()
  const undelete = () => call(`${roomUrl}/undelete`, 'POST').then(() => location.reload())
  return () =>
    h('main', [
      h('h1', `“${board.title}” has been deleted`),
      h(lostWords),
      h(unsentWords),
      h('p', { class: 'actions' }, [
        button('Bring it back', undelete, { class: 'primary' }),
        eraseButton(board, () => location.replace('/')),
        h('a', { href: '/' }, 'All boards'),
      ]),
    ])
}

export function errorPage(error: Error) {
  if (room && error instanceof NotFound) awaitBoard()
  return () =>
    h('main', [
      h('h1', error.message),
      h(lostWords),
      h(unsentWords),
      h('p', { class: 'actions' }, [
        !(error instanceof NotFound) && button('Try again', () => location.reload(), { class: 'primary' }),
        h('a', { href: '/' }, 'All boards'),
      ]),
    ])
}
