// A key-value store on top of IndexedDB.
import { onPageEvent } from './page-events.js'

/** Values to store, by key. A missing value deletes its key, or all keys below it if the key ends in a slash. */
export type Writes = [key: string, value?: unknown][]

/** Each call is one transaction, and transactions run in the order of their calls. An `update` may run later if the page is frozen. */
export interface Disk {
  read(prefix: string): Promise<[string, unknown][]>
  /** Returns the first key that does not sort before `from`. */
  firstKey(from: string): Promise<string | undefined>
  write(writes: Writes): Promise<void>
  /** Reads one value and applies the writes that `writesFor` returns for it, in one transaction. */
  update(key: string, writesFor: (value: unknown) => Writes): Promise<void>
  /** Lets the running transactions finish, and refuses new ones. */
  close(): void
}

const prefixRange = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}\uffff`)

/** Reports whether an error of `openDisk` means that the browser lacks or forbids IndexedDB, and so holds nothing. */
export const isUnavailable = (error: Error | null): boolean => error?.name === 'ReferenceError' || error?.name === 'SecurityError'

/**
 * Once WebKit has lost its storage process, a document's `indexedDB` keeps failing. That of a new iframe works, so the module uses it from
 * then on.
 */
let fallbackIframe: HTMLIFrameElement | undefined

/** Opens a database. It calls `onLost` if the browser closes the connection, as when the site's data is cleared. */
export async function openDisk(name: string, table: string, create: boolean, onLost?: () => void): Promise<Disk> {
  const open = (factory: IDBFactory) =>
    new Promise<Disk>((resolve, reject) => {
      const request = factory.open(name)
      request.onupgradeneeded = () => (create ? request.result.createObjectStore(table) : request.transaction!.abort())
      request.onerror = () => reject(request.error!)
      request.onsuccess = () => resolve(wrapDatabase(request.result, table, onLost))
    })
  const usedIframe = fallbackIframe
  try {
    return await open(usedIframe?.contentWindow?.indexedDB ?? indexedDB)
  } catch (error) {
    if ((error as Error | null)?.name !== 'UnknownError' || typeof document === 'undefined') throw error
    // Another call may have replaced the iframe meanwhile.
    if (fallbackIframe === usedIframe) {
      usedIframe?.remove()
      fallbackIframe = document.head.appendChild(document.createElement('iframe'))
    }
    return open(fallbackIframe!.contentWindow!.indexedDB)
  }
}

function wrapDatabase(database: IDBDatabase, name: string, onLost?: () => void): Disk {
  database.onclose = database.onversionchange = () => {
    database.close()
    onLost?.()
  }
  const transact = <T>(mode: IDBTransactionMode, use: (table: IDBObjectStore) => T) =>
    new Promise<T>((resolve, reject) => {
      const transaction = database.transaction(name, mode)
      const result = use(transaction.objectStore(name))
      // A read is never committed early: Chromium would then complete it before it has delivered a large value.
      transaction.oncomplete = () => resolve(result)
      // WebKit completes a committed transaction even if one of its requests has failed.
      transaction.onerror = ({ target }) => reject((target as IDBRequest).error ?? new Error('weft: a request to IndexedDB has failed'))
      transaction.onabort = () => reject(transaction.error ?? new Error('weft: IndexedDB has aborted a transaction'))
    })
  function commit(table: IDBObjectStore, writes: Writes) {
    for (const [key, value] of writes) {
      if (value === undefined) table.delete(key.endsWith('/') ? prefixRange(key) : key)
      else table.put(value, key)
    }
    table.transaction.commit() // a closing tab would abort the transaction
  }
  /** A frozen page cannot answer the read, and would block the storage of all tabs. So freezing aborts the transaction, which is repeated. */
  async function update(key: string, writesFor: (value: unknown) => Writes): Promise<void> {
    const reading = new AbortController()
    let wasFrozen = false
    try {
      await transact('readwrite', (table) => {
        function onFreeze() {
          wasFrozen = true
          table.transaction.abort()
        }
        if (typeof document !== 'undefined') onPageEvent(document, 'freeze', onFreeze, { signal: reading.signal })
        const request = table.get(key)
        request.onsuccess = () => {
          reading.abort()
          commit(table, writesFor(request.result))
        }
      })
    } catch (error) {
      reading.abort()
      if (!wasFrozen) throw error
      await update(key, writesFor)
    }
  }
  return {
    async read(prefix) {
      const [keys, values] = await transact(
        'readonly',
        (table) => [table.getAllKeys(prefixRange(prefix)), table.getAll(prefixRange(prefix))] as const,
      )
      return keys.result.map((key, i) => [key as string, values.result[i]])
    },
    async firstKey(from) {
      const request = await transact('readonly', (table) => table.getKey(IDBKeyRange.lowerBound(from)))
      return request.result as string | undefined
    },
    write: (writes) => transact('readwrite', (table) => commit(table, writes)),
    update,
    close: () => database.close(),
  }
}
