// How a stored document looks on a page, and how two views differ.
import { migrateComponentData } from '@woven-ecs/canvas-store'
import { boardKey, components, schema } from './app'
import type { Def } from './app'
import type { Fields, Patch, View } from './patch'

export type { Fields, Patch, View }

export const json = JSON.stringify
export const idOf = (key: string): string => key.slice(0, key.indexOf('/'))
export const kindOf = (key: string): string => key.slice(key.indexOf('/') + 1)
export const isLink = (field: string): boolean => field === 'to' || field === 'parent'
export const isEmpty = (record: object): boolean => Object.keys(record).length === 0
export const hasEntity = (view: View, id: unknown): boolean => Object.keys(view).some((key) => idOf(key) === id)

/** Reports whether pages show the component with this key. */
export const isKnown = (key: string): boolean => key === boardKey || (Object.hasOwn(components, kindOf(key)) && !key.startsWith('SINGLETON/'))

export function mapValues<A, B>(record: Readonly<Record<string, A>>, f: (value: A, name: string) => B): Record<string, B> {
  const result: Record<string, B> = {}
  for (const name in record) result[name] = f(record[name], name)
  return result
}

export function filtered<T>(record: Readonly<Record<string, T>>, keep: (value: T, name: string) => unknown): Record<string, T> {
  return Object.fromEntries(Object.entries(record).filter(([name, value]) => keep(value, name)))
}

/** Returns a frame's text without the marks that make pages resolve an arrow's link to a deleted shape as null. */
export const unmarked = (text: string): string => text.replaceAll('"to":"weft:deleted:', '"to":"')

/** Compares JSON values. It is several times faster than isDeepStrictEqual. */
export function equal(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return false
  if (Array.isArray(a) || Array.isArray(b)) return Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((item, i) => equal(item, b[i]))
  for (const name in a) if (!equal((a as Fields)[name], (b as Fields)[name])) return false
  for (const name in b) if (!(name in a)) return false
  return true
}

/** Returns a value as a page shows it, if it suits its field. Any other value is returned as it is, so no page can agree with it. */
function shown({ type, length, size, values }: Def, value: unknown): unknown {
  const count = length ?? size
  if (count && value !== null && typeof (value ??= []) === 'object') {
    const numbers = Object.values(value as object).map((n: unknown) => n ?? 0)
    while (numbers.length < count) numbers.push(0)
    return numbers
  }
  if (type === 'number') return value ?? 0
  return value !== undefined ? value : { string: '', boolean: false, ref: null, array: [], enum: values?.[0] }[type]
}

/** Returns a whole component as a person sees it. */
export function seen(key: string, data: Fields): Fields {
  const kind = kindOf(key)
  if (kind === 'Box') data = migrateComponentData(data, (data._version ?? null) as string | null, components.Box.migrations).data
  return mapValues(schema[kind].fields, (def, name) => shown(def, data[name]))
}

export function viewOf(state: Patch): View {
  const view: View = {}
  for (const key in state) if (state[key]._exists !== false && isKnown(key)) view[key] = seen(key, state[key])
  return view
}

/** A field that is not as it should be. If the component is missing on one side, the field is _exists. */
export interface Difference {
  key: string
  field: string
  actual: unknown
  expected: unknown
}

export const valueIn = (view: View, key: string, field: string): unknown => (field === '_exists' ? key in view : view[key]?.[field])

export function differences(actual: View, expected: View): Difference[] {
  const found: Difference[] = []
  for (const key in actual) {
    const [a, b] = [actual[key], expected[key]]
    if (!b) found.push({ key, field: '_exists', actual: true, expected: false })
    else if (a !== b) for (const field in a) if (!equal(a[field], b[field])) found.push({ key, field, actual: a[field], expected: b[field] })
  }
  for (const key in expected) if (!actual[key]) found.push({ key, field: '_exists', actual: false, expected: true })
  return found
}

/** Puts a difference into words, as in "title/Note: Ada shows x 1, the room has x 2". */
export function describe({ key, field, actual, expected }: Difference, first: string, second: string): string {
  const words = (value: unknown) => (field !== '_exists' ? `${field} ${json(value)}` : value ? 'the component' : 'nothing')
  return `${key}: ${first} ${words(actual)}, ${second} ${words(expected)}`
}

/** Returns an entity's parent, the parent's parent, and so on, each once. */
export function ancestors(view: View, id: string): string[] {
  const found: string[] = []
  for (let at = view[`${id}/Frame`]?.parent; typeof at === 'string' && !found.includes(at); at = view[`${at}/Frame`]?.parent) found.push(at)
  return found
}

/** Returns the keys of the frames that are their own ancestors. */
export const inCycles = (view: View): string[] => Object.keys(view).filter((key) => view[key].parent && ancestors(view, idOf(key)).includes(idOf(key)))

/** Reports whether a key is the mark by which a page knows its user's entity. No document has such a key. */
export const isMark = (key: string): boolean => key.includes('/weft:own:')
