// How the items of a history are told apart and described.
import { h, isolated } from '../dom.js'
import { many, number } from '../format.js'

/** @import { RoomClient } from '../room/client.js' */
/** @typedef {'edit' | 'loss' | 'undo' | 'import' | 'gone' | 'gap'} Look also a class in the style sheet */

/** @type {Record<string, string>} */
const labels = {
  resent: 'Resent after a loss',
  restore: 'Restore',
  revert: 'Revert',
  import: 'Import',
  delete: 'Room deleted',
  erase: 'Room erased',
  gap: 'Gap in the record',
}

/** @type {Record<string, Look>} */
const looks = { restore: 'undo', revert: 'undo', import: 'import', delete: 'gone', erase: 'gone', gap: 'gap' }

/** @type {(item: Item, isLoss: boolean) => Look} */
export const lookOf = (item, isLoss) => looks[item.kind] ?? (isLoss ? 'loss' : 'edit')

/**
 * Empty for an ordinary edit.
 * @param {Item} item
 * @param {Look} look
 */
export function labelOf(item, look) {
  const label = item.kind === 'edit' ? '' : (labels[item.kind] ?? item.kind)
  return look === 'loss' ? `Mass deletion${label && `, ${label.toLowerCase()}`}` : label
}

/**
 * The names that find an item. The user for whom a backend has acted comes before the backend's key.
 * @param {Item} item
 * @returns {Author[]}
 */
export function authorsOf({ onBehalfOf, subject, clientId }) {
  const named = [...new Set([onBehalfOf, subject])].flatMap((name) => (name ? { subject: name } : []))
  return named.length > 0 || !clientId ? named : [{ clientId }]
}

/** @type {(room: RoomClient, author: Author) => string} */
export const nameOf = (room, author) => ('subject' in author ? room.label(author.subject) : author.clientId)

/**
 * Such as "ada", or "ada via backend".
 * @param {RoomClient} room
 * @param {Item} item
 * @returns {Child[]}
 */
export function whoOf(room, item) {
  const names = authorsOf(item).map((author) => nameOf(room, author))
  if (item.onBehalfOf && !item.subject) names.push('a backend')
  return names.length > 0 ? names.flatMap((name) => [' via ', isolated(name)]).slice(1) : ['the server']
}

/**
 * The moment before an item.
 * @param {Item} item
 */
export const before = (item) => Math.max(0, item.from - 1)

/** @param {Counts} counts */
export const total = (counts) => counts.created + counts.changed + counts.deleted

/**
 * Such as "3 shapes created, 1 deleted (16 components)"; empty if all are 0.
 * @param {Tally} tally
 */
export function counted(tally) {
  /** @type {(counts: Counts, noun: string) => string} */
  const phrase = (counts, noun) => /** @type {const} */ (['created', 'changed', 'deleted'])
    .filter((how) => counts[how] > 0)
    .map((how, at) => `${at === 0 ? many(counts[how], noun) : number(counts[how])}\u00a0${how}`)
    .join(', ')
  return total(tally.entities) > 0 ? `${phrase(tally.entities, 'shape')} (${many(total(tally), 'component')})` : phrase(tally, 'component')
}

const maxKeys = 200

/** @param {string[]} keys */
export function keyList(keys) {
  const element = h('ul', 'keys', ...keys.slice(0, maxKeys).map((key) => h('li', '', isolated(key))))
  if (keys.length > maxKeys) element.append(h('li', 'quiet', `and ${number(keys.length - maxKeys)} more`))
  element.tabIndex = 0 // it scrolls
  return element
}
