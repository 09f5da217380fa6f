// Lines and sentences are decided one by one. So a change that moves letters across their border, such as a line break inside a sentence,
// could lose in one passage and win in the next. Those letters would then be there twice, or not at all.
import { plainTextOf } from './atoms.js'
import type { Atom } from './atoms.js'
import { trimHunk } from './diff.js'
import { linesOf, sentencesOf } from './passages.js'

/** A passage or a whole text, before and after the user's change. */
export interface Versions {
  base: Atom[]
  mine: Atom[]
}

const lettersOf = (atoms: Atom[]) => plainTextOf(atoms).replace(/[^\p{L}\p{N}]/gu, '')

const sentencesIn = (text: Atom[]) => linesOf(text).flatMap((line) => sentencesOf(line.body).map(({ body }) => lettersOf(body)))

/** Reports whether the user's change has moved letters out of a passage, or into it. Only letters that the text has once can tell. */
export function crossesBorder(passage: Versions, text: Versions): boolean {
  const [old, next] = [lettersOf(passage.base), lettersOf(passage.mine)]
  const texts = [lettersOf(text.base), lettersOf(text.mine)]
  const countsOf = (part: string) => texts.map((letters) => letters.split(part).length - 1)
  const hasMoved = (part: string) => countsOf(part).every((count) => count === 1) && old.includes(part) !== next.includes(part)
  const isUnique = (part: string) => countsOf(part).every((count) => count <= 1)
  // The user may have gone on editing the letters that have moved. But a deleted passage that begins like a new one is another item of a list.
  const isFromElsewhere = (letter: string) => !old.includes(letter) && countsOf(letter).every((count) => count === 1)
  const beginsItem = (first: string) => sentencesIn(text.mine).some((item) => item.startsWith(first) && ![...item].some(isFromElsewhere))
  const isOtherItem = (first: string) => passage.mine.length === 0 && hasMoved(first) && beginsItem(first)
  const hasPartlyMoved = (letters: string[]) => letters.every(isUnique) && letters.some(hasMoved) && !isOtherItem(letters[0]!)
  const { from, to, start, end } = trimHunk(old, next)
  return [old.slice(from, to), next.slice(start, end)].some((part) => part !== '' && (hasMoved(part) || hasPartlyMoved([...part])))
}
