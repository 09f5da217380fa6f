// The React and Vue recipes of the manual, as they are printed, under Vite's development server. TestOrdinaryUse runs this.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test, type TestContext } from 'node:test'
import { promisify } from 'node:util'
import react from '@vitejs/plugin-react'
import vue from '@vitejs/plugin-vue'
import { createServer, type PluginOption } from 'vite'
import { eventually } from '../eventually'
import { installPassiveProbe } from '../probe'
import { startBackend, startSite } from './site'
import type { User } from './user'

const repository = resolve('../..')
const manual = ['docs/browser.md', 'docs/woven-canvas.md'].map((page) => readFileSync(join(repository, page), 'utf8')).join('')

/** By folder of node_modules, the packages that an app takes from there. */
const packages = {
  'integration/editor': ['react', 'react-dom', '@types'],
  'docs/examples/editor': ['vue', '@weftsync', '@woven-canvas', '@woven-ecs'],
}

/** Returns the manual's block of code whose first line names a file. */
function recipe(name: string): string {
  const block = [...manual.matchAll(/^```\w+\n(.*?)^```$/gms)].find(([, code]) => code.split('\n')[0].includes(name))
  assert.ok(block, `the manual has no ${name}`)
  return block[1]
}

const appModule = (url: string) => `
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'

export const url = '${url}'
export const Note = defineCanvasComponent({ name: 'text', sync: 'document' }, { content: field.string().max(200) })
export const tokenFor = async (room: string) => (await fetch('/token?user=ada&room=' + room)).text()
`

/** Each app shows the room in its address's hash. */
const reactFiles = (mode: 'Fragment' | 'StrictMode') => ({
  'useBoard.ts': recipe('useBoard.ts'),
  'Board.tsx': `
import { Synced } from '@woven-ecs/canvas-store'
import { addComponent, createEntity, defineQuery, type Context } from '@woven-ecs/core'
import { useEffect, useState } from 'react'
import { Note } from './app'
import { useBoard } from './useBoard'

const notes = defineQuery((query) => query.with(Note))

function addNote(ctx: Context) {
  const entity = createEntity(ctx)
  addComponent(ctx, entity, Synced, { id: crypto.randomUUID() })
  addComponent(ctx, entity, Note, { content: 'new' })
}

export function Board({ room }: { room: string }) {
  const board = useBoard(room, 'ada')
  const [texts, setTexts] = useState('')
  useEffect(() => {
    const read = (ctx: Context) => setTexts([...notes.current(ctx)].map((entity) => Note.read(ctx, entity).content).join(' '))
    const timer = setInterval(() => board?.world.execute(read), 30)
    return () => clearInterval(timer)
  }, [board?.world])
  return <><button onClick={() => board?.world.execute(addNote)}>Add</button><pre>{texts}</pre><output>{board?.state.status}</output></>
}`,
  'main.tsx': `
import { ${mode} } from 'react'
import { createRoot } from 'react-dom/client'
import { Board } from './Board'

const root = createRoot(document.querySelector('main')!)
const render = () => root.render(<${mode}><Board room={location.hash.slice(1)} /></${mode}>)
addEventListener('hashchange', render)
render()`,
})

const vueFiles = {
  'Board.vue': recipe('Board.vue'),
  'main.tsx': `
import { createApp, h, ref } from 'vue'
import Board from './Board.vue'

const room = ref(location.hash.slice(1))
addEventListener('hashchange', () => (room.value = location.hash.slice(1)))
createApp(() => h(Board, { room: room.value, user: 'ada' })).mount('main')`,
}

/** Serves an app until a test ends, and returns its folder and address. */
async function serve(t: TestContext, plugin: PluginOption, files: Record<string, string>) {
  const root = mkdtempSync(join(tmpdir(), 'weft-recipe-'))
  const index = '<!doctype html><link rel=icon href=data:,><main style="position:fixed;inset:0"></main><script type=module src=/main.tsx></script>'
  for (const [name, text] of Object.entries({ ...files, 'index.html': index, 'package.json': '{}' })) writeFileSync(join(root, name), text)
  mkdirSync(join(root, 'node_modules'))
  for (const [folder, names] of Object.entries(packages)) {
    for (const name of names) symlinkSync(join(repository, folder, 'node_modules', name), join(root, 'node_modules', name))
  }
  const proxy = { '/token': `http://127.0.0.1:${await startBackend(t)}` }
  const optimizeDeps = { include: ['@weftsync/weft/browser'] } // as for a package that is not linked
  const server = await createServer({ root, configFile: false, logLevel: 'warn', plugins: [plugin], optimizeDeps, server: { host: '127.0.0.1', port: 0, proxy } })
  t.after(() => server.close().then(() => rmSync(root, { recursive: true })))
  await server.listen()
  return { root, address: server.resolvedUrls!.local[0] }
}

const inReact = { plugin: react, texts: 'pre', addNote: (user: User) => user.page.click('button') }

