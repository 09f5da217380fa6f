import assert from 'node:assert/strict'
import type { Browser, Page } from 'playwright-core'
import { eventually } from './eventually'
import { type Components, installProbe } from './probe'

type Role = 'writer' | 'teacher' | 'student' | 'viewer' | 'unaware viewer'
export type Point = [x: number, y: number]

/** The client of a page whose test names none: `published`, which needs the server's workarounds, or `module`. */
const defaultClient = process.env.EDITOR_CLIENT ?? 'published'

/** The positions of the toolbar's buttons, which have no names. */
export const tools = { select: 0, hand: 1, text: 2, embed: 4, shape: 5, frame: 6, arrow: 7, note: 8, tape: 9, pen: 10, eraser: 11 }

/** One user of the editor, in a browser context of their own. */
export class Person {
  /** What the page has thrown. */
  readonly errors: string[] = []
  /** Makes each step wait for the server's answers, so that they arrive in the middle of a gesture. */
  patient = false
  /** The number of sockets on which the server has answered. */
  connections = 0
  /** The frames with document patches that the page has sent. */
  readonly writes: string[] = []
  private unanswered = 0
  private deselections = 0

  private constructor(
    readonly name: string,
    readonly page: Page,
    private readonly client: string,
  ) {
    page.on('pageerror', (error) => this.errors.push(error.stack ?? error.message))
    page.on('websocket', (socket) => {
      this.unanswered = 0
      socket.on('close', () => (this.unanswered = 0))
      socket.once('framereceived', () => this.connections++)
      socket.on('framesent', ({ payload }) => (this.unanswered += Number(payload.includes('"messageId"'))))
      socket.on('framesent', ({ payload }) => payload.includes('"documentPatches"') && this.writes.push(String(payload)))
      socket.on('framereceived', ({ payload }) => (this.unanswered -= Number(payload.includes('"messageId"'))))
    })
  }

  /** Logs in to the example at site. The page of an unaware viewer is told that it may write, which its token does not allow. */
  static async open(browser: Browser, name: string, site: string, role: Role, room = 'board', client = defaultClient): Promise<Person> {
    const context = await browser.newContext({ viewport: { width: 1000, height: 700 } })
    context.setDefaultTimeout(60_000)
    await context.route((url) => url.hostname !== new URL(site).hostname, (route) => route.abort()) // the editor asks for web fonts
    await context.addInitScript(installProbe)
    if (client === 'published') await context.route('**/main.js', (route) => route.fulfill({ path: '../editor/dist/published.js' }))
    if (role === 'unaware viewer') {
      await context.route('**/token', async (route) => {
        const response = await route.fetch()
        await route.fulfill({ response, body: (await response.text()).replace('"canWrite":false', '"canWrite":true') })
      })
    }
    const person = new Person(name, await context.newPage(), client)
    await person.page.goto(`${site}/login.html?room=${room}`)
    await person.page.getByLabel('Name').fill(name)
    await person.page.getByRole('button', { name: role.replace('unaware ', '') }).click()
    await person.loaded()
    return person
  }

  /** Opens the same board in another tab. */
  async newTab(): Promise<Person> {
    const person = new Person(this.name, await this.page.context().newPage(), this.client)
    await person.page.goto(this.page.url())
    await person.loaded()
    return person
  }

  async reload() {
    await this.page.reload()
    await this.loaded()
  }

  async loaded() {
    await this.page.waitForFunction(() => window.board?.room.getSnapshot().status === 'saved', null, { polling: 100 })
    await this.page.locator('[class*=wov-loading]').first().waitFor({ state: 'detached' }) // it takes clicks while it fades
    await this.frames()
  }

  /** Waits until the editor has handled the input so far. It fails if the editor has died. */
  async frames() {
    const twoFrames = () => window.probe.frame().then(() => window.probe.frame())
    await this.page.evaluate(twoFrames).catch((cause: unknown) => {
      throw new Error(`the editor of ${this.name} has stopped: ${this.errors.join('\n')}`, { cause })
    })
    if (this.patient) await eventually(() => assert.equal(this.unanswered, 0, `${this.name} waits for an ack`))
  }

  /** Runs the editor until it has sent what it has to send, and has had the answers. */
  async sendAll() {
    await eventually(async () => {
      await this.frames()
      assert.equal(await this.page.evaluate(() => window.board!.room.getSnapshot().unsaved), false, `${this.name} has more to send`)
    })
    await eventually(() => assert.equal(this.unanswered, 0, `${this.name} waits for an ack`))
  }

  /** Ends a step of the undo history, for which the editor needs 60 quiet frames. */
  async endStep() {
    await this.page.evaluate(async () => {
      for (let n = 0; n < 65; n++) await window.probe.frame()
    })
  }

  /** Holds the keys down together. The editor reads them once in a frame, so it would miss a quick press. */
  async press(...keys: string[]) {
    for (const key of keys) await this.page.keyboard.down(key)
    await this.frames()
    for (const key of keys) await this.page.keyboard.up(key)
    await this.frames()
  }

  /** Types into the text that has just been opened. The editor takes two frames to place the caret and then the focus, and would move the caret in mid-word. */
  async type(text: string) {
    await this.page.locator('[contenteditable=true]:focus').pressSequentially(text)
  }

  async pick(tool: keyof typeof tools) {
    await this.page.locator('.wov-toolbar > .wov-toolbar-button').nth(tools[tool]).click({ force: true })
    await this.frames()
  }

  /** Presses the mouse at the first point, moves it through the others and releases it. */
  async drag(first: Point, ...others: Point[]) {
    await this.page.mouse.move(...first)
    await this.frames()
    await this.page.mouse.down()
    await this.frames()
    for (const point of others) {
      await this.page.mouse.move(...point)
      await this.frames()
    }
    await this.page.mouse.up()
    await this.frames()
  }

  /** Ends any selection by a click on the empty corner. The point alternates: two quick clicks on the same point would create a text. */
  async deselect() {
    await this.pick('select')
    await this.drag([900 + 50 * (this.deselections++ % 2), 560])
  }

  /** The document's components that the page shows. With the module, the store also has the defaults of the fields that `room` lacks, which are left out. */
  async document(room: Components = {}): Promise<Components> {
    const document = shown(await this.page.evaluate(() => window.probe.state()))
    if (this.client === 'module') for (const key in room) for (const field in document[key]) if (!(field in room[key])) delete document[key][field]
    return document
  }
}

/** The components that the editor's tools create. The store also holds presence and local state. */
const documentKey = /\/(block|shape|text|color|verticalAlign|elbowArrow|arcArrow|layer|connector|penStroke|image|asset|frame|embed|tape)$/

/** Leaves out deleted components, and what is not part of the document. An arrow that is bound to a deleted shape is not bound. */
export function shown(state: Components): Components {
  const document = Object.fromEntries(Object.entries(state).filter(([key, data]) => documentKey.test(key) && data._exists !== false))
  const existing = (id: unknown) => (document[`${String(id)}/block`] ? id : null)
  for (const [key, data] of Object.entries(document)) {
    if (key.endsWith('/connector')) document[key] = { ...data, startBlock: existing(data.startBlock), endBlock: existing(data.endBlock) }
  }
  return document
}
