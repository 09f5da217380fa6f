// Tests the playground in a real browser: two users draw on one page while the server restarts. Run `go
// test -run TestBrowser` in the parent folder. Screenshots go to ../screenshots.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { chromium } from 'playwright-core'
import { WebSocketServer } from 'ws'
import { Server, token, until } from './lib/server.mjs'

const screenshots = fileURLToPath(new URL('../screenshots/', import.meta.url))
mkdirSync(screenshots, { recursive: true })

const patience = 20_000

/** One user, in a separate browser context so that users share only the server. */
async function open(browser, url, name, device = {}) {
  const context = await browser.newContext({ viewport: { width: 1000, height: 700 }, colorScheme: 'light', ...device })
  const page = await context.newPage()
  page.setDefaultTimeout(patience)
  page.errors = []
  page.on('pageerror', (err) => page.errors.push(err))
  await context.addInitScript((me) => {
    localStorage.setItem('weft.me', JSON.stringify(me))
  }, { name, colour: 1 })
  await page.goto(url)
  await badge(page, 'synced')
  return page
}

async function badge(page, state) {
  await page.locator(`[data-testid=badge][data-state=${state}]`).waitFor()
}

/** Draws a line with the pen and waits until all of it is acknowledged. */
async function draw(page, points) {
  await page.getByTestId('tool-pen').click()
  await page.mouse.move(...points[0])
  await page.mouse.down()
  for (const point of points.slice(1)) await page.mouse.move(...point, { steps: 8 })
  await page.mouse.up()
  await page.waitForFunction(() => window.weft.synced())
}

/** Waits until the page has that many strokes and the point is painted, unlike a point above it and to the
 *  right. */
async function sees(page, strokes, [x, y]) {
  await page.waitForFunction((n) => window.weft.strokes() === n, strokes)
  await page.waitForFunction(
    ([x, y]) => {
      const paper = document.querySelector('[data-testid=paper]')
      const scale = paper.width / paper.clientWidth
      const at = (x, y) => paper.getContext('2d').getImageData(x * scale, y * scale, 1, 1).data.join()
      return at(x, y) !== at(x + 40, y - 40)
    },
    [x, y],
  )
}

async function launch(t) {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: [
      '--no-sandbox',
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  })
  t.after(() => browser.close())
  return browser
}

/** The notes in the page's store. */
function notes(page) {
  return page.evaluate(() =>
    Object.entries(window.weft.state()).flatMap(([key, value]) => (key.endsWith('/Note') && value._exists !== false ? [value] : [])),
  )
}

test('two people draw on one page, and a restart of the server does not part them', { timeout: 120_000 }, async (t) => {
  const server = await Server.start(t, ['--dev'])
  const browser = await launch(t)

  const url = `${server.page}?room=browser-test`
  const ann = await open(browser, url, 'Ann')
  const bob = await open(browser, url, 'Bob')
  const everybody = [ann, bob]

  // Ann draws, Bob sees it, and sees where Ann points.
  await draw(ann, [[300, 200], [400, 300], [520, 220], [640, 340]])
  await sees(ann, 1, [350, 250])
  await sees(bob, 1, [350, 250])
  await bob.getByTestId('cursor').filter({ hasText: 'Ann' }).waitFor()
  assert.equal(await bob.getByTestId('cursor').count(), 1, 'Bob sees nobody else')

  // Bob draws, Ann sees it.
  await draw(bob, [[300, 500], [500, 430], [700, 520]])
  await sees(ann, 2, [400, 465])
  await ann.getByTestId('cursor').filter({ hasText: 'Bob' }).waitFor()
  await ann.screenshot({ path: `${screenshots}ann.png` })
  await bob.screenshot({ path: `${screenshots}bob.png` })

  // The server stops. Bob keeps drawing.
  await server.stop()
  for (const page of everybody) await badge(page, 'offline')
  await bob.getByTestId('tool-pen').click()
  await bob.mouse.move(200, 600)
  await bob.mouse.down()
  await bob.mouse.move(800, 600, { steps: 8 })
  await bob.mouse.up()
  await sees(bob, 3, [500, 600])
  await bob.screenshot({ path: `${screenshots}offline.png` })
  assert.equal(await ann.evaluate(() => window.weft.strokes()), 2)

  // The server restarts and both reconnect. Earlier, offline and new strokes all sync.
  await server.start()
  for (const page of everybody) await badge(page, 'synced')
  await sees(ann, 3, [500, 600])
  await draw(ann, [[150, 150], [150, 450]])
  await sees(bob, 4, [150, 300])
  await bob.getByTestId('cursor').filter({ hasText: 'Ann' }).waitFor()
  await bob.screenshot({ path: `${screenshots}after-restart.png` })

  // A user who joins later sees everything.
  const late = await open(browser, url, 'Late')
  await sees(late, 4, [350, 250])
  await late.screenshot({ path: `${screenshots}late.png` })
  for (const page of [...everybody, late]) assert.deepEqual(page.errors, [])
})

