// What a room holds: strokes and notes, which stay, and people, who come and go.
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { type ComponentDef, type ComponentSchema, type Context, type EntityId, field, hasComponent, isAlive } from '@woven-ecs/core'
import { longestSeen } from './draft'

/**
 * The maximum points per stroke. A buffer has its full size from the start (a new stroke is
 * one message of about 4 KB, each append a few bytes), so a longer line continues as a new
 * stroke from where the last one ended.
 */
export const pointsPerStroke = 1024

/** Points and widths are kept in quarters of a world pixel. */
export const quarter = 4

/** How far a point may lie from its stroke's origin, in world pixels. */
export const strokeReach = Math.floor(32767 / quarter)

/** The longest text of a note, in bytes of UTF-8. */
export const longestText = 1000

/** A line: `count` points in `points` as x0, y0, x1, y1 …, relative to (x, y). */
export const Stroke = defineCanvasComponent(
  { name: 'Stroke', sync: 'document' },
  {
    x: field.int32(),
    y: field.int32(),
    colour: field.uint8(),
    width: field.uint16(),
    z: field.float64(),
    count: field.uint16(),
    points: field.buffer(field.int16()).size(pointsPerStroke * 2),
  },
)

/** A coloured block with text; (x, y) is its top left corner. */
export const Note = defineCanvasComponent(
  { name: 'Note', sync: 'document' },
  {
    x: field.int32(),
    y: field.int32(),
    w: field.uint16(),
    h: field.uint16(),
    colour: field.uint8(),
    z: field.float64(),
    text: field.string().max(longestText),
    /** Which writers' changes the text includes; see Draft. */
    seen: field.string().max(longestSeen),
  },
)

/** A person in the room, with their pointer and viewport; removed when they leave. */
export const Person = defineCanvasComponent(
  { name: 'Person', sync: 'ephemeral' },
  {
    name: field.string().max(64),
    colour: field.uint8(),
    x: field.int32(),
    y: field.int32(),
    pointing: field.boolean(),
    left: field.int32(),
    top: field.int32(),
    right: field.int32(),
    bottom: field.int32(),
    /** Join time in milliseconds by their own clock. Colours are assigned in this order. */
    since: field.float64(),
  },
)

export const components = [Stroke, Note, Person]

/** True if the entity exists and has the component; either can be removed at any time. */
export function has<T extends ComponentSchema>(ctx: Context, id: EntityId, component: ComponentDef<T>): boolean {
  return isAlive(ctx, id) && hasComponent(ctx, id, component, false)
}
