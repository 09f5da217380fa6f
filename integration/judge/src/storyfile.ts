// A story as text: its mode, and a numbered sentence for each move. Lines that begin with # are comments.
import { modeNamed } from './modes'
import type { Mode } from './modes'
import * as backend from './moves/backend'
import * as history from './moves/history'
import * as moderation from './moves/moderation'
import { nothing } from './moves/move'
import type { Blank, Line, Move } from './moves/move'
import * as outages from './moves/outages'
import * as pages from './moves/pages'
import * as scripts from './moves/scripts'

export interface Plot {
  mode: Mode
  lines: Line[]
}

export const moves: Move[] = [nothing, ...[pages, backend, history, moderation, scripts, outages].flatMap((group) => Object.values<Move>(group))]

interface Notation {
  pattern: string
  read: (text: string) => unknown
  write: (value: never) => string
}

const word: Notation = { pattern: '[^\\s,]+', read: String, write: String }
const number: Notation = { pattern: '\\d+', read: Number, write: String }
const list: Notation = { pattern: '[^\\s,]+(?:, [^\\s,]+)*', read: (text) => text.split(', '), write: (words: string[]) => words.join(', ') }
const object: Notation = { pattern: '\\{.*\\}', read: JSON.parse, write: JSON.stringify }
const notations: Record<Blank, Notation> = { page: word, pages: list, moment: number, word, words: list, number, fields: object, patch: object }

function filled({ sentence }: Move, fill: (notation: Notation, i: number) => string): string {
  let i = 0
  return sentence.replace(/\{(\w+)\}/g, (_, blank: Blank) => fill(notations[blank], i++))
}

export function formatLine({ number, after, move, args }: Line): string {
  return `${number}. ${after === undefined ? '' : `${after} ms later, `}${filled(move, ({ write }, i) => write(args[i] as never))}`
}

export const format = ({ mode, lines }: Plot): string => [`mode ${mode.name}`, ...lines.map(formatLine)].join('\n')

function parseLine(text: string, previous: number): Line {
  const [, label = previous + 1, after, sentence] = /^(?:(\d+)\.\s+)?(?:(\d+) ms later, )?(.*)$/.exec(text)!
  if (Number(label) <= previous) throw new Error(`the number ${label} must be above ${previous}`)
  for (const move of moves) {
    const match = new RegExp(`^${filled(move, ({ pattern }) => `(${pattern})`)}$`).exec(sentence)
    if (match) return { number: Number(label), after: after ? Number(after) : undefined, move, args: move.blanks.map((blank, i) => notations[blank].read(match[i + 1])) }
  }
  throw new Error(`"${sentence}" is not a move. The moves are:\n${moves.map(({ sentence }) => `  ${sentence}`).join('\n')}`)
}

/** Reads a story. An error names the file and the line. */
export function parse(file: string, content: string): Plot {
  let mode: Mode | undefined
  const lines: Line[] = []
  for (const [i, text] of content.split(/\r\n?|\n/).map((line) => line.trim()).entries()) {
    if (text === '' || text.startsWith('#')) continue
    try {
      if (mode) lines.push(parseLine(text, lines.at(-1)?.number ?? 0))
      else if (text.startsWith('mode ')) mode = modeNamed(text.slice(5).trim())
      else throw new Error('a story begins with its mode, such as "mode single"')
    } catch (error) {
      throw new Error(`${file}:${i + 1}: ${(error as Error).message}`, { cause: error })
    }
  }
  if (!mode || lines.length === 0) throw new Error(`${file}: the story has no moves`)
  return { mode, lines }
}
