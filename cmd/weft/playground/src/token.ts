// Reads a token's claims, to say when it has expired or which room it is for.

interface Claims {
  roomId?: unknown
  canWrite?: unknown
  exp?: unknown
}

/** The token for joining `weft serve --dev` as a reader. */
export const readerToken = 'reader'

/** What the address has when it brings no token. The page then makes its own with `tokenFor`. */
export const noToken = 'dev'

/** An unsigned JWT for a person. `weft serve --dev` believes it, so the history and the admin page show who they are. */
export function tokenFor(subject: string, name: string): string {
  const encoded = (part: object) => btoa(String.fromCharCode(...new TextEncoder().encode(JSON.stringify(part))))
  return `${encoded({ alg: 'none' })}.${encoded({ sub: subject, name })}.`.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

/** True if `token` is read-only. */
export function isReader(token: string): boolean {
  return token === readerToken || claimsOf(token).canWrite === false
}

/** A sentence saying why `token` cannot be valid for `room`; empty if its claims show no problem. */
export function faultOf(token: string, room: string): string {
  const { exp, roomId } = claimsOf(token)
  if (typeof exp === 'number' && exp * 1000 <= Date.now()) return `The token in the address expired at ${new Date(exp * 1000).toLocaleString()}.`
  if (typeof roomId === 'string' && roomId !== room) return `The token in the address is for the room ${roomId}.`
  return ''
}

function claimsOf(token: string): Claims {
  try {
    const payload = (token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/')
    const bytes = Uint8Array.from(atob(payload), (letter) => letter.charCodeAt(0))
    const claims: unknown = JSON.parse(new TextDecoder().decode(bytes))
    return claims && typeof claims === 'object' ? claims : {}
  } catch {
    // Not a JWT, which is fine.
    return {}
  }
}
