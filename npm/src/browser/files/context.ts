// What the parts of a room's files know of their client, and of each other.
import type { Persistence } from '../persistence.js'
import type { Connection, Reason } from '../connection.js'
import type { Pending } from '../pending.js'
import type { Platform } from '../platform.js'
import type { SessionInfo } from '../session.js'
import type { Events } from '../types.js'
import type { Conditions } from '../timers.js'
import type { FileCache } from './cache.js'
import type { Copies } from './copies.js'
import type { Downloads } from './downloads.js'
import type { Outbox } from './outbox.js'
import type { RemoteFiles } from './remote.js'

export interface FilesOwner {
  readonly connection: Connection
  readonly persistence: Persistence
  readonly pending: Pending
  /** The session's rights and details, once the page has joined and has read its stored work. */
  readonly joinedSession: Partial<SessionInfo> | undefined
  /** Why the room is closed, if it is. */
  readonly reason: Reason | undefined
  emit(type: 'refused', event: Events['refused']): void
  emit(type: 'error', event: Events['error']): void
  update(): void
}

export interface FilesContext {
  readonly owner: FilesOwner
  readonly platform: Platform
  /** It aborts when the transfers end, which may be after the application has closed the room. */
  readonly signal: AbortSignal
  /** It aborts when the application closes the room. */
  readonly whileOpen: AbortSignal
  readonly conditions: Conditions
  readonly cache: FileCache
  readonly copies: Copies
  readonly downloads: Downloads
  readonly outbox: Outbox
  readonly remote: RemoteFiles
}
