// The controls that choose a span of time and an author.
import type { Author } from './api'
import { byId } from './parts'

const from = byId<HTMLInputElement>('span-from')
const to = byId<HTMLInputElement>('span-to')
const author = byId<HTMLSelectElement>('span-author')

/** The times are RFC 3339. The controls show whole seconds, and both are included. */
export function chosenSpan(): { from?: string; to?: string; author: Author | null } {
  const read = ({ value }: HTMLInputElement, more: number) => (Date.parse(value) > 0 ? new Date(Date.parse(value) + more).toISOString() : undefined)
  return { from: read(from, 0), to: read(to, 999), author: author.value ? (JSON.parse(author.value) as Author) : null }
}

/** Sets the span, in milliseconds. An end that is not given is open. */
export function chooseSpan(start?: number, end?: number): void {
  const local = (time?: number) => (time === undefined ? '' : new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 19))
  from.value = local(start)
  to.value = local(end)
}

export function chooseEverything(): void {
  chooseSpan()
  author.value = ''
}