test('a letter deleted while somebody else types stays deleted', { timeout: 120_000 }, async (t) => {
  const server = await Server.start(t, ['--dev'])
  const browser = await launch(t)
  const url = `${server.page}?room=letters`
  const ann = await open(browser, url, 'Ann')
  const bob = await open(browser, url, 'Bob')
  const texts = () => Promise.all([ann, bob].map((page) => page.getByTestId('note-text').inputValue()))
  const both = (what, wanted) =>
    until(what, async () => (await texts()).every((text) => text === wanted)).catch(async (err) => {
      throw new Error(`${err.message}: ${JSON.stringify(await texts())}, want ${JSON.stringify(wanted)}`)
    })
  await ann.keyboard.press('n')
  await ann.mouse.click(500, 400)
  const gone = 'xxyxxyxxyxxy'
  await ann.keyboard.type(`${gone}Text`)
  await until("Ann's text", async () => (await notes(bob))[0]?.text === `${gone}Text`)
  await bob.keyboard.press('v')
  await bob.mouse.dblclick(500, 400)
  await both('the text', `${gone}Text`)
  await ann.keyboard.press('ControlOrMeta+Home')

  // Each sends the whole text, mostly without having seen what the other has just done.
  const typed = '0123456789012345678901234'
  await Promise.all([
    bob.keyboard.type(typed, { delay: 10 }),
    (async () => {
      for (const _ of gone) await ann.keyboard.press('Delete', { delay: 20 })
    })(),
  ])
  await both('what both have done, on both pages', `Text${typed}`)
  // None reappears later either.
  await ann.keyboard.type('A ')
  await both("Ann's word", `A Text${typed}`)
  for (const page of [ann, bob]) assert.equal(await page.getByTestId('toast').textContent(), '')

  // Ann is told about what she does offline to words that she has not seen.
  await ann.keyboard.press('Escape')
  async function offline(edit, bobsWords, notice) {
    await ann.getByTestId('badge').click()
    await edit()
    await bob.keyboard.type(bobsWords)
    await bob.waitForFunction(() => window.weft.synced())
    await ann.getByTestId('badge').click()
    await ann.getByTestId('toast').getByText(notice).waitFor()
    await until("Bob's words", async () => (await notes(ann))[0]?.text.endsWith(bobsWords))
  }
  await offline(() => ann.mouse.dblclick(500, 400).then(() => ann.keyboard.type(' mine')), ' his', /their text stays.* mine/)
  await offline(() => ann.mouse.click(500, 400).then(() => ann.keyboard.press('Delete')), ' too', 'note that you removed, so it stays')
  for (const page of [ann, bob]) assert.deepEqual(page.errors, [])
})

