// The kinds of value whose concurrent changes are merged. A field without a rule has none of them, and its last write wins.
import { cleanHtml } from './editor/html.js'
import { hasAddedTwice, hasNewWords, hasRemovedLetters, mergeText, wordsOf } from './merge.js'
import { equal } from './patch.js'

/** How one field is merged. An edit carries the rules of its fields, so that a sender without the store can merge it. */
export interface FieldRule {
  kind: keyof typeof kinds
  /** What the field shows while the room has no usable value. */
  blank?: unknown
  /** The bounds of a number. `max` also bounds the bytes of a text, and the elements of a list. */
  min?: number
  max?: number
}

/** By the names of the component and the field. */
export type MergeRules = Record<string, Record<string, FieldRule>>

export interface Merged<T> {
  value: T
  /** It is set if some of the user's change has lost to the room's value. */
  conflict?: { problem: string; words?: string }
}

export interface Kind<T = unknown> {
  accepts(value: unknown): boolean
  /** With `isUndo`, `mine` is an earlier value. */
  merge(base: T, mine: T, theirs: T, rule: FieldRule, isUndo: boolean): Merged<T>
  /** Returns what the user has typed, as plain text. */
  wordsOf?(value: T): string
  /** Reports whether `theirs` has words that a user who saw `base` has not seen. They hold up that user's deletion. */
  hasUnseenWords?(base: T, theirs: T): boolean
  /** Reports whether a change has removed something that a merge could add twice, if both an undo and the room brought it back. */
  hasRemoved?(old: T, next: T): boolean
  /** Reports whether a merge has something twice that both sides have added. */
  hasAddedTwice?(base: T, mine: T, theirs: T, merged: T): boolean
  /** Whether a change travels as a delta, which the room merges itself. Any other change is a conditional edit. */
  isDelta?: boolean
  /** Whether a change is a difference, so that no value shows whether the room has had it. */
  isRelative?: boolean
  /** Whether a change that is made twice has the effect of one. */
  isIdempotent?: boolean
  /** Whether any two changes conflict. */
  isGuarded?: boolean
  /** Whether people change it key by key, and take turns. */
  isTyped?: boolean
}

const isString = (value: unknown) => typeof value === 'string'

export const conflictWith = <T>(theirs: T, problem: string, words?: string): Merged<T> => ({ value: theirs, conflict: { problem, words } })

const overflows = 'someone else has changed it too, and the field cannot hold both changes'

/** `clean` returns a text of the room as the user sees it, and so as the user's changes build on it. */
function textKind(isHtml: boolean, clean: (text: string) => string): Kind<string> {
  return {
    accepts: isString,
    merge(base, mine, theirs, { max = Infinity }, isUndo) {
      const seen = clean(theirs)
      const { text, hasConflict, lost } = mergeText(clean(base), mine, seen, { isHtml, maxBytes: max }, isUndo)
      const value = text === seen ? theirs : text
      return hasConflict ? conflictWith(value, 'someone else has changed the same sentence', lost) : { value }
    },
    wordsOf: (text) => wordsOf(text, isHtml),
    hasUnseenWords: (base, theirs) => hasNewWords(wordsOf(base, isHtml), wordsOf(theirs, isHtml)),
    hasRemoved: (old, next) => hasRemovedLetters(wordsOf(old, isHtml), wordsOf(next, isHtml)),
    hasAddedTwice: (base, mine, theirs, merged) =>
      hasAddedTwice(wordsOf(base, isHtml), wordsOf(mine, isHtml), wordsOf(theirs, isHtml), wordsOf(merged, isHtml)),
    isTyped: true,
  }
}

/** Such a value is not merged. Of two changes that cross, the room's stays. */
function guardedKind<T>(accepts: Kind['accepts'], wordsOf: (value: T) => string): Kind<T> {
  return {
    accepts,
    merge: (base, mine, theirs) =>
      equal(mine, base) || equal(mine, theirs) ? { value: theirs } : conflictWith(theirs, 'someone else has changed it too', wordsOf(mine)),
    wordsOf,
    isGuarded: true,
  }
}

const set: Kind<unknown[]> = {
  accepts: Array.isArray,
  merge(base, mine, theirs, { max = Infinity }) {
    const kept = theirs.filter((element) => mine.includes(element) || !base.includes(element))
    const added = mine.filter((element) => !base.includes(element))
    const value = [...new Set([...kept, ...added])]
    return value.length > max ? conflictWith(theirs, overflows) : { value }
  },
  isIdempotent: true,
}

const counter: Kind<number> = {
  accepts: Number.isFinite,
  merge(base, mine, theirs, { min = -Infinity, max = Infinity }) {
    const value = theirs + (mine - base)
    return value < min || value > max ? conflictWith(theirs, overflows) : { value }
  },
  isRelative: true,
}

const buffer: Kind<unknown[]> = {
  accepts: Array.isArray,
  merge: (base, mine, theirs) => ({ value: mine.map((cell, i) => (equal(cell, base[i] ?? 0) && i < theirs.length ? theirs[i] : cell)) }),
  isDelta: true,
}

const kinds = {
  text: textKind(false, (text) => text),
  html: textKind(true, cleanHtml),
  guardedText: { ...guardedKind<string>(isString, (text) => text), hasUnseenWords: hasNewWords },
  guardedList: guardedKind<unknown[]>(Array.isArray, (list) => list.join('\n')),
  set,
  counter,
  buffer,
}

export const kindOf = (rule: FieldRule): Kind => kinds[rule.kind]

/** Returns a field's value as the user gets to see it. */
export const usableValue = (rule: FieldRule, value: unknown): unknown => (kindOf(rule).accepts(value) ? value : rule.blank)
