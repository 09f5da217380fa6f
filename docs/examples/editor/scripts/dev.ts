// Runs Weft and the backend on this machine, with new secrets. Documents and images stay in ./data.

import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { serve } from '@hono/node-server'
import { createApp } from '../server/app'
import { run, start } from './weft'

const port = Number(process.env.PORT || 3000)
const site = `http://127.0.0.1:${port}`
const archive = pathToFileURL('data/archive').href
const jwtSecret = randomBytes(32).toString('base64')
const webhookSecret = `whsec_${randomBytes(32).toString('base64')}`
const apiKey = randomBytes(32).toString('hex')

function file(name: string, text: string): string {
  writeFileSync(`data/${name}`, text, { mode: 0o600 })
  return `data/${name}`
}

mkdirSync('data', { recursive: true })
run('archive', 'init', '--archive-url', archive)
const keys = [{ id: 'backend', sha256: createHash('sha256').update(apiKey).digest('hex'), scopes: ['rooms:read', 'rooms:write'] }]
const settings = {
  'archive-url': archive,
  'data-dir': 'data/weft',
  'allowed-origins': `${site},http://localhost:${port}`,
  'auth-jwt-secret-file': file('jwt-secret', jwtSecret),
  'api-keys-file': file('api-keys.yaml', JSON.stringify(keys)),
  'webhook-url': `${site}/webhook`,
  'webhook-secret-file': file('webhook-secret', webhookSecret),
  'webhook-allow-private': true,
}
const weft = await start(Object.entries(settings).map(([name, value]) => `--${name}=${value}`), console.error)

const app = createApp({ socketUrl: weft.socketUrl, apiUrl: weft.apiUrl, apiKey, jwtSecret, webhookSecret, tokenSeconds: 600, imageDir: 'data/images' })
let failed = false
serve({ fetch: app.fetch, hostname: '127.0.0.1', port }, () => console.log(`\nOpen ${site}/ in your browser. Ctrl-C stops.\n`)).on('error', (error: Error) => {
  console.error(`${error.message}. The variable PORT chooses another port.`)
  failed = true
  weft.stop()
})
process.exit((await weft.exited) === 0 && !failed ? 0 : 1)
