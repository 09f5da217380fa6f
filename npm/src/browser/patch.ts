// Keys, components and patches, as the room understands them. No function changes its arguments.

/** A component, or an entry of a patch. `_exists` creates or deletes; without it, an entry is an update. */
export type Fields = Record<string, unknown>
export type Patch = Record<string, Fields>

interface Delta {
  __buf: 1
  len: number
  runs: [number, unknown[]][]
}

export const deletion: Fields = { _exists: false }
export const entityOf = (key: string): string => key.slice(0, key.indexOf('/'))
export const componentNameOf = (key: string): string => key.slice(key.indexOf('/') + 1)
export const isSingleton = (key: string): boolean => key.startsWith('SINGLETON/')
export const isEmpty = (record: object): boolean => Object.keys(record).length === 0
export const sizeOf = (patch: Patch): number => JSON.stringify(patch).length
const isDelta = (value: unknown): value is Delta => (value as Delta | null)?.__buf === 1

export function pick<T>(record: Record<string, T>, predicate: (name: string, value: T) => unknown): Record<string, T> {
  return Object.fromEntries(Object.entries(record).filter(([name, value]) => predicate(name, value)))
}

export const omit = <T>(record: Record<string, T>, ...names: string[]): Record<string, T> => pick(record, (name) => !names.includes(name))

export function mapValues<T, U>(record: Record<string, T>, map: (value: T, name: string) => U): Record<string, U> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]))
}

/**
 * Returns a deep copy of JSON-like data, which may contain typed arrays. Unlike `structuredClone` and IndexedDB, it can read a proxy, such
 * as those that Vue puts around all that is reached through a `ref()`.
 */
export function copyOf<T>(value: T): T {
  if (Array.isArray(value)) return value.map(copyOf) as T
  if (typeof value !== 'object' || value === null) return value
  if (ArrayBuffer.isView(value)) return structuredClone(value)
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, copyOf(member)])) as T
}

export function equal(a: unknown, b: unknown): boolean {
  if (Object.is(a, b) || a === b) return true
  if (!a || !b || typeof a !== 'object' || typeof b !== 'object') return false
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((item, i) => equal(item, b[i]))
  return Object.keys({ ...a, ...b }).every((name) => equal((a as Fields)[name], (b as Fields)[name]))
}

/** Returns the fields of `next` that `base` lacks, or has with another value. */
export const changedFields = (base: Fields, next: Fields): Fields => pick(next, (name, value) => !equal(base[name], value))

/** Returns an entry with whole lists in place of its buffer deltas. */
export function expandDeltas(base: Fields | undefined, entry: Fields): Fields {
  const result = { ...entry }
  for (const [name, delta] of Object.entries(entry)) {
    if (!isDelta(delta)) continue
    const old: unknown[] = Array.isArray(base?.[name]) ? base[name] : []
    const list = Array.from({ length: delta.len }, (_, i) => (i < old.length ? old[i] : 0))
    for (const [offset, values] of delta.runs) for (const [i, value] of values.entries()) if (offset + i in list) list[offset + i] = value
    result[name] = list
  }
  return result
}

/** Returns the delta from one list to the next. It has only the elements that differ, so the room keeps other people's. */
export function deltaOf(old: unknown[], next: unknown[]): Delta {
  const runs: Delta['runs'] = []
  let end = -1
  next.forEach((value, i) => {
    if (equal(value, i < old.length ? old[i] : 0)) return
    if (i === end) runs.at(-1)![1].push(value)
    else runs.push([i, [value]])
    end = i + 1
  })
  return { __buf: 1, len: next.length, runs }
}

/** Returns a component after an entry. An update creates a missing singleton, but no other component. */
export function applyEntry(key: string, base: Fields | undefined, entry: Fields): Fields | undefined {
  if (entry._exists === false || !(base || entry._exists === true || isSingleton(key))) return undefined
  return { ...base, ...expandDeltas(base, entry) }
}

/** Returns one entry with the effect of two entries that have no deltas. */
export function joinEntries(first: Fields | undefined, second: Fields): Fields {
  return '_exists' in second ? second : first?._exists === false ? first : { ...first, ...second }
}

/**
 * Splits a patch into pieces of whole entities. Each is far smaller than `tooLongSize`, the size of a message that the server has rejected,
 * unless it is a single entity.
 */
export function splitPatch(patch: Patch, tooLongSize: number): Patch[] {
  const entities = new Map<string, Patch>()
  const pieces: Patch[] = []
  for (const [key, entry] of Object.entries(patch)) entities.set(entityOf(key), { ...entities.get(entityOf(key)), [key]: entry })
  let size = 0
  for (const entity of entities.values()) {
    if (pieces.length === 0 || size + sizeOf(entity) > tooLongSize / 8) size = 0
    if (size === 0) pieces.push({})
    size += sizeOf(entity)
    Object.assign(pieces.at(-1)!, entity)
  }
  return pieces
}
