// Turns the editor's components into shapes.

import { htmlToText } from './text.js'
import type { Components, Entities, Point, Shape } from './types.js'

/** All that a board needs of a document. It leaves out the bulk, such as the points of strokes. */
export const neededFields = [
  'block', 'color', 'frame.label', 'text.content', 'connector.startBlock', 'connector.endBlock',
  'shape.kind', 'shape.fillRed', 'shape.fillGreen', 'shape.fillBlue', 'shape.fillAlpha',
]

const typesByTag = new Map([['sticky-note', 'note'], ['elbow-arrow', 'arrow'], ['arc-arrow', 'arrow']])

const string = (value: unknown, fallback = '') => (typeof value === 'string' ? value : fallback)
const number = (value: unknown, fallback = 0) => (typeof value === 'number' ? value : fallback)
const pair = (value: unknown): unknown[] => [0, 1].map((axis) => (value as unknown[] | null)?.[axis])
const point = (value: unknown, fallback = 0) => pair(value).map((one) => number(one, fallback)) as Point
const hex = (fallback: number, ...channels: unknown[]) => `#${channels.map((one) => (number(one, fallback) & 255).toString(16).padStart(2, '0')).join('')}`

export const rankOf = ({ block }: Components) => string(block?.rank)

/** Where a block is on the board. */
export interface Box {
  position: Point
  size: Point
  rotation: number
  flip: boolean[]
}

/** A block stores its position relative to its parent. Without rules, parents may form a cycle. */
export function boxOf(entities: Entities, id: string): Box {
  const own = entities.get(id)?.block
  const position: Point = [0, 0]
  const seen = new Set()
  for (let block = own; block && !seen.has(block); block = entities.get(string(block.parentId))?.block) {
    seen.add(block)
    point(block.position).forEach((offset, axis) => (position[axis] += offset))
  }
  return { position, size: point(own?.size, 100), rotation: number(own?.rotateZ), flip: pair(own?.flip).map(Boolean) }
}

export function shapeOf(entities: Entities, id: string): Shape {
  const { block, color, connector, frame, shape, text } = entities.get(id) ?? {}
  const { position, size, rotation } = boxOf(entities, id)
  const [x, y, width, height] = [...position, ...size].map((exact) => Math.round(exact) + 0) // adding 0 turns -0 into 0
  const tag = string(block?.tag, 'div')
  const existing = (other: unknown) => entities.get(string(other))?.block && other
  const optional = {
    rotation,
    text: tag === 'frame' ? string(frame?.label, 'Frame') : htmlToText(string(text?.content)),
    kind: tag === 'shape' && string(shape?.kind, 'rectangle'),
    color: shape?.fillAlpha ? hex(255, shape.fillRed, shape.fillGreen, shape.fillBlue) : color && hex(0, color.red, color.green, color.blue),
    frame: existing(block?.parentId),
    from: existing(connector?.startBlock),
    to: existing(connector?.endBlock),
  }
  return { id, type: typesByTag.get(tag) ?? tag, x, y, width, height, ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value)) }
}
