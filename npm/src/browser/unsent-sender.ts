// Sends the stored edits and uploads of a board that is not open. It has no store, and so none of the application's definitions.
import type { StoredBoard } from './boards.js'
import { Confirmed } from './confirmed.js'
import type { Disk } from './disk.js'
import { setUploadState } from './editor/assets.js'
import { sendStoredUpload } from './files/send-stored.js'
import { storedUploads } from './files/outbox.js'
import { RemoteFiles } from './files/remote.js'
import { Connection, socketUrlOf } from './connection.js'
import { Locks } from './locks.js'
import type { MergeRules } from './kinds.js'
import type { Change } from './rebase.js'
import { openClients } from './open-clients.js'
import { componentNameOf, equal } from './patch.js'
import { Pending } from './pending.js'
import type { Edit } from './pending.js'
import type { Platform, TabEvent } from './platform.js'
import { Presence } from './presence.js'
import { isParent } from './schema.js'
import { findCycle } from './world-writer.js'
import { Session } from './session.js'
import type { Message, SessionOwner } from './session.js'
import { Storage } from './storage.js'
import type { Refusal, SendOptions } from './types.js'

export class UnsentWorkSender implements SessionOwner {
  readonly connection: Connection
  readonly pending: Pending
  readonly presence = new Presence(() => {})
  readonly storesEdits = true
  rejectedResyncSize = Infinity
  /** The refusals that have the user's words. */
  readonly lostWords: Refusal[] = []
  readonly #storage: Storage
  readonly #lifetime = new AbortController()
  #session?: Session
  /** Uploads are sent after the edits, so that a long or failing upload cannot delay those. */
  #uploads: 'waiting' | 'sending' | 'sent' = 'waiting'
  /** Why some uploads remain unsent. */
  #problem?: string
  #finish: (problem?: string) => void = () => {}

  constructor(
    platform: Platform,
    disk: Disk,
    readonly board: StoredBoard,
    readonly options: SendOptions,
    /** Applies the option `merge` to the rules of an edit. */
    readonly withOverrides: (change: Change) => MergeRules,
  ) {
    const confirmed = new Confirmed((key) => this.#storage.copy.markDirty(key))
    this.pending = new Pending(
      platform.id(),
      confirmed,
      () => undefined,
      () => {},
    )
    // A logout deletes the work of open tabs too, so their locks do not count.
    this.#storage = new Storage(new Locks({ requestSeal: platform.requestSeal }), disk, board.prefix, this.pending)
    this.connection = new Connection(platform, socketUrlOf(options.url, board.room, options.clientId || platform.id()), {
      getToken: () => options.getToken(board.room),
      tokenInUrl: options.tokenInUrl,
      identify: (subject) => Promise.resolve(this.#checkSubject(subject)),
      onOpen: () => (this.#session = new Session(this)),
      onMessage: (text) => {
        try {
          this.#receive(JSON.parse(text) as Message)
        } catch (error) {
          this.#finish(`exception: ${String(error)}`)
        }
      },
      probe: () => this.#session?.probe(),
      onClose: (code, text) => this.#session?.onClose(code, text),
      onChange: () => {
        const { state, reason, detail } = this.connection
        if (state === 'offline' || state === 'closed') this.#finish([reason ?? state, detail].filter(Boolean).join(': '))
      },
    })
  }

  /** Resolves with undefined once the room has answered every edit, or else with the reason why it has not. */
  async send(): Promise<string | undefined> {
    const { signal } = this.options
    const abort = () => this.connection.stop(undefined, 'the signal has ended the attempt')
    await this.#storage.load(() => true)
    for (const edit of this.pending.edits) if (edit.bases) edit.merge = this.withOverrides(edit)
    const problem = await new Promise<string | undefined>((resolve) => {
      this.#finish = resolve
      signal?.addEventListener('abort', abort)
      this.connection.platform.watchTab((event) => this.#onTabEvent(event), this.#lifetime.signal)
      if (signal?.aborted) abort()
      else this.connection.start()
    })
    signal?.removeEventListener('abort', abort)
    this.#lifetime.abort()
    this.connection.stop('left')
    await this.#saveEdits()
    await this.#storage.saveCopy()
    return problem
  }

  async #saveEdits(): Promise<void> {
    if (this.lostWords.length > 0) await this.#storage.saveLostWords(this.lostWords) // before their edits are deleted
    await this.#storage.saveEdits()
  }

  #onTabEvent(event: TabEvent): void {
    if (event === 'frozen') this.connection.suspend()
    if (event === 'resumed' || event === 'shown') this.connection.resume()
  }

  #checkSubject(subject?: string): void {
    if (subject && subject !== this.board.user && !this.options.anySubject)
      this.connection.stop('other-user', `the token's subject is "${subject}"`)
  }

  #receive(message: Message): void {
    const session = this.#session!
    session.receive(message)
    this.#storage.copy.recordTimestamp()
    if (message.type === 'session') this.#checkSubject(message.subject)
    if (session.sessionInfo?.canWrite === false) this.connection.stop('no-access', 'the user may only read this board')
    this.#advance()
  }

