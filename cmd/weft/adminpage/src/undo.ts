// The dialog that restores or reverts. It sends only a request whose dry run it has shown.
import { type Author, messageOf, type Moment, nameOf, type Outcome, type Point, type Room } from './api'
import { byId, counted, keyList, total, when } from './parts'

/** One way to go back. */
export interface Way {
  route: 'restore' | 'revert'
  body: object
  label: Child[]
  effect: string
  /** The authors among whom to choose. */
  authors?: Author[]
}

export function revert(author: Author, from: Moment, to: Moment | undefined, which: string): Way {
  return { route: 'revert', body: { ...author, from, to }, label: ['Revert what ', isolated(nameOf(author)), ` did ${which}`], effect: 'Later changes by others stay.' }
}

export function revertSeveral(authors: Author[], from: Moment, to: Moment | undefined, which: string): Way {
  return { route: 'revert', body: { from, to }, authors, label: [`Revert what several authors did ${which}`], effect: 'Later changes by others stay.' }
}

export type Target = { at: Moment } | { version: string }

export function restoreDeleted(target: Target): Way {
  return { route: 'restore', body: { ...target, onlyDeleted: true }, label: ['Bring back only what was deleted since'], effect: 'Nothing else is touched.' }
}

export function restoreAll(target: Target): Way {
  return { route: 'restore', body: target, label: ['Put the whole room back'], effect: "Everyone's later work is undone too." }
}

/** Where the changes are no longer kept, a restore uses an earlier state than the one asked for. */
const asOf = ({ timestamp, time }: Point): string => (timestamp > 0 ? `at ${when(time)}` : 'before its first change')

const dialog = byId<HTMLDialogElement>('undo')
const go = byId<HTMLButtonElement>('undo-go')

/** Offers the ways, with the first one chosen. done gets a sentence about the outcome. */
export function offer(room: Room, title: Child[], ways: [Way, ...Way[]], done: (sentence: string) => void): void {
  const choices = ways.flatMap((way, at) => {
    const radio = Object.assign(h('input'), { type: 'radio', name: 'way', checked: at === 0 })
    const boxes = (way.authors ?? []).map((author) => ({ author, box: Object.assign(h('input'), { type: 'checkbox', checked: true }) }))
    const choose = () => {
      const ticked = boxes.filter(({ box }) => box.checked)
      for (const { box } of boxes) box.disabled = box.checked && ticked.length === 1 // a revert needs an author
      radio.checked = true
      void rehearse(room, way.authors ? { ...way, body: { ...way.body, authors: ticked.map(({ author }) => author) } } : way, done)
    }
    for (const input of [radio, ...boxes.map(({ box }) => box)]) input.addEventListener('change', choose)
    const label = h('label', '', radio, h('span', '', ...way.label, h('span', 'quiet small', way.effect)))
    return [label, ...boxes.map(({ author, box }) => h('label', 'author', box, isolated(nameOf(author))))]
  })
  set(byId('undo-title'), ...title)
  byId('undo-ways').replaceChildren(...choices)
  dialog.showModal()
  void rehearse(room, ways[0], done)
}

async function rehearse(room: Room, way: Way, done: (sentence: string) => void): Promise<void> {
  const result = h('div', '', h('p', 'quiet', 'Trying it without changing anything…'))
  byId('undo-result').replaceChildren(result)
  set(go, way.route === 'revert' ? 'Revert' : 'Restore')
  go.disabled = true
  let outcome: Outcome
  try {
    outcome = await room.post<Outcome>(way.route, { ...way.body, dryRun: true })
  } catch (error) {
    return result.replaceChildren(h('p', 'failed', messageOf(error)))
  }
  if (!result.isConnected) return // another way was chosen meanwhile
  const failure = h('p', 'failed')
  result.replaceChildren(h('p', '', h('strong', '', 'Dry run: '), total(outcome) > 0 ? `${counted(outcome)}.` : outcome.revived ? 'the room would come back empty.' : 'nothing would change.'))
  if (outcome.at) result.append(h('p', '', `It uses the room as it was ${asOf(outcome.at)}.`))
  if (outcome.entities.deleted > 0) result.append(h('p', 'warning', `This removes ${many(outcome.entities.deleted, 'shape')} that the room has now.`))
  if (outcome.skipped?.length) result.append(h('p', '', `${many(outcome.skipped.length, 'key')} skipped, because later work builds on them:`), keyList(outcome.skipped))
  result.append(failure)

  // With one key, pressing again after a lost answer does not undo twice.
  const headers = { 'Idempotency-Key': crypto.getRandomValues(new Uint32Array(4)).join('-') }
  const carryOut = async () => {
    const choices = byId<HTMLFieldSetElement>('undo-ways')
    go.disabled = choices.disabled = true
    try {
      const real = await room.post<Outcome>(way.route, way.body, headers)
      if (result.isConnected) dialog.close()
      const skipped = real.skipped?.length ? `, ${many(real.skipped.length, 'key')} skipped` : ''
      done(`${way.route === 'revert' ? 'Reverted' : 'Restored'}: ${counted(real) || 'nothing changed'}${skipped}${real.at ? `, from the room as it was ${asOf(real.at)}` : ''}.`)
    } catch (error) {
      set(failure, messageOf(error))
      if (result.isConnected) go.disabled = false
    }
    choices.disabled = false
  }
  go.onclick = () => void carryOut()
  go.disabled = total(outcome) === 0 && way.route === 'revert' // a restore also brings back an empty room
}
