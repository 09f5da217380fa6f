// Timers.

/** Runs the work that it was given last. */
export class Timer {
  #handle?: ReturnType<typeof setTimeout>

  get isSet(): boolean {
    return this.#handle !== undefined
  }

  set(milliseconds: number, work: () => unknown): void {
    this.clear()
    this.#handle = setTimeout(() => {
      this.#handle = undefined
      work()
    }, milliseconds)
  }

  clear(): void {
    clearTimeout(this.#handle)
    this.#handle = undefined
  }
}

/** Waits until some work has ended, well or badly, or until the time is over. */
export function atMost(milliseconds: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, milliseconds)
    function ended() {
      clearTimeout(timer)
      resolve()
    }
    work.then(ended, ended)
  })
}
