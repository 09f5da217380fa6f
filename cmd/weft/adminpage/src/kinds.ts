// How the items of a history are told apart.
import { authorsOf, type Item, nameOf } from './api'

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

export const lookOf = (item: Item, isLoss: boolean): Look => looks[item.kind] ?? (isLoss ? 'loss' : 'edit')

/** Empty for an ordinary edit. */
export function labelOf(item: Item, look: Look): string {
  const label = item.kind === 'edit' ? '' : (labels[item.kind] ?? item.kind)
  return look === 'loss' ? `Mass deletion${label && `, ${label.toLowerCase()}`}` : label
}

/** Such as "ada", or "ada via backend". */
export function whoOf(item: Item): Child[] {
  const names = authorsOf(item).map(nameOf)
  if (item.onBehalfOf && !item.subject) names.push('a backend')
  return names.length > 0 ? names.flatMap((name, at) => (at > 0 ? [' via ', isolated(name)] : [isolated(name)])) : ['the server']
}
