export const shapeKinds = ['rectangle', 'ellipse', 'triangle', 'diamond', 'pentagon', 'hexagon', 'star', 'heart', 'arrow'] as const
export type ShapeKind = (typeof shapeKinds)[number]

/** A thing on a board. A member that is empty or does not apply is missing. */
export interface Shape {
  id: string
  /** Any other block has its tag here, such as `image` or `pen-stroke`. */
  type: NewShape['type'] | (string & {})
  /** The top left corner on the board, also for a shape in a frame. The four measures are rounded to whole pixels. */
  x: number
  y: number
  width: number
  height: number
  /** In radians, around the middle. */
  rotation?: number
  /** Plain text, or a frame's label. */
  text?: string
  kind?: ShapeKind | (string & {})
  /** As `#rrggbb`. For the type `shape`, this is the fill. */
  color?: string
  /** The id of the frame that holds the shape. */
  frame?: string
  /** The ids of the shapes to which an arrow is bound. */
  from?: string
  to?: string
}

/** A shape on the same board, or its id. */
export type Reference = string | { id: string }

export interface Placed {
  /** A new UUID by default. */
  id?: string
  /** The top left corner on the board, also for a shape in a frame. */
  x: number
  y: number
  width?: number
  height?: number
  frame?: Reference
  /** Plain text, or a frame's label. */
  text?: string
}

/** A shape to add. A color is `#rgb` or `#rrggbb`, and `fontSize` is 24 pixels by default. */
export type NewShape =
  | (Placed & { type: 'note'; color?: string; fontSize?: number })
  | (Placed & { type: 'text'; text: string; fontSize?: number })
  | (Placed & { type: 'shape'; kind?: ShapeKind; color?: string; fontSize?: number })
  | (Placed & { type: 'frame' })
  | { type: 'arrow'; id?: string; from: Reference; to: Reference; color?: string }

export type Point = [x: number, y: number]

/** The fields of an entity's components, by the name of the component. Without rules, a field can hold any value. */
export type Components = Partial<Record<string, Record<string, unknown>>>
export type Entities = Map<string, Components>
