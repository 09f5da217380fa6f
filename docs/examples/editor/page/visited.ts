// Remembers the boards that a user has opened in this browser, with their titles. The backend tells a student nothing of a deleted board.

import type { Board } from '../server/boards'
import type { User } from '../server/login'

const keyOf = (user: User) => `visited/${user.id}`

/** Returns the titles by room. */
export function visitedBoards(user: User): Map<string, string> {
  try {
    return new Map(JSON.parse(localStorage.getItem(keyOf(user)) ?? '[]') as [string, string][])
  } catch {
    return new Map() // the browser forbids storage
  }
}

function update(user: User, change: (titles: Map<string, string>) => unknown) {
  const titles = visitedBoards(user)
  change(titles)
  try {
    if (titles.size > 0) localStorage.setItem(keyOf(user), JSON.stringify([...titles]))
    else localStorage.removeItem(keyOf(user))
  } catch (error) {
    console.warn(error)
  }
}

export const recordVisit = (user: User, { room, title }: Board) => update(user, (titles) => titles.set(room, title))

/** Forgets one board, or all. */
export const forgetVisits = (user: User, room?: string) => update(user, (titles) => (room ? titles.delete(room) : titles.clear()))

/** The title of a board that the backend may not list. */
export const lastTitleOf = (user: User, room: string) => visitedBoards(user).get(room) ?? 'A deleted board'
