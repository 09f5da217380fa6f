import assert from 'node:assert/strict'
import type { Browser, Page } from 'playwright-core'
import { eventually } from './eventually'
import type { Components } from './probe'

export type Point = [x: number, y: number]

/** The positions of the toolbar's buttons, which have no names. */
const tools = { select: 0, text: 2, shape: 5, arrow: 7, note: 8, pen: 10 }

/** One user of the editor, in a browser context of their own. */
export class Person {
  /** What the page has thrown. */
  readonly errors: string[] = []
  /** Makes each step wait for the server's answers, so that they arrive in the middle of a gesture. */
  patient = false
  private unanswered = 0

  private constructor(
    readonly name: string,
    readonly page: Page,
  ) {
    page.on('pageerror', (error) => this.errors.push(error.stack ?? error.message))
    page.on('websocket', (socket) => {
      this.unanswered = 0
      socket.on('framesent', ({ payload }) => (this.unanswered += Number(payload.includes('"messageId"'))))
      socket.on('framereceived', ({ payload }) => (this.unanswered -= Number(payload.includes('"messageId"'))))
    })
  }

  /** Opens the editor from site, with the socket's url, the room and the token in query. */
  static async open(browser: Browser, name: string, site: string, query: Record<string, string>): Promise<Person> {
    const context = await browser.newContext({ viewport: { width: 1000, height: 700 } })
    context.setDefaultTimeout(60_000)
    await context.route((url) => url.origin !== site, (route) => route.abort()) // the editor asks for web fonts
    const person = new Person(name, await context.newPage())
    await person.page.goto(`${site}/?${new URLSearchParams(query).toString()}`)
    await person.loaded()
    return person
  }

  async reload() {
    await this.page.reload()
    await this.loaded()
  }

  private async loaded() {
    await this.page.waitForFunction(() => window.probe)
    await this.page.locator('.wov-toolbar').waitFor()
    await this.frames()
  }

  /** Waits until the editor has handled the input so far. It fails if the editor has died. */
  async frames() {
    const twoFrames = () => window.probe!.frame().then(() => window.probe!.frame())
    await this.page.evaluate(twoFrames).catch((cause: unknown) => {
      throw new Error(`the editor of ${this.name} has stopped: ${this.errors.join('\n')}`, { cause })
    })
    if (this.patient) await eventually(() => assert.equal(this.unanswered, 0, `${this.name} waits for an ack`))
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

  /** Ends any selection by a click on the empty corner. */
  async deselect() {
    await this.pick('select')
    await this.drag([900, 560])
  }

  /** The document's components that the page shows. */
  async document(): Promise<Components> {
    return shown(await this.page.evaluate(() => window.probe!.state()))
  }

  connections(): Promise<number> {
    return this.page.evaluate(() => window.probe!.connections)
  }
}

/** The components that the tools in this test create. The store also holds presence and local state. */
const documentKey = /\/(block|shape|text|color|verticalAlign|elbowArrow|connector|penStroke)$/

/** Leaves out deleted components, and what is not part of the document. */
export function shown(state: Components): Components {
  return Object.fromEntries(Object.entries(state).filter(([key, data]) => documentKey.test(key) && data._exists !== false))
}
