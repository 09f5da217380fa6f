// IndexedDB in memory. The build gives the published client this module in place of the package idb.

/** The databases of one browser, by name. */
export type Databases = Map<string, Map<string, unknown>>

let current: Databases

/** Chooses the browser for the databases that are opened next. */
export function useDatabases(databases: Databases): void {
  current = databases
}

/** Returns as much of a database as the client uses. */
export function openDB(name: string): object {
  const values = current.get(name) ?? new Map<string, unknown>()
  current.set(name, values)
  const get = (key: string) => structuredClone(values.get(key))
  const getAllKeys = () => [...values.keys()].sort()
  const store = {
    getAllKeys,
    getAll: () => getAllKeys().map(get),
    put: (value: unknown, key: string) => values.set(key, structuredClone(value)),
    delete: (key: string) => values.delete(key),
  }
  return { get: (_store: string, key: string) => get(key), transaction: () => ({ objectStore: () => store }), close() {} }
}
