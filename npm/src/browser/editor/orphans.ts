// A shape can outlive its frame: an undo or the eraser removes only the frame, and an undo or offline work may put a shape into a deleted
// frame. Its position would then be relative to the board's origin. A page whose user has caused that corrects the position, so that the
// shape stays where it was.
import { entityOf } from '../patch.js'
import type { Fields, Patch } from '../patch.js'
import { isBlock } from './fields.js'
import type { Host } from './host.js'
import { onBoard } from './placement.js'
import type { Placement } from './placement.js'

export class Orphans {
  /** By id, where each frame was last seen. */
  readonly #frames = new Map<string, Placement>()
  /** The frames that the user has removed, and the shapes that the user has put into a frame. */
  readonly #touchedByUser = new Set<string>()

  constructor(readonly host: Host) {}

  beforeShow(key: string, { tag, parentId, position }: Fields): void {
    if (tag === 'frame' && isBlock(key)) this.#frames.set(entityOf(key), { parentId, position } as Placement)
  }

  onCapture(edit: Patch): void {
    for (const [key, entry] of Object.entries(edit)) {
      const id = entityOf(key)
      if (isBlock(key) && (entry.parentId || (entry._exists === false && this.#frames.has(id)))) this.#touchedByUser.add(id)
    }
  }

  /** Returns the new places for the orphans among these keys, and for the contents of the frames among them. */
  placementsFor(keys: Set<string>): Patch {
    const places: Patch = {}
    if (this.#touchedByUser.size === 0) return places
    const contents = [...keys].filter((key) => this.#isDeleted(entityOf(key))).flatMap((key) => [...this.host.referrersOf(entityOf(key))])
    for (const key of [...keys, ...contents].filter(isBlock)) {
      const place = this.host.view(key) as Placement | undefined
      const frame = place?.parentId
      if (frame && this.#isDeleted(frame) && (this.#touchedByUser.has(frame) || this.#touchedByUser.has(entityOf(key))))
        places[key] = { ...onBoard(place, (id) => this.#frames.get(id)) }
    }
    return places
  }

  #isDeleted(frame: string): boolean {
    return this.#frames.has(frame) && !this.host.view(`${frame}/block`)
  }
}
