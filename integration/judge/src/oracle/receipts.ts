// The oracle of the module's repeated edits: while the room has an edit of a tab, it applies neither that edit nor an earlier edit of the tab.
import type { Client } from '../browser/network'
import type { Frame } from '../site/site'
import type { Moment } from './timeline'

function named({ name }: Client, { messageId = '' }: Frame) {
  const [tab, number] = messageId.split('.')
  return { tab: `${name} ${tab}`, number: Number(number) }
}

export class Receipts {
  readonly #applied: { tab: string; number: number; moment: Moment }[] = []

  add(client: Client, frame: Frame, moment: Moment): void {
    this.#applied.push({ ...named(client, frame), moment })
  }

  cover(client: Client, frame: Frame): boolean {
    const { tab, number } = named(client, frame)
    return this.#applied.some((edit) => edit.tab === tab && edit.number >= number && !edit.moment.lost)
  }

  /** Reports whether the edit that must precede a frame is missing, or whether the room has an earlier form of the frame's edit. */
  contradict(client: Client, { messageId, after, first }: Frame): boolean {
    const has = (messageId: string) => this.cover(client, { type: 'patch', messageId })
    return (after !== undefined && !has(after)) || (first !== undefined && has(`${messageId!.split('.')[0]}.${first}`))
  }
}
