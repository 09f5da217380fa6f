// Syncs a store with its client once per animation frame: it captures the user's changes from the ECS world, writes the room's changes into
// the world, and updates the undo history.
import { WovenEditor } from './editor/index.js'
import { Entities } from './entities.js'
import type { Files } from './files/index.js'
import { mutationOf, origins } from './internals.js'
import type { StoreInternals, Mutation } from './internals.js'
import type { Persistence } from './persistence.js'
import type { Pacer } from './pacer.js'
import { entityOf, isEmpty, isSingleton, joinEntries, mapValues } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Pending } from './pending.js'
import { applyTo } from './presence.js'
import type { Presence } from './presence.js'
import { Screen } from './screen.js'
import { takenId } from './taken-ids.js'
import { WorldWriter } from './world-writer.js'
import type { Events, Options, Refusal } from './types.js'

export interface FrameSyncOwner {
  readonly options: Options
  readonly pending: Pending
  readonly presence: Presence
  readonly persistence: Persistence
  readonly files: Files
  readonly pacer: Pacer
  readonly canSend: boolean
  readonly hasJoined: boolean
  onRefused(refusals: Refusal[]): void
  emit(type: 'error', event: Events['error']): void
  tryRun(work: () => unknown): void
  fail(problem: string): void
  /** Called when a frame has written all of the room's changes into the world. */
  onDrawn(): void
  send(): void
  update(): void
}

const fullWorld =
  'the world is full, so the screen may lack a part of the board. Either the board has more entities than the maxEntities of the World, or the world runs no system, and only then does it free the slots of removed entities: give world.execute a system from defineSystem, not a plain function'

export class FrameSync {
  /** Whether a frame that has drawn the room's document is over. */
  isLoaded = false
  readonly worldWriter: WorldWriter
  readonly screen: Screen
  /** The edits that the store shows. Once the room is closed, they are no longer the client's. */
  pending: Pending
  readonly #editor?: WovenEditor
  readonly #entities: Entities
  /** The ids of the user's entities that must leave the world, so that the room's entities with these ids can enter it. */
  readonly #displaced = new Set<string>()

