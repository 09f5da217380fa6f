// The editor trusts its document. These are the fields with which one writer could run a script in every reader's page, or freeze it.
// The server's preset guards them too, but a server need not have rules.
import { componentNameOf } from '../patch.js'
import type { Fields } from '../patch.js'
import { confineTexts } from './confine.js'
import { canCleanHtml, cleanHtml } from './html.js'

type Guard = (value: unknown) => unknown

/** The world would convert any other value to a string. */
const html: Guard = (value) => (typeof value === 'object' ? '' : typeof value === 'string' ? cleanHtml(value) : value)

/** An iframe runs a `javascript:` address in the page's origin. */
function webAddress(value: unknown): unknown {
  try {
    return typeof value === 'string' && /^https?:$/.test(new URL(value, 'https://relative.invalid').protocol) ? value : ''
  } catch {
    return ''
  }
}

function within(lowest: number, highest: number): Guard {
  const clamp = (value: unknown) => (Number(value) < lowest ? lowest : Number(value) > highest ? highest : value)
  return (value) => (Array.isArray(value) ? value.map(clamp) : clamp(value))
}

const coordinate = within(-1e9, 1e9)
const multipleOfSize = within(-1e6, 1e6)
const pointCount = within(0, 4096)

/** The editor counts a line's points in every frame, and walks along a line in steps of its thickness. */
const guards = new Map<string, Record<string, Guard>>([
  ['text', { content: html }],
  ['embed', { url: webAddress, embedUrl: webAddress }],
  ['block', { position: coordinate, size: coordinate }],
  ['image', { crop: within(0, 1) }],
  ['penStroke', { points: coordinate, pointCount, thickness: within(0.001, 1e9) }],
  ['elbowArrow', { points: multipleOfSize, pointCount }],
  ['connector', { startBlockUv: multipleOfSize, endBlockUv: multipleOfSize }],
])

/** Returns a component as the editor may safely show it. */
export function sanitize(key: string, data: Fields): Fields {
  const safe = { ...data }
  for (const [name, guard] of Object.entries(guards.get(componentNameOf(key)) ?? {})) {
    if (data[name] !== undefined && data[name] !== null) safe[name] = guard(data[name])
  }
  return safe
}

/**
 * Returns a document that the Woven Canvas editor can safely show without `connect`, such as the `initialState` of a preview. It needs a
 * DOM, to which it adds the style that confines a text to its shape.
 */
export function sanitizeState<State extends Record<string, object>>(state: State): State {
  if (!canCleanHtml()) throw new Error('weft: sanitizeState() needs a DOM; call it in the browser')
  confineTexts(document)
  return Object.fromEntries(Object.entries(state).map(([key, data]) => [key, sanitize(key, data as Fields)])) as State
}