  #advance(): void {
    const session = this.#session!
    session.flush()
    if (!session.live || this.connection.isStopped || this.pending.edits.length > 0) return
    if (this.#uploads === 'sent') this.#finish(this.#problem)
    if (this.#uploads === 'waiting') this.#sendUploads().catch((error: Error) => this.#finish(`upload: ${error.message}`))
  }

  async #sendUploads(): Promise<void> {
    const { connection, pending } = this
    const { disk, prefix } = this.#storage
    const remote = new RemoteFiles(connection.platform, connection.url, () => connection.token, this.#lifetime.signal)
    this.#uploads = 'sending'
    for (const upload of await storedUploads(disk, prefix)) {
      if (upload.metadata) {
        this.#problem = "upload: open the board to send its images through the application's provider"
        continue
      }
      const refusal = await sendStoredUpload(remote, upload, this.#session!.sessionInfo?.erased)
      const key = setUploadState(pending, upload.id, refusal ? 'failed' : 'complete') ?? ''
      await this.#saveEdits()
      await disk.write([[`${prefix}uploads/${upload.key}`]])
      if (refusal) this.onRefused([{ key, file: upload.id, rule: refusal.rule!, problem: refusal.message, values: {} }])
      this.#advance()
    }
    this.#uploads = 'sent'
    this.#advance()
  }

  onDue(): void {
    this.#advance()
  }

  onReplaced(): void {
    this.#storage.copy.invalidate()
  }

  onJoined(): void {
    const { initialState = {}, merge } = this.pending.edits.find(({ initialState }) => initialState) ?? {}
    this.pending.seedEmptyRoom(initialState, this.withOverrides({ patch: initialState, merge }))
    if (!this.pending.edits.some((edit) => this.#needsDefinitions(edit))) return
    this.#finish('conflict: open the board to send this work')
    this.connection.stop()
  }

  /** Only a page with the board's store can migrate an update, or take back a move that closes a cycle. */
  #needsDefinitions(edit: Edit): boolean {
    return Object.entries(edit.patch).some(([key, entry]) => {
      const name = componentNameOf(key)
      const base = this.pending.view(key, edit)
      const migrates = base?._exists && !('_exists' in entry) && name in edit.versions && (base._version || null) !== edit.versions[name]
      const parents = Object.keys(entry).filter((field) => isParent(name, field, this.options.trees))
      return migrates || parents.some((field) => findCycle(key, field, (other) => this.pending.view(other)))
    })
  }

  onTakenIds(keys: string[]): void {
    const { user, room, server } = this.board
    for (const client of openClients) if (equal(client.persistence.name, { user, room, server })) client.followTakenIds(keys)
  }

  onNoConditions(problem: string): void {
    this.#finish(`server: ${problem}`)
  }

  onRefused(refusals: Refusal[]): void {
    this.lostWords.push(...refusals.filter(({ words }) => words))
    for (const refusal of refusals) queueMicrotask(() => this.options.onRefused?.(refusal, this.board.room))
  }
}
