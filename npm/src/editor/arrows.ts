// Writes arrows and their labels, and keeps them with their shapes.

import { build, newBlock } from './build.js'
import { oneOf } from './check.js'
import { type Line, lineOf, type Solid, touches } from './clutter.js'
import { rgb } from './color.js'
import { directPath } from './elbow.js'
import { list, number, point, string } from './fields.js'
import { boundsOf, corners, pointRect, onBoard, overlaps, padded, type Rect, segmentsOf, union } from './geometry.js'
import { labelFontSize, labelSize, type LabelSpot, labelSpot } from './label.js'
import { endsOf, isLabel, labelOf, shapeOf } from './read.js'
import { type Link, route, type Route } from './route.js'
import type { Scene } from './scene.js'
import { withAlignment } from './text.js'
import { arrowHeads, type Components, type Point, type Reference, sides, type Update } from './types.js'

/** What is further than this from an arrow's two shapes has no effect on its route. The same holds for a label and its arrow. */
const neighborhood = 200

export function solidOf(scene: Scene, id: string): Solid {
  const box = scene.box(id)
  const { block, shape } = scene.get(id)
  const [x, y] = point(block?.position)
  return { id, box, bounds: boundsOf(box), kind: string(shape?.kind, 'rectangle'), origin: [box.x - x, box.y - y] }
}

/** Lists what arrows avoid. The bounds of a stroke are mostly empty. */
export function solidsOf(scene: Scene, ids = scene.ids()): Solid[] {
  return ids
    .filter((id) => !['arrow', 'frame', 'pen-stroke'].includes(scene.type(id)) && !scene.layer(id).hidden)
    .map((id) => solidOf(scene, id))
}

const storedLine = (scene: Scene, id: string) => lineOf({ id, ...endsOf(scene, id) }, scene.path(id))

export const linesOf = (scene: Scene): Line[] =>
  scene
    .ids()
    .filter((id) => scene.get(id).elbowArrow)
    .map((id) => storedLine(scene, id))

/** Lists the arrows that touch an area, and those that share an end with one of them, on which it depends whether that is a bundle. */
function linesAround(scene: Scene, area: Rect): Line[] {
  const ends = scene.near('elbowArrows', area).flatMap((id) => {
    const path = scene.path(id)
    return [path[0], path[path.length - 1]].map((end) => padded(pointRect(end), 1))
  })
  return scene.near('elbowArrows', area, ...ends).map((id) => storedLine(scene, id))
}

export function arrowsAt(scene: Scene, shapes: Set<string>): string[] {
  const endsThere = (id: string) => Object.values(endsOf(scene, id)).some((end) => shapes.has(end))
  return scene.connectors(shapes).filter((id) => scene.type(id) === 'arrow' && endsThere(id))
}

/** The editor writes an arrow's position as if it had no parent, so a bound arrow must have none. */
function writePath(scene: Scene, id: string, path: Point[], parent?: string): void {
  const { x, y, width, height } = union(path.map(pointRect))
  const size = [Math.max(1, width), Math.max(1, height)]
  const points = path.flatMap((corner) => [(corner[0] - x) / size[0], (corner[1] - y) / size[1]])
  const { arcArrow } = scene.get(id)
  scene.place(id, [x, y], parent)
  scene.write(id, { block: { size, rotateZ: 0, flip: [false, false] } })
  if (arcArrow) scene.write(id, { arcArrow: { value: [...points, number(list(arcArrow.value)[6], 4)] } })
  else scene.write(id, { elbowArrow: { points, pointCount: path.length, trimStart: 0, trimEnd: 0 } })
}

export function writeRoute(scene: Scene, { id, from, to, path, anchors }: Route): void {
  const isLoop = from === to
  scene.write(id, {
    connector: { startBlock: isLoop ? null : from, endBlock: isLoop ? null : to, startBlockUv: anchors[0], endBlockUv: anchors[1] },
  })
  writePath(scene, id, path, isLoop ? from : undefined)
}

export function writeLabelSpot(scene: Scene, label: string, { x, y, width, height, alignment }: LabelSpot): void {
  const content = withAlignment(string(scene.get(label).text?.content), alignment)
  scene.write(label, { block: { size: [width, height] }, text: { content } })
  scene.place(label, [x, y], scene.parent(label))
}

