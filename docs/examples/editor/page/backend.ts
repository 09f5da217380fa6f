// How the page talks to its backend.

import type { TokenResponse } from '../server/app'

/** The board that the page shows. Without one, it lists them all. */
export const room = new URLSearchParams(location.search).get('room') ?? ''
/** The earlier moment of the board that the page previews, if any. */
export const at = new URLSearchParams(location.search).get('at')
export const roomUrl = `/api/rooms/${encodeURIComponent(room)}`

/** Stands in for `AbortSignal.timeout`, which Safari 15 lacks. */
export function timeoutSignal(milliseconds: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(), milliseconds)
  return controller.signal
}

/** The backend has no such thing, or none for this user. */
export class NotFound extends Error {}

function unreachable(): never {
  throw new Error('The server cannot be reached. Check your connection, and try again.')
}

/** Calls the backend with JSON. The message of each error that it throws is meant for the user. */
export async function call<T>(url: string, method = 'GET', content?: object): Promise<T> {
  const body = content && { body: JSON.stringify(content), headers: { 'Content-Type': 'application/json' } }
  const response = await fetch(url, { method, signal: timeoutSignal(60_000), ...body }).catch(unreachable)
  if (response.ok) return (response.status === 204 ? undefined : await response.json().catch(unreachable)) as T
  if (response.status === 401) location.replace(`/login.html${location.search}`)
  // The backend explains in plain text. Anything else is the error page of a proxy.
  if (!response.headers.get('Content-Type')?.startsWith('text/plain')) unreachable()
  const message = await response.text().catch(unreachable)
  throw response.status === 404 ? new NotFound(message) : new Error(message)
}

/** Returns a token with the user and the board as they are now, or undefined if the board is gone. */
export const accessTo = (room: string) =>
  call<TokenResponse>(`/api/rooms/${encodeURIComponent(room)}/token`).catch((error: unknown) => {
    if (!(error instanceof NotFound)) throw error
    return undefined
  })

export const tokenFor = async (room: string) => (await accessTo(room))?.credentials ?? null
