// Finds out what has become of each passage of a text in another version.
import { atomsOf, plainTextOf } from './atoms.js'
import type { Forms, Passage } from './atoms.js'
import { matchesOf } from './diff.js'
import { lookAlike, wordsIn } from './words.js'

/** A passage that is not in its place: the index of one that has moved, or a new one. */
export type Insertion = number | Passage

export interface Alignment {
  /** The form of a passage that was split has all of its parts. */
  forms: Forms
  /** By index in the base, what has arrived before that passage. The last entry is for the end of the text. */
  insertions: Insertion[][]
  /** The indexes of the passages that share a form with the passage before them. */
  joined: Set<number>
}

/** The passages `from` up to `to` of the base have become the passages `start` up to `end`. */
interface Pair {
  from: number
  to: number
  start: number
  end: number
  hasMoved: boolean
}

/** The passage `i` of the base may have become the passage `j`. The other members count words. */
interface Candidate {
  i: number
  j: number
  shared: number
  unshared: number
}

function countShared(old: string[], next: Set<string>): number {
  return old.filter((word) => next.has(word)).length
}

/** Pairs the passages of two versions, each given as its words. */
class Pairing {
  readonly pairs: Pair[] = []
  readonly #pairedOld = new Set<number>()
  readonly #pairedNext = new Set<number>()

  constructor(
    readonly old: string[][],
    readonly next: string[][],
  ) {}

  add(from: number, start: number, hasMoved = false): void {
    this.#cover({ from, to: from + 1, start, end: start + 1, hasMoved })
  }

