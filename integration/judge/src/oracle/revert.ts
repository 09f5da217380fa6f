// The oracle of a revert, after docs/reference/revert.md. It works from the moments that the judge has seen, never from the server's history.
import { blankBoard, boardKey } from '../app'
import { backendClient } from '../backend'
import { describe, differences, equal, hasEntity, idOf, isLink, valueIn } from '../view'
import type { Difference, Fields, View } from '../view'
import type { Moment } from './timeline'

/** The effect of one change on one component. Values are undefined while the component does not exist. */
interface Effect {
  moment: Moment
  selected: boolean
  /** The change looks like geometry that an editor has recomputed. Whether it counts as such depends on its timing. */
  geometry: boolean
  fields: string[]
  /** The fields whose stored value has changed. A view may hide that, as for a default or a migration. */
  reshaped: string[]
  before?: Fields
  after?: Fields
}

const linksOf = (fields: Fields = {}) => Object.keys(fields).flatMap((name) => (isLink(name) && fields[name] ? [fields[name] as string] : []))
const isUndo = ({ kind }: Moment) => kind === 'restore' || kind === 'revert'
const storedFields = ({ snapshot }: Moment, key: string) => Object.keys(snapshot.state[key] ?? {}).sort()
const versionOf = ({ snapshot }: Moment, key: string) => snapshot.state[key]?._version ?? null

/** Reports whether a client's edit has changed nothing but numbers, and filled in defaults, in an entity that is bound by the rules' follows. */
function movesArrow({ kind, author, snapshot: { state } }: Moment, earlier: Moment, id: string): boolean {
  const was = earlier.snapshot.state
  const onlyNumbers = (key: string) => Object.entries(state[key]).every(([name, value]) => equal(value, was[key]?.[name]) || (was[key]?._exists && !(name in was[key]) && (!value || equal(value, earlier.view[key]?.[name]))) || [value].flat().every((part) => typeof part === 'number'))
  return kind === 'edit' && author !== backendClient && Boolean(state[`${id}/Pin`]?.to) && Object.keys(state).every((key) => idOf(key) !== id || onlyNumbers(key))
}

/**
 * Returns the values that a field may have once the selected effects are taken back, newest first, as far as no other
 * work stands in the way. Undone work and its undoing are nobody's work, so the search goes on from the state that was
 * brought back. Where several earlier states have that value, each gives an outcome. A revert whose span begins before
 * `start` may have brought back a state that no effect has.
 */
function outcomes(all: Effect[], key: string, field: string, start: Moment): unknown[] {
  const valueOf = (state?: Fields) => (field === '_exists' ? state !== undefined : state?.[field])
  const effects: Effect[] = []
  for (const effect of all) {
    const { moment, before, after, reshaped } = effect
    // A revert to another version writes every field, so it also undoes edits that had cancelled each other.
    const migrates = reshaped.includes('_version') && versionOf(moment, key) !== versionOf(moment.parent!, key)
    const rewritten = migrates && effects.length > 0 && moment.undid?.(effects.at(-1)!.moment, key)
    if (!equal(valueOf(before), valueOf(after)) || (field !== '_exists' && (rewritten || reshaped.includes(field)))) effects.push(effect)
  }
  // results[i] is for the state after i effects.
  const results = [[valueOf(all[0].before)]]
  for (const [i, { selected, geometry, moment, after }] of effects.entries()) {
    const broughtBack = effects.slice(0, i).flatMap((earlier, j) => {
      const undoes = isUndo(moment) || earlier.moment.author === moment.author
      return undoes && equal(valueOf(earlier.before), valueOf(after)) ? results[j] : []
    })
    results.push([...new Set([...(selected ? results[i] : broughtBack.length === 0 || moment.kind !== 'revert' || moment.since! < start.index ? [valueOf(after)] : []), ...broughtBack, ...(geometry ? results[i] : [])])])
  }
  return results.at(-1)!
}

