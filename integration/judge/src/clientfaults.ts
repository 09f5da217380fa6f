// Faults of canvas-store 2.0.1 that no server can mend, and how the stories stay clear of them.
import { isDeepStrictEqual } from 'node:util'
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { blankBoard, boardKey, kindOf, template } from './app'
import type { Patch, View } from './app'
import { componentOf } from './model'
import type { Copy } from './model'
import type { Page } from './page'

/** The client cancels a deletion against a creation that it has yet to send, even if the server has the component. */
export function mayDelete(page: Page, key: string): boolean {
  return page.unsent[key]?._exists !== true
}

/**
 * The client shows a migrated component but never stores it, so an update of a migrated field alone would be
 * migrated again. And it cannot be told to drop a singleton, so a viewer must not touch one that the room lacks.
 */
export function mayEdit(writes: boolean, room: Copy, key: string, field: string): boolean {
  if (kindOf(key) === 'Box') return field !== 'width'
  return writes || key !== boardKey || componentOf(room, key).exists.value
}

/** Undoing an edit of a component that is gone makes the client forget the deletion, which a resync then lacks. */
export function mayUndo(page: Page): boolean {
  const view = page.view()
  return Object.entries(page.nextUndo ?? {}).every(([key, { _exists }]) =>
    _exists === false ? mayDelete(page, key) : _exists === true || key in view,
  )
}

/** A returning client ignores the server's value of a field that it has changed offline, so its delta must not meet a buffer that has changed.
 * And of a singleton that it has undone offline it can supply only the tombstone, so the room must not have lost that singleton. */
export function mayReturn(page: Page, held: Copy, room: Copy): boolean {
  return Object.entries(page.unsent).every(([key, fields]) => {
    const [mine, theirs] = [componentOf(held, key), componentOf(room, key)]
    if (key === boardKey && fields._exists === false && mine.exists.value && !theirs.exists.value) return false
    if ('_exists' in fields || !theirs.exists.value || !page.traits.writes) return true
    return !isBufferDelta(fields.points) || theirs.fields.points.from <= mine.fields.points?.from
  })
}

/** With persistence, the client shows its initialState and never sends it. It suits only a room that began with it. */
export function mayStartFromTemplate(state: Patch): boolean {
  return Object.keys(template).every((key) => key in state)
}

/** The client ignores the deletion of a singleton, so it must be reloaded if its room is created anew without one that it shows. */
export function mayOutlive(page: Page, created: View): boolean {
  return boardKey in created || isDeepStrictEqual(page.view()[boardKey], blankBoard)
}

/** For the same reason, a viewer keeps a singleton that the room has lost. */
export function comparable(page: Page, document: View): View {
  const view = page.view()
  if (!page.traits.writes && !document[boardKey]) delete view[boardKey]
  return view
}
