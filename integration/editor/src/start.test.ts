// Follows docs/start.md in an empty folder, with no Go in the PATH, and then runs docs/modelling.md and the npm package's own tests
// there. `make test-npm` runs this, with WEFT set to a folder whose dist/ has the tarball.

import assert from 'node:assert/strict'
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { chromium } from 'playwright-core'
import { eventually } from './eventually'

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return String((server.address() as AddressInfo).port)
}

const snippetsOf = (page: string) => page.matchAll(/^```(\w+)\n(.*?)^```$/gms)
const wordsIn = (page: string) => page.trim().split(/\s+/).length

/** A snippet's first line names its file. */
const writeSnippet = (folder: string, code: string) => writeFileSync(join(folder, /^\S+ (\S+)/.exec(code)![1]), code)

await test('docs/start.md leads to two pages in sync', { timeout: 600_000 }, async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'weft-start-'))
  const [cwd, path] = [join(top, 'my app'), join(top, 'bin')]
  for (const dir of [cwd, path]) mkdirSync(dir)
  for (const name of ['node', 'npm', 'npx', 'sh', 'mkdir', 'cp']) symlinkSync(execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim(), join(path, name))

  // The package is not published, so whatever a registry has under its name is not ours.
  const asked: unknown[] = []
  const registry = createServer((request, response) => (asked.push(request.url), response.writeHead(404).end()))
  writeFileSync(join(cwd, '.npmrc'), `@weftsync:registry=http://127.0.0.1:${await listen(registry)}/\naudit=false\nfund=false\nprefer-offline=true\n`)
  t.after(() => registry.close())

  const spares = [createServer(), createServer(), createServer()]
  const [socket, api, site] = await Promise.all(spares.map(listen))
  for (const spare of spares) await once(spare.close(), 'close')
  const text = readFileSync('../../docs/start.md', 'utf8')
  assert.ok(wordsIn(text) <= 700, 'the page has more than 700 words')
  const page = text.replace(/\b(8080|9090|3000)\b/g, (port) => ({ 8080: socket, 9090: api, 3000: site })[port]!)
  const inherited = Object.entries(process.env).filter(([name]) => !/^(WEFT_|NODE_TEST)/.test(name))
  const env = { ...Object.fromEntries(inherited), PATH: path, WEFT_LISTEN: `127.0.0.1:${socket}`, WEFT_ADMIN_LISTEN: `127.0.0.1:${api}` }
  const shell = (script: string) =>
    promisify(execFile)('sh', ['-ec', script], { cwd, env }).catch((error: Error & { stdout: string }) => assert.fail(error.message + error.stdout))

  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking'] })
  t.after(() => browser.close())
  const windows = [await browser.newPage(), await browser.newPage()]
  async function allShow(...notes: string[]) {
    const texts = (boxes: HTMLTextAreaElement[]) => boxes.map(({ value }) => value).sort()
    for (const window of windows) await eventually(async () => assert.deepEqual(await window.locator('textarea').evaluateAll(texts), notes))
  }

  /** Runs the servers until the test ends, and adds a note in each window. */
  async function use(script: string) {
    const servers = spawn('sh', ['-ec', script], { cwd, env, detached: true })
    const closed = once(servers, 'close')
    t.after(() => (process.kill(-servers.pid!), closed))
    let log = ''
    for (const stream of [servers.stdout, servers.stderr]) stream.on('data', (text) => (log += String(text)))
    await eventually(() => [/msg=ready/, /Local/].forEach((ready) => assert.match(log, ready)))
    for (const window of windows) {
      await window.goto(`http://localhost:${site}`)
      await window.waitForFunction(() => document.querySelector('button')?.onclick)
      await window.getByRole('button').click()
    }
    await allShow('Hello from a page', 'Hello from a page')
    await windows[0].mouse.move(300, 200)
    await eventually(async () => assert.equal((await windows[1].getByText('↖').boundingBox())?.x, 300))
    assert.doesNotMatch(log, /\(!\)|deprecated/i, 'Vite warns')
  }

  for (const [, language, code] of snippetsOf(page)) {
    if (language !== 'sh') writeSnippet(cwd, code)
    else if (code.includes(' &\n')) await use(code)
    else await shell(code)
  }
  t.after(() => rmSync(top, { recursive: true }))
  await allShow('Hello from a page', 'Hello from a page', 'Hello from the backend')
  const stored = readdirSync(join(cwd, 'data'), { recursive: true, encoding: 'utf8' }).map((name) => join(cwd, 'data', name))
  const hasNote = (path: string) => statSync(path).isFile() && readFileSync(path).includes('Hello from the backend')
  assert.ok(stored.some(hasNote), "the note is neither in the write-ahead log nor in the room's file")
  assert.match(readFileSync(join(cwd, 'schema.json'), 'utf8'), /"note":.*"maxLength":600/)
  assert.doesNotMatch(readFileSync(join(cwd, 'package-lock.json'), 'utf8').replace(/"node_modules\/fsevents": {[^}]*/, ''), /hasInstallScript/)

  await t.test('two windows edit one note, and keep their carets', async () => {
    const [first, second] = windows.map((window) => window.locator('textarea').last())
    await second.press('Control+End')
    await first.press('Control+Home')
    await first.pressSequentially('Oh, ')
    await eventually(async () => assert.equal(await second.inputValue(), 'Oh, Hello from the backend'))
    await Promise.all([first.pressSequentially('well, '), windows[1].keyboard.type(' today')])
    await allShow('Hello from a page', 'Hello from a page', 'Oh, well, Hello from the backend today')
    await fetch(`http://127.0.0.1:${api}/v1/rooms/notes/entities/welcome`, { method: 'DELETE' })
    await allShow('Hello from a page', 'Hello from a page')
  })
  await t.test('the snippets of docs/modelling.md work', async () => {
    const modelling = readFileSync('../../docs/modelling.md', 'utf8')
    assert.ok(wordsIn(modelling) <= 900, 'the page has more than 900 words')
    mkdirSync(join(cwd, 'retro'))
    for (const [, , code] of snippetsOf(modelling)) writeSnippet(join(cwd, 'retro'), code)
    cpSync('../../docs/testdata/modelling.test.js', join(cwd, 'retro/modelling.test.js'))
    await shell('cd retro; ../node_modules/.bin/weft schema components.ts; ../node_modules/.bin/jiti modelling.test.js')
  })
  await t.test("the pages' code has the right types", async () => {
    const types = JSON.stringify(resolve('node_modules/@types'))
    await shell(`node ${JSON.stringify(resolve('node_modules/@typescript/native/bin/tsc'))} --noEmit --strict --exactOptionalPropertyTypes --noUncheckedIndexedAccess --skipLibCheck --checkJs --target es2023 --module preserve --typeRoots ${types} --types node *.ts retro/*.ts write.js`)
  })
  cpSync('../../npm/test', join(cwd, 'test'), { recursive: true })
  for (const name of ['library', 'editor', 'command']) await t.test(`the package's ${name}`, async () => void (await shell(`node_modules/.bin/jiti test/${name}.test.ts`)))
  assert.deepEqual(asked, [])
})