/** Reports whether somebody else has edited a component since the author created it. */
function adopted(effects: Effect[]): boolean {
  return effects.slice(effects.findLastIndex(({ before }) => !before)).some(({ selected, geometry, after }) => !selected && !geometry && after)
}

/** Reports whether an effect is a restore or a revert, or puts back an earlier value or absence. */
function undoesWork({ moment, fields, before, after }: Effect, i: number, effects: Effect[]): boolean {
  const isBack = (state?: Fields) => (before && after ? state && fields.some((name) => equal(state[name], after[name])) : !state === !after)
  return isUndo(moment) || effects.slice(0, i).some((earlier) => isBack(earlier.before))
}

/** Reports whether somebody else has replaced a value that the author's last selected change had written, and that is still in the revert's result. */
function overwritten(key: string, effects: Effect[], result?: Fields): boolean {
  const { moment, geometry, fields, before, after } = effects.findLast(({ selected }) => selected)!
  const now = effects.at(-1)!.after
  if (geometry || !before || !after || !now || effects.some((later) => later.moment.index > moment.index && later.moment.author === moment.author)) return false
  // Recomputed geometry does not keep a new component.
  if (!result && effects.every((later) => later.moment.index <= moment.index || later.geometry)) return false
  // A singleton loses no field, and is not listed for that.
  const startOfRun = (name: string) => {
    const writes = effects.filter((effect) => effect.moment.index <= moment.index && (effect.selected || effect.fields.includes(name)))
    return writes[writes.findLastIndex(({ selected }) => !selected) + 1].moment.parent!
  }
  const undoable = fields.filter((name) => key !== boardKey || storedFields(startOfRun(name), key).includes(name))
  return undoable.some((name) => !equal(after[name], now[name]) && !equal(before[name], now[name]) && equal((result ?? now)[name], now[name]))
}

export class Revert {
  readonly #effects = new Map<string, Effect[]>()

  /** `moments` runs from the moment before the span to the present. */
  constructor(
    readonly moments: Moment[],
    selects: (moment: Moment) => boolean,
    follows: boolean,
  ) {
    for (const [i, moment] of moments.slice(1).entries()) {
      const found = differences(moment.view, moments[i].view)
      const recast = Object.keys(moment.view).filter((key) => !equal(moment.snapshot.state[key], moments[i].snapshot.state[key]))
      for (const key of new Set([...found.map(({ key }) => key), ...recast])) {
        const fields = found.filter((difference) => difference.key === key).map(({ field }) => field)
        const [was, is] = [moments[i], moment].map(({ snapshot }) => snapshot.state[key] ?? {})
        const reshaped = Object.keys({ ...was, ...is }).filter((name) => !equal(was[name], is[name]))
        const effect = { moment, selected: selects(moment), geometry: follows && movesArrow(moment, moments[i], idOf(key)), fields, reshaped, before: moments[i].view[key], after: moment.view[key] }
        this.#effects.set(key, [...(this.#effects.get(key) ?? []), effect])
      }
    }
  }

