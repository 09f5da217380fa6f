// Which part of a message its writer's role permits.
import { roles } from '../app'
import type { Role } from '../app'
import { equal, idOf, isLink, kindOf } from '../view'
import type { Fields, Patch } from '../view'

export interface Writer {
  name: string
  /** A role that the rules lack only reads. */
  role: string
}

/** Reports whether a value has only numbers, as a buffer's delta does too. NaN travels as null. */
function isNumeric(value: unknown): boolean {
  return value === null || typeof value === 'number' || (typeof value === 'object' && Object.values(value).every(isNumeric))
}

/** Returns the fields of an entry that are refused if its writer may only change numbers, and fill in blanks. */
function beyondMoving(stored: Fields, data: Fields): string[] {
  const moves = (name: string) => (name in stored ? equal(stored[name], data[name]) || isNumeric([stored[name], data[name]]) : !data[name] || isNumeric(data[name]))
  const barred = Object.keys(data).filter((name) => !name.startsWith('_') && !moves(name))
  const migrates = '_version' in data && data._version !== (stored._version ?? null)
  const resets = data._exists && Object.keys(stored).some((name) => !(name in data))
  return resets || (migrates && barred.length > 0) ? Object.keys(data) : barred
}

/** Judges by a document, with its tombstones and authors. */
export class Permissions {
  constructor(
    readonly state: Patch,
    readonly authors: Record<string, string> = {},
  ) {}

  live(key: string): Fields | undefined {
    return this.state[key]?._exists === false ? undefined : this.state[key]
  }

  #keysOf(id: string): string[] {
    return Object.keys(this.state).filter((key) => idOf(key) === id)
  }

  #lives(id: string): boolean {
    return this.#keysOf(id).some((key) => this.live(key))
  }

  #isLocked(layer: unknown): boolean {
    return typeof layer === 'string' && this.live(`${layer}/Layer`)?.locked === true
  }

  /** Returns what a writer may make of a patch. All of it is judged by the room as it is before. */
  permitted(writer: Writer, patch: Patch): Patch {
    const role = roles[writer.role]
    if (!role) return {}
    const taken: Patch = {}
    const unborn = new Set<unknown>()
    for (const id of new Set(Object.keys(patch).map(idOf))) {
      const own = this.#permittedOf(id, writer.name, role, Object.entries(patch).filter(([key]) => idOf(key) === id))
      if (!own) unborn.add(id)
      for (const [key, data] of own ?? []) taken[key] = data
    }
    return Object.fromEntries(Object.entries(taken).map(([key, data]) => [key, kindOf(key) === 'Pin' && unborn.has(data.to) ? { ...data, to: null } : data]))
  }

  /** Reports whether a writer may give a field another value, or delete a component that is missing. */
  mayConfirm(writer: Writer, key: string, field: string): boolean {
    const stored = this.live(key)
    const other = stored && !isLink(field) && isNumeric(stored[field]) ? 1 : 'another value'
    const entry = stored ? { [field === '_exists' ? 'anything' : field]: other } : { _exists: false }
    return key in this.permitted(writer, { [key]: entry })
  }

  /** Is `permitted` for the entries of one entity. It returns nothing if they create the entity, and may not. */
  #permittedOf(id: string, name: string, role: Role, entries: [string, Fields][]): [string, Fields][] | undefined {
    const reaches = (right: Role['change'], id: string) => right === 'all' || (right === 'own' && this.authors[id] === name)
    const locked = (layer: unknown) => !role.unlock && this.#isLocked(layer)
    const covered = (id: string) => locked(id) || locked(this.live(`${id}/Place`)?.to)
    const listed = (key: string) => role.components?.includes(kindOf(key)) ?? true
    const entersLock = ([key, data]: [string, Fields]) => kindOf(key) === 'Place' && locked(data.to)

    // A tombstone for what is gone already changes nothing, so it spoils no deletion.
    const removals = entries.filter(([, data]) => data._exists === false)
    const mayRemove = ([key]: [string, Fields]) => reaches(role.delete, id) && listed(key) && !covered(id)
    const removed = id !== 'SINGLETON' && removals.every((entry) => !this.live(entry[0]) || mayRemove(entry)) ? removals.filter(mayRemove) : []

    const writes = entries.filter(([, data]) => data._exists !== false)
    const additions = writes.filter(([key, data]) => data._exists && !this.live(key))
    if (id !== 'SINGLETON' && additions.length > 0 && !this.#lives(id)) {
      const mayCreate = role.create && (this.#keysOf(id).length === 0 || this.authors[id] === name || role.change === 'all')
      return mayCreate && additions.every((entry) => listed(entry[0]) && !entersLock(entry)) ? [...removed, ...writes] : undefined
    }

    const target = this.live(`${id}/Pin`)?.to
    const follows = typeof target === 'string' && reaches(role.change, target) && !covered(target)
    if (covered(id) || !(reaches(role.change, id) || follows)) return removed
    const onlyMoves = !reaches(role.change, id)
    const changes = writes.flatMap(([key, data]): [string, Fields][] => {
      const stored = this.live(key)
      if (onlyMoves && !stored) return []
      const barred = [...(entersLock([key, data]) ? ['to'] : []), ...(onlyMoves && stored ? beyondMoving(stored, data) : [])]
      // An update loses only the fields that run into a lock, or that do more than move another person's arrow.
      const fields = Object.entries(data).filter(([name]) => !barred.includes(name))
      return !listed(key) || (barred.length > 0 && data._exists) || fields.length === 0 ? [] : [[key, Object.fromEntries(fields)]]
    })
    return [...removed, ...changes]
  }
}
