// Finds an app's definitions of components in what its modules export.

/** What defineCanvasComponent and defineCanvasSingleton return. */
export interface Definition {
  name: string
  sync: string
  isSingleton?: boolean
  migrations: { name: string }[]
  schema: Record<string, { def: unknown }>
}

// The app's copy of the client made the definitions, so they are recognized by their shape.
const isDefinition = (value: Partial<Definition>): value is Definition =>
  typeof value.name === 'string' && typeof value.sync === 'string' && typeof value.schema === 'object' && Array.isArray(value.migrations)

/** Finds the definitions in a value and in the lists and objects that it holds. */
export function* definitionsIn(value: unknown, depth = 4, seen = new Set<unknown>()): Generator<Definition> {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return
  if (isDefinition(value)) yield value
  if (isDefinition(value) || depth === 0) return
  seen.add(value)
  for (const member of Object.values(value)) yield* definitionsIn(member, depth - 1, seen)
  seen.delete(value)
}
