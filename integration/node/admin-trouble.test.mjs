// What the admin page and the playground say while Redis is well, full, silent and gone, and after a node's death. Run `go test
// -run TestAdminPageInTrouble` in the parent folder. Screenshots of each state go to ../screenshots.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { admin, api, call, enter, heading, isSynced, launch, nodes, open, openWith, redis, screenshots, stroke, visit } from './lib/admin.mjs'
import { command } from './lib/redis.mjs'
import { until } from './lib/server.mjs'

/** Takes screenshots of a page as it is, on a phone and on a desktop. */
async function pictures(page, name) {
  for (const width of [390, 1200]) {
    await page.setViewportSize({ width, height: 800 })
    await page.screenshot({ path: join(screenshots, `trouble-${name}-${width}.png`), fullPage: true, animations: 'disabled' })
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, `the width of ${name}`)
  }
}

test('one answer about health', { timeout: 420_000 }, async (t) => {
  const browser = await launch(t)
  const ann = await visit(browser, 'class-1', 'Ann')
  await stroke(ann)
  await isSynced(ann)
  const views = {
    overview: await open(browser, admin),
    room: await open(browser, `${admin}#room=class-1`),
    'api-overview': await openWith(browser, 'key-of-all', api),
    'api-room': await openWith(browser, 'key-of-all', `${api}#room=class-1`),
  }
  const tutor = await openWith(browser, 'key-of-tutor', `${api}#room=class-1`)

  /** Waits until every view has the same first line, and one finding that matches. */
  async function allSay(title, finding) {
    for (const page of Object.values(views)) {
      await heading(page, title).waitFor()
      await page.locator('#findings > li:first-child', { hasText: finding }).waitFor()
      assert.doesNotMatch(await page.locator('#verdict').textContent(), /lease|things to look at/)
    }
    await heading(tutor, title).waitFor()
    await tutor.getByText('use a key with the scope nodes').waitFor()
  }
  async function allPictures(state, playground) {
    for (const [name, page] of Object.entries({ overview: views.overview, room: views.room, playground })) await pictures(page, `${state}-${name}`)
  }
  async function opensWithNotice() {
    const late = await visit(browser, 'class-1', 'Bob', { node: nodes[1], synced: false })
    await late.getByTestId('notice').getByText('has not sent this room yet').waitFor()
    assert.equal(await late.locator('#hint').evaluate((hint) => getComputedStyle(hint).opacity), '0')
    return late
  }

  await t.test('all is well', async () => {
    for (const page of Object.values(views)) await heading(page, 'All is well').waitFor()
    await views.room.locator('#items li').first().waitFor()
    await allPictures('well', ann)
  })

  await t.test("one node's problem shows on the others' pages", async (t) => {
    const only = await enter(t, nodes[2].clients, 'class-3', 'only') // the node has space for one connection
    await allSay('Some people cannot connect', /connection limit.*Raise .*Reported by node-3$/)
    only.terminate()
    for (const page of Object.values(views)) await heading(page, 'All is well').waitFor()
  })

  await t.test('Redis is full', async () => {
    await command(redis.url, 'CONFIG', 'SET', 'maxmemory', '1000000')
    await stroke(ann, 350)
    await allSay('Edits are not being saved', /Redis is full.*It uses [\d.]+ MiB of 976.6 KiB: raise its maxmemory/)
    const late = await opensWithNotice()
    await allPictures('full', late)
    await command(redis.url, 'CONFIG', 'SET', 'maxmemory', '0')
    await late.waitForFunction(() => window.weft.strokes() === 2)
    await late.getByTestId('notice').waitFor({ state: 'hidden' })
    await late.context().close()
    for (const page of Object.values(views)) await page.locator('#verdict', { hasText: 'Redis is full' }).waitFor({ state: 'detached' })
  })

  await t.test("a banned tab's refusals are one row, and a node's death stays", async () => {
    process.kill(nodes[2].pid, 'SIGKILL')
    const death = (page) => page.locator('#events li', { hasText: `Node: died, ${nodes[2].name}` }).first().waitFor()
    await death(views.overview)
    const banned = await visit(browser, 'class-2', 'Eve')
    const [{ subject }] = (await call('GET', 'rooms/class-2/sessions')).items
    await call('PUT', `rooms/class-2/subjects/${encodeURIComponent(subject)}/ban`, { ttl: '1h' })
    const refusals = (page) => page.locator('#events li', { hasText: 'Refused: banned' })
    await refusals(views.overview).getByText(/\d+ times/).waitFor()
    await banned.context().close()
    // What many such tabs leave behind in a day.
    const event = JSON.stringify({ time: new Date().toISOString(), node: 'node-1', kind: 'refused', cause: 'banned', count: 1, subject: 'class-2' })
    await command(redis.url, 'EVAL', "for i = 1, 2000 do redis.call('XADD', KEYS[1], '*', 'e', ARGV[1]) end", 1, 'weft:events', event)
    await views['api-overview'].reload()
    for (const page of [views.overview, views['api-overview']]) {
      await refusals(page).getByText(/2,0\d\d times/).waitFor()
      assert.equal(await refusals(page).count(), 1)
      await death(page)
    }
  })

  await t.test('Redis hangs', async (t) => {
    t.after(() => process.kill(redis.pid, 'SIGCONT'))
    process.kill(redis.pid, 'SIGSTOP')
    await allSay('Edits are not being saved', /Redis (does not answer|cannot be reached).*check/i)
    // The warning outlasts the timeouts of the other requests.
    await views.room.locator('#about .stale', { hasText: 'Not up to date' }).waitFor({ timeout: 60_000 })
    await allSay('Edits are not being saved', /Redis/)
  })

  await t.test('Redis is stopped', async () => {
    await until('the nodes to recover', async () => (await call('GET', 'health')).status !== 'critical', 60_000)
    for (const page of Object.values(views)) await page.locator('#findings .critical').first().waitFor({ state: 'detached' }) // or they show the hang
    process.kill(redis.pid, 'SIGKILL')
    await allSay('Edits are not being saved', /Redis cannot be reached.*Check /)
    assert.equal(await views.overview.locator('#findings .critical').count(), 1)
    const late = await opensWithNotice()
    await views.room.locator('#people .stale', { hasText: 'Not up to date' }).waitFor()
    await allPictures('stopped', late)
  })
  for (const page of [...Object.values(views), tutor, ann]) assert.deepEqual(page.errors, [])
})
