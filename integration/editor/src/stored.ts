/** Runs in a page. Counts the pending edits or uploads that the browser module keeps in IndexedDB. */
export async function countStored(kind: 'edits' | 'uploads'): Promise<number> {
  const resultOf = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)))
  const database = await resultOf(indexedDB.open('@weftsync/weft'))
  const keys = await resultOf(database.transaction('rooms').objectStore('rooms').getAllKeys())
  database.close()
  return (keys as string[]).filter((key) => key.includes(`/${kind}/`)).length
}
