import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { KeyInput, Page } from 'puppeteer-core'
import { eventually } from '../eventually'
import { type Point, tools } from '../person'
import type { Line } from './line'
import type { Visit } from './page'
import { readImages, readScreen, type Screen } from './screen'

/** A file on the desktop. A number stands for a PNG of that width. */
export type Dropped = number | { type: string; base64: string }

/** Someone at one tab. Unlike `Person`, it uses Puppeteer, which can also drive a Firefox from Debian. */
export class User {
  room = ''
  provider: Visit['provider']
  lacks: Visit['lacks']
  maxPhotoSide?: number
  /** The exceptions that the editor's frames may throw, as long as it goes on. */
  allowedExceptions: RegExp[] = []
  private clicksAway = 0
  /** Another tab in the same window. */
  private cover?: Page

  constructor(
    public name: string,
    readonly page: Page,
    readonly line: Line,
  ) {
    // A page with unsaved work asks before it unloads offline.
    page.on('dialog', (dialog) => void dialog.accept())
  }

  get url(): string {
    return `ws://127.0.0.1:${this.line.port}`
  }

  /** Opens a board, and waits for the room, or without a network for the stored board. */
  async visit(room: string) {
    this.room = room
    await this.page.evaluate((visit: Visit) => window.app.show(visit), { url: this.url, room, user: this.name, provider: this.provider, lacks: this.lacks, maxPhotoSide: this.maxPhotoSide })
    await this.says(this.line.isCut ? 'offline' : 'saved')
    await this.frames(4)
  }

  async reload() {
    await this.page.reload()
    await this.visit(this.room)
  }

  async comeOnline() {
    this.line.isCut = false
    await this.page.evaluate(() => dispatchEvent(new Event('online')))
  }

  /** Changes to another tab of the window, or back. A hidden tab gets no frames. */
  async setHidden(hidden: boolean) {
    const isHidden = () => this.page.evaluate(() => document.hidden)
    if ((await isHidden()) === hidden) return
    if (hidden) this.cover ??= await this.openCover()
    await (hidden ? this.cover! : this.page).bringToFront()
    await eventually(async () => assert.equal(await isHidden(), hidden, `${this.name}'s tab has not changed its visibility`))
  }

  /** Only a page can choose the window of a new tab. With an opener, the driver would pause this page too, which would miss its events. */
  private async openCover(): Promise<Page> {
    const path = `/blank?${randomUUID()}`
    await this.page.evaluate((path) => void open(path, '', 'noopener'), path)
    const target = await this.page.browserContext().waitForTarget((target) => target.url().endsWith(path), { timeout: 60_000 })
    return (await target.page())!
  }

  async says(status: string) {
    const said = () => this.page.evaluate(() => window.board && document.querySelector('output')!.value)
    await eventually(async () => assert.equal(await said(), status, `${this.name}'s page does not say "${status}"`))
  }

  async sees(): Promise<Screen> {
    await this.frames(4)
    assert.deepEqual(await this.page.evaluate(() => window.app.errors), [], `the page of ${this.name} threw`)
    const exceptions = await this.page.evaluate(() => window.app.watched.exceptions)
    assert.deepEqual(exceptions.filter((stack) => !this.allowedExceptions.some((pattern) => pattern.test(stack))), [], `a frame of ${this.name} threw`)
    return this.page.evaluate(readScreen)
  }

  images(): Promise<string[]> {
    return this.page.evaluate(readImages)
  }

  async seesImages(...images: string[]) {
    await eventually(async () => assert.deepEqual(await this.images(), images, `${this.name} sees ${String(await this.images())}, not ${String(images)}`))
  }

  /** Drops a file from the desktop, and waits for its shape. */
  async drop(file: Dropped, point: Point = [500, 300]) {
    const before = (await this.images()).length
    await this.dropFiles([file], point)
    await eventually(async () => assert.ok((await this.images()).length > before, 'the drop has added no image'))
  }

  async dropFiles(files: Dropped[], point: Point = [500, 300]) {
    await this.page.evaluate(async (files, [clientX, clientY]) => {
      function paint(width: number) {
        const context = new OffscreenCanvas(width, 60).getContext('2d')!
        context.fillStyle = `hsl(${width * 40} 70% 50%)`
        context.fillRect(0, 0, width, 60)
        return context.canvas.convertToBlob()
      }
      const dataTransfer = new DataTransfer()
      for (const file of files) {
        const blob = typeof file === 'number' ? await paint(file) : new Blob([Uint8Array.from(atob(file.base64), (byte) => byte.charCodeAt(0))], { type: file.type })
        dataTransfer.items.add(new File([blob], 'photo', { type: blob.type }))
      }
      document.querySelector('.wov-image-drop-zone')!.dispatchEvent(new DragEvent('drop', { dataTransfer, clientX, clientY, bubbles: true, cancelable: true }))
    }, files, point)
  }

