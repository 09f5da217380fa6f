// What is on the paper, in a form that is quick to paint and hit-test. Subscriptions keep it
// in sync with the world, so local and remote changes arrive the same way.
import { defineQuery, type EntityId } from '@woven-ecs/core'
import type { Box, Point } from './camera'
import { has, Note, quarter, Stroke } from './components'
import type { Session } from './session'

export interface InkLine {
  id: EntityId
  /** The origin, which changes on a move. `points` are in world coordinates, not relative to it. */
  x: number
  y: number
  colour: number
  width: number
  z: number
  /** World coordinates x0, y0, x1, y1 … */
  points: Float64Array
  path: Path2D
  box: Box
}

export interface Block {
  id: EntityId
  x: number
  y: number
  w: number
  h: number
  colour: number
  z: number
  text: string
  seen: string
  box: Box
}

/** What can be selected. */
export type Thing = InkLine | Block

const allStrokes = defineQuery((q) => q.tracking(Stroke))
const allNotes = defineQuery((q) => q.tracking(Note))

export class Scene {
  /** From bottom to top. */
  strokes: InkLine[] = []
  notes: Block[] = []
  /** Something changed since the last paint. */
  dirty = true
  private hidden = false
  private readonly inks = new Map<EntityId, InkLine>()
  private readonly blocks = new Map<EntityId, Block>()

  /** The scene of a stored document. It never changes, and nothing in it can be selected. */
  static of(state: Record<string, Record<string, unknown>>): Scene {
    const scene = new Scene()
    for (const [key, data] of Object.entries(state)) {
      if (data._exists === false) continue
      // A backend may have left fields out, or written anything.
      const [x = 0, y = 0, z = 0, w = 0, h = 0, colour = 0, width = 0, count = 0] = ['x', 'y', 'z', 'w', 'h', 'colour', 'width', 'count'].map((name) => Number(data[name]) || 0)
      if (key.endsWith('/Note')) {
        scene.notes.push(toBlock(0, { x, y, z, w, h, colour, text: typeof data.text === 'string' ? data.text : '', seen: '' }))
      } else if (key.endsWith('/Stroke') && Array.isArray(data.points)) {
        scene.strokes.push(toLine(0, { x, y, z, colour, width, count: Math.max(0, Math.floor(count)), points: data.points.map(Number) }))
      }
    }
    scene.strokes.sort((a, b) => a.z - b.z)
    scene.notes.sort((a, b) => a.z - b.z)
    return scene
  }

  /** Keeps the scene in step with a session's world. */
  follow(session: Session): void {
    session.world.subscribe(allStrokes, (ctx, { added, changed, removed }) => {
      for (const id of removed) this.inks.delete(id)
      for (const id of [...added, ...changed]) {
        if (has(ctx, id, Stroke)) this.inks.set(id, toLine(id, Stroke.read(ctx, id)))
      }
      this.strokes = this.shown(this.inks)
      this.dirty = true
    })
    session.world.subscribe(allNotes, (ctx, { added, changed, removed }) => {
      for (const id of removed) this.blocks.delete(id)
      for (const id of [...added, ...changed]) {
        if (has(ctx, id, Note)) this.blocks.set(id, toBlock(id, Note.read(ctx, id)))
      }
      this.notes = this.shown(this.blocks)
      this.dirty = true
    })
  }

  /** Empties the paper while the room is deleted. The store cannot know, because a deletion closes its socket. */
  hide(hidden: boolean): void {
    if (hidden === this.hidden) return
    this.hidden = hidden
    this.strokes = this.shown(this.inks)
    this.notes = this.shown(this.blocks)
    this.dirty = true
  }

  private shown<T extends Thing>(things: Map<EntityId, T>): T[] {
    return this.hidden ? [] : [...things.values()].sort((a, b) => a.z - b.z)
  }

  note(id: EntityId): Block | undefined {
    return this.hidden ? undefined : this.blocks.get(id)
  }

  thing(id: EntityId): Thing | undefined {
    return this.hidden ? undefined : (this.inks.get(id) ?? this.blocks.get(id))
  }

  /** The topmost thing at `p`; lines match within `slack` world pixels. */
  thingAt(p: Point, slack: number): Thing | undefined {
    return this.strokeAt(p, slack) ?? this.noteAt(p)
  }

