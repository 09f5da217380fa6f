// The rules of the text merge as properties, over values, lists and several scripts. docs/reference/browser-details.md states them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mergeText } from '../merge.js'
import { Random } from '../../../../integration/judge/src/random.js'

/** Set MERGE_SEEDS for a longer run after a change to the merge. */
const seeds = Number(process.env.MERGE_SEEDS ?? 100)

interface Script {
  name: string
  /** Each word of a story is made of two letters that no other word has. */
  letters: string
  space: string
  period: string
}

const range = (first: number, count: number) => Array.from({ length: count }, (_, n) => String.fromCodePoint(first + n)).join('')
const scripts: Script[] = [
  { name: 'Latin', letters: range(0x100, 120), space: ' ', period: '.' },
  { name: 'Cyrillic', letters: range(0x400, 120), space: ' ', period: '!' },
  { name: 'Arabic', letters: range(0x671, 98), space: ' ', period: '؟' },
  { name: 'Korean', letters: range(0xac00, 120), space: ' ', period: '.' },
  { name: 'Chinese', letters: range(0x6c00, 120), space: '', period: '。' },
  { name: 'Japanese', letters: range(0x304b, 24) + range(0x6d00, 96), space: '', period: '。' },
  { name: 'Thai', letters: range(0xe01, 46), space: '', period: '' },
]

class Story {
  readonly random: Random
  readonly #letters: string[]

  constructor(
    readonly seed: number,
    readonly script: Script,
  ) {
    this.random = new Random(seed)
    this.#letters = this.random.shuffled([...script.letters])
  }

