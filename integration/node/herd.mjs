// A herd of tabs left open over a weekend, each with the published client and its own expired token. It
// reads one command per line on standard input:
//
//   stats   print a line of JSON, then echo the command: tried (connection attempts),
//           opened (successful attempts), closed (attempts that have ended), seconds (since all had tried once)
//
// It exits when standard input closes. WEFT_URL is the URL to connect to; HERD_CLIENTS is the number of
// clients.

import { createHmac } from 'node:crypto'
import { createInterface } from 'node:readline'
import { CanvasStore, defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { WebSocket as NodeWebSocket } from 'ws'

const secret = 'integration-secret-of-enough-bytes-for-hs256'
const tabs = Number(process.env.HERD_CLIENTS)
let began = Infinity // when all had tried once
const count = { tried: 0, opened: 0, closed: 0 }

// Counts the published client's attempts.
globalThis.WebSocket = class extends NodeWebSocket {
  constructor(url) {
    super(url)
    if (++count.tried === tabs) began = performance.now()
    this.on('open', () => count.opened++)
    this.on('close', () => count.closed++)
  }
}
console.warn = () => {} // the client warns on every failure

/** A token that expired an hour ago. */
function expired(roomId, subject) {
  const part = (value) => Buffer.from(JSON.stringify(value)).toString('base64url')
  const signed = `${part({ alg: 'HS256', typ: 'JWT' })}.${part({ roomId, sub: subject, exp: Math.floor(Date.now() / 1000) - 3600 })}`
  return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`
}

const Block = defineCanvasComponent({ name: 'Block', sync: 'document' }, { x: field.int32() })

for (let n = 0; n < tabs; n++) {
  const [documentId, clientId] = [`herd-${n % 20}`, `tab-${n}`]
  const store = new CanvasStore({ websocket: { documentId, url: process.env.WEFT_URL, clientId, token: expired(documentId, clientId) } })
  store.initialize({ components: [Block], singletons: [] }) // retries forever
}

for await (const word of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify({ ...count, seconds: Math.max(0, performance.now() - began) / 1000 }))
  console.log(word)
}
process.exit(0)
