// The three-way merge of a text. docs/reference/browser-details.md states its rules, and text/merger.ts applies them.
import { areEqual, format, isBalanced, paragraphOf, parse, piecesIn, wordsWithLinks } from './text/atoms.js'
import { hunksOf, trimHunk } from './text/diff.js'
import { Merger } from './text/merger.js'

export interface TextKind {
  isHtml: boolean
  maxBytes: number
}

export interface Merged {
  text: string
  /** Whether a change of `mine` has lost a conflict. */
  hasConflict: boolean
  /** The sentences of `mine` that have lost a conflict, each on its own line. A deletion that has lost adds none. */
  lost: string
}

export const byteLength = (text: string): number => new TextEncoder().encode(text).length

/** Returns a text without its markup, but with the addresses of its links. */
export const wordsOf = (text: string, isHtml: boolean): string => wordsWithLinks(parse(text, isHtml))

/** The editor stores a blank text without its paragraph, and so may a backend with any text. */
function parseAll(texts: string[], { isHtml }: TextKind) {
  const paragraph = isHtml ? texts.map(paragraphOf).find(Boolean) : undefined
  const [base = [], mine = [], theirs = []] = texts.map((text) => parse(text, isHtml, paragraph))
  return { base, mine, theirs, paragraph }
}

/**
 * Merges the changes of both sides. Where they conflict, or if the result would be too long, `theirs` wins. With `isUndo`, `mine` is an
 * earlier text, and the words that were added since then are removed wherever they are now.
 */
export function mergeText(base: string, mine: string, theirs: string, kind: TextKind, isUndo = false): Merged {
  if (theirs === base || theirs === mine) return { text: mine, hasConflict: false, lost: '' }
  if (mine === base) return { text: theirs, hasConflict: false, lost: '' }
  const parsed = parseAll([base, mine, theirs], kind)
  const merger = new Merger(isUndo)
  const atoms = merger.mergeText(parsed.base, parsed.mine, parsed.theirs)
  const text = areEqual(atoms, parsed.theirs) ? theirs : format(atoms, parsed.paragraph)
  if (byteLength(text) > kind.maxBytes || (kind.isHtml && !isBalanced(text)))
    return { text: theirs, hasConflict: true, lost: wordsOf(mine, kind.isHtml) }
  return { text, hasConflict: merger.lost.length > 0, lost: merger.lost.filter(Boolean).join('\n') }
}

/** Reports whether a plain text has words or signs that an earlier one lacks. */
export function hasNewWords(old: string, next: string): boolean {
  const filled = (text: string) => piecesIn(text).filter((piece) => piece.trim())
  return old !== next && hunksOf(filled(old), filled(next)).some(({ start, end }) => start < end)
}

/** Reports whether a merged plain text has words twice because both sides have added mostly the same ones at one place. */
export function hasAddedTwice(base: string, mine: string, theirs: string, merged: string): boolean {
  const wordsIn = (text: string) => piecesIn(text).filter((piece) => /[^\s\p{P}]/u.test(piece))
  const [old = [], own = [], other = [], result = []] = [base, mine, theirs, merged].map(wordsIn)
  const additionsIn = (next: string[]) =>
    hunksOf(old, next).map(({ from, to, start, end }) => ({ from, to, words: next.slice(start, end) }))
  const countIn = (words: string[], word: string) => words.filter((each) => each === word).length
  const isDoubled = (word: string) => countIn(result, word) > Math.max(countIn(own, word), countIn(other, word))
  const theirAdditions = additionsIn(other)
  return additionsIn(own).some((a) =>
    theirAdditions.some((b) => {
      const shared = a.from <= b.to && b.from <= a.to ? a.words.filter((word) => b.words.includes(word)) : []
      return 2 * shared.length > Math.min(a.words.length, b.words.length) && shared.some(isDoubled)
    }),
  )
}

/** Reports whether a plain text lacks any letter or line break of an earlier one. */
export function hasRemovedLetters(old: string, next: string): boolean {
  let at = 0
  return [...old].some((letter) => (at = next.indexOf(letter, at) + 1) === 0)
}

/** Returns where a caret belongs once a plain text has changed: at the same word, and before what was added at the caret itself. */
export function mapCaret(old: string, next: string, caret: number): number {
  const oldPieces = piecesIn(old)
  const nextPieces = piecesIn(next)
  const offsetIn = (pieces: string[], index: number) => pieces.slice(0, index).join('').length
  let shift = 0
  for (const hunk of hunksOf(oldPieces, nextPieces)) {
    const inLetters = {
      from: offsetIn(oldPieces, hunk.from),
      to: offsetIn(oldPieces, hunk.to),
      start: offsetIn(nextPieces, hunk.start),
      end: offsetIn(nextPieces, hunk.end),
    }
    const { from, to, start, end } = trimHunk(old, next, inLetters)
    if (from >= caret) break
    if (to > caret) return Math.min(start + caret - from, end)
    shift = end - to
  }
  return caret + shift
}
