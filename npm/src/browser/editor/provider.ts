// The editor's `assetProvider`. It works standalone, as in a preview, until `connect` finds it on its editor and gives it the room's files.
import { isClearedBy, openBoard } from '../boards.js'
import { FileCache } from '../files/cache.js'
import type { BoardStorage } from '../files/stored.js'
import { Downloads } from '../files/downloads.js'
import { FileError } from '../files/error.js'
import type { Files } from '../files/index.js'
import { validatePhotoSide, preparePhoto } from '../files/photos.js'
import { RemoteFiles, isFileId } from '../files/remote.js'
import { serverOf, socketUrlOf, validateAccess } from '../connection.js'
import type { Platform } from '../platform.js'
import type { AssetProvider, FileAccess } from '../types.js'
import { waitAtMost } from '../timers.js'
import type { Provider } from './manager.js'

/** In milliseconds. The images of one screen share a token. */
const durations = { tokenReuse: 5000, openTimeout: 3000 }

/** By the function `upload`, which stays the same if the application copies the provider, or if Vue wraps it. */
const attachments = new WeakMap<object, (files: Files) => FileAccess>()

/** Gives a room's files to a provider, and returns its options if it is the module's. */
export function attach({ upload }: Provider, files: Files): FileAccess | undefined {
  return attachments.get(upload)?.(files)
}

function tokenSource({ getToken, room }: FileAccess): () => Promise<string> {
  let last: { result: ReturnType<typeof getToken>; requestedAt: number } | undefined
  return async () => {
    // Only the wall clock runs on during a sleep, and it may also be set back.
    if (!last || Math.abs(Date.now() - last.requestedAt) > durations.tokenReuse) last = { result: getToken(room), requestedAt: Date.now() }
    const result = await last.result
    if (result === null) throw new FileError('getToken has returned null', 'closed')
    return typeof result === 'object' ? result.token : result
  }
}

function openStandalone(platform: Platform, access: FileAccess, lifetime: AbortController): { remote: RemoteFiles; downloads: Downloads } {
  const { url, room, user, clientId } = access
  const { signal } = lifetime
  let boardStorage: BoardStorage | undefined
  async function open() {
    if (!user) return
    const name = { user, room, server: serverOf(url) }
    const disk = await platform.disk()
    if (signal.aborted) return disk.close()
    signal.addEventListener('abort', () => disk.close())
    platform.watchClearing((cleared) => {
      if (!isClearedBy(cleared, name)) return
      void cache.clear() // what this tab has written meanwhile
      lifetime.abort()
    }, signal)
    boardStorage = { disk, prefix: await openBoard(disk, name) }
  }
  const cache = new FileCache(() => (signal.aborted ? undefined : boardStorage))
  const opened = waitAtMost(durations.openTimeout, open())
  const remote = new RemoteFiles(platform, socketUrlOf(url, room, clientId || platform.id()), tokenSource(access), signal)
  return {
    remote,
    downloads: new Downloads(cache, { queuedUpload: () => opened.then(() => undefined), download: (id) => remote.get(id) }, signal),
  }
}

export function assetProviderFor(platform: Platform, access: FileAccess): AssetProvider {
  if (typeof access.room !== 'string' || !access.room) throw new TypeError("weft: createAssetProvider() needs room, the room's id")
  validateAccess('createAssetProvider', access)
  validatePhotoSide('createAssetProvider', access.maxPhotoSide)
  const lifetime = new AbortController()
  let attached: Files | undefined
  let own: ReturnType<typeof openStandalone> | undefined
  const standalone = () => (own ??= openStandalone(platform, access, lifetime))
  const provider: AssetProvider = {
    async upload(blob, id) {
      const file = preparePhoto(blob, access.maxPhotoSide)
      await (attached ? attached.uploads.put(id, file) : standalone().remote.send({ id, blob: await file }))
      return {}
    },
    // The editor's own pictures, such as those of tapes, are named by their URL.
    resolveUrl: (id) => (isFileId(id) ? (attached ?? standalone()).downloads.url(id) : Promise.resolve(id)),
    close: () => lifetime.abort(),
  }
  attachments.set(provider.upload, (files) => {
    attached = files
    files.whileOpen.addEventListener('abort', () => attached === files && (attached = undefined))
    return access
  })
  return provider
}
