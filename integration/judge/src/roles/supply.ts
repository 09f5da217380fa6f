// What a returning page can give a room that has lost something, once its role has had its say.
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { idOf, kindOf } from '../app'
import type { Patch, View } from '../app'
import { Model, componentOf } from '../model'
import type { Copy } from '../model'
import type { Room, Verdict } from './verdict'

/**
 * Returns a page's copy without what it has overwritten with refused edits. But if the room has lost a whole component, the
 * page's answer brings it back with the values that the page shows, since nobody knows the earlier ones.
 */
export function withoutRefused(model: Model, held: Copy, shown: View, { taken, refused }: Verdict): Copy {
  const components = { ...held.components }
  for (const [key, data] of Object.entries(refused)) {
    const [mine, theirs] = [componentOf(held, key), componentOf(model.room, key)]
    const [fields, isNewer] = [{ ...mine.fields }, mine.exists.from > theirs.exists.from]
    for (const name of Object.keys(data).filter((name) => name in fields)) {
      const { [name]: value } = { ...(isBufferDelta(data[name]) ? shown[key] : data), ...taken[key] }
      fields[name] = theirs.exists.value ? theirs.fields[name] : { value, from: fields[name].from, to: isNewer ? model.edits + 1 : fields[name].to }
    }
    if (mine.exists.value && (data._exists === undefined || (data._exists && theirs.exists.value))) components[key] = { ...mine, fields }
    else delete components[key]
  }
  return { ...held, components }
}

/** Returns the arrows of a copy whose target is gone. The page may have been sent null for those, and may supply that. */
export function unbound(model: Model, held: Copy): Copy {
  const live = Object.entries(held.components).filter(([, { exists }]) => exists.value)
  const loose = live.filter(([key, { fields }]) => kindOf(key) === 'Pin' && fields.to.value !== null && !live.some(([other]) => idOf(other) === fields.to.value))
  const components = loose.map(([key, c]) => [key, { ...c, fields: { ...c.fields, to: { value: null, from: c.fields.to.from, to: model.edits } } }] as const)
  return { components: Object.fromEntries(components), confirmed: 0 }
}

/** Returns the edit that an answer amounts to, if the server does not believe in the loss. `room` has the page's earlier edits. */
export function asEdit(model: Model, held: Copy, earlier: Verdict[], room: Room): Patch {
  const trial = new Model()
  trial.goBack(model.room)
  trial.fillIn(held)
  for (const { taken } of earlier) trial.edit('', taken)
  return Object.fromEntries(trial.expected().map(([key, fields]) => [key, !fields ? { _exists: false } : room.live(key) ? fields : { _exists: true, ...fields }]))
}
