import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import type { TestContext } from 'node:test'
import { eventually } from './eventually'

/** Runs the backend of docs/examples/editor until the test ends. */
export async function startBackend(t: TestContext, env: Record<string, string>) {
  const child = spawn(process.execPath, ['dist/server/main.js'], { cwd: '../../docs/examples/editor', env, stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => child.kill())
  let output = ''
  child.stdout.on('data', (text) => (output += String(text)))
  const port = await eventually(() => /Listening on port (\d+)\n/.exec(output)?.[1] ?? assert.fail('the backend has not started'))
  return { site: `http://127.0.0.1:${port}`, output: () => output }
}
