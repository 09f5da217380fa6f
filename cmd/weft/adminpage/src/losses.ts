// Finds the deletions that deserve an alarm.
import { before, type Difference, type Item, type Room, unlessMissing } from './api'
import { type Look, lookOf } from './kinds'

/** So many shapes are a loss in any room. Fewer are one if they were all that the room had. */
const manyShapes = 10
const severalShapes = 3
const mostAlarms = 3
/** Bounds the requests of one load. */
const mostChecked = 10
/** Whether a loss was made good is judged by a sample of its keys, which must fit into a URL. */
const sampleSize = 20
const longestSampledKey = 200

/** In an item of several changes, what was deleted may have been created in the same item. */
const lostShapes = ({ from, to, entities }: Item): number => entities.deleted - (from === to ? 0 : entities.created)

const idOf = (item: Item): string => `${item.from}-${item.to}`

export class Losses {
  private readonly emptying = new Set<string>()
  private readonly samples = new Map<string, string[]>()

  constructor(private readonly room: Room) {}

  lookOf(item: Item): Look {
    return lookOf(item, lostShapes(item) >= manyShapes || this.emptying.has(idOf(item)))
  }

  /** Returns the newest losses whose shapes are still missing. reachNow says that the items leave out no later change. */
  async open(items: Item[], reachNow: boolean): Promise<Item[]> {
    if (reachNow && items.some((item) => lostShapes(item) >= severalShapes)) this.findEmptying(items, await this.room.size())
    const erased = items.findIndex((item) => item.kind === 'erase')
    const losses = items.slice(0, erased < 0 ? undefined : erased).filter((item) => ['loss', 'gone'].includes(this.lookOf(item)))
    const open: Item[] = []
    for (const item of losses.slice(0, mostChecked)) {
      // An empty room is missing for as long as nothing has followed its deletion.
      if (item.deleted === 0 ? reachNow && item === items[0] : await this.isMissing(item).catch(() => true)) open.push(item)
      if (open.length === mostAlarms) break
    }
    return open
  }

  /** Counts back from the room's present size. Less than one shape's worth of components is no drawing, but singletons. */
  private findEmptying(items: Item[], size: number): void {
    this.emptying.clear() // the size may have been read amid further deletions
    for (const item of items) {
      if (lostShapes(item) >= severalShapes && size < item.deleted / item.entities.deleted) this.emptying.add(idOf(item))
      size = Math.max(0, size + item.deleted - item.created)
    }
  }

  /** Asks the room, because a person's own undo brings shapes back as an ordinary edit. */
  private async isMissing(item: Item): Promise<boolean> {
    const keys = this.samples.get(idOf(item)) ?? (await this.sample(item))
    this.samples.set(idOf(item), keys)
    if (keys.length === 0) return true
    const { state } = await unlessMissing(this.room.get<{ state: Difference['documentPatches'][number] }>('document', { keys }), { state: {} })
    const missing = keys.filter((key) => !Object.hasOwn(state, key) || state[key]?._exists === false).length / keys.length
    return missing >= 0.5 || missing * item.entities.deleted >= manyShapes
  }

  private async sample(item: Item): Promise<string[]> {
    const { documentPatches } = await this.room.get<Difference>('changes', { since: before(item), until: item.to })
    const deleted = documentPatches.flatMap((patch) => Object.keys(patch).filter((key) => patch[key]?._exists === false && encodeURIComponent(key).length <= longestSampledKey))
    return deleted.filter((_, at) => at % Math.ceil(deleted.length / sampleSize) === 0)
  }
}
