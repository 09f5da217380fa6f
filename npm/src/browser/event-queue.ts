// Delays a backend's events until a frame has written the changes before them into the world.
import { Timer } from './timers.js'

/** In milliseconds. A page that was busy for the whole timeout gets a last chance to run its frame. */
const durations = { frameTimeout: 1000, lastChance: 100 }

/** If so many events wait, they are raised without the frame. */
const maxEvents = 1000

export class EventQueue {
  readonly #events: unknown[] = []
  readonly #timer = new Timer()

  constructor(readonly raise: (event: unknown) => void) {}

  add(event: unknown): void {
    if (this.#events.push(event) >= maxEvents) this.flush()
  }

  /** Lets the events wait for a frame, but not for ever, since a tab may have no frames. */
  awaitFrame(): void {
    if (this.#events.length === 0 || this.#timer.isSet) return
    this.#timer.set(durations.frameTimeout, () => this.#timer.set(durations.lastChance, () => this.flush()))
  }

  flush(): void {
    this.#timer.clear()
    for (const event of this.#events.splice(0)) this.raise(event)
  }
}
