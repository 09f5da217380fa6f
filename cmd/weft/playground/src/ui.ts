// The controls around the paper. The markup is in index.html; this file fills it in, handles
// its events and keeps it up to date.
import { isolated, plain } from './bidi'
import type { Camera } from './camera'
import type { Keys } from './keys'
import type { Painter } from './paint'
import { colours, ink, onThemeChange } from './palette'
import type { Place } from './place'
import type { Scene } from './scene'
import type { Session } from './session'
import { noToken, readerToken } from './token'
import { type Tool, type Tools, widths } from './tools'

const said: Record<'synced' | 'saving' | 'stalled' | 'connecting' | 'offline', [label: string, title: string]> = {
  synced: ['Synced', 'Everything is shared. Click to work offline.'],
  saving: ['Saving…', 'Your latest edits are on their way to the server.'],
  stalled: ['Not saving', 'The server cannot save right now.'],
  connecting: ['Connecting', 'Reaching the server. Click to work offline.'],
  offline: ['Offline', 'Your edits are kept here and shared later.'],
}

/** How long a room may take to arrive before the page says so, in milliseconds. */
const loadingNoticeAfter = 3000

export class UI {
  private readonly openedAt = performance.now()
  private canUndo: boolean | null = null
  private canRedo: boolean | null = null
  private zoom = 0
  private empty: boolean | null = null
  private lost: boolean | null = null
  private link = ''
  private toastTimer = 0

  constructor(
    private readonly place: Place,
    private readonly session: Session,
    private readonly scene: Scene,
    private readonly camera: Camera,
    private readonly painter: Painter,
    private readonly tools: Tools,
    private readonly keys: Keys,
  ) {
    this.buildSwatches()
    this.buildToolbar()
    this.buildCorner()
    tools.onChange = () => this.showTool()
    session.onTrouble = (message) => this.toast(message)
    onThemeChange(() => this.showColours())
    this.showTool()
  }

  /** Brings the cheap things up to date; called once a frame. */
  refresh(): void {
    const { canUndo, canRedo } = this.session
    if (canUndo !== this.canUndo) element<HTMLButtonElement>('#undo').disabled = !(this.canUndo = canUndo)
    if (canRedo !== this.canRedo) element<HTMLButtonElement>('#redo').disabled = !(this.canRedo = canRedo)
    if (this.camera.zoom !== this.zoom) {
      this.zoom = this.camera.zoom
      element('#zoom-fit').textContent = `${Math.round(this.zoom * 100)}%`
    }
    const empty = this.session.link.loaded && this.scene.strokes.length === 0 && this.scene.notes.length === 0
    if (empty !== this.empty) element('#hint').classList.toggle('gone', !(this.empty = empty))
    if (this.painter.lost !== this.lost) element('#back').hidden = !(this.lost = this.painter.lost)
    this.showLink()
  }

  /** Shows a message for long enough to read it. */
  toast(message: string): void {
    const toast = element('#toast')
    toast.textContent = message
    toast.classList.add('shown')
    clearTimeout(this.toastTimer)
    this.toastTimer = window.setTimeout(() => toast.classList.remove('shown'), Math.max(3200, 60 * message.length))
  }

  private buildSwatches(): void {
    colours.forEach((colour, i) => {
      const swatch = newSwatch(colour.name, `colour-${i}`)
      swatch.addEventListener('click', () => this.tools.chooseColour(i))
      element('#colours').append(swatch)
    })
  }

  private buildToolbar(): void {
    for (const button of document.querySelectorAll<HTMLButtonElement>('[data-tool]')) {
      button.addEventListener('click', (e) => {
        // From the keyboard, the note button creates a note directly: there is no pointer to place it.
        if (button.dataset.tool === 'note' && e.detail === 0) this.keys.placeNote()
        else this.tools.choose(button.dataset.tool as Tool)
      })
    }
    for (const button of document.querySelectorAll<HTMLButtonElement>('[data-width]')) {
      button.addEventListener('click', () => this.tools.chooseWidth(widths[Number(button.dataset.width)]!))
    }
    element('#undo').addEventListener('click', () => this.tools.undo())
    element('#redo').addEventListener('click', () => this.tools.redo())
    element('#zoom-in').addEventListener('click', () => this.camera.zoomBy(1.25))
    element('#zoom-out').addEventListener('click', () => this.camera.zoomBy(1 / 1.25))
    for (const id of ['#zoom-fit', '#back']) {
      element(id).addEventListener('click', () => this.camera.fit(this.painter.scene.bounds))
    }
  }

