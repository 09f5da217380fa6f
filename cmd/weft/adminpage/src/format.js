// Numbers, times and sizes as text.

/** @param {number} n */
export const number = (n) => n.toLocaleString('en')

/** @type {(n: number, one: string, more?: string) => string} */
export const many = (n, one, more = `${one}s`) => `${number(n)} ${n === 1 ? one : more}`

/** @type {<T>(items: T[], of: (item: T) => number) => number} */
export const sum = (items, of) => items.reduce((all, item) => all + of(item), 0)

/** @param {number} n a rate */
export const pace = (n) => (n >= 10 ? number(Math.round(n)) : n.toFixed(1).replace(/\.0$/, ''))

/** @param {number} seconds */
export function span(seconds) {
  if (seconds < 60) return `${Math.max(0, Math.floor(seconds))} s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`
  if (seconds < 2 * 86400) return `${Math.floor(seconds / 3600)} h`
  return `${Math.floor(seconds / 86400)} days`
}

/** @param {number} seconds */
export function delay(seconds) {
  if (seconds < 0.001) return '< 1 ms'
  return seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${seconds.toFixed(1)} s`
}

/** @param {string} time */
export const since = (time) => span((Date.now() - Date.parse(time)) / 1000)

/**
 * The other time at which the local clock reads the same, in the night when it goes back.
 * @param {number} time
 */
export function twinOf(time) {
  /** @param {number} at */
  const offset = (at) => new Date(at).getTimezoneOffset() * 60_000
  const day = 86_400_000
  const step = offset(time + day) - offset(time - day)
  return step > 0 ? [time - step, time + step].find((other) => other - offset(other) === time - offset(time)) : undefined
}

/**
 * A local time of day. One that occurs twice has its zone.
 * @param {string | number} time
 */
export function clock(time) {
  const date = new Date(time)
  return date.toLocaleTimeString('en-GB', { timeStyle: twinOf(date.getTime()) === undefined ? 'medium' : 'long' })
}

/**
 * A local time, with its date unless it is today.
 * @param {string | number} time
 */
export function when(time) {
  const date = new Date(time)
  return date.toDateString() === new Date().toDateString() ? clock(time) : `${date.toLocaleDateString('en-GB', { dateStyle: 'medium' })}, ${clock(time)}`
}

/**
 * Makes the times in a sentence of the server local, like all others on the page.
 * @param {string} text
 */
export const withLocalTimes = (text) => text.replace(/(?<= )\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, (time) => (Date.parse(time) ? when(time) : time))

/** @param {number} bytes */
export function size(bytes) {
  if (bytes < 1000) return `${bytes} B`
  if (bytes < 1e6) return `${Math.round(bytes / 1e3)} kB`
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`
}

const maxText = 100_000

/**
 * Indented JSON, cut to a length that a page can show.
 * @param {unknown} value
 */
export function pretty(value) {
  const text = JSON.stringify(value, null, 2)
  return text.length > maxText ? `${text.slice(0, maxText)}\n… and ${size(text.length - maxText)} more` : text
}

/** @param {string} permissions */
export const rights = (permissions) => (permissions === 'readonly' ? 'read-only' : 'read-write')
