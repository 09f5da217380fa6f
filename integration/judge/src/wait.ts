import { setTimeout } from 'node:timers/promises'

/** Bounds every wait, in milliseconds. It is long because the machine may be busy. Only a failing run waits this long. */
export const patience = 20_000

/** Waits for a condition that nothing announces, by asking again and again. */
export async function until(what: string | (() => string), holds: () => boolean | Promise<boolean>, most = patience): Promise<void> {
  const deadline = Date.now() + most
  for (let pause = 1; !(await holds()); pause = Math.min(pause * 2, 50)) {
    if (Date.now() > deadline) throw new Error(`waited in vain until ${typeof what === 'string' ? what : what()}`)
    await setTimeout(pause)
  }
}
