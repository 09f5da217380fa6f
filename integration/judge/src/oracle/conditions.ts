// The oracle of the values that an edit expects.
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { Fields, Patch } from '../view'

function matches(value: unknown, expected: unknown): boolean {
  const digest = (expected as { __sha256?: string } | null)?.__sha256
  return digest ? createHash('sha256').update(String(value)).digest('hex').slice(0, 16) === digest : isDeepStrictEqual(value ?? null, expected)
}

/** Returns the keys whose values are not as expected. */
export function staleKeys(state: Record<string, Fields | undefined>, expect: Patch = {}): string[] {
  return Object.keys(expect).filter((key) => {
    const data = state[key]?._exists === false ? undefined : state[key]
    return !Object.entries(expect[key]).every(([name, value]) => matches(name === '_exists' ? !!data : data?.[name], value))
  })
}
