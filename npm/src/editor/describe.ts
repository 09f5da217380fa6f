// Writes shapes as a short text for a language model. What shapes have in common is written once, in a heading.

import { solidsOf } from './arrows.js'
import { inRange } from './check.js'
import type { Solid } from './clutter.js'
import { findFrame } from './frames.js'
import { minBy, pointRect, intersection, overlaps, type Rect, union } from './geometry.js'
import { abbreviator } from './ids.js'
import { excerpt, estimateTokens, quoteIfNeeded } from './quote.js'
import { isLabel } from './read.js'
import type { Scene } from './scene.js'
import type { Reference, Shape } from './types.js'

export interface DescribeOptions {
  /** Only this frame, and all that is in it. */
  frame?: Reference | undefined
  /** Only the shapes that touch this area. */
  region?: Rect | undefined
  /** Only these shapes. Their texts are cut only if they exceed the budget. */
  shapes?: Reference[] | undefined
  /** The maximum number of tokens, by an estimate; 10 000 by default. */
  budget?: number | undefined
  /** The `next` of the previous part. */
  offset?: number | undefined
}

export interface Description {
  text: string
  /** The whole ids of the shapes that the text lists. */
  ids: string[]
  /** Those of `ids` of whose text only the beginning is shown, if there are any. */
  cut?: string[]
  /** The `offset` with which to go on, if shapes were left out. */
  next?: number
}

interface Format {
  short: (id: string) => string
  looseEnd: (arrow: string, end: 'from' | 'to') => string
  geometry: boolean
  maxTextLength: number
}

const size = ({ width, height }: Rect) => `${width}x${height}`
export const areaText = (rect: Rect) => `${rect.x},${rect.y} ${size(rect)}`
const joined = (parts: unknown[]) => parts.filter(Boolean).join(' ')
const arrowSymbols = { end: '->', start: '<-', both: '<->', none: '--' }

function headingOf({ type, kind, color, outline, stroke, fontSize, frame, hidden, locked }: Shape, { short }: Format): string {
  return joined([
    '#',
    quoteIfNeeded(type),
    kind && quoteIfNeeded(kind),
    color,
    outline && `outline=${outline}`,
    stroke && `stroke=${stroke}`,
    fontSize && `fontSize=${fontSize}`,
    frame && `in frame ${short(frame)}`,
    hidden && `HIDDEN(${hidden})`,
    locked && 'LOCKED',
  ])
}

/** People often let go of an arrow just short of a shape, by up to this many pixels. */
const nearMissDistance = 40

/** Returns a function that says where an arrow's unbound end lies, and which shape is there. */
function looseEnds(scene: Scene, short: Format['short']): Format['looseEnd'] {
  let solids: Solid[] | undefined
  return (arrow, end) => {
    const [x, y] = scene.path(arrow).at(end === 'from' ? 0 : -1)!
    const tip = pointRect([x, y])
    solids ??= solidsOf(scene).filter(({ id }) => !isLabel(scene, id))
    const near = solids.filter(({ bounds }) => overlaps(bounds, tip, nearMissDistance))
    // Counting the size prefers a note to the background on which it lies.
    const distanceScore = ({ bounds }: Solid) =>
      Math.hypot(intersection(bounds, tip).width, intersection(bounds, tip).height) + (bounds.width + bounds.height) / 20
    return `(loose ${Math.round(x)},${Math.round(y)}${near.length > 0 ? ` near ${short(minBy(near, distanceScore).id)}` : ''})`
  }
}

function rowOf(shape: Shape, commonSize: string, { short, looseEnd, geometry, maxTextLength }: Format): string {
  const { id, type, x, y, heads = 'end', rotation, text, url, asset, links, struck } = shape
  const end = (name: 'from' | 'to') => (shape[name] === undefined ? looseEnd(id, name) : short(shape[name]))
  const isPlaced = geometry && type !== 'arrow'
  const details = Object.entries({ url, asset, links: links?.join(' '), struck: struck?.join(' | ') })
  return joined([
    short(id),
    type === 'arrow' && `${end('from')}${arrowSymbols[heads]}${end('to')}`,
    isPlaced && `${x},${y}`,
    isPlaced && size(shape) !== commonSize && size(shape),
    isPlaced && rotation && `rotated=${Math.round((rotation * 180) / Math.PI)}°`,
    text && excerpt(text, maxTextLength),
    ...details.map(([name, value]) => value && `${name}=${excerpt(value, maxTextLength)}`),
  ])
}

function groupBy(shapes: Shape[], keyOf: (shape: Shape) => string): [string, Shape[]][] {
  const groups = new Map<string, Shape[]>()
  for (const shape of shapes) {
    const key = keyOf(shape)
    if (!groups.has(key)) groups.set(key, [])
    groups.get(key)!.push(shape)
  }
  return [...groups]
}

