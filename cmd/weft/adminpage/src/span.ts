// The controls that choose a span of time and an author.
import type { Author } from './api'
import { byId, twinOf } from './parts'

const from = byId<HTMLInputElement>('span-from')
const to = byId<HTMLInputElement>('span-to')
const author = byId<HTMLSelectElement>('span-author')

/** What chooseSpan has put into a control. The text alone is ambiguous in the hour that occurs twice in autumn. */
const chosen = new Map<HTMLInputElement, { text: string; time: number }>()

/** The times are RFC 3339. The controls show whole seconds, and both are included. */
export function chosenSpan(): { from?: string; to?: string; author: Author | null } {
  return { from: read(from, Math.min, 0), to: read(to, Math.max, 999), author: author.value ? (JSON.parse(author.value) as Author) : null }
}

/** pick decides about a typed time that occurs twice. */
function read(control: HTMLInputElement, pick: (...times: number[]) => number, more: number): string | undefined {
  const typed = Date.parse(control.value)
  if (!(typed > 0)) return undefined
  const known = chosen.get(control)
  return new Date((known?.text === control.value ? known.time : pick(typed, twinOf(typed) ?? typed)) + more).toISOString()
}

/** Sets the span, in milliseconds. An end that is not given is open. */
export function chooseSpan(start?: number, end?: number): void {
  for (const [control, time] of [[from, start], [to, end]] as const) {
    control.value = time === undefined ? '' : new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
    chosen.set(control, { text: control.value, time: Math.floor((time ?? 0) / 1000) * 1000 })
  }
}

export function chooseEverything(): void {
  chooseSpan()
  author.value = ''
}
