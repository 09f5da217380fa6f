// Adds, updates, moves and removes shapes. Each function checks all of its input before it writes.

import { arrowsAt, updateArrowsOf, rerouteAround, writeArrow } from './arrows.js'
import { build, membersOf, newTypes, noteSide, applyUpdate } from './build.js'
import { validateMembers, inRange, oneOf } from './check.js'
import { point } from './fields.js'
import { adopt, findFrame, frameAround, isBound, reparent, raiseCovered } from './frames.js'
import { distance, pointRect, overlaps, right, type Size } from './geometry.js'
import { growAround, pushAside } from './grow.js'
import { isLabel, shapeOf } from './read.js'
import type { Scene } from './scene.js'
import { givenCorner, margin, spaceInFrame, spaceOnBoard } from './space.js'
import type { Addition, Components, Point, Reference, Update } from './types.js'

export function sizeOf({ block }: Components): Size {
  const [width, height] = point(block?.size, 100)
  return { width, height }
}

/** Writes a new shape, on top of the others. */
export function insert(scene: Scene, id: string, components: Components, corner: Point, frame?: string): void {
  scene.write(id, components)
  scene.place(id, corner, frame)
  scene.raise(id)
}

/** Adapts the surroundings to a shape's new place or size. */
function adjustSurroundings(scene: Scene, id: string): void {
  if (scene.type(id) !== 'frame') return rerouteAround(scene, id)
  adopt(scene, id)
  raiseCovered(scene, id)
}

/** A narrower shape would break most words. */
const minWidth = 120

/**
 * Returns the maximum width of a text-sized shape in a frame, or undefined if the shape fits. A card then gets taller, and stays in its
 * column. `defaultWidth` is a width that may use up the frame's margin.
 */
function widthWithin(
  scene: Scene,
  frame: string | undefined,
  x: number | undefined,
  { block, text }: Components,
  defaultWidth: number,
): number | undefined {
  if (frame === undefined || scene.type(frame) !== 'frame' || !text) return undefined
  const area = scene.bounds(frame)
  const toEdge = right(area) - (x ?? area.x + margin)
  const { width } = sizeOf({ block })
  const allowed = Math.floor(Math.max(toEdge - margin, defaultWidth <= toEdge ? defaultWidth : 0))
  return width > allowed && allowed >= minWidth ? allowed : undefined
}

/** How a new shape fits in with others. */
interface Surroundings {
  /** A shape of the same type, whose font, outline and minimum size it takes. */
  template?: string
  /** Finds a better place than free space. */
  place?: (size: Size) => { corner: Point; frame?: string } | undefined
}

function copyStyle(scene: Scene, template: string | undefined, components: Components): Components {
  if (template === undefined) return components
  const fields = (name: string, pattern: RegExp) =>
    Object.fromEntries(Object.entries(scene.get(template)[name] ?? {}).filter(([field]) => pattern.test(field)))
  const { text, shape } = components
  return {
    ...components,
    text: { ...text, ...fields('text', /^fontFamily$/) },
    ...(shape && { shape: { ...shape, ...fields('shape', /^stroke/) } }),
  }
}

export function add(scene: Scene, given: Addition, { template, place }: Surroundings = {}): string {
  const type = oneOf('type', given?.type, newTypes)
  const shape = validateMembers(type, given, ['type', 'id', ...membersOf(type)])
  const id = scene.newId(shape.id)
  if (shape.type === 'arrow') {
    writeArrow(scene, id, shape)
    return id
  }
  const frame = shape.frame === undefined ? undefined : findFrame(scene, shape.frame)
  const chosen = givenCorner(shape)
  const minSize = template === undefined || type !== 'shape' ? undefined : sizeOf(scene.get(template))
  const natural = build(type, shape, minSize)
  const isSizedByText = (shape.width ?? shape.height) === undefined
  const width = isSizedByText
    ? widthWithin(scene, frame ?? (chosen && frameAround(scene, pointRect(chosen))), shape.x, natural, noteSide)
    : undefined
  const components = copyStyle(scene, template, width === undefined ? natural : build(type, { ...shape, width }, minSize))
  const size = sizeOf(components)
  const beside = chosen ? undefined : place?.(size)
  const corner = chosen ?? beside?.corner ?? (frame === undefined ? spaceOnBoard(scene, size, type) : spaceInFrame(scene, size, frame))
  insert(scene, id, components, corner, frame ?? beside?.frame)
  if (!chosen) growAround(scene, id)
  adjustSurroundings(scene, id)
  return id
}

