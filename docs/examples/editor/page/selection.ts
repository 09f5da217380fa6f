import { Block, Selected } from '@woven-canvas/core'
import type { CanvasStore } from '@woven-ecs/canvas-store'
import { defineQuery, hasComponent } from '@woven-ecs/core'

const selected = defineQuery((q) => q.with(Selected))

/**
 * Woven Canvas stops for good when a selected shape is deleted from outside, as a restore may do.
 * Deselecting the shape is too late by then, so this loads the page again.
 */
export function reloadIfSelectionIsDeleted(store: CanvasStore) {
  const sync = store.sync.bind(store)
  store.sync = (ctx) => {
    sync(ctx)
    if (![...selected.current(ctx)].some((shape) => !hasComponent(ctx, shape, Block, false))) return
    store.sync = sync
    location.reload()
  }
}
