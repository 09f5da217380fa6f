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

/** Returns the rules that have been broken on a node so far. */
export async function brokenRules(apiUrl: string, key: string): Promise<string[]> {
  const metrics = await fetch(`${apiUrl}/metrics`, { headers: { Authorization: `Bearer ${key}` } })
  const counts = [...(await metrics.text()).matchAll(/^weft_rule_violations_total\{.*rule="(\w+)".*\} (\d+)$/gm)]
  assert.ok(counts.length > 0, 'the counter of violations is missing')
  return counts.flatMap(([, rule, count]) => (count === '0' ? [] : [rule])).sort()
}
