// The conditions of an edit: the values that the room must have for it. docs/reference/messages.md describes them.
import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js'
import { equal, isEmpty, isSingleton, mapValues } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Edit, Pending } from './pending.js'
import { fieldChangesOf, hasUnseenWords, isConditional, isCreation, rulesOf, valueIn } from './rebase.js'

/** A longer text travels as its digest, which takes about as many bytes. */
const maxLiteralLength = 32
const digestBytes = 8

const absent: Fields = { _exists: false }

/** Returns the values that the room must have. `patch` is the edit as it is sent, which may have further fields. */
export function expectationsOf(pending: Pending, edit: Edit, patch: Patch, withClaims: boolean): Patch | undefined {
  const expected: Patch = {}
  for (const [key, entry] of Object.entries(patch)) {
    const fields = isEmpty(rulesOf(edit, key)) ? {} : expectedIn(pending, edit, key, entry)
    if (!isEmpty(fields)) expected[key] = fields
  }
  for (const key of (withClaims && edit.claims) || []) expected[key] = absent
  return isEmpty(expected) ? undefined : expected
}

function expectedIn(pending: Pending, edit: Edit, key: string, sent: Fields): Fields {
  const changes = fieldChangesOf(edit, key).filter(isConditional)
  const seen = pending.tryView(key, edit) ?? undefined
  if (changes.length > 0 && '_exists' in edit.patch[key]! && (!seen || isCreation(edit, key))) return absent

  // The room compares its own form of a value, which may be unmigrated or missing.
  const stored = pending.unmigratedView(key, edit)
  const expected: Fields = {}
  for (const [field, rule] of Object.entries(rulesOf(edit, key))) {
    const isCarriedAlong = field in sent && !(field in edit.patch[key]!)
    if (isCarriedAlong && isConditional({ rule })) expected[field] = stored?.[field] ?? null
  }
  for (const change of changes) {
    const isCurrent = sent._exists === false ? !hasUnseenWords(seen!, change) : equal(change.base, valueIn(seen, change))
    expected[change.field] = isCurrent ? (stored?.[change.field] ?? null) : change.base
  }
  // A deleted component would match too.
  if (Object.values(expected).includes(null) && !isSingleton(key)) expected._exists = true
  return expected
}

export function withDigests(expected: Patch): Patch {
  const isLong = (value: unknown): value is string => typeof value === 'string' && value.length > maxLiteralLength
  const digestOf = (text: string) => ({ __sha256: bytesToHex(sha256(utf8ToBytes(text)).subarray(0, digestBytes)) })
  return mapValues(expected, (fields) => mapValues(fields, (value) => (isLong(value) ? digestOf(value) : value)))
}

/** Reports whether a component has the expected values. */
export function meets(data: Fields | undefined, { _exists = !!data, ...fields }: Fields = {}): boolean {
  return _exists === !!data && Object.entries(fields).every(([name, value]) => equal(data?.[name] ?? null, value))
}
