// The tools that change a board.

import type { Board } from '../editor/board.js'
import { at } from '../editor/check.js'
import { areaText } from '../editor/describe.js'
import type { Problem } from '../editor/problems.js'
import { word } from '../editor/quote.js'
import type { Addition, Shape } from '../editor/types.js'
import { commit } from './commit.js'
import { bringBack } from './gather.js'
import type { Edit, Inputs } from './inputs.js'
import type { Run } from './run.js'
import { entityOf, lines, quotedNotice, type View } from './view.js'

const warnings: Record<Problem['kind'], (others: string) => string> = {
  crosses: (others) => `crosses ${others}; move one of the shapes`,
  merges: (others) => `runs together with ${others}, which suggests a false link; move one of their shapes`,
  overlaps: (others) => `overlaps ${others}; move it unless you meant that`,
  clipped: (others) => `is cut off by its frame ${others}; move it or enlarge the frame`,
  overflows: () => 'may be too small for its text; enlarge it or lower its fontSize',
}

const mostWarnings = 150

function problemsText(view: View, problems: Problem[]): string {
  return lines(
    ...problems.slice(0, mostWarnings).map(({ id, kind, others }) => `Warning: ${view.short(id)} ${warnings[kind](view.list(others, 5))}.`),
    problems.length > mostWarnings && `There are ${problems.length - mostWarnings} more warnings.`,
  )
}

function applyEdit(board: Board, edit: Edit, resolve: (id: string) => string, targets: Set<string>): Shape | void {
  function target(given: string) {
    const id = resolve(given)
    targets.add(id)
    return id
  }
  if (edit.op === 'remove') return board.remove(edit.ids.map(target))
  if (edit.op === 'move') {
    if ((edit.dx ?? edit.dy) === undefined) throw new TypeError('move needs dx or dy; to put a shape at x and y or into a frame, use update')
    return board.move(edit.ids.map(target), { dx: edit.dx, dy: edit.dy })
  }
  if (edit.op === 'group') {
    const { id, text, columns, inPlace, x, y } = edit
    return board.group(edit.ids.map(target), { id, text, columns, inPlace, x, y })
  }
  const { op, id, ...members } = edit
  for (const name of ['frame', 'from', 'to'] as const) members[name] &&= resolve(members[name])
  if (op === 'update') return board.update(target(id), members)
  const added = board.add({ ...members, id } as Addition)
  // A move, even by nothing, lets the shape join the frame on which it was put.
  if (members.x !== undefined && !members.frame) board.move(added, {})
}

const isUnplacedGroup = (edit: Edit) => edit.op === 'group' && edit.x === undefined && !edit.inPlace

export async function editBoard(run: Run, { board: room, edits, evenIfSelected }: Inputs['edit_board'], signal: AbortSignal): Promise<string> {
  function apply(board: Board, targets: Set<string>, before: View) {
    // A UUID that this batch creates must not make a short id ambiguous.
    const known = new Map([...before.shapes.keys()].map((id) => [before.short(id), id]))
    const resolve = (id: string) => board.resolve(known.get(id) ?? id)
    const frames: string[] = []
    for (const [n, edit] of edits.entries()) {
      const shape = at(`Nothing was changed. edits[${n}]`, () => applyEdit(board, edit, resolve, targets))
      if (shape && isUnplacedGroup(edit)) frames.push(shape.id)
      if (edit === edits.findLast(isUnplacedGroup)) bringBack(board, before, frames.filter((id) => !targets.has(id)))
    }
  }
  const { before, after, written, removed, problems } = await commit(run, { room, apply, evenIfSelected, signal })
  if (written.length + removed.length === 0) return 'The board was like that already, so nothing has changed.'
  return lines(
    `Done. ${quotedNotice}`,
    removed.length > 0 && `Removed: ${before.list(removed, 100)}`,
    written.length > 0 && `Added or changed: ${run.memory(room).showSome(after, written, 4000)}`,
    problemsText(after, problems),
  )
}

export async function drawDiagram(run: Run, { board: room, ...diagram }: Inputs['draw_diagram'], signal: AbortSignal): Promise<string> {
  const apply = (board: Board) => at('Nothing was drawn', () => board.addDiagram(diagram))
  const { result, after } = await commit(run, { room, apply, signal })
  const arrows = diagram.edges?.map(({ from, to }, n) => `${word(from)}->${word(to)}=${after.short(result.arrows[n].id)}`)
  return lines(
    `Drawn within ${areaText(result.bounds)}.`,
    result.title && `The title's id: ${after.short(result.title.id)}`,
    `The nodes' ids: ${Object.entries(result.nodes).map(([name, { id }]) => `${word(name)}=${after.short(id)}`).join(' ')}`,
    arrows?.length && `The arrows' ids: ${arrows.join(' ')}`,
    problemsText(after, result.problems) || 'No arrow crosses a shape, and nothing overlaps.',
    result.problems.length > 0 && 'You can also undo this, and draw it in the other direction or with fewer edges.',
  )
}

export async function undo(run: Run, { board: room, steps = 1, all }: Inputs['undo'], signal: AbortSignal): Promise<string> {
  const memory = run.memory(room)
  const undone = all ? [...memory.steps] : memory.steps.slice(-steps)
  if (undone.length === 0) throw new Error("You have no change to undo on this board since you connected. Use edit_board, or ask a person to revert earlier work in the board's history.")
  signal.throwIfAborted()
  const body = { subject: run.name, clientId: run.clientId, from: undone[0] }
  const { entities, skipped, timestamp } = await run.weft.revertChanges({ room, 'Weft-On-Behalf-Of': run.name, body })
  memory.steps.length -= undone.length
  const after = await run.view(room, timestamp)
  if (entities.created + entities.changed > 0) memory.carryOver(await run.view(room, timestamp - 1), after)
  return lines(
    `Undid ${undone.length} of your calls; ${memory.steps.length} more can be undone. Shapes: ${entities.deleted} removed, ${entities.changed} changed back, ${entities.created} brought back.`,
    skipped.length > 0 && `Kept, wholly or in part, because other people have built on them: ${after.list([...new Set(skipped.map(entityOf))], 100)}`,
  )
}