  async frames(count = 2) {
    await this.page.evaluate(async (count) => {
      while (count-- > 0) await window.probe.frame()
    }, count)
  }

  /** Does nothing for as long as the editor needs to end a step of undo. */
  async pause() {
    await this.frames(70)
  }

  async step(input: Promise<unknown>) {
    await input
    await this.frames()
  }

  async drag(first: Point, ...others: Point[]) {
    const { mouse } = this.page
    await this.step(mouse.move(...first))
    await this.step(mouse.down())
    for (const point of others) await this.step(mouse.move(...point))
    await this.step(mouse.up())
  }

  /** Like `drag`, with a finger. */
  async touch(first: Point, ...others: Point[]) {
    const finger = await this.page.touchscreen.touchStart(...first)
    await this.frames()
    for (const point of others) await this.step(finger.move(...point))
    await this.step(finger.end())
  }

  /** Takes back what pinches have left of a zoom, so that pages can be compared. */
  async resetZoom() {
    await this.page.evaluate(() => {
      const { ctx, singletons } = window.board!.store.ecsAdapter as unknown as { ctx: unknown; singletons: { name: string; patch(ctx: unknown, fields: object): void }[] }
      singletons.find(({ name }) => name === 'camera')!.patch(ctx, { zoom: 1 })
    })
  }

  async press(...keys: KeyInput[]) {
    for (const key of keys) await this.page.keyboard.down(key)
    await this.frames()
    for (const key of keys.toReversed()) await this.page.keyboard.up(key)
    await this.frames()
  }

  async pick(tool: keyof typeof tools) {
    const corners = await this.page.$$eval('.wov-toolbar > .wov-toolbar-button', (buttons) => buttons.map((button) => button.getBoundingClientRect()).map(({ x, y }) => [x, y]))
    const [x, y] = corners[tools[tool]].map(Math.round)
    await this.drag([x + 20, y + 20])
  }

  /** The point alternates: two quick clicks on the same point would create a text. */
  async clickAway() {
    await this.drag([900 + 50 * (this.clicksAway++ % 2), 670])
  }

  /** Just after it gets the focus, ProseMirror takes back a move of the caret that it has not noticed yet. */
  async toEndOfText() {
    await eventually(async () => {
      await this.press('End')
      assert.equal(await this.page.evaluate('document.activeElement.editor.state.selection.$head.nodeAfter === null'), true)
    })
  }

  /** Waits until the editor knows of the move: a busy browser reports it several frames later. */
  async moveCaretLeft() {
    const caret = () => this.page.evaluate('document.activeElement.editor.state.selection.head')
    const before = Number(await caret())
    await this.press('ArrowLeft')
    await eventually(async () => assert.equal(await caret(), before - 1))
  }

  /** Makes the page's timers of one length shorter, until it is loaded again. */
  async shortenTimers(from: number, to: number) {
    await this.page.evaluate((from, to) => {
      const wait = window.setTimeout.bind(window)
      Object.assign(window, { setTimeout: (work: () => void, time: number) => wait(work, time === from ? to : time) })
    }, from, to)
  }

  /** Clicks until a text has the caret, and reports whether one has. */
  async openText(point: Point): Promise<boolean> {
    const openShape = () => this.page.evaluate(() => document.querySelector<HTMLElement>('[data-edited]')?.dataset.entityId)
    const hasCaret = () => this.page.evaluate(() => (document.activeElement as HTMLElement).isContentEditable)
    for (let clicks = 0; clicks < 2; clicks++) {
      const before = await openShape()
      await this.drag(point)
      await this.frames(4)
      const opened = await openShape()
      if (!opened) continue
      // A click beside the words of an open text leaves it without a caret (editor-faults.md), and someone else may remove the shape meanwhile.
      await eventually(async () => assert.ok(opened === before || (await hasCaret()) || !(await openShape()), 'a text was opened, and has no caret'))
      return hasCaret()
    }
    return false
  }
}

export async function assertSameImages(user: User, witness: User) {
  await eventually(async () => assert.deepEqual(await user.images(), await witness.images(), `${user.name} sees other images than a fresh page`))
}
