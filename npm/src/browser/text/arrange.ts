// Puts the merged passages and the new ones in order. What two people have added at one place stays whole, unless it is equal.
import type { Alignment, Insertion } from './align.js'
import { areEqual, atomsOf, compareTexts, isBlank, trimSpaces } from './atoms.js'
import type { Atom, Forms, Passage } from './atoms.js'
import { sentencesOf } from './passages.js'
import { gapBetween } from './runs.js'
import { changesOf, withChanges, wordsIn } from './words.js'

const isNew = (insertion?: Insertion): insertion is Passage => typeof insertion === 'object'
const areSame = (a: Passage[], b: Passage[]) =>
  a.length === b.length && a.every(({ body }, i) => areEqual(trimSpaces(body), trimSpaces(b[i]!.body)))

/** Returns what a side has written on from the end of a passage: the `words` in that passage, and the new passages after them. */
function continuationOf(old: Atom[], index: number, side: Alignment) {
  const form = side.forms[index]
  const passages = side.insertions[index + 1]!
  if (!form || side.joined.has(index + 1) || !passages.every(isNew) || side.insertions.flat().includes(index)) return undefined
  const lastSentence = old.length - sentencesOf(old).at(-1)!.body.length
  const changes = changesOf(old, form.body).filter(({ to }) => to >= lastSentence)
  const last = changes.at(-1)
  if (!last?.isWholeWords || last.from < old.length || last.atoms.every(isBlank)) return undefined
  return { side, form, changes, words: last.atoms, passages, all: [{ lead: [], body: last.atoms }, ...passages] }
}

/**
 * If both sides have written on from the end of a passage into new ones, this moves the second side's words behind all that the first has
 * written. Merged passage by passage, the two additions would interlock.
 */
export function joinContinuations(base: Passage[], index: number, mine: Alignment, theirs: Alignment): void {
  if ([mine, theirs].every(({ insertions }) => insertions[index + 1]!.length === 0)) return
  const old = base[index]!.body
  const a = continuationOf(old, index, mine)
  const b = continuationOf(old, index, theirs)
  if (!a || !b || areSame(a.all, b.all) || !withChanges(old, a.changes, b.changes)) return
  const order = Math.sign(a.passages.length) - Math.sign(b.passages.length) || compareTexts(atomsOf(a.all), atomsOf(b.all))
  const [first, second] = order < 0 ? [a, b] : [b, a]
  const following = atomsOf(second.passages)
  const firstWord = following.findIndex((atom) => !isBlank(atom))
  const border = following.slice(0, firstWord < 0 ? undefined : firstWord)
  let moved = { lead: gapBetween(first.words.at(-1), second.words[0]), body: second.words }
  if (first.passages.length > 0) moved = { lead: border, body: trimSpaces(second.words) }
  // An empty bullet is repeated.
  if (wordsIn(old).length === 0) moved = { lead: border, body: [...old, ...second.words] }
  second.side.forms[index] = { ...second.form, body: second.form.body.slice(0, -second.words.length) }
  second.side.insertions[index + 1] = []
  first.side.insertions[index + 1] = [...first.passages, moved, ...second.passages]
}

/**
 * Returns a side's insertions without those that the other side has written too, beside or over a neighbor that it has replaced.
 * Of two such insertions, the later one stays.
 */
function withoutRepeats(base: Passage[], merged: Forms, side: Alignment, other: Alignment): Insertion[][] {
  const isReplaced = (i: number) => i in base && !areEqual(merged[i]?.body, base[i]!.body)
  const writtenByOther = (i: number) => (areEqual(merged[i]?.body, side.forms[i]?.body) ? undefined : merged[i])
  return side.insertions.map((insertions, position) => {
    if (insertions.length === 0 || !insertions.every(isNew)) return insertions
    const nearby: (Insertion | undefined)[] = [...other.insertions[position]!]
    if (areSame(insertions, nearby.filter(isNew))) return insertions // `arrange` has them once
    for (let i = position - 1; isReplaced(i); i--) nearby.unshift(writtenByOther(i))
    for (let i = position; isReplaced(i); i++) nearby.push(writtenByOther(i), ...other.insertions[i + 1]!)
    return areSame(insertions, nearby.filter(isNew)) ? [] : insertions
  })
}

/** Returns the passages in their new order. If both sides have moved a passage, it goes where `theirs` has it. */
export function arrange(base: Passage[], forms: Forms, mine: Alignment, theirs: Alignment): Passage[] {
  const movedByThem = new Set(theirs.insertions.flat())
  const moved = new Set([...mine.insertions.flat(), ...movedByThem])
  const myInsertions = withoutRepeats(base, forms, mine, theirs)
  const passagesOf = (insertions: Insertion[]) =>
    insertions.flatMap((insertion) => (isNew(insertion) ? insertion : (forms[insertion] ?? [])))
  const hasChanged = ({ forms }: Alignment, i: number) => Number(forms[i] !== undefined && !areEqual(forms[i].body, base[i]!.body))
  return withoutRepeats(base, forms, theirs, mine).flatMap((insertions, position) => {
    const a = passagesOf(myInsertions[position]!.filter((insertion) => !movedByThem.has(insertion)))
    const b = passagesOf(insertions)
    // New passages stay beside the old one that their side has changed. Two pages must choose the same order.
    const rankOf = (side: Alignment) => hasChanged(side, position) - hasChanged(side, position - 1)
    const [first, second] = (rankOf(mine) - rankOf(theirs) || compareTexts(atomsOf(a), atomsOf(b))) < 0 ? [a, b] : [b, a]
    return [...(areSame(first, second) ? [] : first), ...second, ...(moved.has(position) ? [] : passagesOf([position]))]
  })
}
