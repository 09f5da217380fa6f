// Cursors, selections and other passing state. A key belongs to the client that has created it.
import type { Unsent } from './pace.js'
import { applied, isEmpty, isSingleton, joined } from './patch.js'
import type { Fields, Patch } from './patch.js'

export function applyTo(components: Map<string, Fields>, key: string, entry: Fields): void {
  const data = applied(key, components.get(key), entry)
  if (data) components.set(key, data)
  else components.delete(key)
}

export class Presence {
  readonly #own = new Map<string, Fields>()
  readonly #others = new Map<string, Fields>()
  #unsent: Patch = {}

  constructor(readonly changed: (key: string) => void) {}

  view(key: string): Fields | undefined {
    return this.#own.get(key) ?? this.#others.get(key)
  }

  edit(key: string, entry: Fields): void {
    if (isSingleton(key) && !this.#own.has(key)) entry = { ...this.view(key), ...entry, _exists: true }
    else if (!isSingleton(key) && this.#others.has(key)) return
    applyTo(this.#own, key, entry)
    this.#unsent[key] = joined(this.#unsent[key], entry)
  }

  receive(patches: Patch[]): void {
    for (const [key, entry] of patches.flatMap((patch) => Object.entries(patch))) {
      applyTo(this.#others, key, entry)
      if (this.#others.has(key)) this.#own.delete(key)
      this.changed(key)
    }
  }

  get unsent(): Unsent | undefined {
    if (isEmpty(this.#unsent)) return undefined
    return Object.values(this.#unsent).some((entry) => '_exists' in entry) ? 'edits' : 'presence'
  }

  /** Returns the patches to send, if there are any. */
  take(): Patch[] | undefined {
    const patch = this.#unsent
    this.#unsent = {}
    return isEmpty(patch) ? undefined : [patch]
  }

  /** Has all of the page's presence sent again. */
  announce(): void {
    Object.assign(this.#unsent, Object.fromEntries(this.#own))
  }

  forgetOthers(): void {
    for (const key of this.#others.keys()) this.changed(key)
    this.#others.clear()
  }
}
