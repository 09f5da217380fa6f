// Divides a text into atoms, the smallest parts that a merge moves. Each atom carries its own markup, so no merge can leave a tag open.

export interface Atom {
  /** A `word` is a word of an alphabet, or a number. A `letter` is one letter of a script without spaces. A `break` begins a line. */
  kind: 'word' | 'letter' | 'sign' | 'space' | 'break'
  /** The atom as plain text. */
  text: string
  /** There are several pieces if the markup changes inside a word. */
  pieces: Piece[]
  /** Two atoms have the same key if they have the same text and markup. */
  key: string
}

export interface Piece {
  /** The opening tags of the markup around the piece. */
  markup: string[]
  source: string
}

/** A line, or a sentence of a line. */
export interface Passage {
  /** The break or the spaces before the passage. */
  lead: Atom[]
  body: Atom[]
}

/** By index in the base, what has become of each passage. One that is gone has no form. */
export type Forms = (Passage | undefined)[]

const unspaced = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}ー`
const hanNumerals = '〇零一二三四五六七八九十百千万萬亿億兆两兩廿卅壹贰貳叁參肆伍陆陸柒捌玖拾佰仟'
const wordCharacter = String.raw`(?:[\p{N}${hanNumerals}]|(?![${unspaced}])\p{L})\p{M}*`
/** Some Thai and Lao vowels stand before or after their consonant, and small kana belong to the kana before them. */
const letter = String.raw`[เ-ไເ-ໄ]?[${unspaced}](?:\p{M}|[ะาำະາຳーゃゅょャュョァィゥェォ])*`
const sign = String.raw`\p{RI}\p{RI}|.(?:\p{M}|\p{Emoji_Modifier}|[\u{e0020}-\u{e007f}]|\u200d.)*`
const insideTag = String.raw`(?:"[^"]*"|'[^']*'|[^'">])*`
const plainPieces = new RegExp(String.raw`(?:${wordCharacter})+|(?=\p{L})${letter}|\r\n|\s|${sign}`, 'gsu')
/** The border between two paragraphs is one piece, so that they are split and joined as a whole. */
const htmlPieces = new RegExp(String.raw`</p>\s*<p\b${insideTag}>|</?[a-zA-Z]${insideTag}>|&#?\w+;|${plainPieces.source}`, 'gsu')
const firstParagraph = new RegExp(String.raw`^<p\b${insideTag}>(?=.*</p>$)`, 's')
const tags = new RegExp(String.raw`<(/?)([a-z]\w*)${insideTag}>`, 'gi')
const inlineTag = /^<(\/?)(?:a|b|code|em|i|mark|s|span|strong|sub|sup|u)\b/i
const emptyElements = ['br', 'hr', 'img', 'wbr']
const entities: Record<string, string> = {
  '&lt;': '<',
  '&gt;': '>',
  '&amp;': '&',
  '&quot;': '"',
  '&#34;': '"',
  '&#39;': "'",
  '&nbsp;': ' ',
}

const startsWord = new RegExp(`^${wordCharacter}`, 'u')
const hasUnspaced = new RegExp(`[${unspaced}]`, 'u')
const widePunctuation = /^(?=\p{P})[\u3000-\u30ff\uff00-\uff65]/u

export const isBlank = ({ kind }: Atom): boolean => kind === 'space' || kind === 'break'
export const isWord = ({ kind }: Atom): boolean => kind === 'word' || kind === 'letter'
export const isTerminator = (atom?: Atom): boolean => /^[\p{STerm}…]$/u.test(atom?.text ?? '')
/** Reports whether an atom is a letter, a number or a punctuation mark of a script without spaces. */
export const isUnspaced = ({ text }: Atom): boolean => hasUnspaced.test(text) || widePunctuation.test(text)
export const plainTextOf = (atoms: Atom[]): string => atoms.map(({ text }) => text).join('')
export const areEqual = (a?: Atom[], b?: Atom[]): boolean => a?.length === b?.length && (a ?? []).every(({ key }, i) => key === b![i]!.key)

export function trimSpaces(atoms: Atom[]): Atom[] {
  const kinds = atoms.map(({ kind }) => kind === 'space')
  return atoms.slice(kinds.indexOf(false), kinds.lastIndexOf(false) + 1)
}

/** Orders two texts by their words, and then by their markup. */
export function compareTexts(a: Atom[], b: Atom[]): number {
  const [first = '', second = ''] = [a, b].map((atoms) => `${plainTextOf(atoms)}\0${atoms.map(({ key }) => key).join('')}`)
  return Number(first > second) - Number(first < second)
}

export const atomsOf = (passages: Forms): Atom[] => passages.flatMap((passage) => (passage ? [...passage.lead, ...passage.body] : []))

function kindOf(text: string): Atom['kind'] {
  if (text.endsWith('\n')) return 'break'
  if (/^\s/.test(text)) return 'space'
  if (startsWord.test(text)) return 'word'
  return /^\p{L}/u.test(text) ? 'letter' : 'sign'
}

