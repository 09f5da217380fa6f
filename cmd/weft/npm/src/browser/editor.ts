// The two habits of the Woven Canvas editor that need care.
import type { Insides } from './insides.js'
import { entityOf, equal, nameOf } from './patch.js'
import type { Fields } from './patch.js'

/** The frames that the editor takes to react to a change. */
const reactsWithin = 3
const mostRemembered = 4096

export class EditorGuard {
  #frame = 0
  #heldUntil = 0
  readonly #refused = new Map<string, { entry: Fields; times: number; frame: number }>()

  constructor(readonly world: Insides) {}

  /** The editor stops if a shape vanishes while it is in use. This ends the use, and reports whether this frame may draw. */
  mayDraw(keys: Set<string>, isGone: (key: string) => boolean): boolean {
    this.#frame++
    for (const key of keys) {
      if (nameOf(key) !== 'block' || !isGone(key)) continue
      const strip = (name: string) => this.world.strip(entityOf(key), name)
      if (['selected', 'edited', 'held'].filter(strip).length > 0 && this.#frame > this.#heldUntil) this.#heldUntil = this.#frame + reactsWithin
      strip('hovered')
    }
    return this.#frame >= this.#heldUntil
  }

  noteRefusal(key: string, entry: Fields): void {
    const last = this.#refused.get(key)
    if (this.#refused.size >= mostRemembered) this.#refused.clear()
    this.#refused.set(key, { entry, times: last && equal(last.entry, entry) ? last.times + 1 : 1, frame: this.#frame })
  }

  /** The editor computes an arrow again whenever the arrow snaps back. This reports whether an edit is such a repetition. */
  repeats(key: string, entry: Fields): boolean {
    const last = this.#refused.get(key)
    return !!last && last.times > 1 && this.#frame - last.frame <= reactsWithin && !('_exists' in entry) && equal(last.entry, entry)
  }
}
