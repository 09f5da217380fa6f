// What one writer can put before the other readers of a board. TestOrdinaryUse runs this, on a server that enforces no rules.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../eventually'
import { startSite } from './site'
import type { User } from './user'

const run = 'top.localStorage.ran=1'

const harmless = [
  '', '1 < 2 & 3 > 2', '<P>one<br/>two\r\n</P>', 'List<String> names',
  `<p style="text-align: left;">It's "so"&nbsp;&amp; &lt;script&gt; 🎨 <strong><em><u>all</u></em></strong></p>`,
  '<span style="color:var(--text, oklch(0.5 0.1 20 / 50%)) !important;font-family:&quot;Noto Sans&quot;; margin: 0 2px">pasted</span>',
  `<a target="_blank" rel="noopener" class="x" title="a = <b>" href="https://例え.jp/a b?c=1&amp;d=%zz#e">a</a><a href='tel:+1 23'>b</a><a href="/wiki/Help:Link">c</a>`,
  '<ol start=3 type=a dir=rtl><li><mark data-color="#ff0" style="background-color: #ff0">marked</mark></ol>',
  '<span class="mention" data-id="7">@Ada</span><my-formula class="big" data-tex="a<b"></my-formula><latex>x</latex><my_tag>y</my_tag>',
  '<math><semantics><mi>x</mi><annotation>x</annotation></semantics></math><table><td>1</td></table><details><summary>a</summary><label>b</label></details>',
  '<img src="/icon.png" alt="icon">',
  '<my-diagram data-code="graph TD; A --> B" data-tex="x[i]>0" data-label=" Ada " title="a <--> b" style="overflow-wrap: anywhere">a</my-diagram>',
]

const harmful = {
  [`<p onclick="${run}">a<img src="/none" onerror="${run}"></p>`]: '<p>a<img src="/none"></p>',
  [`<script>${run}</script>a`]: 'a',
  '<style>body { display: none }</style><link rel=stylesheet href=/x><base href=/x><meta http-equiv=refresh content=0>a': 'a',
  [`<frameset><img src="/none" onerror="${run}">`]: '<img src="/none">',
  [`<iframe srcdoc="<script>${run}</script>"></iframe><object data=/x></object><embed src=/x>a`]: 'a',
  [`<a href=" JaVa&#9;script:${run}" target="_top">a</a>`]: '<a target="_top">a</a>',
  [`<my-formula onfocus="${run}" autofocus id="editor">a</my-formula>`]: '<my-formula>a</my-formula>',
  [`<svg><a><set attributeName="href" to="javascript:${run}"/></a></svg>`]: '<svg><a></a></svg>',
  [`<noscript><p title="</noscript><img src=/none onerror=${run}>">`]: '',
  '<p style="color: red; p\\6fsition: fixed; margin-top: -9em; transform: scale(9); zoom: 9; box-shadow: 0 0 0 99em">a</p>': '<p style="color: red;">a</p>',
  '<form action="/logout"><b>a</b></form><dialog open>b</dialog>': '<b>a</b>b',
}

await test('a board without rules', async (t) => {
  const site = await startSite(t)
  const ada = await site.open(t, 'ada')
  const bob = await site.open(t, 'bob')
  const stored = (room: string) => site.api.getDocument({ room })
  const reads = (user: User, words: string) => eventually(async () => assert.equal((await user.sees()).note?.words, words))
  const sanitized = (key: string, fields: object) => ada.page.evaluate((key, fields) => window.app.weft.sanitizeState({ [key]: fields })[key], key, fields)

  await t.test('keeps harmless HTML byte for byte', async () => {
    for (const content of harmless) assert.deepEqual(await sanitized('a/text', { content }), { content })
  })

  await t.test('loses what can run or escape, and keeps the words', async () => {
    for (const [content, clean] of Object.entries(harmful)) {
      assert.deepEqual(await sanitized('a/text', { content }), { content: clean })
      assert.deepEqual(await sanitized('a/text', { content: clean }), { content: clean })
    }
    assert.deepEqual(await sanitized('a/text', { content: Object.keys(harmful) }), { content: '' })
    for (const url of [`\tjava\nscript:${run}`, 'data:text/html,a', [`javascript:${run}`]]) assert.deepEqual(await sanitized('a/embed', { url, embedUrl: '/page' }), { url: '', embedUrl: '/page' })
    assert.deepEqual(await sanitized('a/penStroke', { pointCount: 4e9, thickness: 0, points: [1, 1e30] }), { pointCount: 4096, thickness: 0.001, points: [1, 1e9] })
  })

  await t.test('runs nothing in a page, and cleaning sends no edit', async () => {
    const notes = Object.keys(harmful).map((content, n) => ({ id: `n${n}`, content, x: 20 + (n % 6) * 160, y: 60 + Math.floor(n / 6) * 160 }))
    await site.createBoard('harmful', notes.map(({ id, x, y }) => ({ type: 'note', id, x, y, width: 150 })))
    await ada.visit('harmful')
    const { timestamp } = await site.patch('harmful', {
      ...Object.fromEntries(notes.map(({ id, content }) => [`${id}/text`, { content }])),
      'page/block': { _exists: true, tag: 'embed', position: [20, 400], size: [200, 100], rank: 'a1' },
      'page/embed': { _exists: true, url: `javascript:${run}`, embedUrl: `javascript:${run}` },
    })
    await bob.visit('harmful')
    for (const user of [ada, bob]) {
      await eventually(async () => assert.deepEqual(await user.page.$$eval('.wov-block img', (images) => images.map(({ complete }) => complete)), [true, true]))
      await user.pause()
      await user.page.evaluate(() => window.board!.room.saved())
      assert.deepEqual(await user.page.evaluate(() => [localStorage.length, document.querySelectorAll('.wov-block iframe').length]), [0, 0])
    }
    await ada.page.screenshot({ path: '../screenshots/safety-cleaned.png' })
    assert.equal((await stored('harmful')).timestamp, timestamp)
  })

  await t.test('lets two people type in a note that was cleaned, and merges their words', async () => {
    await site.createBoard('typed', [{ type: 'note', id: 'note', x: 100, y: 100, width: 400 }])
    await site.patch('typed', { 'note/text': { content: `<p onclick="${run}">Plan<script>${run}</script> for <a href="javascript:${run}">May</a> now</p>` } })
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
    assert.doesNotMatch(String((await stored('typed')).state['note/text'].content), /localStorage/)
  })
})
