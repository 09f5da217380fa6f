// The ring that has each partition in the colour of its owner.
import { set } from '../dom.js'

/** @import { Nodes } from './nodes.js' */

/**
 * @param {Element} card
 * @param {(string | null)[]} owners empty if one node has all rooms
 * @param {Nodes} nodes
 */
export function drawRing(card, owners, nodes) {
  const isAlone = owners.length === 0
  const living = isAlone ? [...nodes.here] : owners.map((id) => (id && nodes.here.has(id) ? id : ''))
  const words = isAlone ? ['all', 'rooms on one node'] : [String(living.filter(Boolean).length), `of ${owners.length} partitions owned`]
  arcs(card, living.length, words).forEach((arc, partition) => {
    const id = living[partition] ?? ''
    arc.dataset.owner = id
    arc.setAttribute('class', id && nodes.colourOf(id))
    if (!isAlone) set(arc.firstElementChild, `Partition ${partition}: ${id ? nodes.nameOf(id) : 'no owner'}`)
  })
}

/** @param {Element} card */
export function drawUnknownRing(card) {
  arcs(card, 1, ['?', 'the owners are not known'])[0]?.removeAttribute('class')
}

/**
 * Highlights one node's partitions.
 * @param {Element} card
 * @param {string | null} id
 */
export function highlight(card, id) {
  card.querySelector('svg')?.classList.toggle('picked', id !== null)
  for (const arc of card.querySelectorAll('path')) arc.classList.toggle('picked', arc.dataset.owner === id)
}

/**
 * Gives the ring a number of arcs, with two lines of words in the middle.
 * @param {Element} card
 * @param {number} count
 * @param {string[]} words
 */
function arcs(card, count, words) {
  if (card.querySelectorAll('path').length !== count) {
    /** @param {number} turn */
    const at = (turn) => `${100 + 88 * Math.sin(turn * 2 * Math.PI)} ${100 - 88 * Math.cos(turn * 2 * Math.PI)}`
    const paths = Array.from({ length: count }, (_, n) => {
      const from = n / count
      const to = count === 1 ? 0.99999 : (n + 0.86) / count
      return svg('path', { d: `M${at(from)}A88 88 0 ${to - from > 0.5 ? 1 : 0} 1 ${at(to)}` }, svg('title', {}))
    })
    card.querySelector('svg')?.replaceChildren(...paths, svg('text', { x: '100', y: '108' }), svg('text', { x: '100', y: '124' }))
  }
  card.querySelectorAll('text').forEach((text, at) => set(text, words[at] ?? ''))
  return card.querySelectorAll('path')
}

/**
 * @param {string} name
 * @param {Record<string, string>} attributes
 * @param {Element[]} children
 */
function svg(name, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value)
  element.append(...children)
  return element
}
