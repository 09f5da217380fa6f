// The tools that change nothing.

import type { Output } from '../client.js'
import type { Person } from '../editor/people.js'
import { excerpt, quote } from '../editor/quote.js'
import { WeftError } from '../request.js'
import type { Call } from './calls.js'
import type { Inputs } from './inputs.js'
import type { Run } from './run.js'
import { entitiesIn, lines, quotedNotice, type View } from './view.js'

/** Returns an error handler that turns an error with one of these statuses into undefined. */
const ignoreStatuses =
  (...statuses: number[]) =>
  (error: unknown) => {
    if (error instanceof WeftError && statuses.includes(error.status)) return undefined
    throw error
  }

export async function listBoards({ weft }: Run, input: Inputs['list_boards']): Promise<string> {
  const { items, next } = await weft.listRooms({ ...input, limit: 100 })
  if (items.length === 0 && !next && input.prefix)
    return `No boards with the prefix ${quote(input.prefix)}. Case matters. To see all boards, leave out the prefix.`
  return lines(
    items.length === 0 && !next && 'No boards. A person has to create one in the app, and the API key must be valid for it.',
    ...items.map(
      ({ id, sessions, lastChange }) => `${quote(id)}: ${sessions} connected${lastChange ? `, last changed ${lastChange}` : ''}`,
    ),
    next && `There are more boards. Go on with after: ${quote(next)}.`,
  )
}

const maxPeople = 20
const maxSelected = 600

function peopleText(view: View, people: Person[]): string {
  if (people.length === 0) return 'Nobody else is on the board.'
  const listed = people.toSorted((a, b) => b.selected.length - a.selected.length).slice(0, maxPeople)
  const share = Math.floor(maxSelected / Math.max(1, listed.filter(({ selected }) => selected.length > 0).length))
  return lines(
    ...listed.map(
      ({ name, x, y, selected }) =>
        `${excerpt(name, 60)} is here, points at ${x},${y}, and has selected: ${
          view.list(
            selected.filter((id) => view.shapes.has(id)),
            share,
          ) || 'nothing'
        }`,
    ),
    people.length > maxPeople && `${people.length - maxPeople} more people are here.`,
  )
}

export async function readBoard(run: Run, { board: room, frame, ids, ...options }: Inputs['read_board'], call: Call): Promise<string> {
  const [view, people] = await Promise.all([run.view(room), run.people(room)])
  const memory = run.memory(room)
  const shapes = memory.show(call, view, {
    ...options,
    frame: frame ? view.board.resolve(frame) : undefined,
    shapes: ids?.map((id) => view.board.resolve(id)),
  })
  // A look at a part of the board would hide the changes elsewhere from recent_changes.
  if (!frame && !ids && !options.region && !options.offset) memory.lastRead = view.timestamp
  const { x = 0, y = 0 } = options.region ?? [...view.shapes.values()].at(-1) ?? {}
  await run.showCursor(room, [x, y])
  return lines(`Board ${quote(room)} at timestamp ${view.timestamp}. ${quotedNotice}`, peopleText(view, people), shapes)
}

const textFields = ['text.content', 'frame.label', 'image.alt']

/** Returns the entities that have all words of a text. */
async function matching({ weft }: Run, room: string, text: string): Promise<string[]> {
  let found: Set<string> | undefined
  for (const word of new Set(text.split(/\s+/))) {
    const next = new Set<string>()
    for await (const { id } of weft.all('listEntities', { room, text: word, in: textFields, fields: ['block.tag'], limit: 1000 })) {
      if (!found || found.has(id)) next.add(id)
    }
    found = next
    if (found.size === 0) break
  }
  return [...(found ?? [])]
}

async function searchBoard(run: Run, call: Call, room: string, text: string, budget: number): Promise<string | undefined> {
  const ids = await matching(run, room, text)
  if (ids.length === 0) return undefined
  const view = await run.view(room)
  return `Board ${quote(room)}: ${run.memory(room).showExcerpt(call, view, ids, budget)}`
}

const maxBoardsWithHits = 8

export async function search(run: Run, { text, board, after }: Inputs['search'], call: Call): Promise<string> {
  const nothing = 'No shape has all of these words. Try fewer or shorter words.'
  if (board !== undefined) return lines(quotedNotice, (await searchBoard(run, call, board, text, 8000)) ?? nothing)
  const page = await run.weft.listRooms({ after, limit: 50 })
  const hits = []
  let { next } = page
  for (const { id } of page.items.filter(({ damaged }) => !damaged)) {
    const hit = await searchBoard(run, call, id, text, 1200).catch(ignoreStatuses(404))
    if (hit) hits.push(hit)
    if (hits.length < maxBoardsWithHits) continue
    next = id
    break
  }
  return lines(quotedNotice, lines(...hits) || nothing, next && `Further boards were not searched. Go on with after: ${quote(next)}.`)
}

function historyRow(
  run: Run,
  { endedAt, from, to, kind, clientId, subject, onBehalfOf, entities }: Output<'listHistory'>['items'][number],
): string {
  const author = clientId === run.clientId ? 'you' : excerpt(onBehalfOf ?? subject ?? clientId, 60)
  return `${endedAt} (timestamps ${from} to ${to}) ${kind} by ${author}: ${entities.created} added, ${entities.changed} changed, ${entities.deleted} removed`
}

export async function recentChanges(run: Run, { board: room, since: given }: Inputs['recent_changes'], call: Call): Promise<string> {
  const view = await run.view(room)
  if (given !== undefined && given > view.timestamp)
    throw new TypeError(`since is a timestamp of the board, and no time of day. Give a number up to ${view.timestamp}, or leave it out.`)
  const memory = run.memory(room)
  const history = await run.weft.listHistory({ room, limit: 10 }).catch(ignoreStatuses(404, 501))
  const since = given ?? memory.lastRead ?? Math.max(0, (history?.items.at(-1)?.from ?? 0) - 1)
  const { documentPatches } = await run.weft.getChanges({ room, since })
  const touched = (documentPatches ?? []).flatMap(entitiesIn)
  const present = touched.filter((id) => view.shapes.has(id))
  const gone = touched.filter((id) => !view.shapes.has(id) && id !== 'SINGLETON')
  const earlier = history && gone.length > 0 ? await run.view(room, since).catch(ignoreStatuses(404, 410)) : undefined
  const removed = earlier ? gone.filter((id) => earlier.shapes.has(id)) : gone
  memory.lastRead = view.timestamp
  return lines(
    `Board ${quote(room)} is at timestamp ${view.timestamp}. ${quotedNotice}`,
    history
      ? lines('The latest work, newest first:', ...history.items.map((item) => historyRow(run, item)))
      : 'The server has no history of this board, so the authors are not known.',
    `Added or changed after timestamp ${since}: ${memory.showExcerpt(call, view, present, 6000)}`,
    removed.length > 0 && `Removed after timestamp ${since}: ${earlier?.excerpt(removed, 2000).text ?? view.list(removed)}`,
  )
}
