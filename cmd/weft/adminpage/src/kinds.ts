// How the items of a history are told apart.
import { authorOf, type Item, nameOf } from './api'

const labels: Record<string, string> = {
  resent: 'Resent after a loss',
  restore: 'Restore',
  revert: 'Revert',
  import: 'Import',
  delete: 'Room deleted',
  erase: 'Room erased',
  gap: 'Gap in the record',
}

/** A look is also a class in the style sheet. */
export type Look = 'edit' | 'loss' | 'undo' | 'import' | 'gone' | 'gap'

const looks: Record<string, Look> = { restore: 'undo', revert: 'undo', import: 'import', delete: 'gone', erase: 'gone', gap: 'gap' }

const massDeletion = 10

/** left is the number of components that the room has now. In a small room, few deletions are a loss. */
export function lookOf(item: Item, left: number): Look {
  const lost = item.deleted - item.created
  return looks[item.kind] ?? (item.deleted >= massDeletion || (lost > 0 && lost >= left) ? 'loss' : 'edit')
}

/** Empty for an ordinary edit. */
export function labelOf(item: Item, look: Look): string {
  const label = item.kind === 'edit' ? '' : (labels[item.kind] ?? item.kind)
  return look === 'loss' ? `Mass deletion${label && `, ${label.toLowerCase()}`}` : label
}

export function whoOf(item: Item): string {
  const author = authorOf(item)
  return author ? nameOf(author) : 'the server'
}

/** The losses, newest first, that later restores and reverts have not roughly made up for. */
export function openLosses(items: Item[], left: number): Item[] {
  const open: Item[] = []
  let back = 0
  for (const item of items) {
    if (item.kind === 'erase') break
    const look = lookOf(item, left)
    if (look === 'undo') back += item.created
    if (look !== 'loss' && look !== 'gone') continue
    if (item.deleted === 0 && item !== items[0]) continue // an empty room that is back
    if (back > item.deleted / 2) back = Math.max(0, back - item.deleted)
    else open.push(item)
  }
  return open
}
