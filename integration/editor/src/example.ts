import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { chromium, type LaunchOptions } from 'playwright-core'
import { startServer } from '../../../npm/dist/testing'
import { brokenRules, startBackend } from './backend'
import { eventually } from './eventually'
import { Person, shown } from './person'
import type { Components } from './probe'

export const keysOf = (document: Components, tag: string) => Object.keys(document).filter((key) => key.endsWith('/block') && document[key].tag === tag)

/** Runs one node with these rules, the example's backend and a browser until the test ends. */
export async function startExample(t: TestContext, rules: string, launch: LaunchOptions = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'weft-rules-'))
  const rulesFile = join(folder, 'rules.yaml')
  writeFileSync(rulesFile, rules)
  const weft = await startServer({ args: ['--files', '--max-file-bytes=1048576', `--rules-file=${rulesFile}`] })
  t.after(() => weft.stop().then(() => rmSync(folder, { recursive: true })))
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'],
    ...launch,
  })
  t.after(() => browser.close())
  const secrets = { API_KEY: weft.apiKey, JWT_SECRET: weft.jwtSecret, WEBHOOK_SECRET: weft.webhookSecret }
  const { site } = await startBackend(t, { ...secrets, SOCKET_URL: weft.url, API_URL: weft.apiUrl, PORT: '0', BOARDS_FILE: join(folder, 'boards.json') })

  const broken = () => brokenRules(weft.apiUrl, weft.apiKey)

  async function open(t: TestContext, name: string, room: string): Promise<Person> {
    const person = await Person.open(browser, name, site, 'writer', room)
    t.after(async () => {
      await person.page.screenshot({ path: `../screenshots/rules-${room}-${name}.png`, timeout: 10_000 }).finally(() => person.page.context().close())
    })
    return person
  }

  /** Waits until the room passes the check and these pages, whose editors still run, show the same as the room. */
  async function agree(room: string, people: Person[], check: (document: Components) => void = () => {}): Promise<Components> {
    for (const person of people) await person.frames()
    const document = await eventually(async () => {
      const document = shown((await weft.client.getDocument({ room })).state)
      check(document)
      for (const person of people) assert.deepEqual(await person.document(document), document, `${person.name} differs from the room`)
      return document
    })
    for (const person of people) assert.deepEqual(person.errors, [], `the page of ${person.name} threw`)
    return document
  }

  return { weft, browser, site, rulesFile, broken, open, agree }
}
