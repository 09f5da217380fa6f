// Runs Weft and the backend on this machine, with new secrets. Documents and images stay in ./data.

import { writeFileSync } from 'node:fs'
import { serve } from '@hono/node-server'
import { startServer } from '@weftsync/weft/testing'
import { createApp } from '../server/app'

const port = Number(process.env.PORT || 3000)
const site = `http://127.0.0.1:${port}`
const args = [`--allowed-origins=${site},http://localhost:${port}`, '--webhook-interval=1s', '--rules-file=rules.yaml']
const weft = await startServer({ dir: 'data', webhookUrl: `${site}/webhook`, args, log: console.error })
// On Windows, Ctrl-C reaches Weft by itself, and stop() would not let it save.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.platform === 'win32' || void weft.stop())
writeFileSync('data/weft.env', `WEFT_API_URL=${weft.apiUrl}\nWEFT_API_KEY=${weft.apiKey}\n`, { mode: 0o600 })

const welcome = `
Open ${site}/ in your browser. Ctrl-C stops.

The admin page is ${weft.apiUrl}/, and its API key is ${weft.apiKey}
For commands such as \`weft rooms\`:

  export WEFT_API_URL=${weft.apiUrl} WEFT_API_KEY=${weft.apiKey}

To let an agent join a board:

  npm --prefix ${JSON.stringify(process.cwd())} run agent -- BOARD
`
const app = createApp({ ...weft, socketUrl: weft.url, tokenSeconds: 600, imageDir: 'data/images', boardsFile: 'data/boards.json' })
let failed = false
serve({ fetch: app.fetch, hostname: '127.0.0.1', port }, () => console.log(welcome)).on('error', (error: Error) => {
  console.error(`${error.message}. The variable PORT chooses another port.`)
  failed = true
  void weft.stop()
})
process.exit((await weft.exited) === 0 && !failed ? 0 : 1)
