// The boards of all users in a browser's storage. A board belongs to one server. The first server of a user's room has the keys below
// USER/ROOM/, where the key `server` names it, and any other has those below USER/ROOM/at/SERVER/. storage.ts lists the keys of one board.
import type { Disk, Writes } from './disk.js'
import { editIdOf } from './pending.js'
import { sealedEdits } from './seals.js'
import type { Tabs } from './seals.js'
import { storedEdits } from './storage.js'

/** A user's room on a server. */
export interface BoardName {
  user: string
  room: string
  server: string
}

export interface StoredBoard {
  user: string
  room: string
  /** A board from before release 0.11 has none until it meets one. */
  server?: string | undefined
  prefix: string
}

/** The number of documents that a browser keeps, apart from those with unsent work. */
export const maxStoredCopies = 30

const workKeys = ['lost/', 'uploads/']
const documentKeys = ['copy/', 'used', 'local']

export const keyPrefixOf = (...names: string[]): string => `users/${names.map((name) => `${encodeURIComponent(name)}/`).join('')}`

const laterPrefixOf = ({ user, room, server }: BoardName) => keyPrefixOf(user, room, 'at', server)

/** Reports whether the deletion of the keys with a prefix is meant for a board. */
export const isClearedBy = (prefix: string, name: BoardName): boolean => laterPrefixOf(name).startsWith(prefix)

/** Returns the prefix that stands for all users' boards, one user's, that user's room on every server, or on one. */
export function clearingPrefixOf({ user, room, server }: Partial<BoardName>): string {
  if (user === undefined) return keyPrefixOf()
  if (room === undefined) return keyPrefixOf(user)
  return server === undefined ? keyPrefixOf(user, room) : laterPrefixOf({ user, room, server })
}

/** Returns the writes that delete a board, but not the same room on other servers. */
export const deletionOf = (prefix: string): Writes =>
  ['edits/', ...workKeys, ...documentKeys, 'cache/', 'server'].map((key) => [prefix + key])

const has = async (disk: Disk, prefix: string) => (await disk.firstKey(prefix))?.startsWith(prefix) ?? false

const firstServerOf = async (disk: Disk, prefix: string) => (await disk.read(`${prefix}server`))[0]?.[1] as string | undefined

/** Returns the names that follow a prefix in its keys. It reads one key of each. */
async function namesBelow(disk: Disk, prefix: string): Promise<string[]> {
  const names: string[] = []
  for (let key = await disk.firstKey(prefix); key?.startsWith(prefix); key = await disk.firstKey(`${prefix}${names.at(-1)}/\uffff`))
    names.push(key.slice(prefix.length).split('/', 1)[0]!)
  return names.map(decodeURIComponent)
}

/** Lists a user's room on every server. */
export async function boardsOfRoom(disk: Disk, user: string, room: string): Promise<StoredBoard[]> {
  const prefix = keyPrefixOf(user, room)
  const [server, later] = await Promise.all([firstServerOf(disk, prefix), namesBelow(disk, `${prefix}at/`)])
  return [{ user, room, server, prefix }, ...later.map((server) => ({ user, room, server, prefix: laterPrefixOf({ user, room, server }) }))]
}

/** Lists the boards of one user, or of all. */
export async function listBoards(disk: Disk, onlyUser?: string): Promise<StoredBoard[]> {
  const boards: StoredBoard[] = []
  for (const user of onlyUser === undefined ? await namesBelow(disk, keyPrefixOf()) : [onlyUser]) {
    const rooms = await namesBelow(disk, keyPrefixOf(user))
    boards.push(...(await Promise.all(rooms.map((room) => boardsOfRoom(disk, user, room)))).flat())
  }
  return boards
}

/** Returns the prefix of a board's keys. What the board has under the server's former addresses is moved there. */
export async function openBoard(disk: Disk, name: BoardName, formerServers: string[] = [], tabs: Tabs = {}): Promise<string> {
  const boards = await boardsOfRoom(disk, name.user, name.room)
  const first = boards[0]!
  const isStored = boards.some(({ server }) => server === name.server)
  if (!isStored && first.server === undefined) {
    const key = `${first.prefix}server`
    await disk.update(key, (known) => [[key, (first.server = (known as string | undefined) ?? name.server)]])
  }
  const prefix = first.server === name.server ? first.prefix : laterPrefixOf(name)
  for (const former of boards)
    if (former.prefix !== prefix && formerServers.includes(former.server ?? '')) await move(disk, former.prefix, prefix, tabs)
  return prefix
}

/** Moves a board's unsent work, and its document unless there is one already. The room can supply the cached files again. */
async function move(disk: Disk, from: string, to: string, tabs: Tabs): Promise<void> {
  const edits = await sealedEdits(tabs, from, () => storedEdits(disk, from)) // a tab may have the board open there
  const keys = (await has(disk, `${to}copy/`)) ? workKeys : [...workKeys, ...documentKeys]
  const entries = (await Promise.all(keys.map((key) => disk.read(from + key)))).flat()
  for (const edit of edits) entries.push([`${from}edits/${editIdOf(edit)}`, edit])
  await disk.write([
    ...entries.flatMap(([key, value]): Writes => [[to + key.slice(from.length), value], [key]]),
    ...[...documentKeys, 'cache/'].map((key): Writes[number] => [from + key]),
  ])
}

/** Returns the prefixes of the stored documents that have no unsent work, least recently used first. */
export async function evictableCopies(disk: Disk, except?: string): Promise<string[]> {
  const evictable: { prefix: string; usedAt: number }[] = []
  for (const { prefix } of await listBoards(disk)) {
    if (prefix === except || !(await has(disk, `${prefix}copy/`)) || (await has(disk, `${prefix}edits/`))) continue
    const [used] = await disk.read(`${prefix}used`)
    evictable.push({ prefix, usedAt: Number(used?.[1] ?? 0) })
  }
  return evictable.sort((a, b) => a.usedAt - b.usedAt).map(({ prefix }) => prefix)
}

/**
 * Deletes stored documents, but no edits. The room can supply a document again, so nothing is lost even if another tab has just made an
 * edit.
 */
export async function evict(disk: Disk, prefixes: string[]): Promise<void> {
  for (const prefix of prefixes) await disk.write([[`${prefix}copy/`], [`${prefix}used`]])
}