test('the first minute of newcomers', { timeout: 120_000 }, async (t) => {
  const server = await Server.start(t, ['--dev'])
  const browser = await launch(t)
  const url = `${server.page}?room=first-minute`
  const ann = await open(browser, url, 'Ann')
  const bob = await open(browser, url, 'Bob')
  await draw(ann, [[300, 200], [500, 200]])

  await t.test('the badge says whether edits have arrived', async () => {
    const { process } = server.nodes[0]
    process.kill('SIGSTOP')
    try {
      await ann.mouse.move(300, 300)
      await ann.mouse.down()
      await ann.mouse.move(500, 300, { steps: 4 })
      await ann.mouse.up()
      await badge(ann, 'saving')
      await ann.getByText('Saving…').waitFor()
    } finally {
      process.kill('SIGCONT')
    }
    await badge(ann, 'synced')
    await bob.context().setOffline(true)
    await badge(bob, 'offline')
    await bob.context().setOffline(false)
    await badge(bob, 'synced')
  })

  await t.test('two who like one colour get two', async () => {
    await bob.waitForFunction(() => {
      const faces = [...document.querySelectorAll('#faces .face')]
      return faces.length === 2 && new Set(faces.map((face) => getComputedStyle(face).backgroundColor)).size === 2
    })
  })

  await t.test('one follows the other, and finds back to the drawing', async () => {
    await bob.getByTestId('people').click()
    await bob.getByTestId('person').filter({ hasText: 'Ann' }).getByTestId('follow').click()
    await bob.screenshot({ path: `${screenshots}people.png` })
    await ann.mouse.wheel(0, 5000)
    await bob.getByTestId('following').waitFor()
    // Bob goes first, because a follower moves with the user they follow.
    for (const page of [bob, ann]) {
      await page.getByTestId('back-to-content').click()
      await page.getByTestId('back-to-content').waitFor({ state: 'hidden' })
    }
    await bob.getByTestId('following').waitFor({ state: 'hidden' })
  })

  await t.test('a line can be taken, moved and removed', async () => {
    const line = await open(browser, `${server.page}?room=line`, 'Lin')
    await draw(line, [[300, 200], [500, 200]])
    await line.keyboard.press('v')
    await line.mouse.move(400, 200)
    await line.mouse.down()
    await line.mouse.move(400, 400, { steps: 4 })
    await line.mouse.up()
    await sees(line, 1, [400, 400])
    await line.keyboard.press('Delete')
    await line.waitForFunction(() => window.weft.strokes() === 0)
    await line.context().close()
  })

  await t.test('the keyboard makes, selects, moves and removes a note', async () => {
    await ann.keyboard.press('n')
    await ann.keyboard.press('Enter')
    await ann.keyboard.type('made by keys')
    await ann.keyboard.press('Escape')
    await until('the note', async () => (await notes(ann))[0]?.text === 'made by keys')
    const [{ x }] = await notes(ann)
    await ann.keyboard.press('ArrowRight')
    await until('the note to move', async () => (await notes(ann))[0].x > x)
    await ann.keyboard.press('Tab') // to a line
    await ann.keyboard.press('Shift+Tab') // and back
    await ann.keyboard.press('Delete')
    await until('the note to go', async () => (await notes(ann)).length === 0)
    assert.equal(await ann.evaluate(() => window.weft.strokes()), 2)
  })

  await t.test('two write on one note, which grows', async () => {
    for (const page of [ann, bob]) await page.getByTestId('zoom-fit').click()
    await ann.keyboard.press('n')
    await ann.mouse.click(500, 500)
    await ann.keyboard.type('Ann was here')
    await until("Ann's text", async () => (await notes(bob))[0]?.text === 'Ann was here')
    await bob.keyboard.press('v')
    await bob.mouse.dblclick(500, 500)
    await bob.keyboard.type(', and Bob')
    const text = ann.getByTestId('note-text')
    await until("Bob's words", async () => (await text.inputValue()) === 'Ann was here, and Bob')
    await ann.keyboard.type('!')
    await until("Ann's end", async () => (await bob.getByTestId('note-text').inputValue()) === 'Ann was here!, and Bob')
    await Promise.all([ann.keyboard.type('0123456789', { delay: 20 }), bob.keyboard.type('abcdefghij', { delay: 20 })])
    const letters = ', and Bob!Ann was here0123456789abcdefghij'
    const sorted = (words) => [...words].sort().join('')
    await until('all that both typed at once, on both pages', async () => {
      const [a, b] = await Promise.all([ann, bob].map((page) => page.getByTestId('note-text').inputValue()))
      return a === b && sorted(a) === sorted(letters)
    })
    const [{ h }] = await notes(ann)
    await bob.keyboard.insertText(' and on'.repeat(60))
    await until('the note to grow', async () => (await notes(ann))[0].h > h)
    await ann.screenshot({ path: `${screenshots}long-note.png` })
  })

  await t.test('what does not fit into a note is left out, and who writes on one that goes is told', async () => {
    const said = async (what) => (await bob.getByTestId('toast').innerText()).includes(what)
    await bob.keyboard.insertText('too much '.repeat(5000))
    await until('the page to say so', () => said('left out'))
    assert.equal((await bob.getByTestId('note-text').inputValue()).length, 1000)
    // Keys are ignored for a second after the removal. Stop the clock, so that a slow machine stays within it.
    await bob.evaluate(() => {
      const now = performance.now()
      performance.now = () => now
    })
    await ann.keyboard.press('Escape')
    await ann.keyboard.press('Delete')
    await until('the page to say so', () => said('removed'))
    await bob.keyboard.type('n')
    await bob.keyboard.press('Enter')
    await bob.keyboard.type('mind')
    await bob.evaluate(() => delete performance.now)
    assert.deepEqual(await notes(bob), []) // N and Enter would have made one
  })

  await t.test('a refused token says why, and goes on saying it', async (t) => {
    const strict = await Server.start(t)
    const closes = new WebSocketServer({ host: '127.0.0.1', port: 0 })
    t.after(() => closes.close())
    closes.on('connection', (socket) => socket.close(1008, 'no such guest'))
    const page = await ann.context().newPage()
    for (const [url, secret, why] of [
      [strict.url, 'wrong', 'Is the token in the address right?'],
      [strict.url, token('elsewhere'), 'for the room elsewhere'],
      [`ws://127.0.0.1:${closes.address().port}/`, 'any', 'no such guest'],
    ]) {
      await page.goto(`${server.page}?${new URLSearchParams({ room: 'closed', token: secret, server: url })}`)
      await page.getByTestId('notice').filter({ hasText: why }).waitFor({ timeout: patience })
    }
    // The client keeps reconnecting and gets the same answer.
    await once(closes, 'connection')
    assert.ok(await page.getByTestId('notice').isVisible())
    await page.close()
  })

  await t.test('who joins as a reader sees all and changes nothing', async () => {
    await bob.getByTestId('people').click()
    const opened = bob.context().waitForEvent('page')
    await bob.getByTestId('join-as-reader').click()
    const reader = await opened
    await badge(reader, 'synced')
    await reader.waitForFunction(() => window.weft.strokes() === 2)
    await reader.getByTestId('reading').waitFor()
    assert.equal(await reader.getByTestId('tool-pen').isVisible(), false)
    await reader.keyboard.press('p')
    await reader.mouse.move(300, 200)
    await reader.mouse.down()
    await reader.mouse.move(500, 400, { steps: 4 })
    await reader.mouse.up()
    await reader.keyboard.press('Tab')
    await reader.keyboard.press('Delete')
    await draw(ann, [[100, 600], [200, 600]])
    await reader.waitForFunction(() => window.weft.strokes() === 3)
    assert.equal(await ann.evaluate(() => window.weft.strokes()), 3)
  })
  for (const page of [ann, bob]) assert.deepEqual(page.errors, [])
})

