// The wrong outcomes that the oracles find, and that an allowance may cover.
import type { Snapshot } from '../backend'
import type { Page } from '../browser/page'
import type { Mode } from '../modes'
import type { Difference, Patch } from '../view'
import type { Cause, Moment, Timeline } from './timeline'

/** A page that has reconnected, until it has supplied the room's losses. */
export interface Return {
  page: Page
  /** The room as the page saw it last. */
  held?: Moment
  /** The page's edits since then that the room has not taken whole: refused edits, deltas, and updates of missing components. */
  pending: Patch
  /** Those that its role or the rules have refused. */
  refused: Patch
  /** Those that were refused once the room had their lost components again. */
  refusedInAnswer?: Patch
}

/** A field of the document that is not as the edits give it. */
export interface RoomFinding extends Difference {
  timeline: Timeline
  before: Moment
  after: Snapshot
  cause: Cause
  mode: Mode
  /** Whether the field has kept its value. */
  unchanged: boolean
  /** Set if the change was a page's answer to a resync, or the lack of an answer. */
  returned?: Return
  answer?: Patch
}

/** A field that a page does not show as the room has it. */
export interface ScreenFinding extends Difference {
  page: Page
  room: Moment
  timeline: Timeline
  mode: Mode
}

/** The kinds of wrong outcome that an entry can cover. */
export interface Findings {
  room: RoomFinding
  screen: ScreenFinding
  /** A page has shown a cycle. */
  cycle: { page: Page; mode: Mode }
}