/** Writes shapes until the budget is spent, and returns a text for each. */
function write(shapes: Shape[], format: Format, budget: number) {
  const lines: string[] = []
  let remaining = budget
  for (const [heading, members] of groupBy(shapes, (shape) => headingOf(shape, format))) {
    const [commonSize] = format.geometry && members[0].type !== 'arrow' ? minBy(groupBy(members, size), ([, alike]) => -alike.length) : ['']
    for (const [n, shape] of members.entries()) {
      const line = (n === 0 ? `${joined([heading, commonSize])}\n` : '') + rowOf(shape, commonSize, format)
      remaining -= estimateTokens(`${line}\n`)
      if (remaining < 0) return lines
      lines.push(line)
    }
  }
  return lines
}

/** Leaves out labels, which are listed with their arrows, and what the options do not ask for. */
export function select(scene: Scene, all: Shape[], { frame, region, shapes }: DescribeOptions): Shape[] {
  const arrowTexts = new Map(all.map(({ id, text }) => [id, text]))
  let found = all.filter(({ labelOf, text }) => labelOf === undefined || arrowTexts.get(labelOf) !== text)
  if (shapes) {
    const wanted = new Set(shapes.map((shape) => scene.find('each of shapes', shape)))
    for (const { id, labelOf } of all) if (labelOf !== undefined && wanted.has(id)) wanted.add(labelOf)
    found = found.filter(({ id }) => wanted.has(id))
  }
  if (frame !== undefined) {
    const inside: Set<string | undefined> = scene.subtree([findFrame(scene, frame)])
    found = found.filter(({ id, from, to }) => inside.has(id) || inside.has(from) || inside.has(to))
  }
  if (region) {
    for (const name of ['x', 'y', 'width', 'height'] as const) inRange(`region.${name}`, region[name])
    found = found.filter(({ id }) => overlaps(region, scene.bounds(id)))
  }
  return found
}

/** The tokens of the first and the last line. */
const reservedTokens = 120

/** Frames come first, because they are the board's outline. Strokes come last, because a text says little about them. */
const priority = ({ type }: Shape) => (type === 'frame' ? 0 : type === 'pen-stroke' ? 3 : type === 'arrow' ? 2 : 1)

export function describe(scene: Scene, selected: Shape[], options: DescribeOptions): Description {
  if (selected.length === 0) return { text: 'No shapes.', ids: [] }
  const { budget = 10_000, offset = 0 } = options
  const short = abbreviator(scene.ids())
  const format = { short, looseEnd: looseEnds(scene, short), geometry: true, maxTextLength: options.shapes ? 10_000 : 400 }
  const sorted = selected.toSorted((a, b) => priority(a) - priority(b) || a.y - b.y || a.x - b.x)
  const byFrame = groupBy(sorted, (shape) => `${priority(shape)} ${shape.frame}`).flatMap(([, members]) => members)
  const shapes = groupBy(byFrame, (shape) => headingOf(shape, format))
    .flatMap(([, members]) => members)
    .slice(offset)
  const summary = `${selected.length} ${selected.length === 1 ? 'shape' : 'shapes'} within ${areaText(union(selected))}.`
  if (shapes.length === 0) return { text: `${summary} None is left at offset ${offset}. To begin again, leave out the offset.`, ids: [] }
  function listed(count: number) {
    const cut = shapes
      .slice(0, count)
      .filter(({ text = '' }) => text.length > format.maxTextLength)
      .map(({ id }) => id)
    return { ids: shapes.slice(0, count).map(({ id }) => id), ...(cut.length > 0 && { cut }) }
  }

  let lines = write(shapes, format, budget - reservedTokens)
  if (lines.length < shapes.length && offset === 0) {
    const bare = write(shapes, { ...format, geometry: false }, budget - reservedTokens)
    const legend = 'Rows: id "text". Left out to fit the budget: positions and sizes. To see them, read a frame or a region.'
    if (bare.length === shapes.length) return { text: [`${summary} ${legend}`, ...bare].join('\n'), ...listed(bare.length) }
  }
  // Each part lists at least one shape, so that a reader gets to the end.
  while (lines.length === 0) {
    format.maxTextLength = Math.floor(format.maxTextLength * 0.7)
    lines = write(shapes.slice(0, 1), format, format.maxTextLength > 0 ? budget - reservedTokens : Infinity)
  }
  const text = [`${summary} Rows: id x,y (size, if not the heading's) "text".`, ...lines].join('\n')
  const rest = shapes.slice(lines.length)
  if (rest.length === 0) return { text, ...listed(lines.length) }
  const next = offset + lines.length
  const omission = `Left out to fit the budget: ${rest.length} shapes within ${areaText(union(rest))}. Read on with offset ${next}, or read a frame or a region.`
  return { text: `${text}\n${omission}`, ...listed(lines.length), next }
}