  /** Lists the fields of a document that are none of their outcomes. A singleton is never deleted, and loses no field. */
  *#differences(after: View): Generator<Difference> {
    const { view: before } = this.moments.at(-1)!
    for (const key of new Set([...Object.keys({ ...before, ...after }), ...this.#effects.keys()])) {
      const effects = this.#effects.get(key)
      for (const field of ['_exists', ...Object.keys(after[key] ?? {})]) {
        const [actual, had] = [valueIn(after, key, field), valueIn(before, key, field)]
        let allowed = effects ? outcomes(effects, key, field, this.moments[0]) : [had]
        if (key === boardKey && this.moments.some(({ view, snapshot }) => !view[key] || !(field in snapshot.state[key]))) allowed = field === '_exists' ? [had] : this.moments.map(({ view }) => view[key]?.[field])
        if (field === '_exists' && had && effects && adopted(effects) && !effects.some(undoesWork)) allowed = [true]
        // A restore of another version writes every field, even a field that has the restored value already.
        const last = effects?.findLast(({ selected, reshaped }) => !selected && (reshaped.includes(field) || reshaped.includes('_version')))
        if (last?.moment.kind === 'restore' && last.before && last.after && field !== '_exists') allowed = [...allowed, last.after[field]]
        // A link that would come back to an entity whose creation was reverted becomes null.
        if (isLink(field) && allowed.some((id) => this.#goneByRevert(id, after))) allowed = [...allowed, null]
        if (!allowed.some((value) => equal(value, actual))) yield { key, field, actual, expected: allowed[0] }
      }
    }
  }

  #goneByRevert(id: unknown, after: View): boolean {
    return !hasEntity(after, id) && this.moments.findLast(({ parent }) => parent && hasEntity(parent.view, id))?.kind === 'revert'
  }

  /** Returns a key's entity, and the entities that links have tied to it. */
  #tiedTo(key: string): Set<string> {
    const ids = new Set([idOf(key)])
    const ties = this.moments.flatMap(({ view }) => Object.keys(view).flatMap((from) => linksOf(view[from]).map((to) => [idOf(from), to])))
    for (const id of ids) for (const tie of ties) if (tie.includes(id)) ids.add(tie[0]).add(tie[1])
    return ids
  }

  /** Returns the effects on each component of those entities. */
  #related(key: string): Effect[][] {
    const ids = this.#tiedTo(key)
    return [...this.#effects].flatMap(([other, effects]) => (ids.has(idOf(other)) ? [effects] : []))
  }

  /** Reports whether others have done later work that a key may have to stay for. */
  #mayBeSkipped(key: string): boolean {
    const related = this.#related(key).flat()
    const first = Math.min(...related.filter(({ selected }) => selected).map(({ moment }) => moment.index))
    return related.some(({ selected, moment }) => !selected && moment.index > first)
  }

  /** Reports whether a key's fields can be undone one by one: nothing is created, deleted, linked or migrated. */
  #isPlain(key: string): boolean {
    const plain = ({ before, after, fields }: Effect) => before && after && !fields.some(isLink)
    return this.#related(key).flat().every(plain) && this.moments.every((moment) => versionOf(moment, key) === versionOf(this.moments[0], key))
  }

  /** Lists the faults of a revert: each component must be right, or be listed as skipped for a reason. */
  *faults(after: View, skipped: string[], repaired: string[]): Generator<string> {
    const touched = (key: string) => this.#effects.get(key)?.some(({ selected }) => selected)
    for (const difference of this.#differences(after)) {
      const { key, field, actual } = difference
      const had = (actual === null && isLink(field)) || this.moments.some(({ view }) => equal(valueIn({ [boardKey]: blankBoard, ...view }, key, field), actual))
      const isRepair = repaired.map(idOf).includes(idOf(key)) && (field === '_exists' || (field === 'parent' && touched(key))) && !actual
      if (isRepair || (had && touched(key) && skipped.includes(key) && !this.#isPlain(key))) continue
      yield describe(difference, 'the revert gives', 'and should give')
    }
    const needsLeftOut = (key: string) => key in after && repaired.map(idOf).some((id) => !hasEntity(after, id) && this.#tiedTo(key).has(id))
    for (const key of skipped) if (this.#effects.has(key) && !this.#mayBeSkipped(key) && !needsLeftOut(key)) yield `${key} is listed as skipped, but nobody has built on it`
    for (const [key, effects] of this.#effects) if (touched(key) && !effects.some(undoesWork) && overwritten(key, effects, after[key]) && !skipped.includes(key)) yield `${key} is not listed as skipped`

    const { view: before } = this.moments.at(-1)!
    for (const key in after) {
      const broken = linksOf(after[key]).find((id) => !hasEntity(after, id) && linksOf(before[key]).some((was) => hasEntity(before, was)))
      // A link that has dangled before may dangle again.
      const dangled = this.moments.some(({ view }) => linksOf(view[key]).includes(broken!) && !hasEntity(view, broken))
      if (broken && !dangled) yield `${key}: the revert has broken the link to ${broken}`
    }
  }
}
