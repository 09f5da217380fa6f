// Gathers shapes in a new frame. The editor has no other kind of group.

import { arrowsAt, updateArrowsOf } from './arrows.js'
import { build } from './build.js'
import { validateMembers } from './check.js'
import { insert, movable } from './edit.js'
import { adopt, frameAround, reparent, raiseCovered } from './frames.js'
import { padded, type Rect, union } from './geometry.js'
import { endsOf } from './read.js'
import type { Scene } from './scene.js'
import { arrowGap, givenCorner, margin, spaceOnBoard } from './space.js'

export interface GroupOptions {
  id?: string | undefined
  /** The frame's label. */
  text?: string | undefined
  /** Draws the frame around the shapes where they are. By default, they are arranged in a grid, in the order given. */
  inPlace?: boolean | undefined
  /** By default, the grid is about square. */
  columns?: number | undefined
  /** The frame's corner. By default, it lands in free space. */
  x?: number | undefined
  y?: number | undefined
}

/** Returns a cell for each shape, relative to the frame. */
function grid(shapes: Rect[], columns: number, gap: number): Rect[] {
  const widths: number[] = []
  const heights: number[] = []
  const rowOf = (n: number) => Math.floor(n / columns)
  for (const [n, { width, height }] of shapes.entries()) {
    widths[n % columns] = Math.max(widths[n % columns] ?? 0, width)
    heights[rowOf(n)] = Math.max(heights[rowOf(n)] ?? 0, height)
  }
  const start = (sizes: number[], index: number) => sizes.slice(0, index).reduce((sum, size) => sum + Math.ceil(size) + gap, margin)
  return shapes.map(({ width, height }, n) => ({ x: start(widths, n % columns), y: start(heights, rowOf(n)), width, height }))
}

function addFrame(scene: Scene, id: string, area: Rect, text: string | undefined, contents: Set<string | undefined>): void {
  const parent = frameAround(scene, area)
  insert(
    scene,
    id,
    build('frame', { text, width: area.width, height: area.height }),
    [area.x, area.y],
    contents.has(parent) ? undefined : parent,
  )
}

export function group(scene: Scene, shapes: string[], given: GroupOptions): string {
  const options = validateMembers('group', given, ['id', 'text', 'inPlace', 'columns', 'x', 'y'])
  const frame = scene.newId(options.id)
  const ids = movable(scene, shapes)
  const contents = scene.subtree(ids)
  const arrows = arrowsAt(scene, contents)
  const chosen = givenCorner(options)
  if (options.inPlace) {
    if (chosen || options.columns) throw new TypeError('with inPlace the shapes stay where they are, so leave out x, y and columns')
    const inner = scene.subtree(arrows.filter((id) => Object.values(endsOf(scene, id)).every((end) => contents.has(end))))
    addFrame(scene, frame, padded(union([...ids, ...inner].map((id) => scene.bounds(id))), margin), options.text, contents)
    for (const id of ids) reparent(scene, id, frame)
    adopt(scene, frame)
  } else {
    const columns = Math.ceil(options.columns ?? Math.sqrt(ids.length))
    const cells = grid(
      ids.map((id) => scene.bounds(id)),
      columns,
      arrows.length > 0 ? arrowGap : margin,
    )
    const { width, height } = padded(union(cells), margin)
    const [x, y] = chosen ?? spaceOnBoard(scene, { width, height }, 'frame')
    addFrame(scene, frame, { x, y, width, height }, options.text, contents)
    for (const [n, id] of ids.entries()) {
      const box = scene.box(id)
      const bounds = scene.bounds(id)
      scene.place(id, [x + cells[n].x + box.x - bounds.x, y + cells[n].y + box.y - bounds.y], frame)
    }
    updateArrowsOf(scene, contents)
  }
  raiseCovered(scene, frame)
  return frame
}
