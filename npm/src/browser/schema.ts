// The application's definitions of components, and their migrations.
import { changedFields, copyOf, equal, isSingleton, componentNameOf, pick } from './patch.js'
import type { Fields } from './patch.js'

export interface FieldDef {
  type: string
  /** The bytes of a string, or the elements of an array. */
  maxLength?: number
  /** The type of a number, such as `uint8`. */
  btype?: string
  elementDef?: FieldDef
}

/** The public part of a CanvasComponentDef or a CanvasSingletonDef. */
export interface Def {
  name: string
  sync: string
  isSingleton: boolean
  currentVersion: string | null
  migrations: { name: string; supersedes?: string; upgrade(data: Fields, from: unknown): Fields }[]
  schema: Record<string, { def: FieldDef }>
  default(): Fields
}

/** A definition, with the names of its special fields. */
export interface ComponentInfo {
  def: Def
  links: string[]
  /** The links that must form no cycle. */
  parents: string[]
}

/** Returns the definition of a key's component, if the application syncs such components. */
export type Schema = (key: string) => ComponentInfo | undefined

export function isParent(component: string, field: string, trees?: string[]): boolean {
  return trees?.includes(`${component}.${field}`) ?? /^parent(Id)?$/.test(field)
}

export function schemaOf(defs: Def[], trees?: string[]): Schema {
  const infos = new Map<string, ComponentInfo>()
  for (const def of defs) {
    const ofType = (type: string) => Object.keys(pick(def.schema, (_, field) => field.def.type === type))
    const parents = ofType('ref').filter((field) => isParent(def.name, field, trees))
    if (def.sync !== 'none') infos.set(def.name, { def, links: ofType('ref'), parents })
  }
  const invalidTree = trees?.find((tree) => ![...infos].some(([name, { parents }]) => parents.some((field) => tree === `${name}.${field}`)))
  if (invalidTree !== undefined)
    throw new TypeError(`weft: trees has "${invalidTree}", which is no field.ref() of a synced component; write it like "block.parentId"`)
  return (key) => {
    const info = infos.get(componentNameOf(key))
    return key.includes('/') && info?.def.isSingleton === isSingleton(key) ? info : undefined
  }
}

/** Returns a component in the application's version. It throws if the component is from a newer build. */
export function migrate({ migrations, currentVersion }: Def, component: Fields): Fields {
  const { _exists, _version, ...fields } = component
  let version = _version || null
  // A singleton that an update has created has no version, and is current.
  if (version === currentVersion || !_exists) return component
  const next = migrations.findIndex(({ name }) => name === version) + 1
  if (version && !next) throw new Error('this build does not know its _version')
  let data = copyOf(fields)
  for (const step of migrations.slice(next)) {
    if (migrations.some(({ supersedes }) => supersedes === step.name)) continue
    data = step.upgrade(data, version)
    version = step.name
  }
  return { ...data, _exists, _version: version }
}

/** Returns an entry that another build has made, in the application's version. `base` supplies the fields that an update lacks. */
export function migrateEntry(def: Def, entry: Fields, version: unknown, base: Fields = def.default()): Fields {
  if ('_exists' in entry) return migrate(def, entry)
  const from = (fields: Fields) => migrate(def, { ...base, ...fields, _exists: true, _version: version })
  const after = from(entry)
  return { ...pick(after, (name) => name in entry), ...changedFields(from({}), after) }
}

/**
 * Returns the fields that must accompany an update, so that other pages read it as it is meant. There are none, unless the room
 * has an older version whose migration would change the update. `base` is the component as the page had it before the update.
 */
export function upgradeFor(def: Def, stored: Fields, base: Fields, update: Fields): Fields {
  const current = migrate(def, stored)
  const result = { ...base, ...update }
  if (current === stored) return {}
  try {
    if (equal(migrate(def, { ...stored, ...changedFields(current, result), ...update }), result)) return {}
  } catch {
    // The migration cannot read the new values.
  }
  return changedFields(stored, result)
}
