// The selected note or stroke: choosing, moving, colouring and removing it.
import { type EntityId, removeEntity } from '@woven-ecs/core'
import type { Camera, Point } from './camera'
import { has, Note, Stroke } from './components'
import type { Painter } from './paint'
import type { Scene } from './scene'
import type { Session } from './session'

export class Selection {
  constructor(
    private readonly session: Session,
    private readonly scene: Scene,
    private readonly camera: Camera,
    private readonly painter: Painter,
  ) {}

  get id(): EntityId | null {
    return this.painter.selected
  }

  select(id: EntityId | null): void {
    this.painter.selected = id
    this.painter.refresh()
  }

  /** Moves the selection by `step`, from bottom to top. Past the end, selects nothing and returns false. */
  next(step: 1 | -1): boolean {
    const things = [...this.scene.notes, ...this.scene.strokes]
    const at = things.findIndex((thing) => thing.id === this.id)
    const thing = at < 0 && step < 0 ? things.at(-1) : things[at + step]
    this.select(thing?.id ?? null)
    if (thing) this.camera.reveal(thing.box)
    return thing !== undefined
  }

  /** Moves `id` to `to` and `z`, as part of the current gesture. */
  move(id: EntityId, to: Point, z: number): void {
    this.change(id, { x: Math.round(to.x), y: Math.round(to.y), z })
  }

  /** Moves the selected thing by world pixels. One undo step. */
  nudge(dx: number, dy: number): void {
    const thing = this.id === null ? undefined : this.scene.thing(this.id)
    if (!thing) return
    this.session.begin()
    this.move(thing.id, { x: thing.x + dx, y: thing.y + dy }, thing.z)
    this.session.end()
    this.camera.reveal(thing.box)
  }

  /** Colours the selected thing. */
  paint(colour: number): void {
    if (this.id === null) return
    // While writing, the colour belongs to the same undo step as the text.
    const writing = this.painter.editing !== null
    if (!writing) this.session.begin()
    this.change(this.id, { colour })
    if (!writing) this.session.end()
  }

  /** Removes the selected thing. One undo step. */
  remove(): void {
    const { id } = this
    if (id === null) return
    this.session.begin()
    this.session.edit((ctx) => {
      if (has(ctx, id, Note) || has(ctx, id, Stroke)) removeEntity(ctx, id)
    })
    this.session.end()
    this.select(null)
  }

  private change(id: EntityId, values: { x?: number; y?: number; z?: number; colour?: number }): void {
    this.session.edit((ctx) => {
      if (has(ctx, id, Note)) Note.patch(ctx, id, values)
      else if (has(ctx, id, Stroke)) Stroke.patch(ctx, id, values)
    })
  }
}
