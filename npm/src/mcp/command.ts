// The command `weft mcp`. Only cli.ts loads this folder, and only for this command. Standard output belongs to the protocol.

import { once } from 'node:events'
import { createRequire } from 'node:module'
import { parseArgs } from 'node:util'
import { serveStdio } from '@modelcontextprotocol/server/stdio'
import { createClient } from '../client.js'
import { Run } from './run.js'
import { createServer } from './server.js'

const usage = `Usage: weft mcp [--api-url URL] [--name NAME]

Serves the Model Context Protocol on standard input and output, so that an agent can read and draw on boards.

  --api-url URL   the address of Weft's API (WEFT_API_URL; default http://127.0.0.1:9090)
  --api-key KEY   a key with the scopes rooms:read and rooms:edit (prefer WEFT_API_KEY)
  --name NAME     what people see at the agent's cursor, and its subject in the history (default Agent)`

function parse(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      'api-url': { type: 'string' },
      'api-key': { type: 'string' },
      name: { type: 'string', default: 'Agent' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  // The editor keeps 36 bytes of a user's id.
  if (!values.name.trim() || Buffer.byteLength(values.name) > 36) throw new TypeError('--name must have 1 to 36 bytes')
  return values
}

/** Serves until the client closes standard input, and returns the exit code. */
export async function mcpCommand(args: string[]): Promise<number> {
  let flags
  try {
    flags = parse(args)
  } catch (error) {
    console.error(`weft mcp: ${(error as Error).message}\n\n${usage}`)
    return 2
  }
  if (flags.help) {
    console.log(usage)
    return 0
  }
  const url = flags['api-url'] ?? (process.env.WEFT_API_URL || undefined)
  const key = flags['api-key'] ?? process.env.WEFT_API_KEY
  const run = new Run(createClient({ url, key, timeout: 20_000 }), flags.name)
  const { version } = createRequire(import.meta.url)('../../package.json') as { version: string }
  const server = serveStdio(() => createServer(run, version))
  console.error(`weft mcp: ready for an MCP client. In the history, this run has the client id ${run.clientId}.`)
  await Promise.race([once(process.stdin, 'end'), once(process, 'SIGINT'), once(process, 'SIGTERM')])
  await run.leave()
  await server.close()
  return 0
}
