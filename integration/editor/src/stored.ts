/** Runs in a page. Counts the pending edits or uploads that the browser module keeps in IndexedDB. */
export async function countStored(kind: 'edits' | 'uploads'): Promise<number> {
  const resultOf = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)))
  const database = await resultOf(indexedDB.open('@weftsync/weft'))
  const keys = await resultOf(database.transaction('rooms').objectStore('rooms').getAllKeys())
  database.close()
  return (keys as string[]).filter((key) => key.includes(`/${kind}/`)).length
}

/** Runs in a page. Returns all that the site keeps in localStorage and IndexedDB as JSON, in which a file is only its key. */
export async function allStored(): Promise<string> {
  const resultOf = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)))
  const all: unknown[] = [{ ...localStorage }]
  for (const { name } of await indexedDB.databases()) {
    const database = await resultOf(indexedDB.open(name!))
    for (const store of Array.from(database.objectStoreNames)) {
      const entries = database.transaction(store).objectStore(store)
      all.push(await Promise.all([resultOf(entries.getAllKeys()), resultOf(entries.getAll())]))
    }
    database.close()
  }
  return JSON.stringify(all)
}
