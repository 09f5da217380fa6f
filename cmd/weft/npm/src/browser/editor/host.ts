import type { Insides } from '../insides.js'
import type { Fields } from '../patch.js'
import type { Refusal } from '../session.js'

/** The frames that the editor takes to react to a change. */
export const reactsWithin = 3

/** What this folder needs of a client. */
export interface Host {
  world: Insides
  /** Returns a component as the room has it, with the pending edits. */
  view(key: string): Fields | undefined
  /** Returns a component as the world has it. */
  shown(key: string): Fields | undefined
  /** Returns the keys of the components that link to an entity. */
  linkersOf(id: string): Iterable<string>
  redraw(key: string): void
  /** Takes the user's changes now, without waiting for a frame. */
  capture(): void
  refused(refusal: Refusal): void
}
