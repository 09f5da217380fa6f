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

/** Returns a text's words, pairs of letters and syllables, in order. Single letters of an alphabet would be alike by chance. */
function tracesOf(atoms: Atom[]): string[] {
  const words = plainTextOf(atoms).match(/[\p{L}\p{N}]+/gu) ?? []
  return words.flatMap((word) => [
    ` ${word}`,
    ...Array.from({ length: word.length - 1 }, (_, i) => word.slice(i, i + 2)),
    ...(word.match(/[\p{sc=Han}\p{sc=Hangul}]/gu) ?? []),
  ])
}

/** Reports whether a merged text has something twice that both sides have kept in its place. */
export function hasDoubled(merged: Atom[], base: Atom[], mine: Atom[], theirs: Atom[]): boolean {
  const [old, ...sides] = [base, mine, theirs].map((atoms) => uniqueIn(tracesOf(atoms)))
  const traces = tracesOf(merged)
  const once = uniqueIn(traces)
  return traces.some(
    (trace) => !once.has(trace) && old!.has(trace) && sides.every((side) => side.has(trace) && !hasPassed(trace, old!, side)),
  )
}
