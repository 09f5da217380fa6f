// Keeps a click from hitting a row that has only just moved under the pointer.
import { set } from '../dom.js'

/** @import { View } from '../view.js' */

/** A finger that is on its way needs about this long, in milliseconds. */
const reactionTime = 700

/**
 * Drops a click on a row other than the one to which the mouse was moved, and a tap just after the rows have changed.
 * @param {View} view
 * @param {HTMLElement} rows
 * @param {Element} failure says that a click was dropped
 */
export function guardAim(view, rows, failure) {
  /** @type {Element | null | undefined} undefined if any row will do */
  let aimed
  let position = ''
  let isMouse = true
  let changedAt = -Infinity
  /** @param {Event} event */
  const rowOf = ({ target }) => [...rows.children].find((row) => target instanceof Node && row.contains(target)) ?? null
  const options = { signal: view.ended, passive: true }
  addEventListener('pointerdown', (event) => (isMouse = event.pointerType === 'mouse'), options)
  addEventListener('pointermove', (event) => {
    if (position !== `${event.clientX} ${event.clientY}`) aimed = rowOf(event)
    position = `${event.clientX} ${event.clientY}`
  }, options)
  for (const type of ['wheel', 'keydown', 'click']) addEventListener(type, () => (aimed = undefined), options)

  let hadRows = false
  new MutationObserver(() => {
    if (hadRows) changedAt = performance.now()
    hadRows = rows.children.length > 0
  }).observe(rows, { childList: true })

  rows.addEventListener('click', (event) => {
    const missed = isMouse ? aimed !== undefined && aimed !== rowOf(event) : performance.now() - changedAt < reactionTime
    set(failure)
    if (!missed || event.detail === 0) return // 0 is the keyboard
    aimed = undefined
    event.stopPropagation()
    set(failure, 'The list has just moved, so nothing was done. Check the name, and try again.')
  }, { capture: true })
}
