// Small pieces that the parts of the timeline share.
import type { Counts, Tally } from './api'

export const byId = <T extends HTMLElement = HTMLElement>(id: string): T => document.getElementById(id) as T

export function button(text: string, act: () => void, className = ''): HTMLButtonElement {
  const element = h('button', className, text)
  element.type = 'button'
  element.addEventListener('click', act)
  return element
}

/** The other time at which the local clock reads the same, in the night when it goes back. */
export function twinOf(time: number): number | undefined {
  const offset = (at: number) => new Date(at).getTimezoneOffset() * 60_000
  const day = 86_400_000
  const step = offset(time + day) - offset(time - day)
  return step > 0 ? [time - step, time + step].find((other) => other - offset(other) === time - offset(time)) : undefined
}

/** A local time of day. One that occurs twice has its zone. */
export function clock(time: string | number): string {
  const date = new Date(time)
  return date.toLocaleTimeString('en-GB', { timeStyle: twinOf(date.getTime()) === undefined ? 'medium' : 'long' })
}

/** A local time, with its date unless it is today. */
export function when(time: string | number): string {
  const date = new Date(time)
  return date.toDateString() === new Date().toDateString() ? clock(time) : `${date.toLocaleDateString('en-GB', { dateStyle: 'medium' })}, ${clock(time)}`
}

export const total = (counts: Counts): number => counts.created + counts.changed + counts.deleted

/** Such as "3 shapes created, 1 deleted (16 components)"; empty if all are 0. */
export function counted(tally: Tally): string {
  const phrase = (counts: Counts, noun: string) => (['created', 'changed', 'deleted'] as const)
    .filter((how) => counts[how] > 0)
    .map((how, at) => `${at === 0 ? many(counts[how], noun) : counts[how].toLocaleString('en')}\u00a0${how}`)
    .join(', ')
  return total(tally.entities) > 0 ? `${phrase(tally.entities, 'shape')} (${many(total(tally), 'component')})` : phrase(tally, 'component')
}

const mostKeys = 200

export function keyList(keys: string[]): HTMLElement {
  const element = h('ul', 'keys', ...keys.slice(0, mostKeys).map((key) => h('li', '', isolated(key))))
  if (keys.length > mostKeys) element.append(h('li', 'quiet', `and ${(keys.length - mostKeys).toLocaleString('en')} more`))
  element.tabIndex = 0 // it scrolls
  return element
}
