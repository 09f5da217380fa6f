// Lays an arrow between two blocks. An open editor routes an arrow only when one of its blocks changes, so a new arrow needs a path.

import type { Box } from './read.js'
import type { Point } from './types.js'

const each = (coordinate: (axis: number) => number): Point => [coordinate(0), coordinate(1)]
const middle = ({ position, size }: Box) => each((axis) => position[axis] + size[axis] / 2)

/** The middles of a block's sides, as fractions of its size. */
const sides: Point[] = [[0.5, 0], [1, 0.5], [0.5, 1], [0, 0.5]]

function onBoard(box: Box, uv: Point): Point {
  const [x, y] = each((axis) => (uv[axis] - 0.5) * box.size[axis] * (box.flip[axis] ? -1 : 1))
  const [sin, cos, center] = [Math.sin(box.rotation), Math.cos(box.rotation), middle(box)]
  return [center[0] + x * cos - y * sin, center[1] + x * sin + y * cos]
}

const sideFacing = (box: Box, axis: number, direction: number) =>
  sides.reduce((best, uv) => (direction * (onBoard(box, uv)[axis] - onBoard(box, best)[axis]) > 0 ? uv : best))

/** Joins the sides that face each other across the wider gap. `points` are fractions of the arrow's own size. */
export function route(from: Box, to: Box) {
  const distance = each((axis) => middle(to)[axis] - middle(from)[axis])
  const gap = each((axis) => Math.abs(distance[axis]) - (from.size[axis] + to.size[axis]) / 2)
  const along = gap[0] >= gap[1] ? 0 : 1
  const direction = Math.sign(distance[along]) || 1
  const [startBlockUv, endBlockUv] = [sideFacing(from, along, direction), sideFacing(to, along, -direction)]
  const [start, end] = [onBoard(from, startBlockUv), onBoard(to, endBlockUv)]
  const bend = (near: Point) => each((axis) => (axis === along ? (start[axis] + end[axis]) / 2 : near[axis]))
  const path = Math.abs(start[1 - along] - end[1 - along]) < 1 ? [start, end] : [start, bend(start), bend(end), end]
  const position = each((axis) => Math.min(start[axis], end[axis]))
  const size = each((axis) => Math.max(1, Math.abs(start[axis] - end[axis])))
  return { position, size, startBlockUv, endBlockUv, points: path.flatMap((point) => each((axis) => (point[axis] - position[axis]) / size[axis])) }
}
