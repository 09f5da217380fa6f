// Computes the changes that bring one room's components to the app's latest versions.

import { componentNameOf, type Fields, isSingleton, type Patch } from './browser/patch.js'
import { type Def, migrate } from './browser/schema.js'
import { definitionsIn } from './definitions.js'

/** A stored component that has migrations. */
export interface Migration {
  def: Def
  /** The fields that stay: those of the definition, and those of the server's schema, which may have the preset's or a newer build's. */
  fields: Set<string>
  /** Whether the server's schema has the component. */
  hasRules: boolean
}

/** One change to a room. */
export interface Step {
  documentPatches: Patch[]
  components: number
}

/** A large room is migrated in several changes, each far below the server's limits and short enough not to delay its users. */
const maxStepComponents = 1000
const maxStepLength = 1 << 20

/** Finds the definitions with migrations in a module, an object or a list, and returns them by name. */
export function migrationsOf(components: object, schema: Record<string, { fields: object } | undefined>): Map<string, Migration> {
  const defs = [...new Set(definitionsIn(components))] as unknown as Def[]
  if (defs.length === 0) throw new TypeError('components must have what defineCanvasComponent or defineCanvasSingleton returns')
  const migrations = new Map<string, Migration>()
  for (const def of defs.filter(({ sync, migrations }) => sync === 'document' && migrations.length > 0)) {
    if (migrations.has(def.name)) throw new TypeError(`two different components have the name "${def.name}"`)
    const fields = new Set(['_exists', '_version', ...Object.keys({ ...def.schema, ...schema[def.name]?.fields })])
    migrations.set(def.name, { def: checkedMigrations(def), fields, hasRules: def.name in schema })
  }
  return migrations
}

/** JSON would turn a typed array into an object, and NaN into null. */
function storable(name: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new Error(`the result has ${value} at "${name}"`)
  return ArrayBuffer.isView(value) ? Array.from(value as Uint8Array) : value
}

/** A migration that returns nothing, or a promise, would leave every component without its fields. */
function checkedMigrations(def: Def): Def {
  const migrations = def.migrations.map((step) => ({
    ...step,
    upgrade(data: Fields, from: unknown) {
      const result: unknown = step.upgrade(data, from)
      if (result instanceof Promise) result.catch(() => {}) // an unhandled rejection would end the process
      if (Object.prototype.toString.call(result) !== '[object Object]')
        throw new Error(`the migration "${step.name}" must return the fields, and cannot be async`)
      return result as Fields
    },
  }))
  return Object.create(def, { migrations: { value: migrations } }) as Def
}

/** Returns the JSON of a component as it should be stored, or undefined if it is stored so. */
function migrated(key: string, stored: Fields, { def, fields }: Migration): string | undefined {
  try {
    const latest = migrate(def, stored)
    const kept = Object.entries(latest).filter(([name]) => fields.has(name))
    if (latest === stored && (kept.length === Object.keys(stored).length || isSingleton(key))) return undefined
    return JSON.stringify(Object.fromEntries(kept), storable)
  } catch (cause) {
    throw new Error(`${JSON.stringify(key)} cannot be migrated: ${cause instanceof Error ? cause.message : String(cause)}`, { cause })
  }
}

/** Says whether a field is one that a singleton's definition has dropped. No patch can remove it, since a singleton cannot be deleted. */
export const isDroppedFromSingleton = (key: string, field: string, migrations: Map<string, Migration>) =>
  isSingleton(key) && migrations.get(componentNameOf(key))?.fields.has(field) === false

/** Returns the changes for a document's state. It throws if any component cannot be migrated. */
export function planRoom(state: Record<string, Fields>, migrations: Map<string, Migration>): Step[] {
  const steps: { deleted: Patch; created: Patch; components: number; length: number }[] = []
  for (const [key, stored] of Object.entries(state)) {
    const migration = migrations.get(componentNameOf(key))
    if (!migration || !stored._exists || !key.includes('/')) continue
    const text = migrated(key, stored, migration)
    if (text === undefined) continue
    let step = steps.at(-1)
    if (!step || step.components === maxStepComponents || step.length + text.length > maxStepLength) {
      step = { deleted: {}, created: {}, components: 0, length: 0 }
      steps.push(step)
    }
    const latest = { ...(JSON.parse(text) as Fields), _exists: true }
    // No patch removes one field, so the component is deleted and created again. That keeps its entity's author.
    if (!isSingleton(key) && Object.keys(stored).some((name) => !(name in latest))) step.deleted[key] = { _exists: false }
    step.created[key] = latest
    step.components++
    step.length += text.length
  }
  return steps.map(({ deleted, created, components }) => ({
    documentPatches: Object.keys(deleted).length > 0 ? [deleted, created] : [created],
    components,
  }))
}
