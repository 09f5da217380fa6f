import { setTimeout } from 'node:timers/promises'

/** Bounds every wait for a real process, in milliseconds. It is long because the machine may be busy. Only a failing run waits this long. */
export const patience = 30_000

/** Asks again and again whether a condition holds, and reports whether it came true in time. */
export async function eventually(holds: () => boolean | Promise<boolean>, most = patience): Promise<boolean> {
  const deadline = Date.now() + most
  for (let pause = 1; !(await holds()); pause = Math.min(pause * 2, 50)) {
    if (Date.now() > deadline) return false
    await setTimeout(pause)
  }
  return true
}

/** Throws unless a condition comes true in time. */
export async function until(what: string | (() => string), holds: () => boolean | Promise<boolean>, most = patience): Promise<void> {
  if (!(await eventually(holds, most))) throw new Error(`waited in vain until ${typeof what === 'string' ? what : what()}`)
}
