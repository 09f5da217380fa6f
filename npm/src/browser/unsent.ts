// Finds, sends and deletes the edits and uploads that wait in a browser, on all boards.
import { listBoards, keyPrefixOf } from './boards.js'
import { openClients } from './client.js'
import { UnsentWorkSender } from './unsent-sender.js'
import { isUnavailable } from './disk.js'
import { storedUploads } from './files/outbox.js'
import { validateAccess } from './connection.js'
import { overridesOf } from './merge-rules.js'
import type { Platform } from './platform.js'
import { storedEdits, storedLostWords } from './storage.js'
import type { Refusal, SendOptions, UnsentWork } from './types.js'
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
    pending.seal()
    if (!persistence.isStalled) await waitAtMost(timeouts.save, persistence.save())
    const isWritten = () => !files.outbox.hasUnwritten || !client.storesEdits
    await waitAtMost(timeouts.save, files.conditions.until(isWritten))
    const work: { time: number }[] = [...pending.edits, ...files.outbox.uploads]
    if (client.frameSync.hasWaitingFiles) work.push({ time: Date.now() })
    if (client.state.persistent || work.length === 0) continue
    unstored.push({ user, room: persistence.room, editedAt: lastChange(work), problem: 'unstored: only the open board has this work' })
  }
  return unstored
}

async function storedWork(platform: Platform, onlyUser?: string): Promise<UnsentWork[]> {
  const found: UnsentWork[] = []
  const disk = await openWatchedDisk(platform)
  try {
    for (const { user, room, prefix } of await listBoards(disk, onlyUser === undefined ? keyPrefixOf() : keyPrefixOf(onlyUser))) {
      const work = [...(await storedEdits(disk, prefix)), ...(await storedUploads(disk, prefix))]
      const lost = await storedLostWords(disk, prefix)
      const lostWords = lost.flatMap(({ refusals }) => refusals)
      if (work.length > 0) found.push({ user, room, editedAt: lastChange(work), ...(lost.length > 0 && { lostWords }) })
      else if (lost.length > 0) found.push({ user, room, editedAt: lastChange(lost), problem: refusedWords, lostWords })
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

export async function listUnsent(platform: Platform, ofUser?: string): Promise<UnsentWork[]> {
  const onlyUser = ofUser === undefined ? undefined : userIdOf('listUnsentWork', ofUser)
  const unsent = await storeOpenRooms(onlyUser)
  for (const work of await storedWork(platform, onlyUser).catch((error: Error | null) => unknownWork(error, onlyUser))) {
    const open = unsent.find(({ user, room }) => user === work.user && room === work.room)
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
  async function deliver(room: string, lostWords: Refusal[]) {
    const disk = await openWatchedDisk(platform)
    const sender = new UnsentWorkSender(platform, disk, { user, room, prefix: keyPrefixOf(user, room) }, options, withOverrides)
    return sender.send().finally(() => {
      disk.close()
      lostWords.push(...sender.lostWords)
    })
  }
  const remaining: UnsentWork[] = []
  const found = await listUnsent(platform, user)
  for (const work of found) {
    const lostWords = [...(work.lostWords ?? [])]
    const problem = work.problem ?? (await deliver(work.room, lostWords).catch((error: unknown) => `storage: ${String(error)}`))
    if (lostWords.length > 0) remaining.push({ ...work, problem: problem ?? refusedWords, lostWords })
    else if (problem) remaining.push({ ...work, problem })
  }
  for (const work of await listUnsent(platform, user)) {
    const isNew = !found.some(({ room, editedAt }) => room === work.room && editedAt >= work.editedAt)
    if (isNew && !remaining.some(({ room }) => room === work.room))
      remaining.push({ problem: 'edited: the user has changed this board meanwhile', ...work })
  }
  return remaining
}

/** Deletes the stored keys with a prefix. It throws if they may still be there. */
export async function deleteStored(platform: Platform, prefix: string): Promise<void> {
  try {
    const disk = await openWatchedDisk(platform)
    await disk.write([[prefix]]).finally(() => disk.close())
  } catch (cause) {
    if (isUnavailable(cause as Error | null)) return
    throw new Error(
      `weft: this browser may still hold the user's boards; close the site's other tabs, and try again. IndexedDB has failed: ${String(cause)}`,
      { cause },
    )
  }
}
