// Merges two versions of a sentence, or finds that they conflict.
import { areEqual, compareTexts, isBlank, isTerminator, isUnspaced, isWord, plainTextOf, trimSpaces } from './atoms.js'
import type { Atom } from './atoms.js'
import { hunksOf, matchesOf, trimHunk } from './diff.js'
import type { Hunk } from './diff.js'
import { areBound, gapBetween, isClauseMark, isClosingMark, isWordBoundary } from './runs.js'
import { areDigitGroups, isNumber, numberAt, valueAround } from './values.js'
import type { Range } from './values.js'

/** The atoms `from` up to `to` of the base, and their replacement. */
export interface Change {
  from: number
  to: number
  atoms: Atom[]
  /** The range of the base that has no space between it and the change, including the change. */
  span: Range
  /** If the change touches a number, the range of that number's value. Otherwise the same as `span`. */
  value: Range
  /** The number or the word of which an addition becomes a part. */
  enclosingWord?: Range
  /** Whether the change only adds whole words, or is an undo that only takes whole words out. */
  isWholeWords: boolean
}

const isKatakana = (atom?: Atom) => /^\p{sc=Katakana}/u.test(atom?.text ?? '')

/** An emoji or a currency sign says as much as a word. */
const hasMeaning = (atom: Atom) => isWord(atom) || (atom.kind === 'sign' && !/^\p{P}/u.test(atom.text))

const isOnlyMarks = (atoms: Atom[]) => !atoms.every(isBlank) && atoms.every((atom) => isBlank(atom) || isClauseMark(atom))

function areWholeWords(before: Atom | undefined, atoms: Atom[], after: Atom | undefined): boolean {
  if (isOnlyMarks(atoms)) return atoms.some(isUnspaced)
  return isWordBoundary(before, atoms[0]) && isWordBoundary(atoms.at(-1), after)
}

/** Joins an insertion to the one before it, if the atoms between them have only matched a part of the inserted words. */
function joinedInsertions(first: Hunk, second: Hunk, next: string[]): Hunk | undefined {
  if (first.from < first.to || second.from < second.to) return undefined
  const between = next.slice(first.end, second.start)
  const standsAt = (index: number) => between.every((key, i) => key === next[index + i])
  if (standsAt(first.start)) return { ...second, start: first.start + between.length }
  if (standsAt(second.end - between.length)) return { ...first, end: second.end - between.length }
  return undefined
}

/** Returns the hunks between the atoms that match. */
function hunksAround(matches: [number, number][], old: string[], next: string[]): Hunk[] {
  const hunks: Hunk[] = []
  let from = 0
  let start = 0
  for (const [to, end] of [...matches, [old.length, next.length] as const]) {
    const hunk = trimHunk(old, next, { from, to, start, end })
    from = to + 1
    start = end + 1
    if (hunk.from === hunk.to && hunk.start === hunk.end) continue
    const joined = hunks.length > 0 && joinedInsertions(hunks.at(-1)!, hunk, next)
    if (joined) hunks.splice(-1, 1, joined)
    else hunks.push(hunk)
  }
  return hunks
}

/** Moves each insertion past the marks and spaces with which it begins, so that ", eggs" and "eggs, " are found at the same place. */
function afterMarks(hunks: Hunk[], base: Atom[], version: Atom[]): Hunk[] {
  return hunks.map((hunk, index) => {
    const { from, to, start, end } = hunk
    if (from < to) return hunk
    const passable = base.slice(to, hunks[index + 1]?.from)
    const stop = passable.findIndex((atom, i) => isWord(atom) || atom.key !== version[start + i]?.key)
    const shift = stop < 0 ? 0 : stop
    return { from: from + shift, to: to + shift, start: start + shift, end: end + shift }
  })
}

/** Spaces do not count as a match, so several rewritten words are one hunk. */
function hunksBetween(base: Atom[], version: Atom[]): Hunk[] {
  const keysOf = (atoms: Atom[]) => atoms.map(({ key }) => key)
  const withoutBlanks = (atoms: Atom[]) => atoms.map((atom) => (isBlank(atom) ? '' : atom.key))
  const old = keysOf(base)
  const next = keysOf(version)
  const hunks = hunksAround(matchesOf(withoutBlanks(base), withoutBlanks(version)), old, next)
  const removed = hunks.flatMap(({ from, to }) => base.slice(from, to))
  if (removed.length === 0 || !removed.every(isBlank)) return hunks
  // In a script without spaces, an added letter may have matched one beyond a space, so that the space seems to have moved.
  const matches = matchesOf(old, next)
  return matches.length === old.length ? hunksAround(matches, old, next) : hunks
}

/** Returns the index of the first atom that is no space, from `index` in the direction `step`. */
function skipSpaces(atoms: Atom[], index: number, step: 1 | -1): number {
  while (atoms[index]?.kind === 'space') index += step
  return index
}

