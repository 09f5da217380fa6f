// The steps of TestOrdinaryUseOfAPhoto, which makes and restores a backup between them.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test, type TestContext } from 'node:test'
import { eventually } from '../eventually'
import { api, type Site, startSite } from './site'

const room = 'photo'
const photo = readFileSync(process.env.PHOTO!)

async function drop(t: TestContext, site: Site) {
  await site.createBoard(room)
  const ada = await site.open(t, 'ada')
  ada.line.nextPort = () => site.ports[1]
  await ada.visit(room)
  // The line all but stops halfway, so the upload cannot end before the node does.
  ada.line.crawlsFrom = photo.length / 2
  await ada.drop({ type: 'image/png', base64: photo.toString('base64') })
  await eventually(() => assert.ok(ada.line.bytes >= ada.line.crawlsFrom))
  await ada.says('saving')
  assert.deepEqual((await api.listFiles({ room })).items, [])
  ada.line.nextPort = () => site.ports[2]
  await site.restartNode(1, 'kill')
  ada.line.crawlsFrom = Infinity
  await ada.page.evaluate(() => window.board!.room.saved())
  await see(t, site)
  // A version is written to the archive at once, so the backup has the board as it is now.
  await api.saveVersion({ room, body: { name: 'With the photo' } })
}

async function see(t: TestContext, site: Site) {
  const bob = await site.open(t, 'bob')
  bob.line.nextPort = () => site.ports[0]
  await bob.visit(room)
  await bob.seesImages('1500')
  await bob.page.screenshot({ path: `../screenshots/photo-${process.env.STEP}.png` })
  const [{ id }] = (await api.listFiles({ room })).items
  assert.ok(photo.equals(Buffer.from(await (await api.getFile({ room, id })).arrayBuffer())), 'the bytes differ')
}

await test(`a photo: ${process.env.STEP}`, async (t) => {
  if (process.env.STEP === 'drop') await drop(t, await startSite(t))
  else if (process.env.STEP === 'see') await see(t, await startSite(t))
  else await api.deleteRoom({ room, erase: true })
})