  #cover(pair: Pair, replaced?: Pair): void {
    if (replaced) Object.assign(replaced, pair)
    else this.pairs.push(pair)
    for (let i = pair.from; i < pair.to; i++) this.#pairedOld.add(i)
    for (let j = pair.start; j < pair.end; j++) this.#pairedNext.add(j)
  }

  #freeOld(): number[] {
    return [...this.old.keys()].filter((i) => !this.#pairedOld.has(i))
  }

  #freeNext(): number[] {
    return [...this.next.keys()].filter((j) => !this.#pairedNext.has(j))
  }

  #crosses(i: number, j: number): boolean {
    return this.pairs.some(({ from, start, hasMoved }) => !hasMoved && from < i !== start < j)
  }

  /** Returns the free passages that share words, the most similar first. */
  #candidates(): Candidate[] {
    const candidates: Candidate[] = []
    const freeOld = this.#freeOld()
    for (const j of this.#freeNext()) {
      const next = this.next[j]!
      const words = new Set(next)
      for (const i of freeOld) {
        const old = this.old[i]!
        const shared = Math.min(countShared(old, words), next.length) || (lookAlike(old, next) ? 0.5 : 0)
        if (shared > 0) candidates.push({ i, j, shared, unshared: old.length + next.length - 2 * shared })
      }
    }
    return candidates.sort((a, b) => b.shared - a.shared || a.unshared - b.unshared || Math.abs(a.i - a.j) - Math.abs(b.i - b.j))
  }

  /**
   * Pairs the passages that share words. A passage counts as moved only with all of its words. If half of them or more stand in another place,
   * that may be another item of a list, so the old passage counts as deleted and the other as new.
   */
  pairSimilar(): void {
    const candidates = this.#candidates()
    const likely: Candidate[] = []
    for (const candidate of candidates) {
      const { i, j, shared } = candidate
      if (this.#pairedOld.has(i) || this.#pairedNext.has(j) || 2 * shared < this.old[i]!.length) continue
      this.#pairedOld.add(i)
      this.#pairedNext.add(j)
      likely.push(candidate)
    }
    const isComplete = ({ i, j }: Candidate) => matchesOf(this.old[i]!, this.next[j]!).length === this.old[i]!.length
    const complete = likely.filter(isComplete)
    for (const { i, j } of complete) this.add(i, j, this.#crosses(i, j))
    const changed = likely.filter((candidate) => !complete.includes(candidate))
    const inPlace = changed.filter(({ i, j }) => !this.#crosses(i, j))
    for (const { i, j } of inPlace) {
      if (!inPlace.some((other) => other.i < i !== other.j < j)) this.add(i, j)
    }
    for (const { i, j } of candidates) {
      if (!this.#pairedOld.has(i) && !this.#pairedNext.has(j) && !this.#crosses(i, j)) this.add(i, j)
    }
  }

  /** Extends each pair over the neighbors into which its passage was split, or with which it was joined. */
  pairNeighbors(): void {
    for (const pair of this.pairs) {
      for (const [edge, step] of [
        ['end', 1],
        ['start', -1],
        ['to', 1],
        ['from', -1],
      ] as const) {
        while (this.#extend(pair, edge, step));
      }
    }
  }

  /** Extends a pair over the nearest neighbor with words, if that has a part of the pair's words. */
  #extend(pair: Pair, edge: 'from' | 'to' | 'start' | 'end', step: number): boolean {
    const isSplit = edge === 'start' || edge === 'end'
    const passages = isSplit ? this.next : this.old
    const paired = isSplit ? this.#pairedNext : this.#pairedOld
    let index = step > 0 ? pair[edge] : pair[edge] - 1
    while (passages[index]?.length === 0 && !paired.has(index)) index += step
    if (!passages[index] || paired.has(index)) return false
    const wider = { ...pair, [edge]: step > 0 ? index + 1 : index }
    const oldWords = ({ from, to }: Pair) => this.old.slice(from, to).flat()
    const kept = (pair: Pair) => matchesOf(oldWords(pair), this.next.slice(pair.start, pair.end).flat()).length
    const gain = kept(wider) - kept(pair)
    const isComplete = kept(wider) === oldWords(wider).length
    if (gain === 0 || !(isComplete || 2 * gain >= passages[index]!.length)) return false
    this.#cover(wider, pair)
    return true
  }

  /** Pairs the remaining passages that stand in the same place: blank ones with each other, and then rewritten ones. */
  pairRest(): void {
    for (const onlyBlank of [true, false]) {
      const free = this.#freeNext().filter((j) => !onlyBlank || this.next[j]!.length === 0)
      for (const i of this.#freeOld().filter((i) => !onlyBlank || this.old[i]!.length === 0)) {
        // People write on at a blank last line, so a blank line amid their new ones is new too.
        const mustBeLast = onlyBlank && i === this.old.length - 1
        const found = free.find((j) => !this.#crosses(i, j) && (!mustBeLast || j === this.next.length - 1))
        if (found === undefined) continue
        this.add(i, found)
        free.splice(0, free.indexOf(found) + 1)
      }
    }
  }
}

function pairsOf(base: Passage[], version: Passage[]): Pair[] {
  // A tag of a list or a table has no text, and must not be taken for a blank line.
  const tagOf = ({ lead, body }: Passage) => (body.length > 0 ? '' : (/^<(?!\/p>\s*<|p\b|br\b).*/.exec(lead[0]?.key ?? '')?.[0] ?? ''))
  const textOf = (passage: Passage) => tagOf(passage) || plainTextOf(passage.body).trim()
  const wordsOf = (passage: Passage) => (tagOf(passage) ? [tagOf(passage)] : wordsIn(passage.body))
  const old = base.map(wordsOf)
  const next = version.map(wordsOf)
  const pairing = new Pairing(old, next)
  // A passage that has only gained words may look like its neighbor, but it has not moved.
  const onlyAdds = old.length === next.length && old.every((words, i) => matchesOf(words, next[i]!).length === words.length)
  for (const [i, j] of onlyAdds ? old.map((_, i) => [i, i] as const) : matchesOf(base.map(textOf), version.map(textOf))) pairing.add(i, j)
  pairing.pairSimilar()
  pairing.pairNeighbors()
  pairing.pairRest()
  return pairing.pairs
}

export function align(base: Passage[], version: Passage[]): Alignment {
  const { forms, insertions, joined }: Alignment = { forms: [], insertions: [[], ...base.map(() => [])], joined: new Set() }
  const pairAt = new Map(pairsOf(base, version).map((pair) => [pair.start, pair]))
  let position = 0
  for (let j = 0; j < version.length; j = pairAt.get(j)?.end ?? j + 1) {
    const passage = version[j]!
    const pair = pairAt.get(j)
    if (!pair) {
      insertions[position]!.push(passage)
      continue
    }
    forms[pair.from] = { lead: passage.lead, body: [...passage.body, ...atomsOf(version.slice(j + 1, pair.end))] }
    for (let i = pair.from + 1; i < pair.to; i++) joined.add(i)
    if (pair.hasMoved) insertions[position]!.push(pair.from)
    else position = pair.to
  }
  return { forms, insertions, joined }
}
