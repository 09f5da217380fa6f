// All that the module needs of a browser, apart from timers. Tests supply their own.
import type { Patch } from './patch.js'

/** Values to store, by key. A missing value deletes its key, or all keys below it if the key ends in a slash. */
export type Writes = [key: string, value?: unknown][]

/** Each call is one transaction, and transactions run in the order of their calls. */
export interface Disk {
  read(prefix: string): Promise<[string, unknown][]>
  write(writes: Writes): Promise<void>
  /** Reads one value, and makes the writes that depend on it. */
  update(key: string, decide: (value: unknown) => Writes): Promise<void>
}

export interface Platform {
  socket(url: string): Pick<WebSocket, 'send' | 'close' | 'addEventListener'>
  random(): number
  /** Returns a new id. Later ids sort later. */
  id(): string
  disk(): Promise<Disk>
  /** Takes a lock among the tabs, unless it is taken, and returns its release. Pages without HTTPS have no locks. */
  lock?(name: string): Promise<(() => void) | undefined>
  /** Hands over the published client's unsent work, and deletes it afterwards. */
  inherit(room: string, take: (patch: Patch, timestamp: number) => Promise<void>): Promise<void>
  /** Reports that the tab is hidden or closing, and that the network or the user has come or gone. */
  watch(leaving: () => void, stirring: () => void, signal: AbortSignal): void
  /** Reports that some tab is deleting the stored keys with a prefix. */
  watchClearing(clearing: (prefix: string) => void, signal: AbortSignal): void
}

const packageName = '@weftsync/weft'

export function announceClearing(prefix: string): void {
  const channel = globalThis.BroadcastChannel && new BroadcastChannel(packageName)
  channel?.postMessage(prefix)
  channel?.close()
}

const below = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}\uffff`)

function open(name: string, table: string, create: boolean): Promise<Disk & { close(): void }> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(name)
    request.onupgradeneeded = () => (create ? request.result.createObjectStore(table) : request.transaction!.abort())
    request.onerror = () => reject(request.error!)
    request.onsuccess = () => resolve(diskOf(request.result, table))
  })
}

function diskOf(database: IDBDatabase, name: string): Disk & { close(): void } {
  database.onversionchange = () => database.close()
  const transact = <T>(mode: IDBTransactionMode, use: (table: IDBObjectStore) => T) =>
    new Promise<T>((resolve, reject) => {
      const transaction = database.transaction(name, mode)
      const result = use(transaction.objectStore(name))
      transaction.oncomplete = () => resolve(result)
      transaction.onabort = () => reject(transaction.error ?? new Error('weft: IndexedDB has aborted a transaction'))
    })
  function commit(table: IDBObjectStore, writes: Writes) {
    for (const [key, value] of writes) {
      if (value === undefined) table.delete(key.endsWith('/') ? below(key) : key)
      else table.put(value, key)
    }
    table.transaction.commit() // a closing tab would abort the transaction
  }
  return {
    async read(prefix) {
      const [keys, values] = await transact('readonly', (table) => [table.getAllKeys(below(prefix)), table.getAll(below(prefix))] as const)
      return keys.result.map((key, i) => [key as string, values.result[i]])
    },
    write: (writes) => transact('readwrite', (table) => commit(table, writes)),
    update: (key, decide) =>
      transact('readwrite', (table) => {
        const request = table.get(key)
        request.onsuccess = () => commit(table, decide(request.result))
      }),
    close: () => database.close(),
  }
}

const lock: Platform['lock'] = (name) =>
  new Promise((resolve, reject) => {
    navigator.locks.request(`weft:${name}`, { ifAvailable: true }, (held) => (held ? new Promise<void>((release) => resolve(release)) : resolve(undefined))).catch(reject)
  })

export const browser = (): Platform => ({
  socket: (url) => new WebSocket(url),
  random: Math.random,
  id: () => [Date.now(), ...crypto.getRandomValues(new Uint32Array(2))].map((n) => n.toString(36)).join(''),
  disk: () => open(packageName, 'rooms', true),
  lock: globalThis.navigator?.locks && lock,

  async inherit(room, take) {
    const disk = await open(`${room}-ws`, 'meta', false).catch(() => undefined)
    try {
      const [patch, timestamp] = await Promise.all(['offlineBuffer', 'lastTimestamp'].map(async (key) => (await disk?.read(key))?.[0]?.[1]))
      if (!patch) return
      await take(patch as Patch, Number(timestamp ?? 0))
      await disk!.write([['offlineBuffer']])
    } finally {
      disk?.close()
    }
  },

  watch(leaving, stirring, signal) {
    if (typeof document === 'undefined') return
    document.addEventListener('visibilitychange', () => (document.hidden ? leaving() : stirring()), { signal })
    addEventListener('pagehide', leaving, { signal })
    for (const event of ['online', 'offline']) addEventListener(event, stirring, { signal })
  },

  watchClearing(clearing, signal) {
    const channel = globalThis.BroadcastChannel && new BroadcastChannel(packageName)
    channel?.addEventListener('message', ({ data }: MessageEvent<string>) => clearing(data))
    signal.addEventListener('abort', () => channel?.close())
  },
})