/** Returns the range of the number or the word of which an insertion becomes a part, although it looks like whole words. */
function enclosingWordOf(base: Atom[], at: number, inserted: Atom[]): Range | undefined {
  const words = inserted.filter(({ kind }) => kind !== 'space')
  const left = skipSpaces(base, at - 1, -1)
  const right = skipSpaces(base, at, 1)
  if (areDigitGroups(base[left], words[0])) return numberAt(base, left)
  if (areDigitGroups(words.at(-1), base[right])) return numberAt(base, right)
  // Katakana spell a word, although the script has no spaces.
  if (![base[at - 1], inserted[0], base[at]].every(isKatakana)) return undefined
  const word = { from: at, to: at }
  while (isKatakana(base[word.from - 1])) word.from--
  while (isKatakana(base[word.to])) word.to++
  return word
}

export const changesOf = (base: Atom[], version: Atom[], isUndo = false): Change[] =>
  afterMarks(hunksBetween(base, version), base, version).map((hunk) => changeOf(base, version, hunk, isUndo))

export function changeOf(base: Atom[], version: Atom[], { from, to, start, end }: Hunk, isUndo = false): Change {
  const atoms = version.slice(start, end)
  const removed = base.slice(from, to)
  const before = base[from - 1]
  const after = base[to]
  const span = { from, to }
  if (areBound(before, removed[0]) || areBound(before, version[start])) {
    do span.from--
    while (areBound(base[span.from - 1], base[span.from]))
  }
  if (areBound(removed.at(-1), after) || areBound(version[end - 1], after)) {
    do span.to++
    while (areBound(base[span.to - 1], base[span.to]))
  }
  const enclosingWord = removed.length === 0 ? enclosingWordOf(base, from, atoms) : undefined
  const value = [...base.slice(span.from, span.to), ...atoms].some(isNumber) ? valueAround(base, { from, to }) : span
  const isAddition = removed.length === 0 && areWholeWords(before, atoms, after)
  const undoesAddition = isUndo && atoms.length === 0 && areWholeWords(before, removed, after)
  return { from, to, atoms, span, value, enclosingWord, isWholeWords: isAddition || undoesAddition }
}

const overlap = (a: Range, b: Range) => a.from < b.to && b.from < a.to

/** Reports whether an addition stands beside words that the other side has deleted. It would then seem to belong to other words. */
function isStranded(base: Atom[], addition: Change, deletion: Change): boolean {
  if (addition.from < addition.to || deletion.atoms.length > 0 || !base.slice(deletion.from, deletion.to).some(isWord)) return false
  const isAfter = skipSpaces(base, addition.from - 1, -1) === skipSpaces(base, deletion.to - 1, -1)
  return isAfter || skipSpaces(base, addition.from, 1) === skipSpaces(base, deletion.from, 1)
}

function conflict(base: Atom[], a: Change, b: Change): boolean {
  if (!a.isWholeWords && !b.isWholeWords) return overlap(a.span, b.span) || overlap(a.value, b.span) || overlap(a.span, b.value)
  if (!a.isWholeWords) return conflict(base, b, a)
  if (!b.isWholeWords)
    return overlap(a.span, b.span) || (a.enclosingWord !== undefined && overlap(a.enclosingWord, b.value)) || isStranded(base, a, b)
  const doublesMark =
    a.from === b.from && [a, b].some(({ atoms }) => isOnlyMarks(atoms)) && [a, b].every(({ atoms }) => isClosingMark(atoms[0]))
  return doublesMark || overlap(a.enclosingWord ?? a, b.enclosingWord ?? b)
}

/** Of two additions at one place, each stays beside the word that it touches. A new sentence comes after that, and a new line last. */
function rankOf({ from, to, span, enclosingWord = span, atoms }: Change): number {
  if (atoms[0]?.kind === 'break') return 3
  if (isTerminator(atoms[0]) && atoms[1]?.kind !== 'word' && atoms.some(isWord)) return 2
  return Number(enclosingWord.to > to) - Number(enclosingWord.from < from)
}

/** Two pages must choose the same order. */
function inOrder(a: Change, b: Change): number {
  return a.from - b.from || a.to - b.to || rankOf(a) - rankOf(b) || compareTexts(a.atoms, b.atoms)
}

/** Returns the whole words that a change adds at one of its edges. A replacement adds those that it has more than it replaces. */
function additionAt(edge: 'start' | 'end', base: Atom[], { from, to, atoms, isWholeWords }: Change): Atom[] {
  if (from === to) return isWholeWords ? atoms : []
  const replaced = base.slice(from, to).filter(isWord).length
  const words = [...atoms.keys()].filter((index) => isWord(atoms[index]!))
  if (replaced === 0 || words.length <= replaced) return []
  return edge === 'start' ? atoms.slice(0, words.at(-replaced)) : atoms.slice(words[replaced - 1]! + 1)
}

