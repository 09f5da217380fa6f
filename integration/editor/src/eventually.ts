import { setTimeout } from 'node:timers/promises'

/** Repeats a check until it passes, or fails with its last error. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  for (const deadline = Date.now() + 60_000; ; await setTimeout(100)) {
    try {
      return await check()
    } catch (error) {
      if (Date.now() > deadline) throw error
    }
  }
}
