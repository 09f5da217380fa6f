// A shape's position is relative to its frame. These steps fit the editor's pending edits to frames that are gone.
import { entityOf, omit } from '../patch.js'
import type { Edit, Pending } from '../pending.js'
import { setEntry } from '../rebase.js'
import { isBlock, placementFields } from './fields.js'

export interface Placement {
  parentId?: string | null
  position?: number[]
}

/** Returns the same position relative to the board, outside all frames, where nothing clips it. */
export function onBoard({ parentId = null, position = [0, 0] }: Placement, frameOf: (id: string) => Placement | undefined): Placement {
  const visited = new Set<string>()
  while (parentId && !visited.has(parentId)) {
    const frame = frameOf(parentId)
    visited.add(parentId)
    position = position.map((part, i) => part + (frame?.position?.[i] ?? 0))
    parentId = frame?.parentId ?? null
  }
  return { parentId: null, position }
}

const editAfter = ({ edits }: Pending, edit: Edit) => edits[edits.indexOf(edit) + 1]

/** Drops the moves into a frame that has been deleted. */
export function dropMovesIntoDeletedFrames(pending: Pending, edit: Edit): void {
  for (const [key, entry] of Object.entries(edit.patch)) {
    if (!isBlock(key) || '_exists' in entry || typeof entry.parentId !== 'string') continue
    if (pending.tryView(`${entry.parentId}/block`, editAfter(pending, edit)) !== undefined) continue
    setEntry(edit, key, omit(entry, ...placementFields))
    pending.onChange(key)
  }
}

/** Keeps a shape in its place if its deletion was dropped from an edit, and its frame's was not. `key` is one of its components. */
export function keepPlace(pending: Pending, edit: Edit, key: string): void {
  const blockKey = `${entityOf(key)}/block`
  const place: Placement | undefined | null = pending.tryView(blockKey, editAfter(pending, edit))
  if (!place?.parentId || pending.tryView(`${place.parentId}/block`) !== undefined) return
  const frameOf = (id: string) => pending.tryView(`${id}/block`, edit) ?? pending.confirmed.get(`${id}/block`)
  if (!frameOf(place.parentId)) return
  edit.patch[blockKey] = { ...edit.patch[blockKey], ...onBoard(place, frameOf) }
  delete edit.bases?.[blockKey]
  pending.onChange(blockKey)
}