/** Moves the bound ends of an arc, or of an arrow with a loose end, to their anchors. An arc keeps its curve. */
function stretch(scene: Scene, id: string): void {
  const { connector, arcArrow } = scene.get(id)
  const { from, to } = endsOf(scene, id)
  const old = scene.path(id)
  const start = from === undefined ? old[0] : onBoard(scene.box(from), point(connector?.startBlockUv))
  const end = to === undefined ? old[old.length - 1] : onBoard(scene.box(to), point(connector?.endBlockUv))
  if (!arcArrow) return writePath(scene, id, directPath(start, end))
  const angle = (a: Point, b: Point) => Math.atan2(b[1] - a[1], b[0] - a[0])
  const length = (a: Point, b: Point) => Math.hypot(b[0] - a[0], b[1] - a[1])
  const direction = angle(start, end) + angle(old[0], old[1]) - angle(old[0], old[2])
  const reach = (length(start, end) * length(old[0], old[1])) / Math.max(1, length(old[0], old[2]))
  writePath(scene, id, [start, [start[0] + reach * Math.cos(direction), start[1] + reach * Math.sin(direction)], end])
}

function placeLabel(scene: Scene, arrow: string): void {
  const label = labelOf(scene, arrow)
  if (label === undefined) return
  const { text = '', fontSize = 24 } = shapeOf(scene, label)
  const line = storedLine(scene, arrow)
  const size = labelSize(text, fontSize)
  const area = padded(line.bounds, Math.max(size.width, size.height) + neighborhood)
  const frames = scene.near('frames', area).map((id) => corners(scene.bounds(id)))
  const frameEdges = frames.flatMap((outline) => segmentsOf([...outline, outline[0]]))
  const taken = [
    ...frameEdges,
    ...solidsOf(scene, scene.near('blocks', area))
      .filter(({ id }) => id !== label)
      .map(({ bounds }) => bounds),
  ]
  const others = linesAround(scene, area).filter(({ id }) => id !== arrow)
  writeLabelSpot(scene, label, labelSpot(line, size, taken, others))
}

/** Raises an arrow that lies beneath a frame, which would hide it. */
function raiseAboveFrames(scene: Scene, arrow: string): void {
  const frames = scene
    .childrenNear('frames', undefined, scene.bounds(arrow))
    .filter((id) => overlaps(scene.bounds(id), scene.bounds(arrow)))
  if (scene.byRank([arrow, ...frames]).at(-1) !== arrow) scene.raise(arrow)
}

function reroute(scene: Scene, arrows: string[], wanted: Pick<Link, 'fromSide' | 'toSide'> = {}): void {
  if (arrows.length === 0) return
  const stale = scene.subtree(arrows)
  const isSettled = ({ id }: { id: string }) => !stale.has(id)
  const routed: Line[] = []
  for (const id of arrows) {
    const { from, to } = endsOf(scene, id)
    const { connector, elbowArrow } = scene.get(id)
    if (from === undefined || to === undefined || !elbowArrow) {
      stretch(scene, id)
    } else {
      const anchors = [point(connector?.startBlockUv), point(connector?.endBlockUv)]
      const link = { ...wanted, id, from: solidOf(scene, from), to: solidOf(scene, to), anchors }
      const area = padded(union([link.from.bounds, link.to.bounds]), neighborhood)
      const solids = solidsOf(scene, scene.near('blocks', area)).filter(isSettled)
      const found = route(link, solids, [...linesAround(scene, area).filter(isSettled), ...routed])
      writeRoute(scene, found)
      routed.push(found)
    }
    raiseAboveFrames(scene, id)
  }
  for (const id of arrows) placeLabel(scene, id)
}

/** Updates the arrows of shapes that have changed. If the shapes have all moved by one offset, the arrows between them keep their form. */
export function updateArrowsOf(scene: Scene, shapes: Set<string>, offset?: Point): void {
  const stale = []
  for (const id of arrowsAt(scene, shapes)) {
    const { from, to } = endsOf(scene, id)
    if (!offset || ![from, to].every((end) => end !== undefined && shapes.has(end))) {
      stale.push(id)
    } else if (!shapes.has(id)) {
      const { x, y } = scene.box(id)
      scene.place(id, [x + offset[0], y + offset[1]], undefined)
      raiseAboveFrames(scene, id)
    }
  }
  reroute(scene, stale)
}

