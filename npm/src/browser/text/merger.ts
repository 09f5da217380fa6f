// Merges two versions of a text: first line by line, then the sentences of a line that both have changed, and then their words.
import { align } from './align.js'
import type { Alignment } from './align.js'
import { arrange, joinContinuations } from './arrange.js'
import { areEqual, atomsOf, plainTextOf, wordsWithLinks } from './atoms.js'
import type { Atom, Forms, Passage } from './atoms.js'
import { crossesBorder, hasDoubled, hasKeptRemoved, hasReordered } from './crossings.js'
import type { Versions } from './crossings.js'
import { joinSentences, linesOf, sentencesAround, sentencesOf } from './passages.js'
import { haveSameWords, restyle } from './restyle.js'
import { changeOf, changesOf, isRewritten, withChanges } from './words.js'
import type { Change } from './words.js'

type MergeBodies = (base: Atom[], mine: Atom[], theirs: Atom[]) => Atom[] | undefined

/** If each side has only added whole words, and at the same place, this returns the two additions for each place that fits. */
function additionsAtOnePlace(base: Atom[], mine: Atom[], theirs: Atom[]): [Change, Change][] {
  const versions = [mine, theirs]
  if (versions.some(({ length }) => length <= base.length)) return []
  const differs = (index: number) => versions.some((version) => version.at(index)!.key !== base.at(index)!.key)
  let last = 0
  while (last < base.length && !differs(last)) last++
  let first = base.length
  while (first > 0 && !differs(first - 1 - base.length)) first--
  const readings: [Change, Change][] = []
  for (let at = first; at <= last; at++) {
    const additionOf = (version: Atom[]) => changeOf(base, version, { from: at, to: at, start: at, end: at + version.length - base.length })
    readings.push([additionOf(mine), additionOf(theirs)])
  }
  return readings.filter((additions) => additions.every(({ isWholeWords }) => isWholeWords))
}

/** Returns both changes if one side has changed only the markup. */
const mergeStyle: MergeBodies = (base, mine, theirs) => {
  const isRestyled = (version: Atom[]) => haveSameWords(base, version) && !areEqual(base, version)
  if (isRestyled(mine)) return restyle(base, mine, theirs)
  return isRestyled(theirs) ? restyle(base, theirs, mine) : undefined
}

/** One merge. Where the two sides conflict, `theirs` stays. */
export class Merger {
  /** The passages of `mine` that have lost a conflict. One is empty if `mine` had deleted it. */
  readonly lost: string[] = []
  readonly #conflicts: Versions[] = []

  /** With `isUndo`, `mine` takes an earlier change back. */
  constructor(readonly isUndo: boolean) {}

  mergeText(base: Atom[], mine: Atom[], theirs: Atom[]): Atom[] {
    const restyled = mergeStyle(base, mine, theirs)
    if (restyled) return restyled
    const merged = this.#mergeLines(base, mine, theirs)
    if (this.lost.length === 0 && hasKeptRemoved(merged, [base, mine, theirs])) this.lost.push('')
    const isSplit = this.#conflicts.some((passage) => crossesBorder(passage, { base, mine }))
    if (!isSplit && !hasDoubled(merged, [base, mine, theirs], this.isUndo) && !hasReordered(merged, [base, mine, theirs])) return merged
    // The passages cannot be decided apart, so the text is merged like one sentence.
    this.lost.length = 0
    const whole = this.#mergeSentence(base, mine, theirs)
    if (!whole) this.lost.push(wordsWithLinks(mine))
    return whole ?? theirs
  }