  noteAt(p: Point): Block | undefined {
    return this.notes.findLast((n) => p.x >= n.x && p.x <= n.x + n.w && p.y >= n.y && p.y <= n.y + n.h)
  }

  /** The topmost stroke within `slack` world pixels of `p`. */
  strokeAt(p: Point, slack: number): InkLine | undefined {
    return this.strokes.findLast((line) => {
      const reach = slack + line.width / 2
      const { box } = line
      if (p.x < box.left - slack || p.x > box.right + slack) return false
      if (p.y < box.top - slack || p.y > box.bottom + slack) return false
      const pts = line.points
      if (pts.length === 2) return Math.hypot(p.x - pts[0]!, p.y - pts[1]!) <= reach
      for (let i = 0; i + 3 < pts.length; i += 2) {
        if (distance(p, pts[i]!, pts[i + 1]!, pts[i + 2]!, pts[i + 3]!) <= reach) return true
      }
      return false
    })
  }

  /** A z above everything known and, being time-based, above most things not yet received. */
  get top(): number {
    return Math.max(Date.now(), (this.strokes.at(-1)?.z ?? 0) + 1, (this.notes.at(-1)?.z ?? 0) + 1)
  }

  /** The bounding box of everything; null on empty paper. */
  get bounds(): Box | null {
    const boxes = [...this.strokes, ...this.notes].map((thing) => thing.box)
    if (boxes.length === 0) return null
    const all = { left: Infinity, top: Infinity, right: -Infinity, bottom: -Infinity }
    for (const b of boxes) {
      all.left = Math.min(all.left, b.left)
      all.top = Math.min(all.top, b.top)
      all.right = Math.max(all.right, b.right)
      all.bottom = Math.max(all.bottom, b.bottom)
    }
    return all
  }
}

function toBlock(id: EntityId, { x, y, w, h, colour, z, text, seen }: Omit<Block, 'id' | 'box'>): Block {
  return { id, x, y, w, h, colour, z, text, seen, box: { left: x, top: y, right: x + w, bottom: y + h } }
}

type StrokeFields = Record<'x' | 'y' | 'z' | 'colour' | 'width' | 'count', number> & { points: ArrayLike<number> }

function toLine(id: EntityId, stroke: StrokeFields): InkLine {
  const { x, y } = stroke
  const width = stroke.width / quarter
  const raw = stroke.points
  const length = Math.min(stroke.count * 2, raw.length)
  const points = new Float64Array(length)
  const box = { left: Infinity, top: Infinity, right: -Infinity, bottom: -Infinity }
  for (let i = 0; i + 1 < length; i += 2) {
    const px = x + raw[i]! / quarter
    const py = y + raw[i + 1]! / quarter
    points[i] = px
    points[i + 1] = py
    box.left = Math.min(box.left, px - width)
    box.top = Math.min(box.top, py - width)
    box.right = Math.max(box.right, px + width)
    box.bottom = Math.max(box.bottom, py + width)
  }
  return { id, x, y, colour: stroke.colour, width, z: stroke.z, points, path: smooth(points), box }
}

/** A curve through the middles of the segments, which hides the corners. */
function smooth(p: Float64Array): Path2D {
  const path = new Path2D()
  const n = p.length / 2
  if (n === 0) return path
  path.moveTo(p[0]!, p[1]!)
  if (n === 1) {
    path.lineTo(p[0]! + 0.01, p[1]!)
    return path
  }
  for (let i = 1; i < n - 1; i++) {
    const x = p[2 * i]!
    const y = p[2 * i + 1]!
    path.quadraticCurveTo(x, y, (x + p[2 * i + 2]!) / 2, (y + p[2 * i + 3]!) / 2)
  }
  path.lineTo(p[2 * n - 2]!, p[2 * n - 1]!)
  return path
}

/** The distance from `p` to the segment (ax, ay)–(bx, by). */
function distance(p: Point, ax: number, ay: number, bx: number, by: number): number {
  const dx = bx - ax
  const dy = by - ay
  const long = dx * dx + dy * dy
  const t = long === 0 ? 0 : Math.max(0, Math.min(1, ((p.x - ax) * dx + (p.y - ay) * dy) / long))
  return Math.hypot(p.x - ax - t * dx, p.y - ay - t * dy)
}
