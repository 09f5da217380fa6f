// Finds, sends and deletes the edits and uploads that wait in a browser, on all boards.
import { boardsOfRoom, clearingPrefixOf, deletionOf, listBoards, openBoard } from './boards.js'
import type { BoardName } from './boards.js'
import { inPlaceOfClosedClient, openClients } from './open-clients.js'
import { UnsentWorkSender } from './unsent-sender.js'
import { isUnavailable } from './disk.js'
import type { Disk } from './disk.js'
import { storedUploads } from './files/outbox.js'
import { isServerUrl, serverOf, validateAccess } from './connection.js'
import { overridesOf } from './merge-rules.js'
import type { Edit } from './pending.js'
import type { Platform } from './platform.js'
import { fieldChangesOf, typedWords } from './rebase.js'
import type { FieldChange } from './rebase.js'
import { storedEdits, storedLostWords } from './storage.js'
import type { BoardToClear, Refusal, SendOptions, UnsentWork } from './types.js'
import { waitAtMost } from './timers.js'
import { Watchdog } from './watchdog.js'

/** In milliseconds. They are short because a user is waiting to log out, even if the storage hangs. */
const timeouts = { save: 3000, call: 5000 }

const refusedWords = "refused: the board has not taken some of the user's words; open it to see them"

const openWatchedDisk = (platform: Platform) => new Watchdog(platform.disk(), timeouts.call).disk

const lastChange = (work: { time: number }[]) => work.reduce((latest, { time }) => Math.max(latest, time), 0)

function userIdOf(caller: string, user: unknown): string {
  if (typeof user !== 'string' && typeof user !== 'number') throw new TypeError(`weft: ${caller}() needs user, the user's id`)
  return String(user)
}

/** Stores the last edits of this page's open rooms, and returns the work that cannot be stored. */
async function storeOpenRooms(onlyUser?: string): Promise<UnsentWork[]> {
  const unstored: UnsentWork[] = []
  for (const client of openClients) {
    const { persistence, pending, files } = client
    const user = persistence.user ?? onlyUser ?? ''
    if (onlyUser !== undefined && user !== onlyUser) continue
    client.flush()
    if (!persistence.isStalled) await waitAtMost(timeouts.save, persistence.save())
    const isWritten = () => !files.outbox.hasUnwritten || !client.storesEdits
    await waitAtMost(timeouts.save, files.conditions.until(isWritten))
    const work: { time: number }[] = [...pending.edits, ...files.outbox.uploads]
    if (client.frameSync.hasWaitingFiles) work.push({ time: Date.now() })
    if (client.state.persistent || work.length === 0) continue
    unstored.push({ ...persistence.name, user, editedAt: lastChange(work), problem: 'unstored: only the open board has this work' })
  }
  return unstored
}

/** Returns the last form of each text in which these edits have changed words, unless they have deleted it. */
function wordsIn(edits: Edit[]): string[] {
  const texts = new Map<string, FieldChange>()
  const typed = edits.filter(({ piece }) => piece !== '-initial') // the store's initial state is not the user's
  for (const edit of typed.sort((a, b) => a.time - b.time || a.number - b.number)) {
    for (const change of Object.keys(edit.patch).flatMap((key) => fieldChangesOf(edit, key))) {
      const id = JSON.stringify([change.key, change.field])
      texts.set(id, { ...change, base: (texts.get(id) ?? change).base })
    }
  }
  return [...texts.values()].flatMap((change) => typedWords(change) ?? [])
}

async function storedWork(platform: Platform, onlyUser: string | undefined, withWords: boolean): Promise<UnsentWork[]> {
  const found: UnsentWork[] = []
  const disk = await openWatchedDisk(platform)
  try {
    for (const { user, room, server, prefix } of await listBoards(disk, onlyUser)) {
      const edits = await storedEdits(disk, prefix)
      const words = withWords ? wordsIn(edits) : []
      const board = { user, room, ...(server && { server }), ...(words.length > 0 && { words }) }
      const work = [...edits, ...(await storedUploads(disk, prefix))]
      const lost = await storedLostWords(disk, prefix)
      const lostWords = lost.flatMap(({ refusals }) => refusals).filter(({ words }) => words)
      if (work.length > 0) found.push({ ...board, editedAt: lastChange(work), ...(lostWords.length > 0 && { lostWords }) })
      else if (lostWords.length > 0) found.push({ ...board, editedAt: lastChange(lost), problem: refusedWords, lostWords })
    }
  } finally {
    disk.close()
  }
  return found
}

/** A browser that lacks or forbids IndexedDB holds no work. After any other failure it may, so a logout must ask the user. */
function unknownWork(error: Error | null, user = ''): UnsentWork[] {
  if (isUnavailable(error)) return []
  return [{ user, room: '', editedAt: 0, problem: `storage: IndexedDB cannot be read, and may hold unsent work: ${String(error)}` }]
}

