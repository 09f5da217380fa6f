// Reconciles the ECS world with the wanted components, leaving out links that form a cycle or lead to a missing entity. To "draw" a key is
// to write its component into the world. Only dirty keys are examined.
import type { StoreInternals } from './internals.js'
import { changedFields, deletion, entityOf, isEmpty, isSingleton, componentNameOf, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Schema } from './schema.js'

/** Sets of keys, by entity. */
class KeyIndex extends Map<unknown, Set<string>> {
  setMember(id: unknown, key: string, present: unknown): void {
    const keys = this.get(id) ?? new Set()
    if (present) this.set(id, keys.add(key))
    else if (keys.delete(key) && keys.size === 0) this.delete(id)
  }
}

/** Returns the keys of the cycle that a component's link is part of, if there is such a cycle. */
export function findCycle(start: string, field: string, view: (key: string) => Fields | undefined): string[] | undefined {
  const path = new Set<string>()
  let key = start
  while (!path.has(key)) {
    const parent = view(key)?.[field]
    if (typeof parent !== 'string') return undefined
    path.add(key)
    key = `${parent}/${componentNameOf(start)}`
  }
  return key === start ? [...path] : undefined
}

/** A world frees the slots of removed entities within this many frames. */
const slotReleaseFrames = 10

/** The fraction of a world's entity slots that is left for the application's short-lived entities, such as commands and handles. */
const reservedFraction = 0.02

export class WorldWriter {
  /** The keys that may have to be drawn again. */
  readonly dirty = new Set<string>()
  /** The components as they were written into the world, or edited there. */
  readonly shown = new Map<string, Fields>()
  /** The keys that the last frame has changed in the world. */
  readonly written = new Set<string>()
  /** The keys that wait for a free slot in the world, and the frames that each has waited. */
  readonly #waiting = new Map<string, number>()
  /** Whether the reserved slots hold all entities that wait. If not, they stay free, so that the user can still delete some. */
  #mayUseReserve = false
  #framesWithoutSlots = 0
  /** The components as the document has them, before any link is left out. */
  readonly #wanted = new Map<string, Fields>()
  readonly #keysByEntity = new KeyIndex()
  readonly #referrers = new KeyIndex()
  /** The keys with a link that is left out because of a cycle, and those links. */
  readonly #cutLinks = new Map<string, string[]>()
  /** The values with which the application has started each singleton. */
  readonly #singletonDefaults = new Map<string, Fields>()

  constructor(
    readonly world: StoreInternals,
    readonly schema: Schema,
    readonly view: (key: string) => Fields | undefined,
    readonly onError: (key: string, error: unknown) => void,
  ) {}

