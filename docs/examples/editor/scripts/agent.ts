// Joins a board as an agent, which shows a cursor and adds notes: npm run agent -- BOARD [TEXT…]

import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { createClient } from '@weftsync/weft'

const weft = createClient({ url: process.env.WEFT_API_URL, key: process.env.WEFT_API_KEY })
const [room = 'board', ...texts] = process.argv.slice(2)
const me = { _exists: true, userId: 'agent', sessionId: randomUUID(), name: 'Agent', color: '#0d9488' }
const html = (text: string) => text.replace(/[&<>]/g, (c) => `&#${c.charCodeAt(0)};`) // the editor shows text as HTML

const { timestamp } = await weft.getRoom({ room })
for (const [n, text] of (texts.length ? texts : ['Who is it for?', 'What can wait?', 'When do we ship?']).entries()) {
  const [id, x, y] = [randomUUID(), 80 + 190 * n, 380]
  await weft.putPresence({ room, client: 'agent', ttl: '10s', body: { ephemeralPatches: [{ 'agent/user': { ...me, position: [x + 150, y + 150] } }] } })
  const note = {
    [`${id}/block`]: { _exists: true, tag: 'sticky-note', position: [x, y], size: [170, 170], rank: 'a1' },
    [`${id}/color`]: { _exists: true, red: 153, green: 246, blue: 228 },
    [`${id}/text`]: { _exists: true, content: `<p style="text-align: center;">${html(text)}</p>`, fontFamily: 'Figtree', defaultAlignment: 'center' },
    [`${id}/verticalAlign`]: { _exists: true, value: 'center' },
  }
  await weft.patchDocument({ room, 'Weft-On-Behalf-Of': 'Agent', body: { documentPatches: [note], clientId: 'agent' } })
  await setTimeout(700)
}
console.log(`Undo this in the board's history, or with: weft revert ${room} --subject Agent --since ${timestamp + 1}`)
