// Makes one change to a board, unless it would overwrite what a person has done or is doing.

import { Board } from '../editor/board.js'
import { bottom, right, union } from '../editor/geometry.js'
import type { Problem } from '../editor/problems.js'
import { excerpt } from '../editor/quote.js'
import { WeftError } from '../request.js'
import type { Run } from './run.js'
import { entitiesIn, lines, quotedNotice, type View } from './view.js'

export interface Change<Result> {
  room: string
  /** Edits a copy of the board, and adds the shapes that it has been told to change to `targets`. It may be called again. */
  apply: (board: Board, targets: Set<string>, before: View) => Result
  evenIfSelected?: boolean
  signal: AbortSignal
}

export interface Committed<Result> {
  result: Result
  before: View
  after: View
  /** The shapes that were added or changed. */
  written: string[]
  removed: string[]
  problems: Problem[]
}

function refuseUnseen(run: Run, room: string, view: View, ids: string[]): void {
  const locked = ids.filter((id) => view.shapes.get(id)?.locked)
  if (locked.length > 0) throw new Error(`Nothing was changed. These shapes are on a locked layer: ${view.list(locked)}. Leave them out, or ask a person to unlock them.`)
  const memory = run.memory(room)
  // The model sees a label as a part of its arrow.
  const unseen = ids.filter((id) => !memory.knows(view, view.shapes.get(id)?.labelOf ?? id))
  if (unseen.length === 0) return
  throw new Error(lines(
    'Nothing was changed. Someone has changed these shapes since you read them, or you have not read them. Here they are now. If your edits still make sense, send them again.',
    quotedNotice,
    memory.showSome(view, unseen, 8000),
  ))
}

/** A page may store a text only when the typing ends. Until then, the only sign is that the person holds this shape and no other. */
async function refuseTypedIn(run: Run, room: string, view: View, ids: string[]): Promise<void> {
  if (ids.length === 0) return
  const person = (await run.people(room)).find(({ selected }) => selected.length === 1 && ids.includes(selected[0]))
  if (!person) return
  throw new Error(`Nothing was changed. ${excerpt(person.name, 60)} has selected ${view.list(person.selected)} and may be typing in it. \
Leave that shape out, or, if that person asked for this edit, send it again with evenIfSelected: true.`)
}

async function attempt<Result>(run: Run, { room, apply, evenIfSelected, signal }: Change<Result>): Promise<Committed<Result>> {
  const before = await run.view(room)
  const board = new Board(before.state)
  const targets = new Set<string>()
  const result = apply(board, targets, before)
  const problems = board.problems()
  const patch = board.takePatch()
  const after = before.after(patch)
  const touched = entitiesIn(patch)
  const written = touched.filter((id) => after.shapes.has(id))
  const removed = touched.filter((id) => before.shapes.has(id) && !after.shapes.has(id))
  const committed = { result, before, after, written, removed, problems }
  if (touched.length === 0) return committed

  refuseUnseen(run, room, before, [...targets, ...removed].filter((id) => before.shapes.has(id)))
  if (!evenIfSelected) await refuseTypedIn(run, room, before, touched.filter((id) => before.shapes.has(id) && `${id}/text` in patch))
  // A write that has begun is not cancelled, so that undo knows of it.
  signal.throwIfAborted()
  const body = { documentPatches: [patch], clientId: run.clientId }
  const { timestamp } = await run.weft.patchDocument({ room, unchangedSince: before.timestamp, 'Weft-On-Behalf-Of': run.name, body })
  const memory = run.memory(room)
  memory.steps.push(timestamp)
  memory.carryOver(before, after)
  const shapes = touched.flatMap((id) => after.shapes.get(id) ?? before.shapes.get(id) ?? [])
  if (shapes.length > 0) await run.appear(room, [right(union(shapes)), bottom(union(shapes))])
  return committed
}

const mostAttempts = 4

/** If a component changes between our read and our write, the next attempt finds out whether that matters. */
export async function commit<Result>(run: Run, change: Change<Result>): Promise<Committed<Result>> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt(run, change)
    } catch (error) {
      if (!(error instanceof WeftError) || error.status !== 412 || attempts === mostAttempts) throw error
    }
  }
}
