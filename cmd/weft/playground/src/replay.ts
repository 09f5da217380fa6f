// The slider that replays the drawing. An earlier moment is only painted: the store never sees it,
// and keeps following the room.
import type { Painter } from './paint'
import { type Moment, Past } from './past'
import type { Place } from './place'
import { Scene } from './scene'
import type { Selection } from './selection'
import type { Session } from './session'
import type { Tool, Tools } from './tools'
import { element } from './ui'

/** The slider's range until the moments are known. Its right end is always the present. */
const unknownRange = 1000
/** Playing takes at most this many steps, each of which lasts at least so many milliseconds. */
const playSteps = 150
const stepTime = 120
const askAgainAfter = 5000

export class Replay {
  private readonly slider = element<HTMLInputElement>('#replay-slider')
  private readonly past: Past
  private askAt = 0
  /** Null in the present, so that each visit to the past sees the latest moments. */
  private moments: Moment[] | null = null
  private shown: Moment | undefined
  private playing = false
  private busy = false
  private tool: Tool = 'move'

  constructor(
    place: Place,
    private readonly session: Session,
    private readonly present: Scene,
    private readonly painter: Painter,
    private readonly tools: Tools,
    private readonly selection: Selection,
  ) {
    this.past = new Past(place.room)
    if (new URL(place.server).host !== location.host) this.askAt = Infinity // the room is on another server
    this.slider.addEventListener('input', () => this.go(false))
    element('#replay-play').addEventListener('click', () => {
      if (this.atEnd) this.slider.value = '0'
      this.go(!this.playing)
    })
    element('#replay-now').addEventListener('click', () => this.leave())
    addEventListener('keydown', (event) => {
      if (event.key === 'Escape' && session.replaying) this.leave()
    })
  }

  /** Shows the slider once the room exists and the server has its history; called once a frame. */
  refresh(): void {
    if (performance.now() < this.askAt || this.session.link.sessions === 0) return
    this.askAt = Infinity
    this.past.exists().then(
      (exists) => (element('#replay').hidden = !exists),
      () => (this.askAt = performance.now() + askAgainAfter),
    )
  }

  private get atEnd(): boolean {
    return this.slider.value === this.slider.max
  }

  private go(playing: boolean): void {
    if (this.atEnd) return this.leave()
    this.setPlaying(playing)
    this.setReplaying(true)
    if (this.busy) return
    this.busy = true
    this.follow()
      .catch((error: unknown) => {
        this.leave()
        this.session.onTrouble(`The past cannot be shown: ${error instanceof Error ? error.message : String(error)}.`)
      })
      .finally(() => (this.busy = false))
  }

  /** Catches up with the slider, one request at a time. Positions that it passed meanwhile are left out. */
  private async follow(): Promise<void> {
    const { slider, session } = this
    while (session.replaying) {
      const { moments } = this
      if (!moments) {
        this.take(await this.past.moments())
        continue
      }
      const wanted = moments[slider.valueAsNumber]
      if (!wanted) return this.leave()
      if (wanted !== this.shown) {
        const scene = Scene.of(await this.past.state(wanted))
        if (this.moments === moments) this.show(scene, wanted)
      } else if (this.playing) {
        await new Promise((resolve) => setTimeout(resolve, stepTime))
        if (this.playing) slider.valueAsNumber += Math.ceil(moments.length / playSteps)
      } else return
    }
  }

  /** Gives the slider a stop for each moment, and leaves its handle where it is. */
  private take(moments: Moment[]): void {
    if (!this.session.replaying) return
    if (moments.length === 0) this.session.onTrouble('There is nothing to replay yet.')
    const part = this.slider.valueAsNumber / unknownRange
    this.moments = moments
    this.slider.max = String(moments.length)
    this.slider.valueAsNumber = Math.floor(part * moments.length)
  }

  private leave(): void {
    this.moments = null
    this.slider.max = String(unknownRange)
    this.slider.valueAsNumber = unknownRange
    this.setPlaying(false)
    this.setReplaying(false)
    this.show(this.present, undefined)
  }

  private show(scene: Scene, moment: Moment | undefined): void {
    this.shown = moment
    this.painter.scene = scene
    this.painter.refresh()
    const label = moment ? clock(new Date(moment.time)) : 'Now'
    element('#replay-time').textContent = label
    this.slider.setAttribute('aria-valuetext', label)
  }

  private setPlaying(playing: boolean): void {
    this.playing = playing
    element('#replay-play').setAttribute('aria-pressed', String(playing))
  }

  private setReplaying(replaying: boolean): void {
    if (replaying === this.session.replaying) return
    if (replaying) this.tool = this.tools.tool
    this.session.end()
    this.session.replaying = replaying
    this.selection.select(null)
    this.tools.choose(this.tool) // in the past, every tool moves the paper
    document.body.classList.toggle('replaying', replaying)
    element('#replay-now').hidden = !replaying
  }
}

function clock(time: Date): string {
  const today = time.toDateString() === new Date().toDateString()
  return today ? time.toLocaleTimeString('en-GB') : time.toLocaleString('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' })
}
