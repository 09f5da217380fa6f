// All that the module needs of the private parts of canvas-store 2.0 and of its ECS world.
import { isKnownHistory, fixHistory } from './history.js'
import { CutIds, IdGuard } from './ids.js'
import type { StringField, WorldEvent } from './ids.js'
import { isSingleton, entityOf, componentNameOf } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Def } from './schema.js'

export interface Mutation {
  patch: Patch
  origin: number
  syncBehavior: string
}

export const origins = { world: 1, room: 4 }

export const mutationOf = (patch: Patch, origin: number): Mutation => ({ patch, origin, syncBehavior: 'document' })

interface Adapter {
  init?(): Promise<void>
  pull(): Mutation[]
  push(mutations: Mutation[]): void
  close(): void
}

/** A world's events, in a ring. An event takes two words: its entity, and its type in the lowest byte. */
export interface EventLog {
  maxEvents: number
  /** The queries of a context see the events before this index. */
  currEventIndex?: number
  eventBuffer: { getDataView?(): Uint32Array; getWriteIndex(): number; pushRemoved(entity: number): void }
}

interface Context extends EventLog {
  components: Record<number, { fieldNames: string[]; buffer: Record<string, StringField> }>
  /** The entity pool. Its buffer has one header word, and then a set bit for each free slot. */
  pool: { getBuffer(): ArrayBufferLike; getSize(): number }
  entityBuffer: {
    has(entity: number): boolean
    markDead(entity: number): void
    hasComponent(entity: number, id: number): boolean
    removeComponentFromEntity(entity: number, id: number): void
  }
  eventBuffer: EventLog['eventBuffer'] & {
    pushComponentRemoved(entity: number, id: number): void
    readEvents: (from: number) => { events: WorldEvent[] }
  }
}

/** The entity of a singleton's events. */
const singletonEntity = 0xffffffff

interface WorldDef extends Def {
  snapshot(ctx: Context, entity?: number): Fields
  patch(ctx: Context, entity: number, fields: Fields): void
  _getComponentId(ctx: Context): number
}

interface SingletonDef extends Def {
  snapshot(ctx: Context): Fields
  patch(ctx: Context, fields: Fields): void
}

interface Store {
  options?: { websocket?: unknown; persistence?: unknown; initialState?: Patch }
  adapters: Adapter[]
  pendingInitialState: Patch | null
  historyAdapter: object | null
  ecsAdapter: Adapter & {
    ctx: Context
    components: WorldDef[]
    singletons: SingletonDef[]
    prevState: Patch
    /** The next event to read, and what the store has learnt about its world's components. */
    eventIndex: number
    initialized: boolean
    componentMap: Map<number, Def>
    stableIdToEntity: Map<string, number>
    entityToStableId: Map<number, string>
    translateRefsInbound(def: Def, data: Fields): Fields
    translateRefsOutbound(def: Def, data: Fields): Fields
  }
}

const needed = [
  'components',
  'singletons',
  'prevState',
  'stableIdToEntity',
  'entityToStableId',
  'translateRefsOutbound',
  'translateRefsInbound',
  'pull',
  'push',
] as const

const misuses = {
  initializedTwice: 'store.initialize() has run twice on this store; create a new store each time, in React inside the effect',
  secondWorld:
    'store.sync() has been called with a second World, whose changes are not sent; create a new store with each World, in React in the same effect',
}

/** Returns the object behind a proxy of Vue, or else the object itself. */
export const withoutProxy = (object: object): object => (object as { __v_raw?: object } | undefined)?.__v_raw ?? object

/** By store, the event buffer of its world. A world has a new context for each call, but only one such buffer. */
const worlds = new WeakMap<object, object>()
/** The worlds that their stores have left for another. They are out of date. */
const formerWorlds = new WeakSet<object>()
/** By store. An entity stays excluded when its store is connected again. */
const idGuards = new WeakMap<object, IdGuard>()

/** By the event buffer of a world. */
const cutIds = new WeakMap<object, CutIds>()

