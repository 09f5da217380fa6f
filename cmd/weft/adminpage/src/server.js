// Requests to the HTTP API. Each ends with the signal that it is given.
import { withLocalTimes } from './format.js'

// Weft serves the page at /, so the page's own path is the prefix that a proxy has removed.
const prefix = location.pathname.replace(/\/+$/, '')

/** Where the tab keeps its API key. */
export const keyName = `weft.key${prefix}`

/** A request has failed. The status is 0 if there was no answer. */
export class RequestError extends Error {
  /**
   * @param {number} status
   * @param {string} message
   */
  constructor(status, message) {
    super(message)
    this.status = status
  }
}

/** @param {unknown} error */
export const statusOf = (error) => (error instanceof RequestError ? error.status : undefined)

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error))

/**
 * Resolves to `instead` if the answer is 404.
 * @type {<T, U>(answer: Promise<T>, instead: U) => Promise<T | U>}
 */
export const unlessMissing = (answer, instead) =>
  answer.catch((/** @type {unknown} */ error) => {
    if (statusOf(error) === 404) return instead
    throw error
  })

/**
 * An id as one segment of a path.
 * @param {string} id
 */
export function segment(id) {
  if (id === '.' || id === '..') throw new RequestError(0, `A browser cannot put the id “${id}” into an address. Use the weft command.`)
  return encodeURIComponent(id)
}

/**
 * Says why a key cannot be sent in a header, or nothing.
 * @param {string} key
 */
export function faultOfKey(key) {
  const code = /[^ -~]/u.exec(key)?.[0].codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')
  return code ? `The key contains U+${code}, which no key has. Paste it again, without quotes or invisible characters.` : ''
}

/**
 * @typedef {object} Options
 * @property {string} [method]
 * @property {Query} [query]
 * @property {object} [body] sent as JSON
 * @property {Record<string, string>} [headers]
 * @property {number} [timeout] in seconds, for the whole answer; 0 for none
 */

/**
 * Sends a request, and gives a successful response to `read`. It rejects with a {@link RequestError}.
 * @template T
 * @param {AbortSignal} ended
 * @param {string} path
 * @param {Options} options
 * @param {(response: Response) => Promise<T>} read
 */
export async function request(ended, path, { method, query = {}, body, headers, timeout = 10 }, read) {
  const key = sessionStorage.getItem(keyName) ?? ''
  if (faultOfKey(key)) throw new RequestError(401, faultOfKey(key))
  const search = new URLSearchParams(Object.entries(query).flatMap(([name, value]) => [value ?? []].flat().map((one) => [name, String(one)]))).toString()
  const late = new AbortController()
  const timer = timeout ? setTimeout(() => late.abort(), timeout * 1000) : undefined
  try {
    const response = await fetch(`${location.origin}${prefix}${path}${search && '?'}${search}`, {
      method, body: JSON.stringify(body), cache: 'no-store', signal: AbortSignal.any([ended, late.signal]),
      headers: { ...headers, ...(key && { Authorization: `Bearer ${key}` }) },
    })
    if (response.ok) return await read(response)
    /** @type {Promise<{ detail?: string } | undefined>} */
    const answer = response.json().catch(() => undefined)
    const problem = await answer
    throw new RequestError(response.status, withLocalTimes(problem?.detail ?? `the server answered with ${response.status}`))
  } catch (error) {
    if (error instanceof RequestError) throw error
    throw new RequestError(0, late.signal.aborted ? `there was no answer within ${timeout} s` : 'the node cannot be reached')
  } finally {
    clearTimeout(timer)
  }
}

/**
 * @template T
 * @param {AbortSignal} ended
 * @param {string} path
 * @param {Options} options
 * @returns {Promise<T>}
 */
export const requestJSON = (ended, path, options = {}) => request(ended, path, options, (response) => response.json())

/**
 * Gives the data of each event in a stream to `take`, until the stream ends.
 * @template T
 * @param {Response} response
 * @param {(event: T) => void} take
 */
export async function readEvents(response, take) {
  /** @type {(text: string) => T} */
  const parse = JSON.parse
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  for (let rest = ''; ; ) {
    const { value } = (await reader?.read()) ?? {}
    if (value === undefined) return
    const events = (rest + value).split('\n\n')
    rest = events.pop() ?? ''
    for (const line of events.flatMap((event) => event.split('\n'))) {
      if (line.startsWith('data:')) take(parse(line.slice('data:'.length)))
    }
  }
}