  private buildCorner(): void {
    const { room, link } = this.place
    element('#room').textContent = plain(room)
    document.title = `${isolated(room)} · Weft`
    element('#reading').hidden = !this.place.reader
    element('#my-subject').hidden = !this.session.subject
    element('#my-subject').textContent = `The history knows you as ${isolated(this.session.subject)}.`
    element<HTMLAnchorElement>('#reading').href = link
    const asReader = new URL(link)
    asReader.searchParams.set('token', readerToken)
    element<HTMLAnchorElement>('#as-reader').href = asReader.href
    element('#as-reader').hidden = this.place.token !== noToken
    const share = element<HTMLAnchorElement>('#share')
    share.href = link
    share.addEventListener('click', (e) => {
      // With a modifier key, behave like a normal link.
      if (e.ctrlKey || e.metaKey || e.shiftKey) return
      e.preventDefault()
      copy(link).then(
        () => this.toast('Link copied. Whoever opens it draws here too.'),
        () => this.toast(link),
      )
    })
    element('#notice').addEventListener('click', () => (this.session.kickReason = ''))
    element('#badge').addEventListener('click', () => {
      if (this.session.wantsConnection) this.session.disconnect()
      else this.session.connect()
    })
  }

  private showLink(): void {
    const { link, refusal, deleted, restricted, kickReason } = this.session
    const status = link.status === 'saved' ? 'synced' : link.status === 'closed' ? 'offline' : link.status
    const shown = link.stalled ? 'stalled' : status
    const [label, title] = said[shown]
    const then = shown !== 'offline' ? '' : this.session.wantsConnection ? ' Trying to reach the server.' : ' Click to connect again.'
    const where = link.persistent ? 'What you draw stays in this browser.' : 'What you draw is only in this tab, so keep it open.'
    const reads = this.place.reader || restricted
    const trouble = refusal ? isolated(refusal) : [link.stalled ? title : '', this.loadingNotice()].join(' ').trim()
    const kicked = kickReason && `You were removed from the room: “${isolated(kickReason)}”. Click to dismiss.`
    const message = deleted ? 'This room was deleted. If it is restored, the drawing comes back here.' : trouble ? (reads ? trouble : `${trouble} ${where}`) : kicked
    const now = JSON.stringify([title, then, message, restricted])
    if (now === this.link) return
    this.link = now
    const badge = element('#badge')
    badge.dataset.state = shown
    badge.title = title + then
    element('#badge-label').textContent = label
    document.body.classList.toggle('deleted', deleted)
    document.body.classList.toggle('reading', reads)
    element('#restricted').hidden = !restricted
    const notice = element('#notice')
    notice.hidden = !message
    notice.textContent = message
  }

  /** An empty paper must not pass for an empty room. */
  private loadingNotice(): string {
    const { loaded, progress } = this.session.link
    if (loaded || performance.now() - this.openedAt < loadingNoticeAfter) return ''
    if (progress !== undefined) return `The drawing is on its way: ${Math.round(100 * progress)} %.`
    return 'The server has not sent this room yet, so its drawing may be missing here.'
  }

  private showTool(): void {
    for (const button of document.querySelectorAll<HTMLButtonElement>('[data-tool]')) {
      button.setAttribute('aria-pressed', String(button.dataset.tool === this.tools.tool))
    }
    for (const button of document.querySelectorAll<HTMLButtonElement>('[data-width]')) {
      button.setAttribute('aria-pressed', String(widths[Number(button.dataset.width)] === this.tools.width))
    }
    this.showColours()
  }

  private showColours(): void {
    press(element('#colours'), this.tools.colour, 0)
  }
}

/** Colours the swatches in `row`, the first of which is colour `first`, and marks `chosen`. */
export function press(row: HTMLElement, chosen: number, first: number): void {
  Array.from(row.children).forEach((swatch, i) => {
    if (!(swatch instanceof HTMLElement)) return
    swatch.style.setProperty('--swatch', ink(i + first))
    swatch.setAttribute('aria-pressed', String(i + first === chosen))
  })
}

export function newSwatch(name: string, testid: string): HTMLButtonElement {
  const swatch = document.createElement('button')
  swatch.type = 'button'
  swatch.className = 'swatch'
  swatch.title = name
  swatch.setAttribute('aria-label', name)
  swatch.dataset.testid = testid
  return swatch
}

/** Copies `text`; fails if the browser does not allow it. */
async function copy(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text)
  // Plain http from another machine: only the legacy API is available.
  const area = document.createElement('textarea')
  area.value = text
  area.className = 'offscreen'
  document.body.append(area)
  area.select()
  const done = document.execCommand('copy')
  area.remove()
  if (!done) throw new Error('copying is not allowed')
}

export function element<T extends HTMLElement = HTMLElement>(selector: string): T {
  const found = document.querySelector<T>(selector)
  if (!found) throw new Error(`the page has no ${selector}`)
  return found
}