function atomOf(source: string, text: string, markup: string[] = []): Atom {
  return { kind: kindOf(text), text, pieces: [{ markup, source }], key: markup.join('') + source }
}

/** Returns an atom with other markup. */
export function withPieces({ kind, text }: Atom, letters: Piece[]): Atom {
  const pieces: Piece[] = []
  for (const { markup, source } of letters) {
    const last = pieces.at(-1)
    if (last?.markup.join('') === markup.join('')) last.source += source
    else pieces.push({ markup, source })
  }
  return { kind, text, pieces, key: pieces.map(({ markup, source }) => markup.join('') + source).join('\0') }
}

function addressOf(atom?: Atom): string | undefined {
  const link = atom?.pieces.flatMap(({ markup }) => markup).find((tag) => /^<a\s/i.test(tag))
  const [, double, single] = /\shref\s*=\s*(?:"([^"]*)"|'([^']*)')/i.exec(link ?? '') ?? []
  return (double ?? single)?.replace(/&#?\w+;/g, (entity) => entities[entity] ?? entity)
}

/** Returns atoms as plain text for their writer, with the address of each link after it. */
export function wordsWithLinks(atoms: Atom[]): string {
  let words = ''
  for (const [index, atom] of atoms.entries()) {
    const address = addressOf(atom)
    words += atom.text
    if (address && address !== addressOf(atoms[index + 1]) && !words.endsWith(address)) words += ` (${address})`
  }
  return words.trim()
}

export const space = atomOf(' ', ' ')

/** Returns the pieces of a plain text: words, letters, spaces and signs. */
export const piecesIn = (text: string): string[] => text.match(plainPieces) ?? []

/** Reports whether two words and the signs between them are one word, as in "10:30" and "can't". */
function areOneWord(first: Atom, signs: Atom[], second: Atom): boolean {
  const isNumber = /\p{N}$/u.test(first.text) && /^\p{N}/u.test(second.text)
  return isNumber || !signs.some(isUnspaced)
}

function append(atoms: Atom[], atom: Atom): void {
  let start = atoms.length - 1
  while (atom.kind === 'word' && atoms[start]?.kind === 'sign') start--
  const first = atoms[start]
  if (atom.kind !== 'word' || first?.kind !== 'word' || !areOneWord(first, atoms.slice(start + 1), atom)) {
    atoms.push(atom)
    return
  }
  const parts = [...atoms.splice(start), atom]
  atoms.push({
    kind: 'word',
    text: plainTextOf(parts),
    pieces: parts.flatMap(({ pieces }) => pieces),
    key: parts.map(({ key }) => key).join('\0'),
  })
}

/** Returns the opening tag of a text that consists of paragraphs. */
export const paragraphOf = (html: string): string | undefined => firstParagraph.exec(html)?.[0]

/** Returns the atoms of a text, which begin with a break. HTML without paragraphs is put into `paragraph`, if that is given. */
export function parse(text: string, isHtml: boolean, paragraph?: string): Atom[] {
  const own = isHtml ? paragraphOf(text) : undefined
  const opening = own ?? paragraph
  const atoms = [atomOf(opening ? `</p>${opening}` : '\n', '\n')]
  let markup: string[] = []
  for (const source of (own ? text.slice(own.length, -'</p>'.length) : text).match(isHtml ? htmlPieces : plainPieces) ?? []) {
    const slash = inlineTag.exec(source)?.[1]
    if (slash === undefined)
      append(
        atoms,
        atomOf(source, /^<./s.test(source) && isHtml ? '\n' : source.startsWith('&') ? (entities[source] ?? source) : source, markup),
      )
    else markup = slash ? markup.slice(0, -1) : [...markup, source]
  }
  return atoms
}

/** The inverse of `parse`. */
export function format(atoms: Atom[], paragraph?: string): string {
  const [first, ...rest] = atoms
  const start = first?.pieces[0]!.source ?? ''
  let text = ''
  let open: string[] = []
  for (const { markup, source } of [...rest.flatMap(({ pieces }) => pieces), { markup: [], source: '' }]) {
    let shared = 0
    while (shared < open.length && open[shared] === markup[shared]) shared++
    for (const tag of open.slice(shared).reverse()) text += `</${/\w+/.exec(tag)![0]}>`
    text += markup.slice(shared).join('') + source
    open = markup
  }
  return paragraph ? `${/<p\b.*/s.exec(start)?.[0] ?? paragraph}${text}</p>` : text
}

export function isBalanced(html: string): boolean {
  const open: string[] = []
  for (const [, slash, name = ''] of html.toLowerCase().matchAll(tags)) {
    if (emptyElements.includes(name)) continue
    if (!slash) open.push(name)
    else if (open.pop() !== name) return false
  }
  return open.length === 0
}
