// The oracle for a revert. It works from the edits that were really made, never from the server's history.
import { isDeepStrictEqual } from 'node:util'
import { blankBoard, boardKey, idOf, kindOf, seen } from './app'
import type { Fields } from './app'
import { componentOf, edited, valuesOf } from './model'
import type { Component, Copy, Edit } from './model'

/** An edit, and whether the revert selects it. */
export type Candidate = Edit & { selected: boolean }

/** What an edit did to a component. Values are undefined while it does not exist. */
interface Effect {
  author: string
  selected: boolean
  fields: string[]
  /** Whether it has written a box whole, and so perhaps in another version. */
  recasts: boolean
  before?: Fields
  after?: Fields
}

export interface Reverted {
  /** For each component that the selected edits have touched, what it may be afterwards. */
  outcomes: Record<string, (Fields | undefined)[]>
  /** Narrower outcomes, which hold for keys that the answer does not list. */
  unlessSkipped: Record<string, (Fields | undefined)[]>
  /** The keys that the answer must list as skipped, and those that it may. */
  skipped: { must: string[]; may: string[] }
}

function effectsOn(key: string, component: Component, edits: Candidate[]): Effect[] {
  const effects: Effect[] = []
  for (const { author, selected, patch } of edits) {
    if (!patch[key]) continue
    const next = edited(key, component, patch[key], 0)
    const recasts = kindOf(key) === 'Box' && patch[key]._exists === true
    if (next !== component) effects.push({ author, selected, recasts, fields: Object.keys(seen(key, patch[key])), before: valuesOf(component), after: valuesOf(next) })
    component = next
  }
  return effects
}

/** Takes the selected effects back, newest first, wherever no other one has come later. */
function outcomesOf(key: string, effects: Effect[]): (Fields | undefined)[] {
  let result = effects.at(-1)!.after
  const kept = new Set<string>()
  for (const { selected, fields, before, after } of effects.toReversed()) {
    if (!selected) {
      if (!before || !after) break
      for (const name of fields) kept.add(name)
    } else if (before && after) {
      result = { ...result, ...Object.fromEntries(fields.filter((name) => !kept.has(name)).map((name) => [name, before[name]])) }
    } else if (after && (kept.size > 0 || key === boardKey)) {
      return survivors(key, result!, kept, effects)
    } else {
      result = before
    }
  }
  return [result]
}

/** A component that the author has created stays if others have written to it, or if it is a singleton. Its other fields may have any value that they have had. */
function survivors(key: string, component: Fields, kept: Set<string>, effects: Effect[]): Fields[] {
  const states = [...effects.flatMap(({ before, after }) => [before, after]), key === boardKey ? blankBoard : undefined].filter((state) => state !== undefined)
  return Object.keys(component)
    .filter((name) => !kept.has(name))
    .reduce((results, name) => results.flatMap((result) => [...new Set(states.map((state) => state[name]))].map((value) => ({ ...result, [name]: value }))), [component])
}

/** Reports whether somebody else has replaced a value that the author's last selected edit had changed. */
function overwritten(effects: Effect[]): boolean {
  const last = effects.findLastIndex(({ selected }) => selected)
  const { author, before, after } = effects[last]
  const [later, now] = [effects.slice(last + 1), effects.at(-1)!.after]
  if (!before || !after || !now || later.some((effect) => effect.author === author)) return false
  const earlier = effects.flatMap((effect, i) => (i <= last && effect.before ? [effect.before] : []))
  return Object.keys(now).some((name) => !isDeepStrictEqual(before[name], after[name]) && [after, ...earlier].every((state) => !isDeepStrictEqual(state[name], now[name])))
}

/** Reports whether someone else has changed nothing, or has put back a value. The laws say what must come of that. */
function goesInCircles(effects: Effect[]): boolean {
  return effects.some(({ selected, author, fields, before, after }, i) => {
    const found = [before, ...effects.slice(0, i).flatMap((effect) => (effect.author === author ? [effect.before] : []))]
    const idle = fields.some((name) => before && isDeepStrictEqual(before[name], after?.[name]))
    return idle || (!selected && found.some((state) => (state && after ? fields.some((name) => isDeepStrictEqual(state[name], after[name])) : state === after)))
  })
}

/** Returns the keys of the pins that have referred to anything, and the ids that they have referred to. */
function linked(room: Copy, edits: Candidate[]): Set<unknown> {
  const states = [...Object.entries(room.components).map(([key, c]) => [key, valuesOf(c)] as const), ...edits.flatMap(({ patch }) => Object.entries(patch))]
  return new Set(states.flatMap(([key, fields]) => (fields?.to ? [key, fields.to] : [])))
}

/** Returns what a revert must do, given a room and all edits since. */
export function reverted(room: Copy, edits: Candidate[]): Reverted {
  const result: Reverted = { outcomes: {}, unlessSkipped: {}, skipped: { must: [], may: [] } }
  const links = linked(room, edits)
  for (const key of new Set(edits.flatMap(({ patch }) => Object.keys(patch)))) {
    const effects = effectsOn(key, componentOf(room, key), edits)
    const first = effects.findIndex(({ selected }) => selected)
    if (first < 0) continue
    const circles = goesInCircles(effects.slice(first))
    if (circles || links.has(key) || links.has(idOf(key))) {
      const states = effects.flatMap(({ before, after }) => [before, after])
      const some = states.find((state) => state !== undefined)
      const any = [...(some ? survivors(key, some, new Set(), effects) : []), ...(states.includes(undefined) ? [undefined] : [])]
      // A reference may stand in the way, and then the key must be listed.
      result.unlessSkipped[key] = circles ? any : outcomesOf(key, effects)
      result.outcomes[key] = any
      result.skipped.may.push(key)
      continue
    }
    result.outcomes[key] = outcomesOf(key, effects)
    // The values of two versions must not mix, so the box may be left as the last edit by someone else has left it.
    const foreign = effects.findLastIndex(({ selected }) => !selected)
    if (effects.slice(first, foreign + 1).some(({ recasts }) => recasts)) result.outcomes[key].push(effects[foreign].after)
    if (overwritten(effects)) result.skipped.must.push(key)
    if (key === boardKey || effects.slice(first).some(({ selected }) => !selected)) result.skipped.may.push(key)
  }
  return result
}
