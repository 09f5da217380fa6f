// Merges two versions of a text of which one has changed only the markup. The other's words get that change, letter by letter.
import { isBlank, withPieces } from './atoms.js'
import type { Atom, Piece } from './atoms.js'
import { hunksOf } from './diff.js'

/** A letter of the base, and the same letter in the restyled version. */
type Restyled = [Piece, Piece]

const nameOf = (tag: string) => /\w+/.exec(tag)![0].toLowerCase()
const textOf = ({ text }: Atom) => text

function lettersOf({ kind, pieces }: Atom): Piece[] {
  if (kind === 'break') return pieces
  return pieces.flatMap(({ markup, source }) => (source.match(/&#?\w+;|./gsu) ?? []).map((letter) => ({ markup, source: letter })))
}

export const haveSameWords = (a: Atom[], b: Atom[]): boolean => a.length === b.length && a.every(({ text }, i) => text === b[i]!.text)

/** Returns a letter with the change that another has had, or nothing if the letter has had another change of the same tag. */
function restyleLetter(letter: Piece, [before, after]: Restyled, isNew: boolean): Piece | undefined {
  const tagOf = ({ markup }: Piece, name: string) => markup.filter((tag) => nameOf(tag) === name).join('')
  const names = [...before.markup, ...after.markup].map(nameOf).filter((name) => tagOf(before, name) !== tagOf(after, name))
  const own = names.filter((name) => ![tagOf(before, name), tagOf(after, name)].includes(tagOf(letter, name)))
  if (own.length > 0 && !isNew) return undefined
  const isTaken = (tag: string) => names.includes(nameOf(tag)) && !own.includes(nameOf(tag))
  const kept = letter.markup.filter((tag) => !isTaken(tag))
  const markup = [...after.markup.filter((tag) => isTaken(tag) || kept.includes(tag)), ...kept.filter((tag) => !after.markup.includes(tag))]
  // The source of a break has the paragraph's own style.
  return { markup, source: letter.source === before.source ? after.source : letter.source }
}

/** Returns the letter whose change a new atom shares: the first that it replaces, or else its neighbors' if those agree. */
function modelFor(atom: Atom, base: Atom[], letters: Restyled[][], from: number, to: number): Restyled | undefined {
  if (atom.kind === 'break')
    return letters[
      base
        .slice(0, Math.max(from, 1))
        .map(({ kind }) => kind)
        .lastIndexOf('break')
    ]?.[0]
  const isInLine = (index: number) => base[index] !== undefined && base[index].kind !== 'break'
  const replaced = base.slice(from, to).findIndex((old) => !isBlank(old))
  if (replaced >= 0) return letters[from + replaced]![0]
  const neighbors = [isInLine(from - 1) && letters[from - 1]!.at(-1), isInLine(to) && letters[to]![0]].filter((letter) => !!letter)
  const [first, second = first] = neighbors
  return first?.[1].markup.join() === second?.[1].markup.join() ? first : undefined
}

/** `styled` has the words of `base`. It returns nothing if both versions have changed one tag of a letter, or if a new link would be lost. */
export function restyle(base: Atom[], styled: Atom[], worded: Atom[]): Atom[] | undefined {
  const letters = base.map((atom, index): Restyled[] => {
    const after = lettersOf(styled[index]!)
    return lettersOf(atom).map((letter, i) => [letter, after[i] ?? after.at(-1)!])
  })
  const result: Atom[] = []
  function add(atom: Atom, modelOf: (letter: number) => Restyled | undefined, isNew: boolean): boolean {
    const pieces = lettersOf(atom).map((letter, i) => {
      const model = modelOf(i)
      return model ? restyleLetter(letter, model, isNew) : letter
    })
    if (!pieces.every((piece) => piece !== undefined)) return false
    result.push(withPieces(atom, pieces))
    return true
  }

  let index = 0
  const end = { from: base.length, to: base.length, start: worded.length, end: worded.length }
  for (const { from, to, start, end: stop } of [...hunksOf(base.map(textOf), worded.map(textOf)), end]) {
    for (; index < from; index++) if (!add(worded[start - from + index]!, (i) => letters[index]![i], false)) return undefined
    for (const atom of worded.slice(start, stop)) {
      const model = modelFor(atom, base, letters, from, to)
      add(atom, () => model, true)
    }
    index = to
  }
  const linksIn = (atoms: Atom[]) =>
    new Set(atoms.flatMap(({ pieces }) => pieces.flatMap(({ markup }) => markup)).filter((tag) => nameOf(tag) === 'a'))
  const known = linksIn([...base, ...result])
  return [...linksIn(styled)].every((link) => known.has(link)) ? result : undefined
}