const frameworks = [
  {
    ...inReact,
    name: 'React',
    files: reactFiles('Fragment'),
    edit: { file: 'useBoard.ts', line: 'return board', added: "console.debug('edited')" },
  },
  {
    ...inReact,
    name: 'StrictReact',
    files: reactFiles('StrictMode'),
    // In strict mode, React runs the effects again only if a hot reload changes the component's hooks.
    edit: { file: 'Board.tsx', line: 'const board =', added: 'useState(0)' },
  },
  {
    ...inReact,
    name: 'NewComponents',
    files: reactFiles('StrictMode'),
    edit: { file: 'app.ts', line: 'export const Note', added: "console.debug('edited')" },
  },
  {
    name: 'Vue',
    plugin: vue,
    files: vueFiles,
    edit: { file: 'Board.vue', line: 'const state =', added: "console.debug('edited')" },
    texts: '.wov-block',
    addNote: async (user: User) => {
      await user.page.waitForSelector('.wov-loading-overlay', { hidden: true })
      await user.pick('note')
      await user.drag([700, 400])
      await eventually(async () => assert.ok(await user.openText([700, 400])))
      await user.page.keyboard.type('new')
    },
  },
]

await test("the manual's recipes", async (t) => {
  const site = await startSite(t)

  for (const { name, plugin, files, edit, texts, addNote } of frameworks) {
    await t.test(`${name} survives a hot reload and a change of room`, async (t) => {
      const [first, second] = [`recipe-${name}-1`, `recipe-${name}-2`]
      await site.createBoard(first, [{ type: 'note', text: 'one', x: 100, y: 100 }, { type: 'note', text: 'two', x: 350, y: 100 }])
      await site.createBoard(second, [{ type: 'note', text: 'other', x: 100, y: 100 }])
      const ada = await site.open(t, 'ada')
      const { page } = ada
      const { root, address } = await serve(t, plugin(), { ...files, 'app.ts': appModule(ada.url) })
      const problems: string[] = []
      page.on('pageerror', (error) => problems.push(String(error)))
      page.on('console', (message) => message.text().includes('weft: ') && problems.push(message.text()))
      const wordsIn = (text: string) => text.replace(/<.*?>/g, '').split(/\s+/).filter(Boolean).sort()
      const sessions = async (room: string) => (await site.api.listSessions({ room })).items.map(({ clientId }) => clientId)

      async function agreeOn(room: string, words: string[]) {
        await eventually(async () => {
          const { state } = await site.api.getDocument({ room })
          const stored = Object.entries(state).flatMap(([key, { content }]) => (key.endsWith('/text') ? [String(content)] : []))
          const shown = await page.$$eval(texts, (elements) => elements.map(({ textContent }) => textContent))
          const status = await page.$eval('output', ({ value }) => value)
          assert.deepEqual([wordsIn(stored.join(' ')), wordsIn(shown.join(' ')), status, (await sessions(room)).length], [words, words, 'saved', 1])
        })
      }

      await page.goto(`${address}#${first}`, { timeout: 120_000 })
      await agreeOn(first, ['one', 'two'])
      await page.evaluate(installPassiveProbe)

      const before = await sessions(first)
      const path = join(root, edit.file)
      writeFileSync(path, readFileSync(path, 'utf8').replace(edit.line, `${edit.added}\n${edit.line}`))
      await eventually(async () => assert.ok((await sessions(first)).some((id) => !before.includes(id)), 'the hot reload has not connected again'))
      await agreeOn(first, ['one', 'two'])
      await addNote(ada)
      await agreeOn(first, ['new', 'one', 'two'])

      await page.evaluate((room) => (location.hash = room), second)
      await agreeOn(second, ['other'])
      await addNote(ada)
      await agreeOn(second, ['new', 'other'])
      await eventually(async () => assert.deepEqual(await sessions(first), []))
      await page.evaluate((room) => (location.hash = room), first)
      await agreeOn(first, ['new', 'one', 'two'])
      await page.screenshot({ path: `../screenshots/recipe-${name}.png` })
      assert.deepEqual([problems, await page.evaluate(() => 'probe' in window)], [[], true], 'the page has had an error or a full reload')
    })
  }

  await t.test('have the right types', async (t) => {
    const script = /<script.*?>(.*)<\/script>/s.exec(vueFiles['Board.vue'])![1]
    const { root } = await serve(t, [], { 'app.ts': appModule(''), 'useBoard.ts': recipe('useBoard.ts'), 'Board.ts': script })
    appendFileSync(join(root, 'Board.ts'), 'declare function defineProps<Props>(): Props')
    const options = '--noEmit --strict --exactOptionalPropertyTypes --skipLibCheck --target es2023 --module preserve --types react'
    const viteTypes = join(repository, 'integration/editor/node_modules/vite/client.d.ts') // they declare style sheets
    const tsc = join(repository, 'integration/editor/node_modules/@typescript/native/bin/tsc')
    await promisify(execFile)(process.execPath, [tsc, ...options.split(' '), viteTypes, 'useBoard.ts', 'Board.ts'], { cwd: root }).catch(({ stdout }: { stdout: string }) => assert.fail(stdout))
  })
})
