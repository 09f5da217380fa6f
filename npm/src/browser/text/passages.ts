// Divides a text into lines, and a line into sentences.
import { atomsOf, isBlank, isTerminator, isUnspaced } from './atoms.js'
import type { Atom, Passage } from './atoms.js'
import { gapBetween } from './runs.js'
import { isOrdinal } from './values.js'
import { listNumberLength } from './words.js'

const closingMark = /^[\p{STerm}\p{Pe}\p{Pf}"'…]$/u
/** A period after these words ends no sentence. */
const abbreviation = /^(Mr|Mrs|Ms|Dr|Prof|vs|approx|ca|Jan|Feb|Mar|Apr|Jun|Jul|Aug|Sept?|Oct|Nov|Dec|(\p{L}\.)+\p{L})$/u

export function linesOf(atoms: Atom[]): Passage[] {
  const lines: Passage[] = []
  for (const atom of atoms) {
    if (atom.kind === 'break') lines.push({ lead: [atom], body: [] })
    else lines.at(-1)!.body.push(atom)
  }
  return lines
}

function endsSentence(body: Atom[], next: Atom, afterNext?: Atom): boolean {
  if (next.kind === 'break') return true
  if (body.length === 2 && listNumberLength([...body, next]) > 0) return false
  let start = body.length
  while (start > 0 && closingMark.test(body[start - 1]!.text)) start--
  const marks = body.slice(start)
  if (!marks.some(isTerminator)) return false
  const word = body[start - 1]?.text ?? ''
  if (isBlank(next)) return marks[0]!.text !== '.' || !(abbreviation.test(word) || isOrdinal(word, afterNext?.text ?? ''))
  return !closingMark.test(next.text) && [...marks, next].some(isUnspaced)
}

export function sentencesOf(atoms: Atom[]): Passage[] {
  let sentence: Passage = { lead: [], body: [] }
  const sentences = [sentence]
  for (const [index, atom] of atoms.entries()) {
    if (sentence.body.length > 0 && endsSentence(sentence.body, atom, atoms[index + 1])) sentences.push((sentence = { lead: [], body: [] }))
    const isLead = isBlank(atom) && sentence.body.length === 0 && sentences.length > 1
    sentence[isLead ? 'lead' : 'body'].push(atom)
  }
  return sentences
}

/** Returns the sentences of a text that have a word or a mark of the atoms `from` up to `to`. */
export function sentencesAround(text: Atom[], from: number, to: number): Atom[] {
  const part = new Set(text.slice(from, to).filter((atom) => !isBlank(atom)))
  return atomsOf(sentencesOf(text.slice(1)).filter(({ body }) => body.some((atom) => part.has(atom))))
}

export function joinSentences(sentences: Passage[]): Atom[] {
  const atoms: Atom[] = []
  for (const { lead, body } of sentences) {
    if (atoms.length === 0) atoms.push(...lead.filter(({ kind }) => kind === 'break'))
    else atoms.push(...(lead.length > 0 ? lead : gapBetween(atoms.at(-1), body[0])))
    atoms.push(...body)
  }
  return atoms
}
