// Who is drawing here: a name and a colour, kept in this browser.
import { randomBelow, randomLetters, randomPersonName } from './ids'
import { colours } from './palette'

export interface Me {
  name: string
  /** An index into `colours`. */
  colour: number
}

/** The longest name, in UTF-16 units; what others see is cut to 64 bytes of UTF-8. */
export const longestName = 24

const key = 'weft.me'
const subjectKey = 'weft.subject'

/** The person remembered by this browser, or a new one with a friendly name. */
export function loadMe(): Me {
  const fresh: Me = { name: randomPersonName(), colour: 1 + randomBelow(colours.length - 1) }
  try {
    const kept: unknown = JSON.parse(localStorage.getItem(key) ?? 'null')
    if (kept && typeof kept === 'object' && 'name' in kept && 'colour' in kept) {
      const { name, colour } = kept
      if (typeof name === 'string' && name.trim()) fresh.name = name.slice(0, longestName)
      if (typeof colour === 'number' && colours[colour]) fresh.colour = colour
      return fresh
    }
  } catch {
    // Storage is unreadable or blocked: use a new identity.
  }
  saveMe(fresh)
  return fresh
}

/** Remembers `me`, where the browser lets us. */
export function saveMe(me: Me): void {
  try {
    localStorage.setItem(key, JSON.stringify(me))
  } catch {
    // Private windows may refuse; the name then lasts as long as the page.
  }
}

/**
 * The subject by which the server knows this browser. It begins with the person's first `name`, so that the history is easy
 * to read, and never changes, so that a ban or a grant outlasts a new name.
 */
export function loadSubject(name: string): string {
  const fresh = `${name} ${randomLetters(4)}`
  try {
    const subject = localStorage.getItem(subjectKey) || fresh
    localStorage.setItem(subjectKey, subject)
    return subject
  } catch {
    return fresh // storage is blocked, so it lasts as long as the page
  }
}