  /** Draws the dirty keys, and returns the document's components among them. A cycle is cut at a key that `isPending`, if it has any. */
  draw(isPending: (key: string) => boolean): Patch {
    const { dirty } = this
    const drawn: Patch = {}
    this.written.clear()
    this.#retryWaiting()
    if (dirty.size === 0) return drawn
    for (const key of this.#cutLinks.keys()) dirty.add(key)
    this.#cutLinks.clear()
    for (const key of dirty) this.#updateWanted(key)
    for (const key of dirty) this.#cutCycles(key, isPending)
    const emptied = new Set<string>()
    for (const key of dirty) {
      if (this.shown.has(key) && !this.#wanted.has(key)) emptied.add(entityOf(key))
      this.#show(key)
      if (this.schema(key)!.def.sync === 'document') drawn[key] = this.#withDefaults(key)
    }
    for (const id of emptied) if (!this.#keysByEntity.has(id)) this.world.removeEntity(id)
    dirty.clear()
    return drawn
  }

  /** Returns a component with the defaults of the fields that it lacks, so that an undo can bring them back. */
  #withDefaults(key: string): Fields {
    const wanted = this.#wanted.get(key)
    return wanted ? { ...this.world.state[key], ...wanted } : deletion
  }

  /** Whether the world has no slot for a component, or none at all, although it has had time to free some. */
  get isFull(): boolean {
    for (const frames of this.#waiting.values()) if (frames > slotReleaseFrames) return true
    return this.#framesWithoutSlots > slotReleaseFrames
  }

  /** Whether some components wait for slots that the world is about to free. */
  get awaitsSlots(): boolean {
    return this.#waiting.size > 0 && !this.isFull
  }

  referrersOf(id: string): Iterable<string> {
    return this.#referrers.get(id) ?? []
  }

  #hasUnreservedSlot(): boolean {
    return this.world.hasFreeSlots(Math.floor(this.world.slotCount() * reservedFraction) + 1)
  }

  #retryWaiting(): void {
    this.#framesWithoutSlots = this.world.hasFreeSlots(1) ? 0 : this.#framesWithoutSlots + 1
    if (this.#waiting.size === 0) return
    const hasSlot = this.#hasUnreservedSlot()
    this.#mayUseReserve = this.world.hasFreeSlots(new Set(Array.from(this.#waiting.keys(), entityOf)).size)
    for (const [key, frames] of this.#waiting) {
      this.#waiting.set(key, frames + 1)
      if (hasSlot || (this.#mayUseReserve && frames + 1 >= slotReleaseFrames)) this.dirty.add(key)
    }
  }

  /** Allocates a slot for a component's entity, and reports whether it has one. */
  #allocateSlot(key: string, waited: number): boolean {
    const needsSlot = !isSingleton(key) && !this.world.hasEntity(entityOf(key))
    const getsReserved = this.#mayUseReserve && waited >= slotReleaseFrames && this.world.hasFreeSlots(1)
    if (needsSlot && !getsReserved && !this.#hasUnreservedSlot()) {
      this.#waiting.set(key, waited)
      return false
    }
    this.world.addEntity(entityOf(key))
    return true
  }

  #updateWanted(key: string): void {
    const { def, links } = this.schema(key)!
    const id = entityOf(key)
    const old = this.#wanted.get(key)
    const waited = this.#waiting.get(key) ?? 0
    this.#waiting.delete(key)
    let data: typeof old
    try {
      data = this.view(key)
      if (isSingleton(key)) {
        if (!this.#singletonDefaults.has(key)) this.#singletonDefaults.set(key, this.shown.has(key) ? def.default() : this.world.read(def))
        data = { ...this.#singletonDefaults.get(key), ...data }
      }
      data &&= { ...pick(data, (name) => Object.hasOwn(def.schema, name)), _exists: true, _version: def.currentVersion }
      if (data && !this.shown.has(key) && !this.#allocateSlot(key, waited)) data = undefined
    } catch (error) {
      data = old
      this.onError(key, error)
    }
    if (data) this.#wanted.set(key, data)
    else this.#wanted.delete(key)
    this.#keysByEntity.setMember(id, key, data)
    for (const name of links) this.#referrers.setMember(old?.[name], key, false)
    for (const name of links) if (data?.[name]) this.#referrers.setMember(data[name], key, true)
    if (!old === !data && this.shown.has(key) === !!data) return
    // The entity may be another object of the world now, so its links are written even if its id is the same.
    for (const referrer of this.#referrers.get(id) ?? []) {
      const shown = this.shown.get(referrer)
      for (const name of this.schema(referrer)!.links)
        if (shown?.[name] === id && !(def.sync === 'ephemeral' && this.#isLinkable(id, 'document'))) shown[name] = undefined
      this.dirty.add(referrer)
    }
  }

  /** Someone's selection may outlast its shape, and must not keep the document's links to that shape alive. */
  #isLinkable(id: unknown, from: string): boolean {
    return [...(this.#keysByEntity.get(id) ?? [])].some((key) => from !== 'document' || this.schema(key)!.def.sync !== 'ephemeral')
  }

  #cutCycles(key: string, isPending: (key: string) => boolean): void {
    for (const field of this.schema(key)!.parents) {
      const cycle = findCycle(key, field, (key) => (this.#cutLinks.get(key)?.includes(field) ? undefined : this.#wanted.get(key)))?.sort()
      const cutKey = cycle?.find(isPending) ?? cycle?.[0]
      if (!cutKey) continue
      this.#cutLinks.set(cutKey, [...(this.#cutLinks.get(cutKey) ?? []), field])
      this.dirty.add(cutKey)
    }
  }

  #show(key: string): void {
    const { def, links } = this.schema(key)!
    const old = this.shown.get(key)
    const wanted = this.#wanted.get(key)
    if (!wanted) {
      if (!this.shown.delete(key)) return
      // An entity goes with its components, as when the application removes it: its systems may read them once more.
      if (this.#keysByEntity.has(entityOf(key))) this.#write(key, deletion)
      else this.world.state[key] = deletion
      this.written.add(key)
      return
    }
    const data = { ...wanted }
    for (const name of links) if (!this.#isLinkable(data[name], def.sync) || this.#cutLinks.get(key)?.includes(name)) data[name] = null
    // Only a whole component resets a field.
    const entry = old && Object.keys(old).every((name) => name in data) ? changedFields(old, data) : data
    try {
      if (!isEmpty(entry)) this.#write(key, entry)
    } catch (error) {
      this.onError(key, error)
      this.#write(key, def.default())
      for (const name in def.schema)
        this.#tryWriteField(
          key,
          pick(data, (other) => other === name),
        )
    }
    this.shown.set(key, data)
  }

  #write(key: string, entry: Fields): void {
    this.written.add(key)
    this.world.write(key, this.schema(key)!.def, entry)
  }

  #tryWriteField(key: string, field: Fields): void {
    try {
      this.#write(key, field)
    } catch {
      // The field keeps its default.
    }
  }
}
