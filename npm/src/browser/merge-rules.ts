// Gives each field of the application's document its rule for merging, from the option `merge` and from the field's type.
import { editorRules, isEditorComponent, isSentWhole } from './editor/fields.js'
import type { FieldRule, MergeRules } from './kinds.js'
import { componentNameOf, isEmpty, mapValues, omit } from './patch.js'
import type { Change } from './rebase.js'
import type { Def, FieldDef } from './schema.js'
import type { MergeKind, MergeOption } from './types.js'

/** A string that can hold no more is a name or a setting, whose last write wins. */
const maxUnguardedBytes = 64

const fieldTypes: Record<MergeKind, string | undefined> = { text: 'string', set: 'array', counter: 'number', last: undefined }

/** The default of `field.string()`. */
const maxBytesOf = ({ maxLength = 512 }: FieldDef) => maxLength

function rangeOf({ btype = '' }: FieldDef): Pick<FieldRule, 'min' | 'max'> {
  const [, type, bits] = /^(u?int)(\d+)$/.exec(btype) ?? []
  if (!type) return {}
  const count = 2 ** Number(bits)
  return type === 'uint' ? { min: 0, max: count - 1 } : { min: -count / 2, max: count / 2 - 1 }
}

/** Returns the entries of the option as component, field and kind. It throws if one is malformed. */
function entriesOf(caller: string, option: MergeOption = {}): [string, string, MergeKind][] {
  const example = `write it like { 'note.text': 'text' }`
  if (typeof option !== 'object' || option === null || Array.isArray(option))
    throw new TypeError(`weft: ${caller}() needs an object for merge; ${example}`)
  return Object.entries(option).map(([name, kind]) => {
    const [, component, field] = /^(.+)\.([^.]+)$/s.exec(name) ?? []
    if (!component || !field) throw new TypeError(`weft: merge has "${name}", which names no component and field; ${example}`)
    if (!Object.hasOwn(fieldTypes, kind))
      throw new TypeError(`weft: merge has "${String(kind)}" for "${name}"; the kinds are text, set, counter and last`)
    return [component, field, kind]
  })
}

function namedRule(kind: MergeKind, field: FieldDef, blank: unknown): FieldRule | undefined {
  if (kind === 'text') return { kind, blank, max: maxBytesOf(field) }
  if (kind === 'set') return { kind, blank, max: field.maxLength }
  return kind === 'counter' ? { kind, blank, ...rangeOf(field) } : undefined
}

function defaultRule(field: FieldDef, blank: unknown): FieldRule | undefined {
  if (field.type === 'string' && maxBytesOf(field) > maxUnguardedBytes) return { kind: 'guardedText', blank }
  return field.type === 'array' && field.elementDef?.type === 'string' ? { kind: 'guardedList', blank } : undefined
}

function validate(defs: Def[], [component, field, kind]: [string, string, MergeKind]): void {
  const name = `${component}.${field}`
  const def = defs.find((def) => def.name === component && def.sync === 'document')
  if (!def) throw new TypeError(`weft: merge has "${name}", but the store has no component "${component}" with sync: 'document'`)
  if (!Object.hasOwn(def.schema, field))
    throw new TypeError(`weft: merge has "${name}", but the fields of "${component}" are ${Object.keys(def.schema).join(', ')}`)
  const { type } = def.schema[field]!.def
  if (type !== (fieldTypes[kind] ?? type))
    throw new TypeError(`weft: merge has "${kind}" for "${name}", which is a ${type}; that kind needs a ${fieldTypes[kind]}`)
}

/** It throws if the option does not fit the definitions. */
export function mergeRulesOf(defs: Def[], option: MergeOption | undefined, hasEditor: boolean): MergeRules {
  const named = entriesOf('connect', option)
  for (const entry of named) validate(defs, entry)
  const rules: MergeRules = {}
  for (const def of defs.filter(({ sync }) => sync === 'document')) {
    const isEditors = hasEditor && isEditorComponent(def.name)
    const blanks = def.default()
    const fields: Record<string, FieldRule> = {}
    for (const [name, { def: field }] of Object.entries(def.schema)) {
      const kind = named.find(([component, field]) => component === def.name && field === name)?.[2]
      const editors = isEditors ? editorRules[def.name]?.[name] : undefined
      let rule = isEditors ? editors : defaultRule(field, blanks[name])
      if (field.type === 'buffer' && !(isEditors && isSentWhole(def.name))) rule = { kind: 'buffer' }
      if (kind && !(kind === 'text' && editors)) rule = namedRule(kind, field, blanks[name])
      if (rule) fields[name] = rule
    }
    if (!isEmpty(fields)) rules[def.name] = fields
  }
  return rules
}

/** Removes the rules of the fields that only the room writes. Their values are nobody's words, and must not hold up a deletion. */
export function dropRules(rules: MergeRules = {}, names: string[] = []): void {
  for (const [component, fields] of Object.entries(rules)) {
    const dropped = Object.keys(fields).filter((field) => names.includes(`${component}.${field}`))
    if (dropped.length > 0) rules[component] = omit(fields, ...dropped)
  }
}

/**
 * Returns a function that applies the option of a sender without the store to the rules that an edit has stored for its components. Such a
 * sender knows a field's bounds, and the fields that the option does not name, only from those.
 */
export function overridesOf(caller: string, option: MergeOption | undefined): (change: Change) => MergeRules {
  const named = entriesOf(caller, option)
  const blanks = { text: '', set: [], counter: 0 }
  return ({ patch, merge = {} }) => {
    const rules = mapValues(merge, (fields) => ({ ...fields }))
    const components = new Set(Object.keys(patch).map(componentNameOf))
    for (const [component, field, kind] of named.filter(([component]) => components.has(component))) {
      const fields = (rules[component] ??= {})
      if (kind === 'last') delete fields[field]
      else if (fields[field]?.kind !== 'html') fields[field] = { blank: blanks[kind], ...fields[field], kind }
    }
    return rules
  }
}
