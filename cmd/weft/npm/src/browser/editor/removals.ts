// The editor stops for good if a shape vanishes while it is in use. So the use ends first, and the shape goes a few frames later.
import { entityOf, nameOf } from '../patch.js'
import { reactsWithin } from './host.js'
import type { Host } from './host.js'

const uses = ['selected', 'edited', 'held']

export class Removals {
  #frame = 0
  #heldUntil = 0

  constructor(readonly host: Host) {}

  /** Ends the use of the shapes that these keys remove, and reports whether this frame may draw. */
  mayDraw(keys: Set<string>): boolean {
    const { host } = this
    this.#frame++
    for (const key of keys) {
      if (nameOf(key) !== 'block' || !host.shown(key) || host.view(key)) continue
      const ended = uses.filter((name) => host.world.strip(entityOf(key), name))
      if (ended.length > 0 && this.#frame > this.#heldUntil) this.#heldUntil = this.#frame + reactsWithin
      host.world.strip(entityOf(key), 'hovered')
    }
    return this.#frame >= this.#heldUntil
  }
}
