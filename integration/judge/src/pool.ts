import { fork } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import path from 'node:path'
import type { Job, Result } from './worker'

export type Play = (job: Job) => Promise<Result>

function playOn(worker: ChildProcess): Play {
  return (job) =>
    new Promise((resolve, reject) => {
      const ended = () => reject(new Error(`a worker has ended while it played ${JSON.stringify(job.source)}`))
      worker.once('exit', ended).once('message', (result: Result) => {
        worker.off('exit', ended)
        resolve(result)
      })
      worker.send(job)
    })
}

/** Runs tasks in their order, on at most `size` workers. A worker ends when it is disconnected, and so with this process. */
export async function runAll(size: number, tasks: ((play: Play) => Promise<void>)[]): Promise<void> {
  const waiting = tasks.values()
  async function serve() {
    const worker = fork(path.join(import.meta.dirname, 'worker.js'), { execArgv: [...process.execArgv, '--max-semi-space-size=64'] })
    for (const task of waiting) await task(playOn(worker))
    worker.disconnect()
  }
  await Promise.all(Array.from({ length: Math.min(size, tasks.length) }, serve))
}
