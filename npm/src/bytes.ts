// Encodings and signatures without Node's modules, which an edge runtime lacks. Web Crypto would make them asynchronous.

import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text)

export const toBase64 = (bytes: Uint8Array) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))

export const toBase64Url = (bytes: Uint8Array) => toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

/** Reads either alphabet, with or without padding. Any other text gives no bytes. */
export function fromBase64(text: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (character) => character.charCodeAt(0))
  } catch {
    return new Uint8Array()
  }
}

const bytesOf = (data: string | Uint8Array): Uint8Array => (typeof data === 'string' ? utf8(data) : data)

/** Returns the HMAC-SHA256 of the joined parts. Text counts as UTF-8. */
export const sign = (key: string | Uint8Array, ...parts: (string | Uint8Array)[]): Uint8Array =>
  parts.reduce((mac, part) => mac.update(bytesOf(part)), hmac.create(sha256, bytesOf(key))).digest()

/** Compares in a time that does not reveal where the signatures differ. */
export function sameSignature(expected: string, given: string): boolean {
  let difference = expected.length ^ given.length
  for (let i = 0; i < expected.length; i++) difference |= expected.charCodeAt(i) ^ given.charCodeAt(i)
  return difference === 0
}
