// The tarballs in other people's tools. Scripts stand in for the programs, so nothing is compiled. `make test-npm` runs this.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { runInNewContext } from 'node:vm'
import type * as library from '@weftsync/weft'
import type * as editor from '@weftsync/weft/editor'
import { build } from 'esbuild'

const env = { ...process.env, PATH: `${resolve('node_modules/.bin')}:${process.env.PATH}`, WEFT_BIN: undefined }
const shell = (cwd: string, script: string) =>
  promisify(execFile)('sh', ['-ec', script], { cwd, env }).then(
    ({ stdout }) => stdout.trim(),
    (error: Error & { stdout: string }) => assert.fail(error.message + error.stdout),
  )

/** An app whose optional values may all be undefined. */
const typedApp = `
import { createClient, mintToken } from '@weftsync/weft'
import { connect, createAssetProvider, sendUnsentWork } from '@weftsync/weft/browser'
import { readBoard } from '@weftsync/weft/editor'
import { startServer } from '@weftsync/weft/testing'

declare const me: { id: string; count: number; canWrite: boolean; signal: AbortSignal; editor: object } | undefined
const room = 'board'

const client = createClient({ url: process.env.URL, key: process.env.KEY, retries: me?.count })
await client.listRooms({ prefix: me?.id, limit: me?.count }, { signal: me?.signal })
await client.patchDocument({ room, body: { documentPatches: [], clientId: me?.id } })
client.follow({ room, since: me?.count })
// @ts-expect-error A required member stays required.
await client.getDocument({ room: me?.id })
const { token } = mintToken({ secret: 'secret', room, subject: me?.id, canWrite: me?.canWrite, role: process.env.ROLE })
await startServer({ dir: process.env.DIR })

const board = await readBoard(client, { room, at: process.env.AT })
const note = board.add({ type: 'note', x: me?.count, y: me?.count, text: me?.id, color: process.env.COLOR })
board.update(note, { x: me?.count, text: me?.id })
board.move(note, { dx: me?.count })
board.group([note], { text: me?.id })
board.describe({ budget: me?.count })
board.addDiagram({ title: me?.id, nodes: [{ id: 'a', text: me?.id }] })

const access = { url: '/socket', room, user: me?.id, clientId: me?.id, getToken: () => ({ token, expiresAt: me?.count }) }
createAssetProvider(access)
connect({}, { ...access, editor: me?.editor, maxPhotoSide: me?.count })
await sendUnsentWork({ ...access, user: 'ada', signal: me?.signal })
`

await test('the packed package', { concurrency: true }, async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'weft-package-'))
  t.after(() => rmSync(top, { recursive: true }))
  const asked: unknown[] = []
  const registry = createServer((request, response) => (asked.push(request.url), response.writeHead(404).end())).listen(0, '127.0.0.1')
  t.after(() => registry.close())
  await once(registry, 'listening')
  const here = `${process.platform}-${process.arch}`

  /** Packs into a new app's vendor/, and returns the app's folder. */
  async function pack(layout: string, platforms: string[]) {
    const app = mkdtempSync(join(top, layout))
    for (const platform of platforms) writeFileSync(join(app, platform), `#!/bin/sh\necho ${platform}\n`)
    await shell(
      '.',
      `node scripts/pack.ts ${layout} v1.2.3 '${app}/vendor' ${platforms.map((platform) => `'${platform}=${app}/${platform}'`).join(' ')}`,
    )
    writeFileSync(join(app, 'package.json'), '{}')
    writeFileSync(
      join(app, '.npmrc'),
      `@weftsync:registry=http://127.0.0.1:${(registry.address() as AddressInfo).port}/\naudit=false\nprefer-offline=true\nupdate-notifier=false\n`,
    )
    return app
  }
  const app = await pack('whole', [here, 'darwin-arm64'])
  const managers = [
    ['npm', 'package-lock.json', 'npm ci'],
    ['pnpm', 'pnpm-lock.yaml', 'pnpm install --frozen-lockfile'],
  ]
  await Promise.all([
    ...managers.map(([manager, lockFile, frozen]) =>
      t.test(`installs with ${manager} on a Mac, and from that lock file elsewhere`, async () => {
        const [mac, ci] = [join(top, `${manager}-mac`), join(top, `${manager}-ci`)]
        const runAs = (platform: string) =>
          shell(
            mac,
            `node --import 'data:text/javascript,Object.defineProperties(process,{platform:{value:"${platform}"},arch:{value:"arm64"}})' node_modules/@weftsync/weft/dist/cli.js`,
          )
        cpSync(app, mac, { recursive: true })
        await shell(mac, `${manager} install ./vendor/weftsync-weft-*.tgz --os=darwin --cpu=arm64`)
        assert.equal(await runAs('darwin'), 'darwin-arm64')
        await assert.rejects(runAs('freebsd'), /freebsd-arm64 among NPM_PLATFORMS/)
        assert.doesNotMatch(readFileSync(join(mac, lockFile), 'utf8'), /darwin|linux/)
        for (const name of ['package.json', '.npmrc', 'vendor', lockFile]) cpSync(join(mac, name), join(ci, name), { recursive: true })
        rmSync(mac, { recursive: true })
        await shell(ci, frozen)
        assert.equal(await shell(ci, 'npx --no @weftsync/weft'), here)
      }),
    ),
    t.test(
      'passes publint and Are the Types Wrong',
      async () => void (await shell(app, 'publint run --strict vendor/*.tgz; attw --no-definitely-typed vendor/*.tgz')),
    ),
    t.test('has types that compile under the defaults of tsc --init', async () => {
      const typed = await pack('whole', [here])
      writeFileSync(join(typed, 'package.json'), '{ "type": "module" }')
      writeFileSync(join(typed, 'app.ts'), typedApp)
      await shell(typed, 'npm install ./vendor/weftsync-weft-*.tgz; tsc --init')
      assert.match(readFileSync(join(typed, 'tsconfig.json'), 'utf8'), /^\s*"exactOptionalPropertyTypes": true/m)
      await shell(typed, `tsc --noEmit --skipLibCheck false --types node --typeRoots '${resolve('node_modules/@types')}'`)
    }),
    t.test("finds the program in a release's package for the platform", async () => {
      const split = await pack('split', [here])
      await shell(split, 'npm install ./vendor/weftsync-weft-[a-z]*.tgz; npm install ./vendor/weftsync-weft-1.2.3.tgz')
      assert.equal(await shell(split, 'node_modules/.bin/weft'), here)
    }),
  ])
  assert.deepEqual(asked, [])
})

