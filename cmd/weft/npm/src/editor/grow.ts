// Enlarges frames for their contents. A frame is opaque, so it pushes down what it would grow over.

import { follow } from './arrows.js'
import { isBound, reveal } from './frames.js'
import { bottom, contains, overlaps, padded, type Rect, right, union } from './geometry.js'
import { endsOf } from './read.js'
import type { Scene } from './scene.js'
import { arrowGap, margin } from './space.js'

/** Returns the shapes below a frame that are in the way of its growth, with those that they would hit or are linked to. */
function inTheWay(scene: Scene, frame: string, before: Rect, growth: number): string[] {
  const below = new Set(scene.children(scene.parent(frame)).filter((id) => scene.bounds(id).y >= bottom(before) && !isBound(scene, id)))
  const links = scene.ids().filter((id) => isBound(scene, id)).map((id) => Object.values(endsOf(scene, id)))
  const found = [frame]
  for (const id of found) {
    const area = scene.bounds(id)
    const swept = { ...area, height: area.height + (id === frame ? margin : growth + arrowGap) }
    const linked = new Set(links.filter((ends) => ends.includes(id)).flat())
    for (const other of below) {
      if (!linked.has(other) && !overlaps(swept, scene.bounds(other))) continue
      below.delete(other)
      found.push(other)
    }
  }
  return found.slice(1)
}

/** Makes room below a frame that has grown, and returns the shapes that it has moved. If one of them is locked, all stay. */
function pushDown(scene: Scene, frame: string, before: Rect): string[] {
  const growth = scene.box(frame).height - before.height
  const ids = inTheWay(scene, frame, before, growth)
  if (growth === 0 || ids.some((id) => scene.layer(id).locked)) return []
  for (const id of ids) {
    const { x, y } = scene.box(id)
    scene.place(id, [x, y + growth], scene.parent(id))
  }
  follow(scene, scene.subtree(ids), [0, growth])
  return ids
}

/** Enlarges the frames around a block until they show all of it. They grow only to the right and downward. */
export function growAround(scene: Scene, id: string): void {
  const grown = new Set<string>()
  let contents = [id]
  for (let frame = scene.parent(id); frame !== undefined && !grown.has(frame); frame = scene.parent(frame)) {
    const area = scene.box(frame)
    const inner = union(contents.map((one) => scene.bounds(one)))
    if (scene.type(frame) !== 'frame' || contains(area, inner)) return
    const needed = union([area, padded(inner, margin)])
    scene.write(frame, { block: { size: [right(needed) - area.x, bottom(needed) - area.y] } })
    contents = [frame, ...pushDown(scene, frame, area)]
    reveal(scene, frame)
    grown.add(frame)
  }
}
