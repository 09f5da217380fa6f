import { Block, deselectBlock, Edited, Hovered, Selected } from '@woven-canvas/core'
import type { CanvasStore } from '@woven-ecs/canvas-store'
import { defineQuery, hasComponent, removeComponent } from '@woven-ecs/core'

const inUse = defineQuery((q) => q.any(Selected, Edited, Hovered))

/**
 * Woven Canvas stops for good when a selected shape is deleted from outside, as a restore may do.
 * This lets go of such a shape as soon as the deletion has arrived, before the editor looks at it.
 */
export function releaseDeletedShapes(store: CanvasStore) {
  const sync = store.sync.bind(store)
  store.sync = (ctx) => {
    sync(ctx)
    for (const shape of [...inUse.current(ctx)]) {
      if (hasComponent(ctx, shape, Block)) continue
      deselectBlock(ctx, shape)
      for (const mark of [Edited, Hovered]) if (hasComponent(ctx, shape, mark)) removeComponent(ctx, shape, mark)
    }
  }
}