await test('the library works in a sandbox that has only web APIs', async () => {
  const { outputFiles } = await build({
    stdin: { contents: "export * from '@weftsync/weft'; export * from '@weftsync/weft/editor'", resolveDir: '.' },
    bundle: true,
    write: false,
    globalName: 'weft',
  })
  const globals = { AbortController, atob, btoa, clearTimeout, crypto, Headers, setTimeout, TextDecoder, TextEncoder, URL }
  const weft = runInNewContext(`${outputFiles[0].text}; weft`, globals) as typeof library & typeof editor
  assert.equal(new weft.Board().add({ type: 'note', x: 0, y: 0, text: '<é>' }).text, '<é>')

  for (const secret of ['s', 'é🔑'.repeat(40)]) {
    const [header, claims, signature] = weft.mintToken({ secret, room: 'Zoë 🎨???>>>' }).token.split('.')
    assert.equal(signature, createHmac('sha256', secret).update(`${header}.${claims}`).digest('base64url'))
    assert.match(claims, /^[\w-]+$/)
    assert.ok(Buffer.from(claims, 'base64url').includes('"Zoë 🎨???>>>"'))
  }

  const [key, text, now] = [Buffer.alloc(32, 0xfb), '{"data":{"room":"é"}}', String(Math.floor(Date.now() / 1000))]
  const right = `v1,${createHmac('sha256', key).update(`id.${now}.${text}`).digest('base64')}`
  const verify = (body: library.WebhookRequest['body'], signature = right, secret = key.toString('base64')) =>
    weft.verifyWebhook({ secret, body, headers: { 'webhook-id': 'id', 'webhook-timestamp': now, 'webhook-signature': signature } }).data
      .room
  for (const body of [text, Buffer.from(` ${text}`).subarray(1), await new Response(text).arrayBuffer()]) assert.equal(verify(body), 'é')
  assert.equal(verify(text, `v1,old ${right}`, key.toString('base64url')), 'é')
  for (const wrong of ['v1,', right.slice(0, -1), `${right}=`]) assert.throws(() => verify(text, wrong), weft.WebhookError)
  assert.throws(() => verify(text, right, 'whsec_…'), /needs secret/)

  const answers = [new Response('', { status: 503 }), new Response('{"timestamp":7}')]
  const client = weft.createClient({ fetch: () => Promise.resolve(answers.shift()!) })
  assert.equal((await client.patchDocument({ room: 'r' }, new AbortController())).timestamp, 7)
})

await test('an app loads nothing that only agents need', async () => {
  for (const [entry, unwanted] of [
    ['', /mcp|modelcontext|zod|dagre/],
    ['/browser', /mcp|modelcontext|zod|dagre/],
    ['/editor', /mcp|modelcontext|zod/],
  ] as const) {
    const { metafile } = await build({
      stdin: { contents: `export * from '@weftsync/weft${entry}'`, resolveDir: '.' },
      bundle: true,
      write: false,
      metafile: true,
    })
    assert.doesNotMatch(Object.keys(metafile.inputs).join(), unwanted)
  }
})

await test('the MCP server adds less than 3 MB, with its licences', () => {
  assert.doesNotMatch(
    JSON.stringify((JSON.parse(readFileSync('package.json', 'utf8')) as { dependencies: object }).dependencies),
    /modelcontext|zod/,
  )
  assert.ok(readdirSync('dist/mcp').reduce((sum, name) => sum + statSync(`dist/mcp/${name}`).size, 0) < 3e6)
  assert.match(
    readFileSync('dist/mcp/LICENSES.txt', 'utf8'),
    /= @modelcontextprotocol\/server .*= ajv .*= zod .*Permission is hereby granted/s,
  )
})
