// The dialog that restores or reverts. It sends only a request whose dry run it has shown.
import { h, isolated, set } from '../dom.js'
import { many, when } from '../format.js'
import { historyTimeout } from '../room/client.js'
import { messageOf } from '../server.js'
import { counted, keyList, nameOf, total } from './items.js'

/** @import { RoomClient } from '../room/client.js' */

/**
 * One way to go back. If it has authors, the operator chooses among them.
 * @typedef {{ route: 'restore' | 'revert', body: object, label: Child[], effect: string, authors?: Author[] }} Way
 * @typedef {[Way, ...Way[]]} Ways
 * @typedef {{ at: Moment } | { version: string }} Target
 * @typedef {ReturnType<RoomClient['view']['dialog']>} Dialog
 */

const othersStay = 'Later changes by others stay.'

/** @type {(room: RoomClient, author: Author, from: Moment, to: Moment | undefined, which: string) => Way} */
export const revert = (room, author, from, to, which) =>
  ({ route: 'revert', body: { ...author, from, to }, label: ['Revert what ', isolated(nameOf(room, author)), ` did ${which}`], effect: othersStay })

/** @type {(authors: Author[], from: Moment, to: Moment | undefined, which: string) => Way} */
export const revertSeveral = (authors, from, to, which) =>
  ({ route: 'revert', body: { from, to }, authors, label: [`Revert what several authors did ${which}`], effect: othersStay })

/** @type {(target: Target) => Way} */
export const restoreDeleted = (target) =>
  ({ route: 'restore', body: { ...target, onlyDeleted: true }, label: ['Bring back only what was deleted since'], effect: 'Nothing else is touched.' })

/** @type {(target: Target) => Way} */
export const restoreAll = (target) => ({ route: 'restore', body: target, label: ['Put the whole room back'], effect: "Everyone's later work is undone too." })

/**
 * Where the changes are no longer kept, a restore uses an earlier state than the one asked for.
 * @param {Point} point
 */
const asOf = ({ timestamp, time }) => (timestamp > 0 ? `at ${when(time)}` : 'before its first change')

/**
 * Offers the ways, with the first one chosen.
 * @param {RoomClient} room
 * @param {Child[]} title
 * @param {Ways} ways
 * @param {(sentence: string) => void} done gets the outcome
 */
export function offerWays(room, title, ways, done) {
  const dialog = room.view.dialog('undo')
  const choices = ways.flatMap((way, at) => {
    const radio = Object.assign(h('input'), { type: 'radio', name: 'way', checked: at === 0 })
    const boxes = (way.authors ?? []).map((author) => ({ author, box: Object.assign(h('input'), { type: 'checkbox', checked: true }) }))
    const choose = () => {
      const ticked = boxes.filter(({ box }) => box.checked)
      for (const { box } of boxes) box.disabled = box.checked && ticked.length === 1 // a revert needs an author
      radio.checked = true
      void rehearse(room, dialog, way.authors ? { ...way, body: { ...way.body, authors: ticked.map(({ author }) => author) } } : way, done)
    }
    for (const input of [radio, ...boxes.map(({ box }) => box)]) input.addEventListener('change', choose)
    const label = h('label', '', radio, h('span', '', ...way.label, h('span', 'quiet small', way.effect)))
    return [label, ...boxes.map(({ author, box }) => h('label', 'author', box, isolated(nameOf(room, author))))]
  })
  set(dialog.get('undo-title'), ...title)
  dialog.get('undo-ways').append(...choices)
  dialog.root.querySelector('input')?.focus()
  void rehearse(room, dialog, ways[0], done)
}

/**
 * @param {RoomClient} room
 * @param {Dialog} dialog
 * @param {Way} way
 * @param {(sentence: string) => void} done
 */
async function rehearse(room, dialog, way, done) {
  const go = dialog.field('undo-go')
  const result = h('div', '', h('p', 'quiet', 'Trying it without changing anything…'))
  dialog.get('undo-result').replaceChildren(result)
  set(go, way.route === 'revert' ? 'Revert' : 'Restore')
  go.disabled = true
  /** @type {Outcome} */
  let outcome
  try {
    outcome = await dialog.json(room.path(way.route), { method: 'POST', body: { ...way.body, dryRun: true }, timeout: historyTimeout })
  } catch (error) {
    return result.replaceChildren(h('p', 'failed', messageOf(error)))
  }
  if (!result.isConnected) return // another way was chosen meanwhile
  const failure = h('p', 'failed')
  result.replaceChildren(...describeDryRun(outcome), failure)

  // With one key, pressing again after a lost answer does not undo twice.
  const headers = { 'Idempotency-Key': crypto.getRandomValues(new Uint32Array(4)).join('-') }
  const choices = dialog.field('undo-ways')
  go.onclick = () => void room.view.act(go, failure, async () => {
    choices.disabled = true
    /** @type {Promise<Outcome>} */
    const answer = room.post(way.route, way.body, headers) // closing the dialog does not hide the outcome
    const real = await answer.finally(() => (choices.disabled = false))
    dialog.close()
    const skipped = real.skipped?.length ? `, ${many(real.skipped.length, 'key')} skipped` : ''
    done(`${way.route === 'revert' ? 'Reverted' : 'Restored'}: ${counted(real) || 'nothing changed'}${skipped}${real.at ? `, from the room as it was ${asOf(real.at)}` : ''}.`)
  })
  go.disabled = total(outcome) === 0 && way.route === 'revert' // a restore also brings back an empty room
}

/** @param {Outcome} outcome */
function describeDryRun(outcome) {
  const { revived, at, entities, skipped = [] } = outcome
  const unchanged = revived ? 'the room would come back empty.' : 'nothing would change.'
  /** @type {HTMLElement[]} */
  const lines = [h('p', '', h('strong', '', 'Dry run: '), total(outcome) > 0 ? `${counted(outcome)}.` : unchanged)]
  if (at) lines.push(h('p', '', `It uses the room as it was ${asOf(at)}.`))
  if (entities.deleted > 0) lines.push(h('p', 'warning', `This removes ${many(entities.deleted, 'shape')} that the room has now.`))
  if (skipped.length > 0) lines.push(h('p', '', `${many(skipped.length, 'key')} skipped, because later work builds on them:`), keyList(skipped))
  return lines
}
