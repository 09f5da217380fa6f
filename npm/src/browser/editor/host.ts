import type { StoreInternals } from '../internals.js'
import { entityOf } from '../patch.js'
import type { Fields, Patch } from '../patch.js'
import type { Refusal } from '../types.js'
import { isBlock } from './fields.js'

/** The number of animation frames that the editor takes to react to a change. */
export const reactionFrames = 3

/** What this folder needs of a client. */
export interface Host {
  world: StoreInternals
  maxPhotoSide?: number
  /** Returns a component as the room has it, with the pending edits. */
  view(key: string): Fields | undefined
  /** Returns a component as the world has it. */
  shown(key: string): Fields | undefined
  /** Returns the keys of the components that link to an entity. */
  referrersOf(id: string): Iterable<string>
  redraw(key: string): void
  /** Records the values on which the user's next change of a component builds. */
  beforeShow(key: string, data: Fields): void
  /** Applies an edit without adding it to the undo history. */
  edit(patch: Patch): void
  /** Captures the user's changes now, without waiting for a frame. If the user `isLeaving` a text, that includes an input method's unfinished word. */
  capture(isLeaving?: boolean): void
  onRefused(refusal: Refusal): void
  onError(error: Error): void
  /** Notifies the state's subscribers. */
  onChange(): void
}

/** Returns the shapes in a frame, at any depth. */
export function contentsOf(frame: string, host: Host): string[] {
  const found = new Set([frame])
  for (const id of found) {
    for (const key of host.referrersOf(id)) if (isBlock(key) && host.shown(key)?.parentId === id) found.add(entityOf(key))
  }
  return [...found].slice(1)
}

/** Returns the shape that an element of the page belongs to. */
export const shapeIdOf = (element: Element, { world }: Host): string | undefined =>
  world.idOf(Number(element.closest<HTMLElement>('.wov-block')?.dataset.entityId))
