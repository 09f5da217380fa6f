// Keeps frames and their contents together. A frame is opaque, and shows only the part of a child that lies within it.

import { contains, overlaps, type Rect, surrounds } from './geometry.js'
import { endsOf } from './read.js'
import type { Scene } from './scene.js'
import type { Reference } from './types.js'

export function findFrame(scene: Scene, reference: Reference): string {
  const id = scene.find('frame', reference)
  if (scene.type(id) !== 'frame') throw new TypeError(`frame must be a frame, but has the type ${JSON.stringify(scene.type(id))}`)
  return id
}

const isInteractive = (scene: Scene, id: string) => !scene.layer(id).locked && !scene.layer(id).hidden

/** Returns the innermost frame that surrounds an area, apart from one shape and its contents. */
export function frameAround(scene: Scene, area: Rect, except?: string): string | undefined {
  const isAround = (id: string) => id !== except && surrounds(scene.box(id), area) && isInteractive(scene, id)
  let found: string | undefined
  for (;;) {
    const inner = scene.byRank(scene.childrenNear('frames', found, area).filter(isAround)).at(-1)
    if (inner === undefined) return found
    found = inner
  }
}

/** Gives a block another parent without moving it. */
export function reparent(scene: Scene, id: string, parent: string | undefined): void {
  const { x, y } = scene.box(id)
  scene.place(id, [x, y], parent)
}

export const isBound = (scene: Scene, id: string) => Object.values(endsOf(scene, id)).some((end) => end !== undefined)

/** Lets a frame take in the shapes that it surrounds. */
export function adopt(scene: Scene, frame: string): void {
  const area = scene.bounds(frame)
  for (const id of scene.childrenNear('blocks', scene.parent(frame), area)) {
    if (surrounds(area, scene.bounds(id)) && !isBound(scene, id) && isInteractive(scene, id)) reparent(scene, id, frame)
  }
}

/** Raises what a frame would hide without holding it: arrows, and shapes that lie across its edge. */
export function raiseCovered(scene: Scene, frame: string): void {
  const area = scene.bounds(frame)
  const touched = scene
    .childrenNear('blocks', scene.parent(frame), area)
    .filter((id) => overlaps(area, scene.bounds(id)) && !contains(scene.bounds(id), area))
  const stack = scene.byRank([...touched, frame])
  for (const id of stack.slice(0, stack.indexOf(frame))) if (scene.type(id) !== 'frame' && !scene.layer(id).locked) scene.raise(id)
}