function cutIdsOf({ eventBuffer, components }: Context): CutIds {
  const world = withoutProxy(eventBuffer)
  const idFields = () => Object.values(components).flatMap(({ fieldNames, buffer }) => (fieldNames.join() === 'id' ? buffer.id! : []))
  if (!cutIds.has(world)) cutIds.set(world, new CutIds(idFields()))
  return cutIds.get(world)!
}

function validateStore({ options, adapters, ecsAdapter, pendingInitialState }: Partial<Store>): string | undefined {
  if (options?.websocket || options?.persistence) return 'create the store without the options websocket and persistence'
  if (adapters?.length === 0) return 'await store.initialize() before connect()'
  if (!Array.isArray(adapters) || pendingInitialState === undefined || !needed.every((name) => name in (ecsAdapter ?? {}))) {
    return 'connect() needs a CanvasStore of @woven-ecs/canvas-store 2.0; install that version, or a newer @weftsync/weft'
  }
  if (adapters.indexOf(ecsAdapter!) > 0) return misuses.initializedTwice
  return adapters[0] === ecsAdapter
    ? undefined
    : 'this store is still connected, or has been connected to another room; close its room first, and create a store for each room'
}

export type StoreInternals = ReturnType<typeof internalsOf>

export function internalsOf(canvasStore: object) {
  const store = canvasStore as Store
  const problem = validateStore(store ?? {})
  if (problem) throw new TypeError(`weft: ${problem}`)
  const { ecsAdapter: ecs, adapters } = store
  const history = isKnownHistory(store.historyAdapter) ? store.historyAdapter : null
  const singletonDef = (name: string) => ecs.singletons.find((def) => def.name === name)
  const push = (patch: Patch) => ecs.push([{ patch, origin: origins.room, syncBehavior: 'document' }])

  const currentWorld = () => ecs.ctx && withoutProxy(ecs.ctx.eventBuffer)
  const boundWorld = () => worlds.get(withoutProxy(store))
  const bindWorld = () => void worlds.set(withoutProxy(store), currentWorld())
  const isSecondWorld = () => boundWorld() !== undefined && boundWorld() !== currentWorld()
  if (!boundWorld()) bindWorld()

  /** Finds a component of an entity in the world, whether it is synced or not. */
  function find(id: string, name: string) {
    const entity = ecs.stableIdToEntity.get(id)
    const def = ecs.components.find((def) => def.name === name)
    if (entity === undefined || !def) return undefined
    const component = def._getComponentId(ecs.ctx)
    return ecs.ctx.entityBuffer.hasComponent(entity, component) ? { entity, def, component } : undefined
  }

  const syncedDefsOf = (entity: number) =>
    ecs.components.filter((def) => def.sync !== 'none' && ecs.ctx.entityBuffer.hasComponent(entity, def._getComponentId(ecs.ctx)))

  /** Lets the store read these events in place of the world's while `read` runs. */
  function withEvents<T>(events: WorldEvent[], read: () => T): T {
    const { eventBuffer } = ecs.ctx
    const { readEvents } = eventBuffer
    eventBuffer.readEvents = () => ({ events })
    try {
      return read()
    } finally {
      eventBuffer.readEvents = readEvents
    }
  }

  /** Only the store can read an id. So a copy with empty bindings gets the events, with a type that makes it do nothing but bind them. */
  function idsIn(events: WorldEvent[]): Map<number, string> {
    const entityToStableId = new Map<number, string>()
    if (events.length === 0) return entityToStableId
    const copy = Object.assign(Object.create(withoutProxy(ecs)) as Adapter, { entityToStableId, stableIdToEntity: new Map() })
    const untyped = events.map((event) => ({ ...event, eventType: 0 }))
    withEvents(untyped, () => copy.pull())
    return entityToStableId
  }

  const newIdGuard = () =>
    new IdGuard(ecs, {
      idsIn,
      isAlive: (entity) => entity !== singletonEntity && ecs.ctx.entityBuffer.has(entity),
      isEmpty: (entity) => syncedDefsOf(entity).length === 0,
      isPresence: (entity) => syncedDefsOf(entity).every((def) => def.sync === 'ephemeral'),
    })
  if (!idGuards.has(withoutProxy(store))) idGuards.set(withoutProxy(store), newIdGuard())
  const idGuard = () => idGuards.get(withoutProxy(store))!

  // The store may have run frames without the module. Its state of a shared id must be that of the entity that keeps the id.
  for (const id of isSecondWorld() ? [] : idGuard().unbindDuplicates()) {
    for (const def of ecs.components.filter(({ name }) => `${id}/${name}` in ecs.prevState)) {
      const found = find(id, def.name)
      if (found) ecs.prevState[`${id}/${def.name}`] = ecs.translateRefsOutbound(def, def.snapshot(ecs.ctx, found.entity))
      else delete ecs.prevState[`${id}/${def.name}`]
    }
  }

  /**
   * Pulls the store's changes, but hides the events of removed entities from it, and of those whose id is taken. The store would mistake
   * a late write to a removed entity for a new entity, and bind its id to the freed slot.
   */
  function pullGuarded(): Mutation[] {
    const { eventBuffer, entityBuffer } = ecs.ctx
    const isLive = ({ entityId }: WorldEvent) =>
      entityId === singletonEntity || ecs.entityToStableId.has(entityId) || entityBuffer.has(entityId)
    return idGuard().pull(eventBuffer.readEvents(ecs.eventIndex).events, (events) =>
      withEvents(events.filter(isLive), () => adapters.flatMap((adapter) => adapter.pull())),
    )
  }

  return {
    defs: [...ecs.components, ...ecs.singletons] as Def[],
    /** The components as the world had them after the last frame. */
    state: ecs.prevState,
    initialState: store.options?.initialState ?? {},

    /**
     * Makes `store.sync` call `frame`, which then drives the store's adapters. So every change, even an undo, passes through the module
     * before it reaches the world.
     */
    attach(frame: () => void, close: () => void): void {
      store.pendingInitialState = null
      if (history) fixHistory(history)
      store.adapters = [
        {
          init: () => Promise.reject(new TypeError(`weft: ${misuses.initializedTwice}`)),
          pull: () => [],
          push: frame,
          close: () => [{ close }, ...adapters].forEach((adapter) => adapter.close()),
        },
      ]
    },

    /** Undoes `attach`, unless the store has been closed. */
    detach: (): void => void (store.adapters.length > 0 && (store.adapters = [...adapters, ...store.adapters.slice(1)])),

    /** Returns why the world must be neither read nor written. The store's entity numbers would name other entities in a second world. */
    misuse(): string | undefined {
      if (store.ecsAdapter !== ecs) return misuses.initializedTwice
      if (!isSecondWorld()) return undefined
      return ecs.entityToStableId.size > 0 || formerWorlds.has(currentWorld()) ? misuses.secondWorld : undefined
    },

    /** Binds a store without a `misuse` to the world of its last `sync`. If that world is new to it, it returns the singletons that it forgot. */
    followWorld(): string[] {
      const former = isSecondWorld() ? boundWorld() : undefined
      bindWorld()
      if (!former) return []
      formerWorlds.add(former)
      idGuards.set(withoutProxy(store), newIdGuard())
      ecs.eventIndex = 0
      ecs.initialized = false
      ecs.componentMap.clear()
      const singletons = Object.keys(ecs.prevState).filter(isSingleton)
      for (const key of singletons) ecs.prevState[key] = singletonDef(componentNameOf(key))!.default()
      return singletons
    },

    /** Returns the changes of the world and the undo history since the last call. */
    pull(): Mutation[] {
      if (!ecs.ctx) return []
      cutIdsOf(ecs.ctx)
      const mutations = pullGuarded()
      ecs.push([])
      return mutations
    },

    /** Returns a key for each entity that has been left out since the last call, because another entity has its id. */
    takeDuplicates: (): string[] =>
      idGuard()
        .takeExcluded()
        .map(([entity, id]) => `${id}/${syncedDefsOf(entity)[0]?.name ?? ''}`),

    /** Reports whether the id of a new entity was cut. */
    wasCut: (id: string): boolean => !!ecs.ctx && cutIdsOf(ecs.ctx).take(ecs.stableIdToEntity.get(id) ?? -1, id),

    pushToHistory: (mutations: Mutation[]): void => adapters.slice(1).forEach((adapter) => adapter.push(mutations)),

    /** Returns what the current step of the undo history has done to a component. */
    stepEntry: (key: string): Fields | undefined => history?.pendingForward[key],
    endStep: (): void => history?.commitPendingDelta(),
    /** Returns the patches that an undo or a redo may apply. */
    steps: (): Patch[] =>
      history
        ? [history.pendingInverse, ...history.undoStack.map(({ inverse }) => inverse), ...history.redoStack.map(({ forward }) => forward)]
        : [],
    isRedo: (step: Patch): boolean => history?.redoStack.some(({ forward }) => forward === step) ?? false,
    /** Reports whether the user's latest step deletes a component. An undo of its creation is no such step, but a redo of its deletion is. */
    hasDeleted: (key: string): boolean => history?.undoStack.at(-1)?.forward[key]?._exists === false,
    hasKnownHistory: history === store.historyAdapter,

    events: (): EventLog => ecs.ctx,

    idOf: (entity: number): string | undefined => ecs.entityToStableId.get(entity),
    hasEntity: (id: string): boolean => ecs.stableIdToEntity.has(id),
    has: (id: string, name: string): boolean => find(id, name) !== undefined,
    singleton: (name: string): Fields | undefined => (ecs.ctx ? singletonDef(name)?.snapshot(ecs.ctx) : undefined),
    setSingleton: (name: string, fields: Fields): void => singletonDef(name)?.patch(ecs.ctx, fields),

    slotCount: (): number => ecs.ctx.pool.getSize(),

    /** Reports whether the world has room for so many more entities. */
    hasFreeSlots(count: number): boolean {
      for (let word of new Int32Array(ecs.ctx.pool.getBuffer(), 4)) {
        for (; word !== 0; word &= word - 1) count--
        if (count <= 0) return true
      }
      return false
    },

    /** Returns a singleton as the world has it. */
    read: (def: Def): Fields => ecs.translateRefsOutbound(def, (def as WorldDef).snapshot(ecs.ctx)),

    /** Writes an entry into the world. The world may round a value, which must not count as an edit later. */
    write(key: string, def: Def, entry: Fields): void {
      push({ [key]: isSingleton(key) ? ecs.translateRefsInbound(def, entry) : entry }) // the store resolves no link of a singleton
      const entity = ecs.stableIdToEntity.get(entityOf(key))
      if (entry._exists !== false && (entity !== undefined || isSingleton(key)))
        ecs.prevState[key] = ecs.translateRefsOutbound(def, (def as WorldDef).snapshot(ecs.ctx, entity))
    },

    addEntity(id: string): void {
      const isNew = !ecs.stableIdToEntity.has(id)
      push({ [`${id}/`]: { _exists: true } })
      if (isNew && ecs.stableIdToEntity.has(id)) idGuard().onDrawn(ecs.stableIdToEntity.get(id)!)
    },

    removeEntity(id: string): void {
      const entity = ecs.stableIdToEntity.get(id)
      if (entity === undefined) return
      ecs.ctx.eventBuffer.pushRemoved(entity)
      ecs.ctx.entityBuffer.markDead(entity)
      ecs.stableIdToEntity.delete(id)
      ecs.entityToStableId.delete(entity)
    },

    /** Removes a component as the application would, and reports whether the entity had it. */
    removeComponent(id: string, name: string): boolean {
      const found = find(id, name)
      if (!found) return false
      ecs.ctx.entityBuffer.removeComponentFromEntity(found.entity, found.component)
      ecs.ctx.eventBuffer.pushComponentRemoved(found.entity, found.component)
      return true
    },

    /** Changes a component as the application would. Its systems react even if there are no fields. */
    edit(key: string, fields: Fields): void {
      const found = find(entityOf(key), componentNameOf(key))
      found?.def.patch(ecs.ctx, found.entity, fields)
    },
  }
}