/** Reroutes the bound arrows on which a shape has been put. */
export function rerouteAround(scene: Scene, shape: string): void {
  if (scene.type(shape) === 'frame' || isLabel(scene, shape)) return
  const bounds = scene.bounds(shape)
  const near = scene
    .childrenNear('elbowArrows', undefined, bounds)
    .filter((id) => !scene.layer(id).locked && overlaps(scene.bounds(id), bounds))
  const blocked = near.map((id) => storedLine(scene, id)).filter((line) => line.from && line.to && touches(line, bounds, -2))
  reroute(
    scene,
    blocked.map(({ id }) => id),
  )
}

export const blankArrow = (thickness: number): Components => ({
  block: newBlock('elbow-arrow'),
  color: rgb('#000'),
  elbowArrow: { thickness, startArrowHead: 'none', endArrowHead: 'v' },
  connector: { startUv: [0, 0], endUv: [1, 1] },
})

/** An arrow's checked components. Its label is `null` if it is to have none, and missing if it stays as it is. */
export interface Style {
  components: Components
  label?: Components | null
}

export function styleOf(old: Components, { color, heads, text }: Update): Style {
  const components = { ...old }
  if (color !== undefined) components.color = rgb(color)
  if (heads !== undefined) {
    const name = old.arcArrow ? 'arcArrow' : 'elbowArrow'
    const head = (end: string) => ([end, 'both'].includes(oneOf('heads', heads, arrowHeads)) ? 'v' : 'none')
    components[name] = { ...old[name], startArrowHead: head('start'), endArrowHead: head('end') }
  }
  if (text === undefined) return { components }
  return { components, label: text.trim() ? build('text', { text, fontSize: labelFontSize, width: 200 }) : null }
}

export function writeStyle(scene: Scene, id: string, { components, label }: Style): void {
  const isNew = !scene.get(id).block
  scene.write(id, components)
  if (isNew) scene.raise(id)
  const old = labelOf(scene, id)
  if (label === null && old !== undefined) scene.delete([old])
  if (!label) return
  const labelId = old ?? scene.newId()
  scene.write(labelId, label)
  scene.place(labelId, [0, 0], id)
  scene.raise(labelId)
}

function findEnd(scene: Scene, name: string, reference?: Reference): string {
  const id = scene.find(name, reference)
  const type = isLabel(scene, id) ? 'label' : scene.type(id)
  if (['frame', 'arrow', 'label'].includes(type))
    throw new TypeError(`${name} has the type ${type}, to which the editor binds no arrow; choose another shape`)
  return id
}

/** A new arrow looks like those that its shapes have already. */
function thicknessAt(scene: Scene, shapes: string[]): number {
  const [neighbor] = arrowsAt(scene, new Set(shapes))
  return number(scene.get(neighbor).elbowArrow?.thickness, 4)
}

/** Adds or updates an arrow. */
export function writeArrow(scene: Scene, id: string, update: Update): void {
  const isNew = !scene.get(id).block
  const ends = endsOf(scene, id)
  const given = (['from', 'to'] as const).filter((name) => isNew || update[name] !== undefined)
  for (const name of given) ends[name] = findEnd(scene, name, update[name])
  if (given.length > 0 && ends.from === ends.to) throw new TypeError('from and to must be two different shapes')
  const { fromSide, toSide } = update
  if (fromSide !== undefined) oneOf('fromSide', fromSide, sides)
  if (toSide !== undefined) oneOf('toSide', toSide, sides)
  writeStyle(scene, id, styleOf(isNew ? blankArrow(thicknessAt(scene, Object.values(ends))) : scene.get(id), update))
  if (given.length > 0) scene.write(id, { connector: { startBlock: ends.from ?? null, endBlock: ends.to ?? null } })
  if (given.length > 0 || fromSide || toSide) reroute(scene, [id], { fromSide, toSide })
  else if (update.text) placeLabel(scene, id)
}