function wordsFollowInSentence(base: Atom[], index: number): boolean {
  const next = base.slice(index).find((atom) => hasMeaning(atom) || isTerminator(atom) || atom.kind === 'break')
  return next !== undefined && hasMeaning(next)
}

/**
 * Returns the changes of both sides in their order. Of two equal additions at one place, only the second stays. If they differ and old
 * words follow, they conflict, since those words would go on from only one of them.
 */
function interleave(base: Atom[], mine: Change[], theirs: Change[]): Change[] | undefined {
  const sorted = [...mine, ...theirs].sort(inOrder)
  const changes = [...sorted]
  for (const [index, first] of sorted.entries()) {
    const second = sorted[index + 1]
    if (!second || mine.includes(first) === mine.includes(second) || skipSpaces(base, first.to, 1) < second.from) continue
    const added = additionAt('end', base, first)
    const addedNext = additionAt('start', base, second)
    if (added.every(isBlank) || addedNext.every(isBlank)) continue
    if (areEqual(trimSpaces(added), trimSpaces(addedNext))) changes[index] = { ...first, atoms: first.atoms.slice(0, -added.length) }
    else if (wordsFollowInSentence(base, second.from)) return undefined
  }
  return changes.filter(({ from, to, atoms }) => from < to || atoms.length > 0)
}

/** Returns the base with the changes of both sides, or nothing if any two of them conflict. */
export function withChanges(base: Atom[], mine: Change[], theirs: Change[]): Atom[] | undefined {
  const onlyMine = mine.filter((a) => !theirs.some((b) => a.from === b.from && a.to === b.to && areEqual(a.atoms, b.atoms)))
  if (onlyMine.some((a) => theirs.some((b) => conflict(base, a, b)))) return undefined
  const changes = interleave(base, onlyMine, theirs)
  if (!changes) return undefined
  const result: Atom[] = []
  let last: Change | undefined
  for (const change of changes) {
    result.push(...base.slice(last?.to ?? 0, change.from))
    const followsChange = last?.to === change.from
    if (followsChange) result.push(...gapBetween(result.at(-1), change.atoms[0] ?? base[change.to]))
    // Two people who each add a sentence have both closed the one before it.
    const hasSparePeriod = followsChange && isTerminator(result.at(-1)) && /^[.。]$/.test(change.atoms[0]?.text ?? '')
    result.push(...change.atoms.slice(hasSparePeriod ? 1 : 0))
    last = change
  }
  return [...result, ...base.slice(last?.to ?? 0)]
}

/** Returns the count of atoms in the number that begins a list's item, such as "2.", or 0. */
export function listNumberLength(atoms: Atom[]): number {
  const [number, mark, next] = atoms
  const isListNumber = /^\p{Nd}{1,3}$/u.test(number?.text ?? '') && /^[.)、．）]$/.test(mark?.text ?? '') && next !== undefined
  return isListNumber ? 2 : 0
}

/** Returns the words by which a passage is recognized. An item's number is none of them, since it changes when the item moves. */
export function wordsIn(atoms: Atom[]): string[] {
  return atoms
    .slice(listNumberLength(atoms))
    .filter(hasMeaning)
    .map(({ text }) => text)
}

/** Reports whether two lists of words begin or end alike for more than half of the shorter one's letters, as while a word is typed. */
export function lookAlike(a: string[], b: string[]): boolean {
  const old = a.join('')
  const next = b.join('')
  const { from, to } = trimHunk(old, next)
  return 2 * (old.length - (to - from)) > Math.min(old.length, next.length)
}

/** Reports whether a word, or a run without spaces, has left its place and stands in another. */
function isReordered(base: Atom[], version: Atom[]): boolean {
  const [old = [], next = []] = [base, version].map((atoms) =>
    plainTextOf(atoms)
      .split(/\p{P}*(?:\s|$)|[、，；]/u)
      .filter(Boolean),
  )
  const hunks = hunksOf(old, next)
  const added = new Set(hunks.flatMap(({ start, end }) => next.slice(start, end)))
  return hunks.some(({ from, to }) => old.slice(from, to).some((word) => added.has(word)))
}

/** Reports whether a version is another sentence, or has its words in another order. A change of the base would make no sense in it. */
export function isRewritten(base: Atom[], version: Atom[]): boolean {
  if (isReordered(base, version)) return true
  const old = wordsIn(base)
  const next = wordsIn(version)
  if (old.length === 0 || lookAlike(old, next)) return false
  const kept = matchesOf(old, next).length
  return kept === 0 || 2 * kept < Math.min(old.length, next.length)
}
