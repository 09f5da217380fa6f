// Makes a failing story as short as it can be while it still breaks the same law.
import type { Line } from './moves/move'
import { create, recklessPatch, recklessRestore } from './moves/backend'
import { connect, connectTogether } from './moves/pages'
import { reckless } from './moves/scripts'
import { filtered, isEmpty } from './view'
import type { Fields } from './view'

/** Plays lines. If they still fail, it returns those that were played. */
export type Trial = (lines: Line[]) => Promise<Line[] | undefined>

/** Lists simpler forms of a line: without haste, and with fewer pages, keys or fields. */
function* simpler(line: Line, i: number): Generator<Line> {
  if (i === 0 && line.move !== create) yield { ...line, move: create }
  if (line.after !== undefined) yield { ...line, after: undefined }
  if (line.move === connectTogether) for (const page of line.args[0] as string[]) yield { ...line, move: connect, args: [page] }
  for (const [n, arg] of line.args.entries()) {
    const depth = line.move === reckless || line.move === recklessPatch || line.move === recklessRestore ? 2 : 1
    for (const less of smaller(arg, depth)) yield { ...line, args: line.args.with(n, less) }
  }
  if (line.move === reckless && !isEmpty(line.args[1] as Fields)) yield { ...line, args: line.args.with(1, {}) }
}

/** Lists a list or an object without one of its parts, down to a depth. */
function* smaller(value: unknown, depth: number): Generator<unknown> {
  const parts = depth > 0 && typeof value === 'object' ? Object.entries(value as Fields) : []
  for (const [name, part] of parts) {
    if (parts.length > 1 && name !== '_exists') yield Array.isArray(value) ? value.toSpliced(Number(name), 1) : filtered(value as Fields, (_, other) => other !== name)
    for (const less of smaller(part, depth - 1)) yield { ...(value as Fields), [name]: less }
  }
}

function renumbered(lines: Line[]): Line[] {
  const position = (number: number) => lines.findLastIndex((line) => line.number <= number) + 1
  return lines.map((line, i) => ({ ...line, number: i + 1, args: line.args.map((arg, n) => (line.move.blanks[n] === 'moment' ? position(arg as number) : arg)) }))
}

/** Up to this length, every pair of lines is left out too: a page that goes offline must also not connect again. */
const short = 25

export async function shrink(lines: Line[], stillFails: Trial): Promise<Line[]> {
  let gains = 0
  const attempt = async (candidate: Line[]) => {
    const played = await stillFails(candidate)
    if (played) [lines, gains] = [played, gains + 1]
    return played !== undefined
  }
  for (let before = -1; gains > before; ) {
    before = gains
    for (let size = lines.length >> 1; size >= 1; size >>= 1) {
      for (let i = lines.length - size; i >= 1; i = Math.min(i, lines.length) - size) await attempt(lines.toSpliced(i, size))
    }
    for (let i = 0; i < lines.length; i++) for (const line of simpler(lines[i], i)) if (await attempt(lines.with(i, line))) break
    for (let i = 1; gains === before && lines.length <= short && i < lines.length; i++) {
      for (let j = i + 1; j < lines.length; j++) await attempt(lines.toSpliced(j, 1).toSpliced(i, 1))
    }
  }
  await attempt(renumbered(lines))
  return lines
}
