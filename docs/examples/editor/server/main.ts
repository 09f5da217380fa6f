// Runs the backend beside a Weft that is already running. README.md lists the variables.

import { serve } from '@hono/node-server'
import { createApp } from './app'

function variable(name: string, fallback?: string): string {
  const value = process.env[name] || fallback
  if (value) return value
  console.error(`Set the variable ${name}: see README.md.`)
  process.exit(2)
}

const tokenSeconds = Number(variable('TOKEN_SECONDS', '600'))
if (!(Number.isInteger(tokenSeconds) && tokenSeconds >= 2 && tokenSeconds <= 86_400)) {
  console.error('TOKEN_SECONDS must be a whole number from 2 to 86400.')
  process.exit(2)
}

const app = createApp({
  socketUrl: variable('SOCKET_URL'),
  apiUrl: variable('API_URL'),
  apiKey: variable('API_KEY'),
  jwtSecret: variable('JWT_SECRET'),
  webhookSecret: variable('WEBHOOK_SECRET'),
  boardsFile: variable('BOARDS_FILE', 'data/boards.json'),
  tokenSeconds,
})
serve({ fetch: app.fetch, hostname: variable('LISTEN_HOST', '127.0.0.1'), port: Number(variable('PORT', '3000')) }, ({ port }) => {
  console.log(`Listening on port ${port}`)
})