/** Lets a shape that has moved join the frame in which it now lies, or leave its frame. */
function updateParentFrame(scene: Scene, id: string): void {
  if (isLabel(scene, id)) return
  reparent(scene, id, frameAround(scene, scene.bounds(id), id))
  const frames = scene
    .childrenNear('frames', scene.parent(id), scene.bounds(id))
    .filter((other) => overlaps(scene.bounds(other), scene.bounds(id)))
  if (frames.some((frame) => frame !== id)) scene.raise(id)
}

export function update(scene: Scene, id: string, given: Update): void {
  const current = shapeOf(scene, id)
  const changes = validateMembers(newTypes.includes(current.type) ? current.type : 'block', given, membersOf(current.type))
  if (current.type === 'arrow') return writeArrow(scene, id, changes)
  const frame = changes.frame === undefined ? undefined : findFrame(scene, changes.frame)
  const contents = scene.subtree([id])
  if (frame !== undefined && contents.has(frame)) throw new TypeError('frame is the shape itself or lies inside it; choose another frame')
  const before = scene.box(id)
  const covered = scene.bounds(id)
  const isMoved = (changes.x ?? changes.y) !== undefined
  const needsSpace = frame !== undefined && frame !== current.frame && !isMoved
  const natural = applyUpdate(current, scene.get(id), changes)
  const isSizedByText =
    (changes.width ?? changes.height) === undefined && membersOf(current.type).includes('fontSize') && Boolean(changes.text ?? current.text)
  const mayNotFit = needsSpace || (!isMoved && sizeOf(natural).width > before.width)
  const narrower =
    isSizedByText && mayNotFit
      ? widthWithin(scene, frame ?? current.frame, needsSpace ? undefined : before.x, natural, before.width)
      : undefined
  scene.write(id, narrower === undefined ? natural : applyUpdate(current, scene.get(id), { ...changes, width: narrower }))

  const corner: Point = needsSpace ? spaceInFrame(scene, scene.bounds(id), frame, id) : [changes.x ?? before.x, changes.y ?? before.y]
  const { width, height } = scene.box(id)
  const isResized = distance([width, height], [before.width, before.height]) > 0
  if (!isMoved && !needsSpace && !isResized) return
  scene.place(id, corner, frame ?? scene.parent(id))
  const hasGrownByItself = !isMoved && !needsSpace && current.frame !== undefined && isSizedByText
  if (!isMoved) growAround(scene, id, hasGrownByItself ? pushAside(scene, id, covered) : [])
  else if (frame === undefined) updateParentFrame(scene, id)
  updateArrowsOf(scene, contents, isResized && current.type !== 'frame' ? undefined : [corner[0] - before.x, corner[1] - before.y])
  adjustSurroundings(scene, id)
}

export function findAll(scene: Scene, shapes: Reference | Reference[]): string[] {
  return [...new Set([shapes].flat().map((shape, n) => scene.find(`shapes[${n}]`, shape)))]
}

/** Leaves out what moves by itself with the rest: the contents of frames, bound arrows, and labels. */
export function movable(scene: Scene, ids: string[]): string[] {
  const carried = scene.subtree(ids.flatMap((id) => scene.children(id)))
  const found = ids.filter((id) => !carried.has(id) && !isBound(scene, id) && !isLabel(scene, id))
  if (found.length === 0)
    throw new TypeError('name at least one shape that is not a bound arrow or its label, because those follow their shapes')
  return found
}

export function move(scene: Scene, shapes: string[], by: { dx?: number; dy?: number }): void {
  const { dx = 0, dy = 0 } = validateMembers('move', by, ['dx', 'dy'])
  const offset: Point = [inRange('dx', dx), inRange('dy', dy)]
  const ids = movable(scene, shapes)
  for (const id of ids) {
    const { x, y } = scene.box(id)
    scene.place(id, [x + dx, y + dy], scene.parent(id))
  }
  for (const id of scene.byRank(ids)) updateParentFrame(scene, id)
  updateArrowsOf(scene, scene.subtree(ids), offset)
  for (const id of ids) adjustSurroundings(scene, id)
}

export function remove(scene: Scene, ids: string[]): void {
  for (const frame of ids.filter((id) => scene.type(id) === 'frame')) {
    for (const child of scene.children(frame)) reparent(scene, child, scene.parent(frame))
  }
  scene.delete([...ids, ...arrowsAt(scene, scene.subtree(ids))])
}
