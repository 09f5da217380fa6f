// Which part of a returning page's copy counts under roles: the values that its role may write, whether or not the room has them.
import { roles, scopeOf } from '../app'
import { equal, filtered, idOf, isEmpty, isKnown, kindOf, mapValues } from '../view'
import type { Fields, Patch } from '../view'
import { componentOf, merged } from './model'
import type { Component, Copy } from './model'
import type { Permissions, Writer } from './roles'
import type { Moment } from './timeline'

/** Returns the entry that would take a component to a later version of it. */
function entryFor(from: Component, to: Component, sent: Fields = {}): Fields {
  if (!to.values) return to === from ? {} : { _exists: false }
  if (!from.values) return { _exists: true, ...to.values }
  const changed = filtered(to.values, (value, name) => !equal(value, from.values![name]))
  return isEmpty(changed) || !sent._version ? changed : { ...changed, _version: sent._version }
}

/** Returns a component with the author that the room gives it. */
function signedAs(c: Component, entry: Fields = {}): Component {
  return c.values && 'author' in entry ? { ...c, values: { ...c.values, author: entry.author } } : c
}

/** Returns a page's copy without the edits that its role could not make now. */
export function withinRole(held: Copy, room: Copy, writer: Writer, permissions: Permissions, answer: Patch): Copy {
  const offered = filtered(held.components, (_, key) => isKnown(key))
  const entries = mapValues(offered, (c, key) => entryFor(componentOf(room, key), merged(componentOf(room, key), c!), answer[key]))
  const written = filtered(entries, (entry, key) => !isEmpty(entry) && !(entry._exists === false && permissions.state[key]?._exists === false))
  const permitted = permissions.permitted(writer, written)
  const components = mapValues(offered, (c, key) => {
    const counts = (name: string) => (name in (written[key] ?? {}) ? name in (permitted[key] ?? {}) : permissions.mayConfirm(writer, key, name))
    if (!c!.values || !componentOf(room, key).values) return counts('_exists') ? signedAs(c!, permitted[key]) : undefined
    return { ...c, edits: mapValues(c!.edits, (edit, name) => (counts(name) ? edit : 0)) }
  })
  return { ...held, components }
}

/**
 * Reports whether a field has its value only from the answer of a role that may create entities, but not change those of other people.
 * `held` is the room as the entity's author saw it.
 */
function isProvisional(moment: Moment, key: string, field: string, held: Moment): boolean {
  const { parent, snapshot, kind, role = '' } = moment
  const changesAll = scopeOf(roles[role], 'change', kindOf(key)) === 'all'
  if (!parent) return false
  if (parent.snapshot.timestamps?.[key]?.[field] !== snapshot.timestamps?.[key]?.[field]) return kind === 'resync' && !changesAll && !(key in parent.snapshot.state)
  const confirmed = changesAll && moment.held && moment.held.snapshot.timestamp > held.snapshot.timestamp
  return !confirmed && isProvisional(parent, key, field, held)
}

/** Returns the room's copy as it counts against the page that gets some entities back as their author. */
export function yieldingTo(now: Moment, held: Moment, reclaims: (id: string) => boolean): Copy {
  const components = mapValues(now.copy.components, (c, key) => {
    if (!reclaims(idOf(key)) || !c?.values || !(key in held.snapshot.state)) return c
    const differs = (name: string) => !held.view[key] || !equal(c.values![name], held.view[key][name])
    return { ...c, edits: mapValues(c.edits, (edit, name) => (differs(name) && isProvisional(now, key, name, held) ? 0 : edit)) }
  })
  return { ...now.copy, components }
}