export async function listUnsent(platform: Platform, ofUser?: string, withWords = false): Promise<UnsentWork[]> {
  const onlyUser = ofUser === undefined ? undefined : userIdOf('listUnsentWork', ofUser)
  const unsent = await storeOpenRooms(onlyUser)
  for (const work of await storedWork(platform, onlyUser, withWords).catch((error: Error | null) => unknownWork(error, onlyUser))) {
    const open = unsent.find(({ user, room, server }) => user === work.user && room === work.room && server === work.server)
    if (!open) unsent.push(work)
    else if (work.lostWords) open.lostWords = work.lostWords
  }
  return unsent.sort((a, b) => a.editedAt - b.editedAt)
}

export async function sendUnsent(platform: Platform, options: SendOptions): Promise<UnsentWork[]> {
  const user = userIdOf('sendUnsentWork', options?.user)
  if (options.signal && !options.signal.addEventListener)
    throw new TypeError('weft: signal must be an AbortSignal, such as AbortSignal.timeout(30_000)')
  validateAccess('sendUnsentWork', options)
  const withOverrides = overridesOf('sendUnsentWork', options.merge)
  const server = serverOf(options.url)
  const formerServers = options.formerUrls?.map(serverOf) ?? []
  const serverNow = (work: UnsentWork) => (work.server === undefined || formerServers.includes(work.server) ? server : work.server)
  const isSameBoard = (a: UnsentWork, b: UnsentWork) => a.room === b.room && serverNow(a) === serverNow(b)
  async function deliver(work: UnsentWork, lostWords: Refusal[]) {
    if (serverNow(work) !== server) return `other-server: this work belongs to ${work.server}`
    const name = { user, room: work.room, server }
    const disk = await openWatchedDisk(platform)
    try {
      const board = { ...name, prefix: await openBoard(disk, name, formerServers, platform) }
      const sender = new UnsentWorkSender(platform, disk, board, options, withOverrides)
      return await inPlaceOfClosedClient(name, () => sender.send()).finally(() => lostWords.push(...sender.lostWords))
    } finally {
      disk.close()
    }
  }
  const remaining: UnsentWork[] = []
  const found = await listUnsent(platform, user)
  for (const work of found) {
    const lostWords = [...(work.lostWords ?? [])]
    const problem = work.problem ?? (await deliver(work, lostWords).catch((error: unknown) => `storage: ${String(error)}`))
    if (lostWords.length > 0) remaining.push({ ...work, problem: problem ?? refusedWords, lostWords })
    else if (problem) remaining.push({ ...work, problem })
  }
  for (const work of await listUnsent(platform, user)) {
    const isNew = !found.some((old) => isSameBoard(old, work) && old.editedAt >= work.editedAt)
    if (isNew && !remaining.some((old) => isSameBoard(old, work)))
      remaining.push({ problem: 'edited: the user has changed this board meanwhile', ...work })
  }
  return remaining
}

/** Returns what the argument of `clearStorage` names. A mistake in it must not clear more than was meant. */
export function scopeOf(what?: string | BoardToClear): Partial<BoardName> {
  if (what === undefined) return {}
  if (typeof what !== 'object' || what === null) return { user: userIdOf('clearStorage', what) }
  const { user, room, url } = what
  if (typeof room !== 'string' || !room) throw new TypeError("weft: clearStorage({ user, room }) needs room, the room's id")
  if (url !== undefined && !isServerUrl(url))
    throw new TypeError('weft: the url of clearStorage() must be such as wss://canvas.example.com')
  return { ...('user' in what && { user: userIdOf('clearStorage', user) }), room, ...(url && { server: serverOf(url) }) }
}

/** Returns the users who have a room in this browser's storage, or open in this page. */
export async function usersOf(platform: Platform, room: string): Promise<string[]> {
  const stored = await withDiskToClear(platform, (disk) => listBoards(disk))
  const boards = [...(stored ?? []), ...[...openClients].map(({ persistence }) => persistence.name)]
  return [...new Set(boards.filter((board) => board.room === room).map(({ user }) => user))]
}

async function deleteScope(disk: Disk, scope: Partial<BoardName>): Promise<void> {
  if (scope.server === undefined) return disk.write([[clearingPrefixOf(scope)]])
  const boards = await boardsOfRoom(disk, scope.user!, scope.room!)
  return disk.write(boards.flatMap(({ server = scope.server, prefix }) => (server === scope.server ? deletionOf(prefix) : [])))
}

/** Deletes stored boards. It throws if they may still be there. */
export const deleteStored = (platform: Platform, scope: Partial<BoardName>): Promise<void> =>
  withDiskToClear(platform, (disk) => deleteScope(disk, scope))

async function withDiskToClear<T>(platform: Platform, work: (disk: Disk) => Promise<T>): Promise<T | undefined> {
  try {
    const disk = await openWatchedDisk(platform)
    return await work(disk).finally(() => disk.close())
  } catch (cause) {
    if (isUnavailable(cause as Error | null)) return undefined
    throw new Error(
      `weft: this browser may still hold the user's boards; close the site's other tabs, and try again. IndexedDB has failed: ${String(cause)}`,
      { cause },
    )
  }
}
