// @weftsync/weft/browser: connects a CanvasStore to a room. Start reading at client.ts.
import { clearingPrefixOf } from './boards.js'
import { Client } from './client.js'
import { assetProviderFor } from './editor/provider.js'
import { createFilesApi } from './files/api.js'
import { dropUnstoredEdits } from './persistence.js'
import { announceClearing, browserPlatform } from './platform.js'
import type { AssetProvider, BoardToClear, FileAccess, Options, Room, SendOptions, UnsentWork } from './types.js'
import { deleteStored, listUnsent, scopeOf, sendUnsent, usersOf } from './unsent.js'
import { provideRandomUUID } from './uuid.js'

export { sanitizeState } from './editor/sanitize.js'
export { FileError } from './files/error.js'
export type * from './types.js'

provideRandomUUID() // the editor needs it as soon as it is imported

/** Connects an initialized CanvasStore that has neither the option `websocket` nor `persistence`. */
export function connect(store: object, options: Options): Room {
  const client = new Client(store, { ...options }, browserPlatform())
  return {
    getSnapshot: () => client.state,
    subscribe(listener) {
      listener(client.state)
      return client.on('state', listener)
    },
    on(type, listener) {
      if (!['refused', 'event', 'kicked', 'error'].includes(type))
        throw new TypeError(`weft: there is no event "${type}"; the events are refused, event, kicked and error`)
      return client.on(type, listener)
    },
    saved: () => client.saved(),
    files: createFilesApi(client.files),
    refreshToken: () => client.connection.renewToken(),
    disconnect() {
      client.flush()
      if (!client.isClosed) client.connection.stop()
    },
    reconnect: () => void (client.isClosed || client.connection.start()),
    close: () => client.close(),
  }
}

/** Returns an `assetProvider` for the Woven Canvas editor, which keeps the images as files of the room. */
export function createAssetProvider(access: FileAccess): AssetProvider {
  return assetProviderFor(browserPlatform(), { ...access })
}

/** Lists the boards on which this browser holds a user's unsent edits or uploads, or those of all users, oldest first. */
export function listUnsentWork(user?: string): Promise<UnsentWork[]> {
  return listUnsent(browserPlatform(), user, true)
}

/** Sends a user's unsent edits and uploads on all boards without opening them, and returns the boards with unsent work or lost words. */
export function sendUnsentWork(options: SendOptions): Promise<UnsentWork[]> {
  return sendUnsent(browserPlatform(), options)
}

/**
 * Deletes the boards, files and unsent work of a user from this browser, or those of all users, or one board. It closes their rooms in all
 * tabs, and rejects if the storage fails.
 */
export async function clearStorage(what?: string | BoardToClear): Promise<void> {
  const platform = browserPlatform()
  const named = scopeOf(what)
  const isEveryUsers = named.room !== undefined && named.user === undefined
  for (const scope of isEveryUsers ? (await usersOf(platform, named.room!)).map((user) => ({ ...named, user })) : [named]) {
    const prefix = clearingPrefixOf(scope)
    announceClearing(prefix)
    dropUnstoredEdits(prefix)
    await deleteStored(platform, scope)
  }
}
