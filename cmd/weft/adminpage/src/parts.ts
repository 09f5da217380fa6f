// Small pieces that the parts of the timeline share.
import type { Counts } from './api'

export const byId = <T extends HTMLElement = HTMLElement>(id: string): T => document.getElementById(id) as T

export function button(text: string, act: () => void, className = ''): HTMLButtonElement {
  const element = h('button', className, text)
  element.type = 'button'
  element.addEventListener('click', act)
  return element
}

/** A local time, with its date unless it is today. */
export function when(time: string | number): string {
  const date = new Date(time)
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString('en-GB') : date.toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' })
}

export const total = (counts: Counts): number => counts.created + counts.changed + counts.deleted

/** Such as "3 created, 1 deleted"; empty if all are 0. */
export function counted(counts: Counts): string {
  return (['created', 'changed', 'deleted'] as const).flatMap((how) => (counts[how] ? `${counts[how].toLocaleString('en')}\u00a0${how}` : [])).join(', ')
}

const mostKeys = 200

export function keyList(keys: string[]): HTMLElement {
  const element = h('ul', 'keys', ...keys.slice(0, mostKeys).map((key) => h('li', '', isolated(key))))
  if (keys.length > mostKeys) element.append(h('li', 'quiet', `and ${(keys.length - mostKeys).toLocaleString('en')} more`))
  element.tabIndex = 0 // it scrolls
  return element
}