/** Lists the visible panels that leave the screen, clip their content or cover each other. */
function layoutProblems(page) {
  return page.evaluate(() => {
    const panels = [...document.querySelectorAll('.panel')].filter((panel) => panel.checkVisibility())
    return panels.flatMap((panel, i) => {
      const a = panel.getBoundingClientRect()
      const problems = []
      if (a.left < 0 || a.top < 0 || a.right > visualViewport.width || a.bottom > visualViewport.height) problems.push(`${panel.id} is off screen`)
      if (panel.scrollWidth > panel.clientWidth + 1) problems.push(`${panel.id} overflows`)
      for (const other of panels.slice(i + 1)) {
        const b = other.getBoundingClientRect()
        if (a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom) problems.push(`${panel.id} overlaps ${other.id}`)
      }
      return problems
    })
  })
}

test('the page fits a desktop and a phone, light and dark', { timeout: 120_000 }, async (t) => {
  const server = await Server.start(t, ['--dev'])
  const browser = await launch(t)
  const url = `${server.page}?room=quarterly-planning-workshop`
  const ann = await open(browser, url, 'Ann')
  await draw(ann, [[560, 220], [640, 300], [720, 220], [820, 320]])
  await ann.keyboard.press('n')
  await ann.mouse.click(700, 450)
  await ann.keyboard.type('Ship it')
  await ann.keyboard.press('Escape')

  for (const [width, height, phone] of [[1280, 800, false], [390, 844, true]]) {
    await t.test(`${width} wide`, async () => {
      const page = await open(browser, url, 'Bob', { viewport: { width, height }, isMobile: phone, hasTouch: phone })
      const press = (id) => page.getByTestId(id)[phone ? 'tap' : 'click']()
      await page.waitForFunction(() => window.weft.strokes() === 1 && window.weft.blocks() === 1)

      // Drag the paper until the drawing is out of sight.
      const back = page.getByTestId('back-to-content')
      await press('tool-move')
      const input = await page.context().newCDPSession(page)
      await until('the offer to go back', async () => {
        if (phone) {
          for (const [type, y] of [['touchStart', 650], ['touchMove', 400], ['touchMove', 100], ['touchCancel']]) {
            await input.send('Input.dispatchTouchEvent', { type, touchPoints: y ? [{ x: 10, y }] : [] })
          }
        } else {
          await page.mouse.move(10, 400)
          await page.mouse.wheel(0, 2000)
        }
        return back.isVisible()
      })
      await page.screenshot({ path: `${screenshots}playground-${width}-away.png`, animations: 'disabled' })
      assert.deepEqual(await layoutProblems(page), [])
      await press('back-to-content')
      await back.waitFor({ state: 'hidden' })

      await press('tool-pen')
      await press('people')
      for (const colorScheme of ['light', 'dark']) {
        await page.emulateMedia({ colorScheme })
        await page.waitForFunction((dark) => {
          const [red] = getComputedStyle(document.body).backgroundColor.match(/\d+/)
          return red < 128 === dark
        }, colorScheme === 'dark')
        await page.screenshot({ path: `${screenshots}playground-${width}-${colorScheme}.png`, animations: 'disabled' })
        assert.deepEqual(await layoutProblems(page), [])
      }
      assert.deepEqual(page.errors, [])
      await page.context().close()
    })
  }
})
