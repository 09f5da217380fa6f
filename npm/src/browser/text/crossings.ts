// Lines and sentences are decided one by one. So if a change moves letters across their border, as a line break inside a sentence does, two
// passages could both keep those letters, or both drop them.
import { plainTextOf } from './atoms.js'
import type { Atom } from './atoms.js'
import { trimHunk } from './diff.js'

/** A passage or a whole text, before and after the user's change. */
export interface Versions {
  base: Atom[]
  mine: Atom[]
}

const lettersOf = (atoms: Atom[]) => plainTextOf(atoms).replace(/[^\p{L}\p{N}]/gu, '')

/** Returns the positions of the items that a list has once. */
function uniqueIn(items: string[]): Map<string, number> {
  const positions = new Map(items.map((item, i) => [item, i]))
  items.forEach((item, i) => positions.get(item) !== i && positions.delete(item))
  return positions
}

/** Reports whether an item has passed another. Then it has not stayed where it was, but belongs to a line that is alike. */
function hasPassed(item: string, old: Map<string, number>, next: Map<string, number>): boolean {
  return [...old].some(([other, at]) => next.has(other) && at < old.get(item)! !== next.get(other)! < next.get(item)!)
}

/** Reports whether the user's change has moved letters out of a passage, or into it. Only letters that the text has once can tell. */
export function crossesBorder(passage: Versions, text: Versions): boolean {
  const [old, next] = [lettersOf(passage.base), lettersOf(passage.mine)]
  const texts = [lettersOf(text.base), lettersOf(text.mine)] as const
  const countsOf = (part: string) => texts.map((letters) => letters.split(part).length - 1)
  const hasMoved = (part: string) => countsOf(part).every((count) => count === 1) && old.includes(part) !== next.includes(part)
  const isUnique = (part: string) => countsOf(part).every((count) => count <= 1)
  const placesOf = (letter: string, text: string) => uniqueIn([...text].filter((other) => other === letter || !old.includes(other)))
  const isOtherLine = (letter: string) => next === '' && hasPassed(letter, placesOf(letter, texts[0]), placesOf(letter, texts[1]))
  const hasCrossed = (letter: string) => hasMoved(letter) && !isOtherLine(letter)
  // The user may have gone on editing the letters that have moved.
  const hasPartlyMoved = (letters: string[]) => letters.every(isUnique) && letters.some(hasCrossed)
  const { from, to, start, end } = trimHunk(old, next)
  return [old.slice(from, to), next.slice(start, end)].some((part) => part !== '' && (hasMoved(part) || hasPartlyMoved([...part])))
}

const syllable = /[\p{sc=Han}\p{sc=Hangul}]/u

/** Returns a text's words, pairs of letters and syllables, in order. Single letters of an alphabet would be alike by chance. */
function tracesOf(atoms: Atom[]): string[] {
  const words = plainTextOf(atoms).match(/[\p{L}\p{N}]+/gu) ?? []
  const tracesAt = (word: string, i: number) => [
    ...(syllable.test(word[i]!) ? [word[i]!] : []),
    ...(i + 1 < word.length ? [word.slice(i, i + 2)] : []),
  ]
  return words.flatMap((word) => [` ${word}`, ...Array.from({ length: word.length }, (_, i) => tracesAt(word, i)).flat()])
}

/** Reports whether a merged text has something twice that both sides have kept in its place. An undo writes no new line, so there any place counts. */
export function hasDoubled(merged: Atom[], [base, mine, theirs]: [Atom[], Atom[], Atom[]], isUndo: boolean): boolean {
  const [old, ...sides] = [base, mine, theirs].map((atoms) => uniqueIn(tracesOf(atoms)))
  const traces = tracesOf(merged)
  const once = uniqueIn(traces)
  return traces.some(
    (trace) => !once.has(trace) && old!.has(trace) && sides.every((side) => side.has(trace) && (isUndo || !hasPassed(trace, old!, side))),
  )
}

/** Returns the traces that two texts share, and that have another rank among those. */
function displaced(old: Map<string, number>, next: Map<string, number>): string[] {
  const ranked = [...next.keys()].filter((trace) => old.has(trace))
  return [...old.keys()].filter((trace) => next.has(trace)).filter((trace, rank) => trace !== ranked[rank])
}

/** Reports whether a merged text has words of the base in another place than the other side has them, although the user has moved none. */
export function hasReordered(merged: Atom[], [base, mine, theirs]: [Atom[], Atom[], Atom[]]): boolean {
  const positionsIn = (atoms: Atom[]) => uniqueIn(tracesOf(atoms))
  const [old, own] = [positionsIn(base), positionsIn(mine)]
  return (
    displaced(positionsIn(theirs), positionsIn(merged)).some((trace) => old.has(trace) && own.has(trace)) &&
    displaced(old, own).length === 0
  )
}

/** Reports whether a merged text still has something that the user has removed, because the other side has moved it across a border. */
export function hasKeptRemoved(merged: Atom[], [base, mine, theirs]: [Atom[], Atom[], Atom[]]): boolean {
  const [old, other] = [uniqueIn(tracesOf(base)), uniqueIn(tracesOf(theirs))]
  const own = new Set(tracesOf(mine))
  return tracesOf(merged).some((trace) => old.has(trace) && other.has(trace) && !own.has(trace))
}
