// The Web Locks that one tab holds. They are shared by the tabs of a browser.
import type { Platform } from './platform.js'

export class Locks {
  readonly #held = new Map<string, () => void>()
  #closed = false

  /** On a platform without locks, every lock is free. */
  constructor(readonly platform: Pick<Platform, 'lock' | 'requestSeal'>) {}

  /** Acquires a lock unless another tab has it, and reports whether this tab holds it. */
  async tryAcquire(name: string): Promise<boolean> {
    if (this.#held.has(name)) return true
    const release = this.platform.lock ? await this.platform.lock(name) : () => {}
    if (this.#closed) release?.()
    else if (release) this.#held.set(name, release)
    return this.#held.has(name)
  }

  release(shouldRelease: (name: string) => boolean): void {
    for (const [name, release] of this.#held) {
      if (!shouldRelease(name)) continue
      this.#held.delete(name)
      release()
    }
  }

  close(): void {
    this.#closed = true
    this.release(() => true)
  }
}
