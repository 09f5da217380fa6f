// A text that several people edit at once. Of two whole texts that cross, the room keeps one, so
// a concurrent insertion would be lost and a concurrent deletion undone. Each text therefore
// records which changes its writer had seen. A draft remembers local insertions and
// deletions, and reapplies those that an incoming text lacks.

interface Letter {
  text: string
  /** The number of the local change that typed it; 0 for other writers' letters. */
  typed: number
  /** The number of the local change that deleted it. A deleted letter is not part of the text. */
  deleted?: number
}

/** This page's writer id. */
const me = crypto.randomUUID().slice(0, 8)
/** How many changes were made here, to any text. */
let changes = 0

/** How many of its most recent writers a text remembers. */
const mostWriters = 12
/** The maximum length of `seen`. */
export const longestSeen = mostWriters * 18

/** After this many further changes, everyone is assumed to have seen a deletion. */
const rememberDeleted = 500

export class Draft {
  private letters: Letter[]
  /** By writer: the last of their changes that is in the text. */
  private known: Map<string, number>
  /** The last local change that an incoming text was known to contain. */
  private returned = 0

  constructor(text: string, seen: string) {
    this.letters = lettersOf(text, 0)
    this.known = parse(seen)
  }

  get text(): string {
    return this.letters.map(shown).join('')
  }

  /** Each writer's last change included in the text; sent along with it. */
  get seen(): string {
    const others = [...this.known].filter(([writer]) => writer !== me)
    const list = [[me, changes] as const, ...others].slice(0, mostWriters)
    return list.map(([writer, change]) => `${writer}:${change}`).join(' ')
  }

  /** Records a local edit that resulted in `text`. */
  write(text: string): void {
    if (text === this.text) return
    changes++
    const next = lettersOf(text, changes)
    const result: Letter[] = []
    let i = 0
    let j = 0
    for (const [same, other] of [...common(this.letters, next, changes), [this.letters.length, next.length] as const]) {
      for (; i < same; i++) {
        const letter = this.letters[i]!
        const deleted = letter.deleted ?? changes
        if (deleted > changes - rememberDeleted) result.push({ ...letter, deleted })
      }
      while (j < other) result.push(next[j++]!)
      if (same === this.letters.length) break
      result.push(this.letters[i++]!)
      j++
    }
    this.letters = result
  }

  /**
   * Merges a remote `text` that includes the changes in `seen`, reapplying later local
   * insertions and deletions. Returns the new positions of the carets, which are given as
   * offsets into the old text.
   */
  takeIn(text: string, seen: string, carets: number[]): number[] {
    // Replace, do not merge: other writers' letters that this text lacks are dropped, and they restore them.
    this.known = parse(seen)
    // A writer missing from a full list last wrote long ago.
    const mine = this.known.get(me) ?? (this.known.size < mostWriters ? 0 : this.returned)
    this.returned = Math.max(this.returned, mine)
    const next = lettersOf(text, 0)
    const result: Letter[] = []
    const moved = carets.map(() => 0)
    let at = 0
    let length = 0
    let i = 0
    let j = 0
    const put = (letter: Letter): void => {
      result.push(letter)
      length += shown(letter).length
    }
    const passCarets = (): void => carets.forEach((caret, c) => caret === at && (moved[c] = length))
    passCarets()
    for (const [same, other] of [...common(this.letters, next, mine), [this.letters.length, next.length] as const]) {
      for (; i < same; i++) {
        const letter = this.letters[i]!
        at += shown(letter).length
        if (letter.deleted !== undefined || letter.typed > mine) put(letter)
        passCarets()
      }
      while (j < other) put(next[j++]!)
      if (same === this.letters.length) break
      at += shown(this.letters[i]!).length
      put(this.letters[i++]!)
      j++
      passCarets()
    }
    this.letters = result
    return moved
  }
}

function parse(seen: string): Map<string, number> {
  const pairs = seen.split(' ').map((pair) => pair.split(':'))
  return new Map(pairs.filter((pair) => pair.length === 2).map(([writer, change]) => [writer!, Number(change) || 0]))
}

function shown(letter: Letter): string {
  return letter.deleted === undefined ? letter.text : ''
}

function lettersOf(text: string, typed: number): Letter[] {
  return Array.from(text, (letter) => ({ text: letter, typed }))
}

/** One live letter outweighs all deleted letters. */
const there = 4096

/**
 * The longest common subsequence, as pairs of indexes into `a` and `b`. Letters of `a` typed
 * after change `seen` cannot be in `b`, so an equal letter there is another writer's.
 * Letters deleted after `seen` are paired only where that displaces no other pair.
 */
function common(a: readonly Letter[], b: readonly Letter[], seen: number): [number, number][] {
  const worth = ({ typed, deleted }: Letter): number => {
    if (typed > seen) return 0
    return deleted === undefined ? there : deleted > seen ? 1 : 0
  }
  const same = (i: number, j: number): boolean => a[i]!.text === b[j]!.text && worth(a[i]!) === there
  const pairs: [number, number][] = []
  const shorter = Math.min(a.length, b.length)
  let start = 0
  while (start < shorter && same(start, start)) pairs.push([start, start++])
  let end = 0
  while (end < shorter - start && same(a.length - 1 - end, b.length - 1 - end)) end++
  // most[i][j]: the score of the common letters from (i, j) on, excluding the shared prefix and suffix.
  const rows = a.length - start - end
  const columns = b.length - start - end
  const most = Array.from({ length: rows + 1 }, () => new Uint32Array(columns + 1))
  const paired = (i: number, j: number): number => {
    const letter = a[start + i]!
    return letter.text === b[start + j]!.text && worth(letter) > 0 ? worth(letter) + most[i + 1]![j + 1]! : 0
  }
  for (let i = rows - 1; i >= 0; i--) {
    for (let j = columns - 1; j >= 0; j--) {
      most[i]![j] = Math.max(paired(i, j), most[i + 1]![j]!, most[i]![j + 1]!)
    }
  }
  for (let i = 0, j = 0; i < rows && j < columns; ) {
    if (paired(i, j) > 0 && paired(i, j) === most[i]![j]) pairs.push([start + i++, start + j++])
    else if (most[i + 1]![j]! >= most[i]![j + 1]!) i++
    else j++
  }
  for (; end > 0; end--) pairs.push([a.length - end, b.length - end])
  return pairs
}
