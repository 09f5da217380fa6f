// How a socket's handshake carries the token. Proxies log URLs, and the only header that a page can set is the list of subprotocols.

export interface Handshake {
  url: URL
  protocols: string[]
}

/** The server answers with this name. A browser fails a socket whose server picks none of the subprotocols. */
const protocol = 'weft'

export function handshakeOf(address: URL, token: string, tokenInUrl = false): Handshake {
  const url = new URL(address)
  if (!tokenInUrl) return { url, protocols: [protocol, protocolOf(token)] }
  url.searchParams.set('token', token)
  return { url, protocols: [] }
}

/** A subprotocol's name allows few characters. A JWT has no others, so it keeps its length, which proxies limit. */
function protocolOf(token: string): string {
  if (/^[\w.-]+$/.test(token)) return `${protocol}.token.${token}`
  const bytes = Array.from(new TextEncoder().encode(token), (byte) => String.fromCharCode(byte)).join('')
  return `${protocol}.base64url.${btoa(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`
}
