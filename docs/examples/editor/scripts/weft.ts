// Runs the weft program for the other scripts: the one that WEFT_BIN names, or the one in the PATH.

import { execFileSync, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'

const program = process.env.WEFT_BIN || 'weft'
// Settings that are meant for another server must not reach this one.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('WEFT_')))

export const run = (...args: string[]) => execFileSync(program, args, { env, encoding: 'utf8' })

/** Starts a server on free loopback ports. It stops when this process does. */
export async function start(args: string[], log: (line: string) => void) {
  const child = spawn(program, ['serve', '--listen', '127.0.0.1:0', '--admin-listen', '127.0.0.1:0', ...args], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true, // so that Ctrl-C reaches it once, through stop()
  })
  const stop = () => void child.kill()
  for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'exit']) process.on(event, stop)
  const exited = new Promise<number | null>((resolve) => child.on('close', resolve))
  const [, socket, api] = await new Promise<string[]>((resolve, reject) => {
    let last = ''
    child.on('error', (cause) => reject(new Error(`Cannot run ${program}. Put weft in the PATH, or set WEFT_BIN.`, { cause })))
    void exited.then(() => reject(new Error(`Weft has not started: ${last}`)))
    createInterface(child.stderr).on('line', (line) => {
      log((last = line))
      const ready = /msg=ready .*listen=(\S+) .*api=(\S+)/.exec(line)
      if (ready) resolve(ready)
    })
  })
  return { socketUrl: `ws://${socket}`, apiUrl: `http://${api}`, stop, exited }
}