  word(): string {
    assert.ok(this.#letters.length >= 2, 'the story needs more letters')
    return this.#letters.splice(0, 2).join('')
  }

  words(count: number): string[] {
    return Array.from({ length: count }, () => this.word())
  }

  sentence(words: string[]): string {
    return words.join(this.script.space) + this.script.period
  }

  /** Merges lines, as plain text or as paragraphs. */
  merge(base: string[], mine: string[], theirs: string[]) {
    const isHtml = this.seed % 2 === 0
    const textOf = (lines: string[]) => (isHtml ? lines.map((line) => `<p>${line}</p>`).join('') : lines.join('\n'))
    const { text, lost, hasConflict } = mergeText(textOf(base), textOf(mine), textOf(theirs), { isHtml, maxBytes: 10_000 })
    const lines = isHtml ? text.slice('<p>'.length, -'</p>'.length).split('</p><p>') : text.split('\n')
    return { lines, lost, hasConflict, about: JSON.stringify({ seed: this.seed, base, mine, theirs, lines, lost }) }
  }
}

async function property(name: string, check: (story: Story) => void): Promise<void> {
  for (const script of scripts) {
    await test(`${name}, in ${script.name}`, () => {
      for (let seed = 0; seed < seeds; seed++) check(new Story(seed, script))
    })
  }
}

await property('a change stays with its own line', (story) => {
  const { random, script } = story
  const start = random.oneIn(2) ? story.word() + script.space : ''
  const base = story.words(2 + random.below(5)).map((word) => start + word)
  const marked = random.pick(base)!
  const mark = script.space + story.word()
  const withMark = base.map((line) => (line === marked ? line + mark : line))
  // The other side moves, deletes, extends and adds lines.
  const prefix = story.word() + script.space
  const kept = (random.oneIn(2) ? random.shuffled(base) : base).filter((_, n) => n === 0 || !random.oneIn(4))
  const rearranged = kept.map((line) => (random.oneIn(4) ? prefix + line : line))
  if (random.oneIn(2)) rearranged.splice(random.below(kept.length + 1), 0, story.word())

  const markIsMine = random.oneIn(2)
  const { lines, lost, hasConflict, about } = markIsMine ? story.merge(base, withMark, rearranged) : story.merge(base, rearranged, withMark)
  assert.equal(hasConflict, !kept.includes(marked), about)
  if (!hasConflict)
    assert.deepEqual(
      lines,
      rearranged.map((line) => (line.endsWith(marked) ? line + mark : line)),
      about,
    )
  else if (markIsMine) assert.deepEqual([lines, lost], [rearranged, marked + mark], about)
  else
    assert.deepEqual(
      lines.filter((line) => line.includes(mark)),
      [marked + mark],
      about,
    )
})

await property('a change does not move to a new line that is alike', (story) => {
  const { random, script } = story
  const template = story.words(2 + random.below(3))
  const place = random.below(template.length + 1)
  const newLine = () => template.toSpliced(place, 0, story.word()).join(script.space)
  const base = Array.from({ length: 2 + random.below(4) }, newLine)
  const index = random.below(base.length)
  const marked = base[index] + script.space + story.word()
  const elsewhere = random.pick([...base.keys()].filter((n) => n !== index))!
  const replaced = base.toSpliced(index, 1).toSpliced(elsewhere, 0, newLine())

  const mine = story.merge(base, base.with(index, marked), replaced)
  assert.deepEqual([mine.lines, mine.lost], [replaced, marked], mine.about)
  const theirs = story.merge(base, replaced, base.with(index, marked))
  assert.deepEqual(theirs.lines.toSorted(), [...replaced, marked].sort(), theirs.about)
})

await property('two blocks of lines at one place both stay whole, unless they are equal', (story) => {
  const { random } = story
  const base = story.words(1 + random.below(3))
  const place = random.below(base.length + 1)
  const vocabulary = story.words(3)
  const [a, b] = [0, 1].map(() => Array.from({ length: 1 + random.below(3) }, () => random.pick(vocabulary)!))
  const [mine, theirs] = [base.toSpliced(place, 0, ...a), base.toSpliced(place, 0, ...b)]
  const { lines, hasConflict, about } = story.merge(base, mine, theirs)
  const allowed = a.join() === b.join() ? [mine] : [base.toSpliced(place, 0, ...a, ...b), base.toSpliced(place, 0, ...b, ...a)]
  assert.ok(!hasConflict && allowed.some((text) => text.join() === lines.join()), about)
  assert.deepEqual(story.merge(base, theirs, mine).lines, lines, about)
})

await property('of two additions at one place, each is in the result or handed back, in one piece', (story) => {
  const { random, script } = story
  const { space } = script
  const old = story.words(random.below(4))
  const place = random.below(old.length + 1)
  const wordsFollow = place < old.length
  const bullet = random.oneIn(3) ? '- ' : ''
  const period = old.length > 0 && random.oneIn(2) ? script.period : ''
  const above = story.words(random.below(2))
  const below = story.words(random.below(2))
  // Few words make the two additions share some. At the end of a line, they may go on in new lines.
  const vocabulary = story.words(3)
  const separators = wordsFollow || period ? [space] : [space, space, '\n']
  const next = () => random.pick(separators)! + random.pick(vocabulary)!
  const [a, b] = [0, 1].map(() => random.pick(vocabulary)! + Array.from({ length: random.below(4) }, next).join(''))
  const lineWith = (...added: string[]) => bullet + old.toSpliced(place, 0, ...added).join(space) + period
  const textWith = (...added: string[]) => [...above, ...lineWith(...added).split('\n'), ...below]

  const { lines, lost, hasConflict, about } = story.merge(textWith(), textWith(a), textWith(b))
  if (a === b) return assert.deepEqual([lines, hasConflict], [textWith(a), false], about)
  if (wordsFollow) return assert.deepEqual([lines, lost], [textWith(b), lineWith(a)], about)
  const allowed = [space, '\n' + bullet, '\n'].flatMap((gap) => [textWith(a + gap + b), textWith(b + gap + a)])
  assert.ok(!hasConflict && allowed.some((text) => text.join() === lines.join()), about)
  assert.deepEqual(story.merge(textWith(), textWith(b), textWith(a)).lines, lines, about)
})

await property('an addition that splits a sentence or a line also stays in one piece', (story) => {
  const { random, script } = story
  const separators = [script.space, script.space, script.period + script.space, '\n']
  const withSeparators = (words: string[]) => words.map((word) => random.pick(separators)! + word)
  const old = [story.word(), ...withSeparators(story.words(random.below(4))), script.period]
  const place = 1 + random.below(old.length - 1)
  const vocabulary = story.words(3)
  const additions = [0, 1].map(() => withSeparators(Array.from({ length: 1 + random.below(4) }, () => random.pick(vocabulary)!)).join(''))
  const [base, mine, theirs] = ['', ...additions].map((added) => old.toSpliced(place, 0, added).join('').split('\n'))
  const { lines, lost, about } = story.merge(base, mine, theirs)
  const [a, b] = additions.map((added) => added.replace(/^\P{L}+/u, ''))
  assert.ok(lines.join('\n').includes(b) && [lines.join('\n'), lost].some((text) => text.includes(a)), about)
})

const valueForms = ['#:#', '#-#-#', '#.#', '#,#', '$#', '#%', '#/#', 'v#.#.#', 'a#@b#.org', '#km', '#x#', '#万#千', '(#)#', '#–#']
valueForms.push('# #', '#\u202f#', '+# # # #', '(#) #-#', '# h #', '# - #', '#월 #일')

await property('a value is never divided', (story) => {
  const { random } = story
  const form = random.pick(valueForms)!
  const parts = [...form].map((character) => (character === '#' ? String(10 + random.below(80)) : character))
  function changed(): string {
    const place = random.pick([...parts.keys()].filter((index) => form[index] === '#'))!
    const digit = String(1 + random.below(9))
    return parts.with(place, random.pick([digit, parts[place] + digit, digit + parts[place]])!).join('')
  }
  const [before, after] = story.words(2)
  const [base, mine, theirs] = [parts.join(''), changed(), changed()].map((value) => story.sentence([before, value, after]))
  const { lines, lost, about } = story.merge([base], [mine], [theirs])
  assert.deepEqual([lines, lost], [[theirs], mine === theirs ? '' : mine], about)
})

await property('a run without a space is never divided', (story) => {
  const run = story.words(3)
  const [mine, theirs] = [
    run.with(0, story.word()),
    story.random.oneIn(2) ? run.with(2, story.word()) : run.toSpliced(1 + story.random.below(2), 0, story.word()),
  ]
  const { lines, lost, about } = story.merge([run.join('')], [mine.join('')], [theirs.join('')])
  assert.deepEqual([lines, lost], [[theirs.join('')], mine.join('')], about)
})

await property("a conflict keeps the room's whole sentence, and hands back the user's", (story) => {
  const { random, script } = story
  const base = [story.words(4), story.words(4), story.words(4)]
  const [contested, changedByMe, changedByThem] = random.shuffled([0, 1, 2])
  const place = random.below(4)
  const replaced = (words: string[], at = random.below(4)) => words.with(at, story.word())
  const contest = () => replaced(base[contested], place).toSpliced(random.below(5), 0, story.word())
  const mine = base.with(contested, contest()).with(changedByMe, replaced(base[changedByMe]))
  const theirs = base.with(contested, contest()).with(changedByThem, replaced(base[changedByThem]))
  const inOneLine = script.period && random.oneIn(2)
  function linesOf(sentences: string[][]): string[] {
    const texts = sentences.map((words) => story.sentence(words))
    return inOneLine ? [texts.join(script.space)] : texts
  }
  const { lines, lost, about } = story.merge(linesOf(base), linesOf(mine), linesOf(theirs))
  assert.deepEqual([lines, lost], [linesOf(theirs.with(changedByMe, mine[changedByMe])), story.sentence(mine[contested])], about)
})

await property('two people who add words at different places or at the end both keep them, with their spaces', (story) => {
  const { random, script } = story
  const base = Array.from({ length: 1 + random.below(2) }, () => story.words(1 + random.below(3)))
  const added = () => story.words(random.oneIn(2) ? 0 : 1 + random.below(2))
  const myPlaces = new Set(base.flat().filter(() => random.oneIn(2)))
  const withAdditions = (isMine: boolean) =>
    base.map((words) => [...words.flatMap((word) => (myPlaces.has(word) === isMine ? [...added(), word] : [word])), ...added()])
  const [mine, theirs] = [withAdditions(true), withAdditions(false)]
  const linesOf = (lines: string[][]) => lines.map((words) => story.sentence(words))
  const { lines, hasConflict, about } = story.merge(linesOf(base), linesOf(mine), linesOf(theirs))
  assert.deepEqual([hasConflict, lines.length], [false, base.length], about)
  for (const [n, line] of lines.entries()) {
    const words = line.replace(script.period, '').replaceAll(' ', '').match(/../gu)!
    assert.equal(line, story.sentence(words), about)
    assert.equal(words.length, mine[n].length + theirs[n].length - base[n].length, about)
    for (const side of [mine[n], theirs[n]])
      assert.deepEqual(
        words.filter((word) => side.includes(word)),
        side,
        about,
      )
  }
})

await property('being a prefix makes no number or run the continuation of another', (story) => {
  const { random, script } = story
  const question = story.word()
  const short = script.space || random.oneIn(2) ? String(1 + random.below(99)) : story.word()
  const long = /\d/.test(short) ? short + random.pick(['0', ' 000'])! : short + story.word()
  const [mine, theirs] = random.shuffled([short, long]).map((answer) => question + script.space + answer)
  const { lines, hasConflict, about } = story.merge([question], [mine], [theirs])
  assert.deepEqual([lines[0].replaceAll(' ', ''), hasConflict], [(question + short + long).replaceAll(' ', ''), false], about)
})

await property('whatever two people do, every word is whole, and every new word is kept or handed back', (story) => {
  const { random, script } = story
  const separators = [script.space, script.space, script.space, script.period + script.space, '\n']
  const next = () => story.word() + random.pick(separators)!
  const base = Array.from({ length: 1 + random.below(9) }, next)
  function edited(): string[] {
    const words = [...base]
    for (let n = random.below(3); n >= 0; n--) {
      const removed = words.splice(random.below(words.length + 1), random.below(3), ...Array.from({ length: random.below(3) }, next))
      if (random.oneIn(4)) words.splice(random.below(words.length + 1), 0, ...removed)
    }
    return words
  }
  const [mine, theirs] = [edited(), edited()]
  const linesOf = (words: string[]) => words.join('').split('\n')
  const { lines, lost, about } = story.merge(linesOf(base), linesOf(mine), linesOf(theirs))
  const wordsIn = (text: string): string[] => text.match(/\p{L}{1,2}/gu) ?? []
  const [old, myWords, theirWords, result] = [base, mine, theirs, lines].map((parts) => wordsIn(parts.join('\n')))
  for (const word of result) assert.ok(myWords.includes(word) || theirWords.includes(word), about)
  if (script.space) assert.doesNotMatch(lines.join('\n'), /\p{L}{3}/u, about)
  for (const word of theirWords.filter((word) => !old.includes(word))) assert.ok(result.includes(word), about)
  for (const word of myWords.filter((word) => !old.includes(word))) assert.ok([...result, ...wordsIn(lost)].includes(word), about)
  for (const word of myWords.filter((word) => theirWords.includes(word))) assert.ok([...result, ...wordsIn(lost)].includes(word), about)
})
