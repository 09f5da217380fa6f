// The oracle of the typists. Every keystroke is a letter of its own, so each can be followed.
//
// A letter that is not in the room at the end must have been removed by someone who had it on their screen, or handed back to whoever put
// it there. None may be there twice. A counter must have each user's difference once, unless that was handed back.
import type { Refusal } from '../../../../npm/src/browser/types'
import { Failure } from '../failure'
import type { Patch } from '../view'

/** Hangul has thousands of letters, and spaces between its words. */
const firstLetter = 0xac00

export const lettersIn = (value: unknown): string[] => JSON.stringify(value ?? '').match(/[\uac00-\ud7a3]/g) ?? []

export const liveParts = (state: Patch): Patch => Object.fromEntries(Object.entries(state).filter(([, data]) => data._exists !== false))

/** A tab, or the backend. */
export interface Writer {
  readonly name: string
  readonly user: string
}

interface Letter {
  typedBy: Writer
  /** Who has brought it back with an undo or a redo. */
  restoredBy: Set<Writer>
  /** Who has removed it from their screen, and has not brought it back. */
  removedBy: Set<Writer>
  /** Who has ever done so. */
  everRemovedBy: Set<Writer>
  /** The users who have got it back. */
  returnedTo: Set<string>
}

export class Ledger {
  readonly #letters = new Map<string, Letter>()
  #likes = 0
  /** The users who were told that it is unknown whether the room has some of those changes. */
  readonly #unsure = new Set<string>()
  /** By user, their changes of the counter. */
  readonly #differences = new Map<string, number[]>()

  get letters(): number {
    return this.#letters.size
  }

  newLetter(typedBy: Writer): string {
    const letter = String.fromCharCode(firstLetter + this.#letters.size)
    this.#letters.set(letter, { typedBy, restoredBy: new Set(), removedBy: new Set(), everRemovedBy: new Set(), returnedTo: new Set() })
    return letter
  }

  removed(writer: Writer, letters: string[]): void {
    for (const letter of letters) {
      this.#letters.get(letter)!.removedBy.add(writer)
      this.#letters.get(letter)!.everRemovedBy.add(writer)
    }
  }

  liked({ user }: Writer, difference: number): void {
    this.#likes += difference
    this.#differences.set(user, [...(this.#differences.get(user) ?? []), difference])
  }

  /** Judges an undo or a redo by the letters on the screen before and after it. */
  undone(writer: Writer, before: string[], after: string[]): void {
    const gone = before.filter((letter) => !after.includes(letter))
    for (const letter of gone) {
      const { typedBy, restoredBy, everRemovedBy } = this.#letters.get(letter)!
      if (typedBy !== writer && !restoredBy.has(writer) && !everRemovedBy.has(writer))
        throw new Failure('an undo takes back only its own work', `${writer.name} has removed ${letter}, which ${typedBy.name} has typed`)
    }
    this.removed(writer, gone)
    for (const letter of after.filter((letter) => !before.includes(letter))) {
      this.#letters.get(letter)!.removedBy.delete(writer)
      this.#letters.get(letter)!.restoredBy.add(writer)
    }
  }

  refused(user: string, { words, values, difference, field }: Refusal): void {
    for (const letter of lettersIn(field === 'tags' ? values : words)) this.#letters.get(letter)!.returnedTo.add(user)
    if (difference !== undefined) this.#unsure.add(user) // the counter never overflows
  }

  /** Judges any state of the room. */
  checkNothingDoubled(state: Patch): void {
    const letters = lettersIn(liveParts(state))
    const doubled = letters.filter((letter, i) => letters.indexOf(letter) !== i)
    if (doubled.length > 0) throw new Failure('nothing is doubled', `the room has ${doubled.join('')} twice: ${JSON.stringify(state)}`)
  }

  /** Judges the room once every page has saved its work. */
  checkEnd(state: Patch, tally?: string): void {
    this.checkNothingDoubled(state)
    const present = new Set(lettersIn(liveParts(state)))
    for (const [letter, { typedBy, restoredBy, removedBy, returnedTo }] of this.#letters) {
      const isReturned = [typedBy, ...restoredBy].some(({ user }) => returnedTo.has(user))
      if (!present.has(letter) && removedBy.size === 0 && !isReturned)
        throw new Failure('no letter is lost in silence', `${letter} of ${typedBy.name} is not in ${JSON.stringify(liveParts(state))}`)
    }
    const likes = tally ? state[tally].likes : 0
    const unsure = [...this.#differences].filter(([user]) => this.#unsure.has(user)).flatMap(([, differences]) => differences).reduce((sum, d) => sum + Math.abs(d), 0)
    if (Math.abs(Number(likes) - this.#likes) > unsure) throw new Failure('a difference counts once', `the room has ${String(likes)} likes, not ${this.#likes}`)
  }
}
