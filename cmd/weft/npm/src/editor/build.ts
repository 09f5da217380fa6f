// Turns a new shape into the components that the editor's own tool would create. The input may come from a language
// model, so every member is checked, and an error says what is allowed.

import { boxOf, shapeOf } from './read.js'
import { route } from './route.js'
import { measure, textToHtml } from './text.js'
import { type Components, type Entities, type NewShape, type Placed, type Point, type Reference, shapeKinds } from './types.js'

const placed = ['x', 'y', 'width', 'height', 'frame', 'text']
const members = {
  note: [...placed, 'color', 'fontSize'],
  text: [...placed, 'fontSize'],
  shape: [...placed, 'kind', 'color', 'fontSize'],
  frame: placed,
  arrow: ['from', 'to', 'color'],
}

function oneOf(name: string, value: string, allowed: readonly string[]): string {
  if (!allowed.includes(value)) throw new TypeError(`${name} is ${JSON.stringify(value)}, but must be one of ${allowed.join(', ')}`)
  return value
}

function pixels(name: string, value: number, least = -1e8): number {
  if (!Number.isFinite(value) || value < least || value > 1e8) throw new TypeError(`${name} must be a number from ${least} to ${1e8}`)
  return value
}

/** A page would cut a longer string. */
function fitting(stored: string, most: number): string {
  const bytes = new TextEncoder().encode(stored)
  if (bytes.length > most) throw new TypeError(`text takes ${bytes.length} bytes as the editor stores it, and the limit is ${most}; shorten it`)
  return new TextDecoder().decode(bytes) // this replaces half an emoji, as left by slice()
}

function rgb(color: string) {
  if (!/^#([\da-f]{3}){1,2}$/i.test(color)) throw new TypeError('color must have the form #rgb or #rrggbb, such as #fff275')
  const value = parseInt(color.length === 4 ? color.slice(1).replace(/./g, '$&$&') : color.slice(1), 16)
  return { red: value >> 16, green: (value >> 8) & 255, blue: value & 255, alpha: 255 }
}

function find(entities: Entities, name: string, reference?: Reference) {
  const id = typeof reference === 'string' ? reference : reference?.id
  if (id === undefined || !entities.get(id)?.block) throw new TypeError(`${name} must be a shape on this board, or its id; add that shape first`)
  return shapeOf(entities, id)
}

const blockDefaults = () => ({ rotateZ: 0, flip: [false, false], resizeMode: 'default', parentId: null, layerId: null })

function block(entities: Entities, tag: string, { x, y, width, height, frame }: Placed, usual: Point) {
  const parent = frame === undefined ? undefined : find(entities, 'frame', frame)
  if (parent && parent.type !== 'frame') throw new TypeError(`frame must be a frame, but has the type ${parent.type}`)
  const origin = parent ? boxOf(entities, parent.id).position : [0, 0]
  return {
    ...blockDefaults(),
    tag,
    position: [pixels('x', x) - origin[0], pixels('y', y) - origin[1]],
    size: [pixels('width', width ?? usual[0], 1), pixels('height', height ?? usual[1], 1)],
    ...(parent && { parentId: parent.id, layerId: entities.get(parent.id)?.block?.layerId ?? null }),
  }
}

interface Words {
  text?: string
  fontSize?: number
}

function lettering({ text = '', fontSize = 24 }: Words, defaultAlignment: 'left' | 'center', constrainWidth: boolean) {
  const content = fitting(textToHtml(text, defaultAlignment), 10_000)
  return { content, fontSizePx: pixels('fontSize', fontSize, 1), fontFamily: 'Figtree', lineHeight: 1.2, letterSpacingEm: 0, constrainWidth, defaultAlignment }
}

const centered = (words: Words) => ({ text: lettering(words, 'center', true), verticalAlign: { value: 'center' } })

function outline(kind = 'rectangle', color?: string) {
  const fill = color === undefined ? { ...rgb('#fff'), alpha: 0 } : rgb(color)
  return {
    kind: oneOf('kind', kind, shapeKinds),
    strokeKind: 'solid', strokeWidth: 2, strokeRed: 0, strokeGreen: 0, strokeBlue: 0, strokeAlpha: 255,
    fillRed: fill.red, fillGreen: fill.green, fillBlue: fill.blue, fillAlpha: fill.alpha,
  }
}

function arrow(entities: Entities, shape: NewShape & { type: 'arrow' }): Components {
  const [startBlock, endBlock] = (['from', 'to'] as const).map((name) => {
    const { id, type } = find(entities, name, shape[name])
    if (type === 'frame' || type === 'arrow') throw new TypeError(`${name} has the type ${type}, to which the editor binds no arrow; choose another shape`)
    return id
  })
  if (startBlock === endBlock) throw new TypeError('from and to must be two different shapes')
  const { position, size, points, ...anchors } = route(boxOf(entities, startBlock), boxOf(entities, endBlock))
  return {
    block: { ...blockDefaults(), tag: 'elbow-arrow', position, size },
    color: rgb(shape.color ?? '#000'),
    elbowArrow: { points, pointCount: points.length / 2, thickness: 4, startArrowHead: 'none', endArrowHead: 'v', trimStart: 0, trimEnd: 0 },
    connector: { startBlock, endBlock, ...anchors, startUv: [0, 0], endUv: [1, 1] },
  }
}

/** Returns all components of a shape, without the block's rank. */
export function build(entities: Entities, shape: NewShape): Components {
  oneOf('type', shape.type, Object.keys(members))
  for (const name of Object.keys(shape)) oneOf(`a member of the ${shape.type}`, name, ['type', 'id', ...members[shape.type]])
  if (shape.type === 'arrow') return arrow(entities, shape)
  if (shape.text !== undefined && typeof shape.text !== 'string') throw new TypeError('text must be a string')
  switch (shape.type) {
    case 'note': {
      const side = shape.width ?? shape.height ?? 200
      return { block: block(entities, 'sticky-note', shape, [side, side]), color: rgb(shape.color ?? '#fff275'), ...centered(shape) }
    }
    case 'shape':
      return { block: block(entities, 'shape', shape, [200, 100]), shape: outline(shape.kind, shape.color), ...centered(shape) }
    case 'frame':
      return { block: block(entities, 'frame', shape, [800, 600]), frame: { label: fitting(shape.text ?? 'Frame', 128) } }
    case 'text': {
      if (!shape.text?.trim()) throw new TypeError('text must not be empty, because nobody could see the shape')
      const text = lettering(shape, 'left', shape.width !== undefined)
      return { block: block(entities, 'text', shape, measure(shape.text, text.fontSizePx, shape.width)), text }
    }
  }
}
