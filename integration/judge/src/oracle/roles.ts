// Which part of a message its writer's role permits.
import { roles, scopeOf } from '../app'
import type { Role } from '../app'
import { equal, filtered, idOf, isEmpty, isLink, kindOf } from '../view'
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

/** What a document alone does not tell. */
export interface Past {
  /** Returns the name that a remark had when a page deleted it, or null if it has never existed. */
  signed?: (key: string) => string | null | undefined
  /** Whether the patch is a part of the answer to a resync. */
  resent?: boolean
}

/** Judges by a document, with its tombstones and authors. */
export class Permissions {
  constructor(
    readonly state: Patch,
    readonly authors: Record<string, string> = {},
    readonly past: Past = {},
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
      for (const [key, data] of own ?? []) {
        const signed = this.#signed(key, data, writer.name)
        if (!isEmpty(signed)) taken[key] = signed
      }
    }
    return Object.fromEntries(Object.entries(taken).map(([key, data]) => [key, kindOf(key) === 'Pin' && unborn.has(data.to) ? { ...data, to: null } : data]))
  }

  /** Returns an entry with the true author of its remark. */
  #signed(key: string, data: Fields, writer: string): Fields {
    if (kindOf(key) !== 'Remark' || data._exists === false) return data
    const id = idOf(key)
    const stored = this.live(key)
    const author = stored ? (stored.author ?? '') : (this.past.signed?.(key) ?? this.authors[id] ?? (this.#keysOf(id).length > 0 ? '' : writer))
    return data._exists ? { ...data, author } : filtered(data, (value, name) => name !== 'author' || value === author)
  }

  /** Reports whether an entry is no new remark, or comes from its entity's author. */
  #maySign([key, data]: [string, Fields], writer: string): boolean {
    const id = idOf(key)
    const hasExisted = key in this.state && this.past.signed?.(key) !== null
    if (kindOf(key) !== 'Remark' || !data._exists || this.live(key) || hasExisted) return true
    return id in this.authors || this.#keysOf(id).length > 0 ? this.authors[id] === writer : !this.past.resent || data.author === writer
  }

  /** Reports whether a writer may give a field another value, or delete a component that is missing. */
  mayConfirm(writer: Writer, key: string, field: string): boolean {
    const stored = this.live(key)
    const other = stored && !isLink(field) && isNumeric(stored[field]) ? 1 : 'another value'
    const entry = stored ? { [field === '_exists' || field === 'author' ? 'anything' : field]: other } : { _exists: false }
    return key in this.permitted(writer, { [key]: entry })
  }

  /** Is `permitted` for the entries of one entity. It returns nothing if they create the entity, and may not. */
  #permittedOf(id: string, name: string, role: Role, entries: [string, Fields][]): [string, Fields][] | undefined {
    const isOwn = (id: string) => this.authors[id] === name
    const reaches = (right: 'change' | 'delete', key: string, id: string) => {
      const scope = scopeOf(role, right, kindOf(key))
      return scope === 'all' || (scope === 'own' && isOwn(id))
    }
    const locked = (layer: unknown) => !role.unlock && this.#isLocked(layer)
    const covered = (id: string) => locked(id) || locked(this.live(`${id}/Place`)?.to)
    const listed = (key: string) => role.components?.includes(kindOf(key)) ?? true
    const entersLock = ([key, data]: [string, Fields]) => kindOf(key) === 'Place' && locked(data.to)

    // A tombstone for what is gone already changes nothing, so it spoils no deletion.
    const removals = entries.filter(([, data]) => data._exists === false)
    // The deletion of one's own whole entity takes the other components along, and its undo leaves them out, as does its resync.
    const takesAlong = role.delete && isOwn(id)
    const live = this.#keysOf(id).filter((key) => this.live(key))
    const isWhole = live.every((key) => removals.some((entry) => entry[0] === key)) && (live.length === 0 || removals.some(([key]) => listed(key))) && !entries.some(([, data]) => data._exists)
    const wasTakenAlong = ([key, data]: [string, Fields]) => live.length === 0 && data._exists && !listed(key) && ((takesAlong && key in this.state) || (this.past.resent && isOwn(id)))
    const mayRemove = ([key]: [string, Fields]) => reaches('delete', key, id) && (listed(key) || (takesAlong && isWhole)) && !covered(id)
    const removed = id !== 'SINGLETON' && removals.every((entry) => !this.live(entry[0]) || mayRemove(entry)) ? removals.filter(mayRemove) : []

    const writes = entries.filter((entry) => entry[1]._exists !== false && !wasTakenAlong(entry))
    const additions = writes.filter(([key, data]) => data._exists && !this.live(key))
    if (id !== 'SINGLETON' && additions.length > 0 && !this.#lives(id)) {
      const mayCreate = (key: string) => role.create && listed(key) && (this.#keysOf(id).length === 0 || isOwn(id) || reaches('change', key, id))
      return additions.every((entry) => mayCreate(entry[0]) && !entersLock(entry) && this.#maySign(entry, name)) ? [...removed, ...writes] : undefined
    }

    const target = this.live(`${id}/Pin`)?.to
    const follows = (key: string) => typeof target === 'string' && reaches('change', key, target) && !covered(target)
    if (covered(id)) return removed
    const changes = writes.flatMap(([key, data]): [string, Fields][] => {
      const stored = this.live(key)
      const onlyMoves = !reaches('change', key, id)
      if ((onlyMoves && !(stored && follows(key))) || !this.#maySign([key, data], name)) return []
      const barred = [...(entersLock([key, data]) ? ['to'] : []), ...(onlyMoves && stored ? beyondMoving(stored, data) : [])]
      // An update loses only the fields that run into a lock, or that do more than move another person's arrow.
      const fields = Object.entries(data).filter(([name]) => !barred.includes(name))
      return !listed(key) || (barred.length > 0 && data._exists) || fields.length === 0 ? [] : [[key, Object.fromEntries(fields)]]
    })
    return [...removed, ...changes]
  }
}
