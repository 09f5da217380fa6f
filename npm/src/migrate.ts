// Runs an app's migrations on all stored rooms.

import type { Client, Output } from './client.js'
import { isDroppedFromSingleton, type Migration, migrationsOf, planRoom } from './migrate-plan.js'
import { backOff, type CallOptions, WeftError } from './request.js'

export interface MigrateOptions extends CallOptions {
  /** The app's definitions: a module, an object or a list. Those without migrations are passed over. */
  components: object
  /** Only the rooms whose ids begin with this. */
  prefix?: string | undefined
  /** Runs the migrations and counts, but writes nothing. */
  dryRun?: boolean | undefined
  /** How many rooms are in memory at once; 4 by default. */
  concurrency?: number | undefined
  /** Is called after each room, with the counts so far, and with the room's error if it has failed. */
  onProgress?: ((progress: MigrationProgress & { room: string; error?: Error }) => void) | undefined
}

export interface MigrationProgress {
  /** The rooms that are done, including those that have failed or needed no change. */
  rooms: number
  /** The rooms that were changed, or would be in a dry run. */
  migrated: number
  /** The components that were changed in them. */
  components: number
  failed: number
}

export interface MigrationFailure {
  room: string
  error: Error
}

export interface MigrationResult extends MigrationProgress {
  /** The first 1000 rooms that have failed. `onProgress` gets all of them. */
  failures: MigrationFailure[]
}

const maxFailures = 1000
/** How often a room is read again because somebody has edited what was being migrated. */
const maxConflicts = 10
/** How often a call may get 503, each time after the client's own retries. A room that cannot be loaded always does. */
const maxRefusals = 15

const hasStatus = (error: unknown, status: number): error is WeftError => error instanceof WeftError && error.status === status

/** Repeats a call while the server asks for that, as while idle rooms make space in Redis. */
async function untilAdmitted<T>(attempt: () => Promise<T>, { signal }: CallOptions): Promise<T> {
  for (let refusals = 1; ; refusals++) {
    try {
      return await attempt()
    } catch (error) {
      if (!hasStatus(error, 503) || error.retryAfter === 0 || refusals === maxRefusals) throw error
      await backOff(0, error.retryAfter, signal)
    }
  }
}

type Listed = NonNullable<Output<'listRooms'>['items']>[number]

async function* listRooms(client: Client, { prefix, signal }: Pick<MigrateOptions, 'prefix' | 'signal'>): AsyncGenerator<Listed, void> {
  let after: string | undefined
  do {
    const page: Output<'listRooms'> = await untilAdmitted(() => client.listRooms({ prefix, after }, { signal }), { signal })
    yield* page.items ?? []
    after = page.next ?? undefined
  } while (after !== undefined)
}

/** Has the server repair a room whose rules refuse its singletons' dropped fields, unless the repair would change anything else. */
async function removeSingletonFields(client: Client, room: string, migrations: Map<string, Migration>, { signal }: CallOptions) {
  if (![...migrations.values()].some(({ hasRules }) => hasRules)) return
  const { violations } = await untilAdmitted(() => client.checkRoom({ room }, { signal }), { signal })
  if (violations?.length && violations.every(({ key, field }) => field && isDroppedFromSingleton(key, field, migrations)))
    await untilAdmitted(() => client.repairRoom({ room }, { signal }), { signal })
}

/** Migrates one room, and calls `count` with the number of components of each change. */
async function migrateRoom(
  client: Client,
  room: string,
  migrations: Map<string, Migration>,
  options: MigrateOptions,
  count: (n: number) => void,
) {
  const { dryRun, signal } = options
  for (let conflicts = 0; ; conflicts++) {
    try {
      const { state, timestamp } = await untilAdmitted(() => client.getDocument({ room }, { signal }), options)
      for (const { documentPatches, components } of planRoom(state, migrations)) {
        const write = { room, unchangedSince: timestamp, body: { documentPatches, clientId: 'migration' } }
        if (!dryRun) await untilAdmitted(() => client.patchDocument(write, { signal }), options)
        count(components)
      }
      const hasDropped = (key: string) => Object.keys(state[key]).some((field) => isDroppedFromSingleton(key, field, migrations))
      if (!dryRun && Object.keys(state).some(hasDropped)) await removeSingletonFields(client, room, migrations, options)
      return
    } catch (error) {
      if (hasStatus(error, 404) || hasStatus(error, 410)) return // it has been deleted since it was listed
      if (!hasStatus(error, 412) || conflicts === maxConflicts) throw error
      if (conflicts > 0) await backOff(0, 0, signal)
    }
  }
}

/**
 * Brings the stored components of all rooms to the app's latest versions, and removes the fields that their definitions have dropped.
 * It overwrites nobody's edit, and can be run again. A room that fails is reported, and the others go on. It throws if the rooms cannot
 * be listed, or if the server's schema lacks a latest version.
 */
export async function migrateRooms<Definitions>(typed: Client<Definitions>, options: MigrateOptions): Promise<MigrationResult> {
  const client = typed as unknown as Client
  const { components, prefix, dryRun, concurrency = 4, onProgress, signal, ...unknown } = options
  // With a misspelled dryRun or prefix, the run would write where it was told not to.
  for (const name of Object.keys(unknown)) throw new TypeError(`migrateRooms has no option "${name}"`)
  if (!Number.isInteger(concurrency) || concurrency < 1) throw new TypeError('concurrency must be a whole number, and at least 1')
  const schema = await untilAdmitted(() => client.getSchema({}, { signal }), options)
  const migrations = migrationsOf(components, schema.components)
  for (const [name, { def }] of migrations) {
    if (!dryRun && schema.components[name]?.versions.includes(def.currentVersion!) === false)
      throw new Error(`the server's schema lacks the migration "${def.currentVersion}" of "${name}": give every node the new schema first`)
  }

  const progress: MigrationProgress = { rooms: 0, migrated: 0, components: 0, failed: 0 }
  const failures: MigrationFailure[] = []
  async function visit({ id: room, damaged }: Listed) {
    let changed = 0
    let error: Error | undefined
    try {
      if (damaged) throw new Error('the room is damaged: see docs/recovery.md')
      await migrateRoom(client, room, migrations, options, (n) => (changed += n))
    } catch (cause) {
      signal?.throwIfAborted()
      error = cause instanceof Error ? cause : new Error(String(cause))
      if (++progress.failed <= maxFailures) failures.push({ room, error })
    }
    progress.rooms++
    progress.components += changed
    if (changed > 0 && !error) progress.migrated++
    onProgress?.({ ...progress, room, ...(error && { error }) })
  }

  // The workers share the list. If one throws, that closes the list, and the others end after their rooms.
  const rooms = listRooms(client, { prefix, signal })
  const workers = Array.from({ length: concurrency }, async () => {
    for await (const room of rooms) await visit(room)
  })
  await Promise.allSettled(workers)
  await Promise.all(workers)
  return { ...progress, failures }
}