  #mergeLines(base: Atom[], mine: Atom[], theirs: Atom[]): Atom[] {
    const merged = atomsOf(this.#mergePassages(linesOf(base), linesOf(mine), linesOf(theirs), this.#mergeLine))
    // Additions that split a line or a sentence may come apart when those are merged one by one. They stay or lose as a whole.
    const readings = additionsAtOnePlace(base, mine, theirs)
    const isWhole = ({ atoms }: Change) => plainTextOf(merged).includes(plainTextOf(atoms).replace(/^[\s\p{P}]+|\s+$/gu, ''))
    if (readings.length === 0 || (this.lost.length === 0 && readings.some((additions) => additions.every(isWhole)))) return merged
    this.lost.length = this.#conflicts.length = 0
    const both = readings.map(([a, b]) => withChanges(base, [a], [b])).find(Boolean)
    const [{ from, atoms }] = readings[0]!
    if (!both) this.lost.push(wordsWithLinks(sentencesAround(mine, from, from + atoms.length)))
    return both ?? theirs
  }

  readonly #mergeLine: MergeBodies = (base, mine, theirs) => {
    const changes = [changesOf(base, mine, this.isUndo), changesOf(base, theirs)] as const
    // An addition stays in one piece, even if it ends one sentence and begins another.
    const withAdditions = changes.flat().every(({ isWholeWords }) => isWholeWords) ? withChanges(base, ...changes) : undefined
    return (
      withAdditions ?? joinSentences(this.#mergePassages(sentencesOf(base), sentencesOf(mine), sentencesOf(theirs), this.#mergeSentence))
    )
  }

  readonly #mergeSentence: MergeBodies = (base, mine, theirs) => {
    if (isRewritten(base, mine) || isRewritten(base, theirs)) return undefined
    return withChanges(base, changesOf(base, mine, this.isUndo), changesOf(base, theirs))
  }

  #mergePassages(base: Passage[], myPassages: Passage[], theirPassages: Passage[], mergeBodies: MergeBodies): Passage[] {
    const mine = align(base, myPassages)
    const theirs = align(base, theirPassages)
    for (const index of base.keys()) joinContinuations(base, index, mine, theirs)
    const forms: Forms = []
    while (forms.length < base.length) {
      // Passages that one side has joined are decided together.
      const indexes = [forms.length]
      for (let i = forms.length + 1; mine.joined.has(i) || theirs.joined.has(i); i++) indexes.push(i)
      const formsIn = ({ forms }: Pick<Alignment, 'forms'>) => indexes.map((i) => forms[i])
      const versions = [formsIn({ forms: base }), formsIn(mine), formsIn(theirs)] as const
      const result =
        indexes.length > 1 ? mergeJoined(...versions) : mergeSingle(base[forms.length]!, versions[1][0], versions[2][0], mergeBodies)
      if (!result) {
        this.lost.push(wordsWithLinks(atomsOf(versions[1])))
        this.#conflicts.push({ base: atomsOf(versions[0]), mine: atomsOf(versions[1]) })
      }
      forms.push(...(result ?? versions[2]))
    }
    return arrange(base, forms, mine, theirs)
  }
}

/** Returns nothing for a conflict. */
function mergeJoined(base: Forms, mine: Forms, theirs: Forms): Forms | undefined {
  const areSame = (a: Forms, b: Forms) => a.every((passage, i) => areEqual(passage?.body, b[i]?.body))
  if (areSame(theirs, base)) return mine
  return areSame(mine, base) || areSame(mine, theirs) ? theirs : undefined
}

/** Returns nothing for a conflict. */
function mergeSingle(base: Passage, mine: Passage | undefined, theirs: Passage | undefined, mergeBodies: MergeBodies): Forms | undefined {
  if (!mine || !theirs) return areEqual((mine ?? theirs ?? base).body, base.body) ? [undefined] : undefined
  const lead = areEqual(theirs.lead, base.lead) ? mine.lead : theirs.lead
  if (areEqual(theirs.body, base.body)) return [{ lead, body: mine.body }]
  if (areEqual(mine.body, base.body) || areEqual(mine.body, theirs.body)) return [{ lead, body: theirs.body }]
  const body = mergeStyle(base.body, mine.body, theirs.body) ?? mergeBodies(base.body, mine.body, theirs.body)
  return body && [{ lead, body }]
}