  constructor(
    readonly world: StoreInternals,
    readonly owner: FrameSyncOwner,
    signal: AbortSignal,
  ) {
    const { options, pending } = owner
    this.pending = pending
    this.#entities = new Entities(world.defs, (key) => this.worldWriter.shown.has(key), this)
    this.screen = new Screen(world, this)
    this.worldWriter = new WorldWriter(
      world,
      pending.schema,
      (key) => this.#view(key),
      (key, error) => owner.emit('error', { key, error }),
    )
    if (options.editor)
      this.#editor = new WovenEditor(
        options.editor,
        {
          world,
          maxPhotoSide: options.maxPhotoSide,
          view: (key) => this.#viewOrShown(key),
          shown: (key) => this.worldWriter.shown.get(key),
          referrersOf: (id) => this.worldWriter.referrersOf(id),
          redraw: pending.onChange,
          beforeShow: (key, data) => this.screen.beforeShow(key, data),
          edit: (patch) => void this.pending.add(patch),
          onRefused: (refusal) => owner.onRefused([refusal]),
          capture: (isLeaving) => {
            if (signal.aborted) return
            owner.tryRun(() => this.captureNow(isLeaving))
            owner.update()
          },
          onError: (error) => owner.emit('error', { key: '', error }),
          onChange: () => owner.update(),
        },
        owner.files,
        signal,
      )
  }

  /** Why the screen may differ from the room at present, if it may. */
  get failure(): string | undefined {
    if (this.worldWriter.isFull) return fullWorld
    return this.#editor?.isFailing ? "the editor's frames keep failing, so the screen may differ from the room" : undefined
  }

  /** Whether the user has added files that are not on the board yet. */
  get hasWaitingFiles(): boolean {
    return this.#editor?.hasWaitingFiles ?? false
  }

  /** Lets the editor make the writes that wait for its next frame. */
  runHiddenFrame(): void {
    this.#editor?.runHiddenFrame()
  }

  /** Imports the components that the store has already. They count as edits, unless they are its initial state or came `fromRoom`. */
  importWorld(fromRoom: boolean): void {
    const { state, initialState } = this.world
    const { pending } = this
    const earlyEdits: Patch = {}
    for (const [key, data] of Object.entries(state)) {
      applyTo(this.worldWriter.shown, key, data)
      this.screen.beforeShow(key, this.worldWriter.shown.get(key))
    }
    for (const [key, data] of Object.entries({ ...initialState, ...state })) {
      if (data._exists) this.#route(key, data, fromRoom || key in initialState || isSingleton(key) ? pending.placeholder : earlyEdits)
    }
    const created = this.#entities.createdBy(earlyEdits, (key) => key in pending.placeholder)
    const claims = created.flatMap((id) => this.#entities.claimsOf(id, earlyEdits, this.world.wasCut(id)))
    if (!isEmpty(earlyEdits)) pending.add(earlyEdits, { claims })
  }

  /** Removes a new entity from the world in the next frame, because the room has another with its id. */
  displace(key: string): void {
    this.#displaced.add(entityOf(key))
    this.#redraw(entityOf(key))
    this.#reportTakenId(key)
  }

  #redraw(id: string): void {
    for (const { name } of this.world.defs) if (this.pending.schema(`${id}/${name}`)) this.pending.onChange(`${id}/${name}`)
  }

  #reportTakenId(key: string): void {
    this.owner.emit('error', { key, error: new Error(`weft: ${takenId}`) })
  }

  run(): void {
    const { worldWriter, owner } = this
    if (!this.#checkWorld()) return
    const edits = this.#capture()
    this.#addSettled(false)
    const changed = worldWriter.dirty.size > 0
    if (changed) owner.send() // first, since sending may drop a link that closes a cycle
    this.#editor?.beginFrame(worldWriter.dirty)
    edits.push(...this.#capture()) // the selections that have just been ended
    // The history must have the user's changes before the room's texts are merged into its steps.
    if (edits.length > 0) this.world.pushToHistory(edits)
    for (const id of this.#displaced) this.screen.forget(id)
    const wasFull = worldWriter.isFull
    const drawn = worldWriter.draw((key) => this.pending.edits.some((edit) => key in edit.patch))
    if (worldWriter.isFull && !wasFull) this.#reportFullWorld()
    this.#editor?.endFrame(worldWriter.written)
    // The history ends a step after some frames without a change by the user. It counts an empty change, but does not record it.
    const isBusy = edits.length > 0 || this.#editor?.continuesStep
    this.world.pushToHistory([mutationOf(drawn, origins.room), ...(isBusy ? [mutationOf({}, origins.world)] : [])])
    if (!worldWriter.awaitsSlots && this.#displaced.size === 0) this.#onDrawn()
    for (const id of this.#displaced) this.#redraw(id)
    this.#displaced.clear()
    if (changed || worldWriter.isFull !== wasFull) owner.update()
  }

  #onDrawn(): void {
    // The queries of this frame still see the world from before it.
    if (this.owner.hasJoined && !this.isLoaded)
      queueMicrotask(() => {
        this.isLoaded = true
        this.owner.update()
      })
    this.owner.onDrawn()
  }

  /** Whether the world lacks changes that a later frame will write. */
  get isBehind(): boolean {
    return this.worldWriter.dirty.size > 0 || this.worldWriter.awaitsSlots
  }

  #reportFullWorld(): void {
    const error = new Error(`weft: ${fullWorld}`)
    console.error(error)
    this.owner.emit('error', { key: '', error })
  }

  /** Reports whether the store's world may be used, and prepares a world that has taken the place of one without entities. */
  #checkWorld(): boolean {
    const misuse = this.world.misuse()
    if (misuse) {
      this.owner.fail(misuse)
      return false
    }
    for (const key of this.world.followWorld()) {
      this.worldWriter.shown.set(key, { ...this.world.state[key] })
      this.pending.onChange(key)
    }
    return true
  }

  /** Captures the user's changes without waiting for a frame. */
  captureNow(isLeaving = false): void {
    if (!this.#checkWorld()) return
    const mutations = this.#capture(isLeaving)
    if (mutations.length > 0) this.world.pushToHistory(mutations)
    this.#addSettled(true)
  }

  /**
   * Adds the changes that the editor has derived, such as arrow routes. They would go stale in a queue, so a page that cannot send them now
   * drops them.
   */
  #addSettled(now: boolean): void {
    const settled = this.#editor?.takeSettled(now) ?? {}
    if (this.owner.canSend && !isEmpty(settled)) this.pending.add(settled)
  }

  #view(key: string): Fields | undefined {
    const { presence, persistence } = this.owner
    const { pending } = this
    const { sync } = pending.schema(key)!.def
    if (this.#displaced.has(entityOf(key))) return undefined
    if (sync === 'local') return persistence.local.get(key)
    if (sync === 'ephemeral') return this.#editor?.hides(key) ? undefined : presence.view(key)
    const data = pending.view(key)
    if (data && this.#editor) return this.#editor.show(key, data)
    this.screen.beforeShow(key, data)
    return data
  }

  #viewOrShown(key: string): Fields | undefined {
    const data = this.pending.tryView(key)
    return data === null ? this.worldWriter.shown.get(key) : data // the world writer reports the error
  }

  /** Captures the user's changes since the last call, and returns those that the undo history must record. */
  #capture(isLeaving = false): Mutation[] {
    const edit = this.#editor?.beforeCapture(isLeaving) ?? {}
    const recorded: Mutation[] = []
    const created = new Set<string>()
    let isUndo = false
    for (const mutation of this.world.pull()) {
      const patch = mapValues(mutation.patch, (entry, key) => this.screen.withWholeLists(key, entry))
      if (mutation.origin !== origins.world) {
        this.#captureUndo(patch, edit)
        isUndo = true
        continue
      }
      for (const id of this.#entities.createdBy(patch)) created.add(id)
      const userChanges = this.#captureChanges(patch, edit)
      if (!isEmpty(userChanges) && mutation.syncBehavior === 'document') recorded.push({ ...mutation, patch: userChanges })
    }
    for (const key of this.world.takeDuplicates()) this.#reportTakenId(key)
    const forRoom = this.#editor?.afterCapture(edit) ?? edit
    const cut = new Set([...created].filter(this.world.wasCut))
    for (const key of [...cut].flatMap((id) => this.#entities.keyBesideFormer(id, forRoom) ?? [])) this.displace(key)
    for (const id of this.#displaced) for (const key of this.#entities.keysOf(id)) delete forRoom[key]
    this.owner.onRefused(this.screen.merge(forRoom, isUndo, created))
    if (!isEmpty(forRoom)) {
      const undone = isUndo ? this.screen.undoneIn(forRoom) : undefined
      const claims = [...created].flatMap((id) => this.#entities.claimsOf(id, forRoom, cut.has(id)))
      this.pending.add(forRoom, { undone, hasUndo: isUndo, emptied: this.#entities.emptiedBy(forRoom), claims })
      this.owner.pacer.onEdit()
    }
    return recorded
  }

  /** Captures changes that the world shows already, and returns those that the user has made. */
  #captureChanges(patch: Patch, edit: Patch): Patch {
    for (const [key, entry] of Object.entries(patch)) {
      applyTo(this.worldWriter.shown, key, entry)
      this.pending.onChange(key)
    }
    const { userChanges, derivedChanges } = this.#editor?.classify(patch) ?? { userChanges: patch, derivedChanges: {} }
    for (const [key, entry] of [...Object.entries(userChanges), ...Object.entries(derivedChanges)]) this.#route(key, entry, edit)
    return userChanges
  }

  #captureUndo(patch: Patch, edit: Patch): void {
    const { pending } = this
    for (const key in patch) pending.onChange(key) // the history takes its own patch for the new state
    this.owner.onRefused(this.screen.takeConflicts(patch))
    this.#editor?.onUndo(patch)
    for (const [key, entry] of Object.entries(patch)) {
      if (entry._exists === false && isSingleton(key)) this.#route(key, pending.schema(key)!.def.default(), edit)
      else if (entry._exists || this.worldWriter.shown.has(key)) this.#route(key, entry, edit) // unless others have deleted it
    }
  }

  /**
   * Passes an entry to the document, the presence or the local state, by its component's `sync`. The document's entries are collected in
   * `patch`.
   */
  #route(key: string, entry: Fields, patch: Patch): void {
    const { presence, persistence } = this.owner
    const { pending } = this
    const sync = pending.schema(key)?.def.sync
    if (!sync)
      this.owner.emit('error', { key, error: new Error('weft: this component cannot be synced; the id of an entity must have no "/"') })
    if (sync === 'document') patch[key] = joinEntries(patch[key], entry)
    if (sync === 'ephemeral') presence.edit(key, entry)
    if (sync === 'local') persistence.editLocal(key, entry)
    pending.onChange(key)
  }
}
