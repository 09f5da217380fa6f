// Keeps two entities of a world from sharing an id. The store would bind both to it, and the removal of either would delete the components
// of both. That happens easily, because the store cuts an id to 36 bytes: the id NOTE:USER becomes that of the note.

export interface WorldEvent {
  entityId: number
  eventType: number
  componentId: number
}

const removedEvent = 2

/** The store's record of which entity has which id. */
export interface Bindings {
  stableIdToEntity: Map<string, number>
  entityToStableId: Map<number, string>
}

export interface IdWorld {
  isAlive(entity: number): boolean
  /** Reports whether an entity has no synced component. */
  isEmpty(entity: number): boolean
  /** Returns the ids to which the store would bind the entities of some events, in their order. */
  idsIn(events: WorldEvent[]): Map<number, string>
  /** Reports whether an entity has no synced component besides presence. */
  isPresence(entity: number): boolean
}

export class IdGuard {
  /** The entities whose id was taken. They stay in the world, but are never synced, even if the id becomes free. */
  readonly #excluded = new Set<number>()
  /** The entities that the module has added, as opposed to the application. */
  readonly #drawn = new Set<number>()
  readonly #unreported: [entity: number, id: string][] = []

  constructor(
    readonly bindings: Bindings,
    readonly world: IdWorld,
  ) {}

  onDrawn(entity: number): void {
    this.#drawn.add(entity)
    this.#excluded.delete(entity)
  }

  /** Excludes the entities that the store has bound to a taken id before the module was attached, and returns those ids. */
  unbindDuplicates(): Set<string> {
    const { stableIdToEntity, entityToStableId } = this.bindings
    const holders = new Map<string, number>()
    const shared = new Set<string>()
    for (const [entity, id] of entityToStableId) {
      const holder = holders.get(id)
      if (holder === undefined) holders.set(id, entity)
      else if (!this.world.isPresence(holder) || !this.world.isPresence(entity)) {
        entityToStableId.delete(entity)
        stableIdToEntity.set(id, holder)
        this.#exclude(entity, id)
        shared.add(id)
      }
    }
    return shared
  }

  /** Lets `pull` read the events that the store may see, and returns its result. */
  pull<T>(events: WorldEvent[], pull: (events: WorldEvent[]) => T): T {
    const { stableIdToEntity, entityToStableId } = this.bindings
    const isNew = ({ entityId, eventType }: WorldEvent) =>
      eventType !== removedEvent && !entityToStableId.has(entityId) && !this.#excluded.has(entityId) && this.world.isAlive(entityId)
    for (const { entityId, eventType } of events) if (eventType === removedEvent) this.#excluded.delete(entityId)

    const admitted = new Map<string, number>()
    const replaced = new Set<number>()
    for (const [entity, id] of this.world.idsIn(events.filter(isNew))) {
      const holder = admitted.get(id) ?? stableIdToEntity.get(id)
      this.#drawn.delete(entity)
      if (holder !== undefined && this.#keepsId(holder)) {
        this.#exclude(entity, id)
        continue
      }
      admitted.set(id, entity)
      if (holder !== undefined) replaced.add(holder)
    }

    // The removals of an id's former entity must come first, or they would delete the new entity's components.
    const emptied = [...replaced].filter((entity) => this.world.isAlive(entity) && this.world.isEmpty(entity))
    const freesId = ({ entityId, eventType }: WorldEvent) =>
      replaced.has(entityId) && (eventType === removedEvent || emptied.includes(entityId))
    const result = pull([...events.filter(freesId), ...events.filter((event) => !freesId(event) && !this.#excluded.has(event.entityId))])
    for (const entity of emptied) {
      entityToStableId.delete(entity)
      this.#excluded.add(entity)
    }
    for (const [id, entity] of admitted) stableIdToEntity.set(id, entity)
    return result
  }

  /** Returns the entities that have been excluded since the last call, with their ids. */
  takeExcluded(): [entity: number, id: string][] {
    return this.#unreported.splice(0)
  }

  /** An empty entity yields its id. So does other sessions' presence: it may be the cursor of the page's own earlier session, or the selection of a deleted shape. */
  #keepsId(holder: number): boolean {
    return this.world.isAlive(holder) && !this.world.isEmpty(holder) && !(this.#drawn.has(holder) && this.world.isPresence(holder))
  }

  #exclude(entity: number, id: string): void {
    this.#excluded.add(entity)
    this.#unreported.push([entity, id])
  }
}

const maxIdBytes = 36

/** A world's storage for one field of strings. */
export interface StringField {
  bytesPerString?: number
  set(entity: number, value: string): void
}

/** Notices which ids the world cuts. A cut id may be another entity's by accident, whereas an application means what a whole id says. */
export class CutIds {
  readonly #isCut = new Map<number, boolean>()

  /** `fields` are those that may hold the ids. */
  constructor(fields: StringField[]) {
    const lengthBytes = 4
    for (const field of fields.filter(({ bytesPerString }) => bytesPerString === maxIdBytes + lengthBytes)) {
      const set = field.set.bind(field)
      field.set = (entity, value) => {
        this.#isCut.set(entity, bytesOf(value) > maxIdBytes)
        set(entity, value)
      }
    }
  }

  /** Reports once whether an entity's id was cut. That of an entity from before the first frame may have been, if it has the full length. */
  take(entity: number, id: string): boolean {
    const isCut = this.#isCut.get(entity) ?? bytesOf(id) >= maxIdBytes
    this.#isCut.set(entity, false)
    return isCut
  }
}

const bytesOf = (text: string) => new TextEncoder().encode(text).length
