// The editor writes a text as a whole, and so does its undo. Either may build on a text that the room has changed since.
import { mergeText, stripMarkup } from '../merge.js'
import type { Fields, Patch } from '../patch.js'
import { conflictOf } from '../rebase.js'
import { textFieldOf } from './fields.js'
import type { Host } from './host.js'

export class Texts {
  /** By key, the text that the user's next change is based on. */
  readonly #known = new Map<string, string>()

  constructor(readonly host: Host) {}

  /** Records a component that the user is about to see. Someone else's change of its text is also merged into the undo history. */
  beforeShow(key: string, data: Fields): void {
    const field = textFieldOf(key)
    const text = field && data[field.name]
    if (!field || typeof text !== 'string') return
    const known = this.#known.get(key)
    this.#known.set(key, text)
    if (known === undefined || known === text) return
    for (const step of this.host.world.steps()) {
      const entry = step[key]
      const earlier = entry?.[field.name]
      if (typeof earlier === 'string' && !entry!._exists)
        step[key] = { ...entry, [field.name]: mergeText(known, earlier, text, field, true).text }
    }
  }

  /** Ends the undo step before a deletion of words that were typed in it. Otherwise the undo would bring the shape back without them. */
  endStepBefore(changes: Patch): void {
    const { world } = this.host
    for (const [key, { _exists }] of Object.entries(changes)) {
      const field = textFieldOf(key)
      const typed = field && _exists === false && world.stepEntry(key)?.[field.name]
      if (field && typeof typed === 'string' && stripMarkup(typed, field)) world.endStep()
    }
  }

  /** Returns the user's changes, merged with those of the room that the screen does not show yet. */
  merge(changes: Patch): Patch {
    const result = { ...changes }
    for (const [key, entry] of Object.entries(changes)) {
      const field = textFieldOf(key)
      const mine = field && entry[field.name]
      if (!field || typeof mine !== 'string') continue
      const known = this.#known.get(key)
      const theirs = this.host.view(key)?.[field.name]
      this.#known.set(key, mine)
      if (entry._exists || known === undefined || typeof theirs !== 'string') continue
      const { text, hasConflict, lost } = mergeText(known, mine, field.clean(theirs), field)
      result[key] = { ...entry, [field.name]: text }
      if (hasConflict) this.host.onRefused(conflictOf(key, lost))
    }
    return result
  }
}
