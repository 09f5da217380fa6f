// Cursors, selections and other ephemeral state. A key belongs to the client that has created it.
//
// Some keys are locks, such as the editor's lock on a selected shape. The page keeps its locks locally, but publishes them only while the
// tab is visible and nobody else has taken them. A key on an entity of the document goes to whoever was first. Any other key, such as a
// cursor's, is withdrawn while another session has it: that is the page's own earlier session, until the server notices its dead socket.
import type { Unsent } from './pacer.js'
import { applyEntry, deletion, isEmpty, isSingleton, joinEntries } from './patch.js'
import type { Fields, Patch } from './patch.js'

export function applyTo(components: Map<string, Fields>, key: string, entry: Fields): void {
  const data = applyEntry(key, components.get(key), entry)
  if (data) components.set(key, data)
  else components.delete(key)
}

export class Presence {
  readonly #own = new Map<string, Fields>()
  readonly #others = new Map<string, Fields>()
  /** The page's keys that are not published. */
  readonly #withdrawn = new Set<string>()
  #isHidden = false
  /** It is set by `leave`, and is all that is sent from then on. */
  #farewell?: Patch
  #unsent: Patch = {}

  constructor(
    readonly onChange: (key: string) => void,
    readonly isLock: (key: string) => boolean = () => false,
    /** Whether a key's entity is in the document. */
    readonly isShared: (key: string) => boolean = () => false,
  ) {}

  view(key: string): Fields | undefined {
    const yields = this.#withdrawn.has(key) && this.isLock(key)
    return (yields ? this.#others.get(key) : undefined) ?? this.#own.get(key) ?? this.#others.get(key)
  }

  edit(key: string, entry: Fields): void {
    if (isSingleton(key) && !this.#own.has(key)) entry = { ...this.view(key), ...entry, _exists: true }
    if (!isSingleton(key) && this.#others.has(key) && !this.#withdrawn.has(key)) {
      if (!entry._exists || this.isLock(key) || this.isShared(key)) return
      this.#withdrawn.add(key)
    }
    applyTo(this.#own, key, entry)
    if (!this.#withdrawn.has(key)) this.#unsent[key] = joinEntries(this.#unsent[key], entry)
    if (!this.#own.has(key)) this.#withdrawn.delete(key)
    else if (this.#isHidden && this.isLock(key)) this.#withdraw(key)
  }

  #withdraw(key: string): void {
    if (!this.isLock(key)) delete this.#unsent[key]
    else if (!this.#withdrawn.has(key)) this.#unsent[key] = deletion
    this.#withdrawn.add(key)
  }

  #publishIfFree(key: string): void {
    if (!this.#others.has(key) && this.#withdrawn.delete(key)) this.#unsent[key] = this.#own.get(key)!
  }

  setHidden(isHidden: boolean): void {
    this.#isHidden = isHidden
    for (const key of this.#own.keys()) {
      if (isHidden && this.isLock(key)) this.#withdraw(key)
      else this.#publishIfFree(key)
    }
  }

  /** Takes the page's presence out of a room in which its session stays, and shows nobody else's any more. */
  leave(): void {
    const published = [...this.#own.keys()].filter((key) => !this.#withdrawn.has(key))
    this.clearOthers()
    this.#farewell = Object.fromEntries([...published, ...Object.keys(this.#unsent)].map((key) => [key, deletion]))
  }

  receive(patches: Patch[]): void {
    if (this.#farewell) return
    for (const [key, entry] of patches.flatMap((patch) => Object.entries(patch))) {
      applyTo(this.#others, key, entry)
      const isTaken = this.#others.has(key) && this.#own.has(key)
      if (isTaken && !this.isLock(key) && (isSingleton(key) || this.isShared(key))) this.#own.delete(key)
      else if (isTaken) this.#withdraw(key)
      else if (!this.isLock(key)) this.#publishIfFree(key)
      this.onChange(key)
    }
  }

  get unsent(): Unsent | undefined {
    const patch = this.#farewell ?? this.#unsent
    if (isEmpty(patch)) return undefined
    return Object.values(patch).some((entry) => '_exists' in entry) ? 'edits' : 'presence'
  }

  /** Returns the patches to send, if there are any. */
  takeUnsent(): Patch[] | undefined {
    const patch = this.#farewell ?? this.#unsent
    this.#unsent = {}
    this.#farewell &&= {}
    return isEmpty(patch) ? undefined : [patch]
  }

  /** Queues all of the page's presence to be sent again. */
  resendAll(): void {
    for (const [key, data] of this.#own) if (!this.#withdrawn.has(key)) this.#unsent[key] = data
  }

  clearOthers(): void {
    for (const key of this.#others.keys()) this.onChange(key)
    this.#others.clear()
    for (const key of this.#withdrawn) if (!this.isLock(key)) this.#publishIfFree(key)
  }
}
