// Finds the deletions that deserve an alarm.
import { unlessMissing } from '../server.js'
import { before, lookOf } from './items.js'

/** @import { RoomClient } from '../room/client.js' */

/** So many shapes are a loss in any room. Fewer are one if they were all that the room had. */
const manyShapes = 10
const severalShapes = 3
const maxAlarms = 3
/** Bounds the requests of one load. */
const maxChecked = 10
/** Whether a loss was made good is judged by a sample of its keys, which must fit into a URL. */
const sampleSize = 20
const longestSampledKey = 200

/**
 * What an item has both created and deleted is no loss.
 * @param {Item} item
 */
const lostShapes = ({ entities, transientEntities = 0 }) => entities.deleted - transientEntities

/** @param {Item} item */
const idOf = (item) => `${item.from}-${item.to}`

export class Losses {
  /** @type {Set<string>} */
  #emptying = new Set()
  /** @type {Map<string, string[]>} */
  #samples = new Map()
  #room

  /** @param {RoomClient} room */
  constructor(room) {
    this.#room = room
  }

  /** @param {Item} item */
  lookOf(item) {
    return lookOf(item, lostShapes(item) >= manyShapes || this.#emptying.has(idOf(item)))
  }

  /**
   * Returns the newest losses whose shapes are still missing.
   * @param {Item[]} items
   * @param {boolean} reachNow whether the items leave out no later change
   */
  async open(items, reachNow) {
    if (reachNow && items.some((item) => lostShapes(item) >= severalShapes)) {
      /** @type {RoomInfo | null} */
      const facts = await unlessMissing(this.#room.view.json(this.#room.path()), null)
      this.#findEmptying(items, facts?.keys ?? 0)
    }
    const erased = items.findIndex((item) => item.kind === 'erase')
    const losses = items.slice(0, erased < 0 ? undefined : erased).filter((item) => ['loss', 'gone'].includes(this.lookOf(item)))
    const open = []
    for (const item of losses.slice(0, maxChecked)) {
      // An empty room is missing for as long as nothing has followed its deletion.
      if (item.deleted === 0 ? reachNow && item === items[0] : await this.#isMissing(item).catch(() => true)) open.push(item)
      if (open.length === maxAlarms) break
    }
    return open
  }

  /**
   * Counts back from the room's present size. Less than one shape's worth of components is no drawing, but singletons.
   * @param {Item[]} items
   * @param {number} size
   */
  #findEmptying(items, size) {
    this.#emptying.clear() // the size may have been read amid further deletions
    for (const item of items) {
      if (lostShapes(item) >= severalShapes && size < item.deleted / item.entities.deleted) this.#emptying.add(idOf(item))
      size = Math.max(0, size + item.deleted - item.created)
    }
  }

  /**
   * Asks the room, because a person's own undo brings shapes back as an ordinary edit.
   * @param {Item} item
   */
  async #isMissing(item) {
    const keys = this.#samples.get(idOf(item)) ?? (await this.#sample(item))
    this.#samples.set(idOf(item), keys)
    if (keys.length === 0) return true
    /** @type {{ state: Patch }} */
    const { state } = await unlessMissing(this.#room.get('document', { keys }), { state: {} })
    const missing = keys.filter((key) => !Object.hasOwn(state, key) || state[key]?._exists === false).length / keys.length
    return missing >= 0.5 || missing * item.entities.deleted >= manyShapes
  }

  /** @param {Item} item */
  async #sample(item) {
    /** @type {Difference} */
    const { documentPatches } = await this.#room.get('changes', { since: before(item), until: item.to })
    const deleted = documentPatches.flatMap((patch) => Object.keys(patch).filter((key) => patch[key]?._exists === false && encodeURIComponent(key).length <= longestSampledKey))
    return deleted.filter((_, at) => at % Math.ceil(deleted.length / sampleSize) === 0)
  }
}
