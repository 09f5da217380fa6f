// What one writer can put before the other readers of a board. TestOrdinaryUse runs this, on a server that enforces no rules.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import cases from '../../../../room/rulesfile/testdata/html.json'
import { eventually } from '../eventually'
import { startSite } from './site'
import type { User } from './user'

const run = 'top.localStorage.ran=1'

/** Each is far larger than its shape, with markup that rules allow. `cover` is a class of the page. */
const oversized = [
  '<p style="font-size: 900px; background-color: red">Hello</p>',
  '<p style="line-height: 900; background-color: red">Hello</p>',
  '<pre><span style="letter-spacing: 900px; background-color: red">Hello</span></pre>',
  `${'<big>'.repeat(20)}Hello`,
  `${'<h1><div>'.repeat(6)}Hello`,
  '<a class="cover">Hello</a>',
]

await test('a board without rules', async (t) => {
  const site = await startSite(t)
  const ada = await site.open(t, 'ada')
  const bob = await site.open(t, 'bob')
  const stored = (room: string) => site.api.getDocument({ room })
  const reads = (user: User, words: string) => eventually(async () => assert.equal((await user.sees()).note?.words, words))
  const sanitized = (key: string, fields: object) => ada.page.evaluate((key, fields) => window.app.weft.sanitizeState({ [key]: fields })[key], key, fields)

  await t.test('keeps harmless HTML byte for byte', async () => {
    for (const content of [...cases.kept, ...cases.allowable, 'List<String> names']) assert.deepEqual(await sanitized('a/text', { content }), { content })
  })

  await t.test('loses what no rules could allow, and keeps the words', async () => {
    for (const { html, clean, inPage = clean } of cases.cleaned) {
      assert.deepEqual(await sanitized('a/text', { content: html }), { content: inPage }, html)
      for (const content of [clean, inPage]) assert.deepEqual(await sanitized('a/text', { content }), { content })
    }
    assert.deepEqual(await sanitized('a/text', { content: [cases.cleaned[0].html] }), { content: '' })
    for (const url of [`\tjava\nscript:${run}`, 'data:text/html,a', [`javascript:${run}`]]) assert.deepEqual(await sanitized('a/embed', { url, embedUrl: '/page' }), { url: '', embedUrl: '/page' })
    assert.deepEqual(await sanitized('a/image', { crop: [-1, 0.5, 9, 1] }), { crop: [0, 0.5, 1, 1] })
    assert.deepEqual(await sanitized('a/penStroke', { pointCount: 4e9, thickness: 0, points: [1, 1e30] }), { pointCount: 4096, thickness: 0.001, points: [1, 1e9] })
  })

  await t.test('runs and loads nothing in a page, and cleaning sends no edit', async () => {
    const notes = cases.cleaned.map(({ html: content }, n) => ({ id: `n${n}`, content, x: 20 + (n % 8) * 120, y: 20 + Math.floor(n / 8) * 120 }))
    const called: string[] = []
    for (const { page } of [ada, bob]) page.on('request', (request) => request.url().includes('/called') && called.push(request.url()))
    await site.createBoard('harmful', notes.map(({ id, x, y }) => ({ type: 'note', id, x, y, width: 110 })))
    await ada.visit('harmful')
    const { timestamp } = await site.patch('harmful', {
      ...Object.fromEntries(notes.map(({ id, content }) => [`${id}/text`, { content }])),
      'page/block': { _exists: true, tag: 'embed', position: [20, 520], size: [200, 100], rank: 'a1' },
      'page/embed': { _exists: true, url: `javascript:${run}`, embedUrl: `javascript:${run}` },
    })
    await bob.visit('harmful')
    for (const user of [ada, bob]) {
      await eventually(async () => assert.deepEqual((await user.page.$$('.wov-sticky-note ::-p-text(It is)')).length, 1))
      await user.pause()
      await user.page.evaluate(() => window.board!.room.saved())
      assert.deepEqual(await user.page.evaluate(() => [localStorage.length, document.querySelectorAll('.wov-block iframe').length]), [0, 0])
    }
    await ada.page.screenshot({ path: '../screenshots/safety-cleaned.png' })
    assert.deepEqual(called, [])
    assert.equal((await stored('harmful')).timestamp, timestamp)
  })

  await t.test('paints no markup outside its shape', async () => {
    const shapes = (['note', 'text', 'shape'] as const).map((type, n) => ({ type, id: type, x: 40 + n * 200, y: 40, width: 150, text: 'Plain' }))
    await site.createBoard('covered', shapes)
    await ada.visit('covered')
    await ada.page.addStyleTag({ content: '.cover { position: fixed; inset: -9000px; background: red }' })
    const outside = () => Promise.all([{ x: 0, y: 220, width: 1000, height: 380 }, { x: 620, y: 0, width: 380, height: 220 }].map((clip) => ada.page.screenshot({ clip, encoding: 'base64' })))
    const empty = await outside()
    for (const [n, markup] of oversized.entries()) {
      await site.patch('covered', Object.fromEntries(shapes.map(({ id }) => [`${id}/text`, { content: markup.replace('Hello', `Hello${n}`) }])))
      await eventually(async () => assert.equal((await ada.page.$$(`.wov-block ::-p-text(Hello${n})`)).length, shapes.length))
      assert.ok(String(await outside()) === String(empty), `${markup} paints outside its shape`)
    }
  })

  await t.test('lets no plain words cover the board', async () => {
    await site.createBoard('flooded', [{ type: 'text', id: 'text', x: 40, y: 40, text: 'Plain' }])
    await ada.visit('flooded')
    const outside = () => ada.page.screenshot({ clip: { x: 0, y: 260, width: 1000, height: 340 }, encoding: 'base64' })
    const empty = await outside()
    await site.patch('flooded', { 'text/text': { content: `<p>Flood${`${'█'.repeat(70)}<br>`.repeat(26)}</p>` } })
    await ada.page.waitForSelector('.wov-block ::-p-text(Flood)')
    assert.ok((await outside()) === empty)
  })

  await t.test('shows all plain words, also if the stored size lags behind them', async () => {
    await site.createBoard('long', [{ type: 'note', id: 'note', x: 40, y: 40, width: 150 }])
    await site.patch('long', { 'note/text': { content: `${'<p>line</p>'.repeat(12)}<p><a href="/last">last</a></p>` } })
    await ada.visit('long')
    const link = (await ada.page.waitForSelector('.wov-block a'))!
    const { x, y } = (await link.boundingBox())!
    assert.ok(y > 250)
    assert.ok(await link.evaluate((link, x, y) => document.elementFromPoint(x + 5, y + 5) === link, x, y))
  })

  await t.test('lets two people type in a note that was cleaned, and merges their words', async () => {
    await site.createBoard('typed', [{ type: 'note', id: 'note', x: 100, y: 100, width: 400 }])
    await site.patch('typed', { 'note/text': { content: `<p onclick="${run}">Plan<script>${run}</script><img src="/called"> for <a href="javascript:${run}">May</a> now</p>` } })
    for (const user of [ada, bob]) await user.visit('typed')
    for (const user of [ada, bob]) user.line.cut()
    for (const [user, words] of [[ada, ' I agree'], [bob, ' I do not agree']] as const) {
      const { x, y } = await user.page.$eval('.wov-block p', (line) => line.getBoundingClientRect().toJSON() as DOMRect)
      assert.ok(await user.openText([x + 10, y + 10]))
      await user.toEndOfText()
      await user.page.keyboard.type(words)
      await user.clickAway()
    }
    for (const user of [ada, bob]) await user.comeOnline().then(() => user.says('saved'))
    for (const user of [ada, bob]) {
      await reads(user, 'Plan for May now I agree I do not agree')
      assert.deepEqual(await user.page.evaluate(() => window.app.refusals), [])
    }
    await ada.page.screenshot({ path: '../screenshots/safety-typed.png' })
    assert.doesNotMatch(String((await stored('typed')).state['note/text'].content), /localStorage|img/)
  })

  await t.test("works under the manual's content security policy", async (t) => {
    await site.createBoard('strict', [{ type: 'note', id: 'note', x: 100, y: 100, text: 'Plan' }])
    const [cleo, dan] = [await site.open(t, 'cleo'), await site.open(t, 'dan')]
    for (const user of [cleo, dan]) {
      await user.page.evaluateOnNewDocument("window.blocked = []; addEventListener('securitypolicyviolation', (event) => blocked.push(event.blockedURI))")
      await user.page.goto(new URL('/strict', user.page.url()).href)
      await user.visit('strict')
    }
    assert.ok(await cleo.openText([200, 200]))
    await cleo.clickAway()
    await cleo.drop(80)
    await cleo.drop({ type: 'image/svg+xml', base64: btoa('<svg xmlns="http://www.w3.org/2000/svg" width="90" height="60"/>') }, [700, 300])
    for (const user of [cleo, dan]) {
      await eventually(async () => assert.deepEqual(await user.page.$$eval('.wov-image-block img', (images) => images.map(({ naturalWidth }) => naturalWidth).sort()), [80, 90]))
      assert.deepEqual(await user.page.evaluate("blocked.filter((what) => what !== 'eval')"), [])
    }
  })
})
