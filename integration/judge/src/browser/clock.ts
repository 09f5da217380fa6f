// The pages' clock. It replaces the global clock and timers, which the published client uses, and moves only on request.
interface Timer {
  at: number
  callback: () => void
}

const timers = new Set<Timer>()

export const clock = {
  now: 0,

  reset(): void {
    clock.now = 0
    timers.clear()
  },

  advance(milliseconds: number): void {
    clock.now += milliseconds
    for (const timer of timers) if (timer.at <= clock.now && timers.delete(timer)) timer.callback()
  },
}

performance.now = () => clock.now
Object.assign(globalThis, {
  setTimeout(callback: () => void, milliseconds = 0): Timer {
    const timer = { at: clock.now + milliseconds, callback }
    timers.add(timer)
    return timer
  },
  clearTimeout: (timer: Timer) => timers.delete(timer),
})
