// A browser's way to the site. It keeps the order of each socket's messages, and fails without telling anyone.
import type { Platform } from '../../../../npm/src/browser/platform'
import { clock } from '../browser/clock'
import type { Link, Site } from '../site/site'

/** All that is on its way, on every line. */
export class Wires {
  /** The node to which a new socket goes. */
  pickNode = (): number => 0
  #items: { due: number; arrive: () => unknown }[] = []

  constructor(
    readonly site: Site,
    readonly trace?: (line: string) => void,
  ) {}

  get isIdle(): boolean {
    return this.#items.length === 0
  }

  add(due: number, arrive: () => unknown): void {
    this.#items.splice(this.#items.findLastIndex((item) => item.due <= due) + 1, 0, { due, arrive })
  }

  /** Delivers the messages whose time has come, and returns how many. Unless it `waits`, the server may not have handled them yet. */
  async deliver(waits = true): Promise<number> {
    let count = 0
    for (; this.#items[0]?.due <= clock.now; count++) {
      const arrived = this.#items.shift()!.arrive()
      if (waits) await arrived
    }
    return count
  }
}

export class Line {
  /** Until these times, nothing reaches the browser, and nothing leaves it. */
  deafUntil = 0
  muteUntil = 0
  /** Until this time, the messages of the sockets that are open now are stuck on their way. They arrive afterwards, however late. */
  #stuck = { since: -1, until: 0 }
  sentBytes = 0

  /** `delay` is the time for one way, in milliseconds. */
  constructor(
    readonly wires: Wires,
    readonly delay: number,
  ) {}

  holdMessages(milliseconds: number): void {
    this.#stuck = { since: clock.now, until: clock.now + milliseconds }
  }

  socket(name: string, url: string, protocols: string[]): ReturnType<Platform['socket']> {
    const { wires } = this
    const events = new EventTarget()
    const openedAt = clock.now
    let link: Promise<Link | undefined> | undefined
    let [isClosed, isDeaf, isMute, lastArrival] = [false, false, false, 0]
    const toServer = (arrive: () => unknown) => {
      isMute ||= clock.now < this.muteUntil
      lastArrival = Math.max(lastArrival, clock.now + this.delay, openedAt <= this.#stuck.since ? this.#stuck.until : 0)
      if (!isMute) wires.add(lastArrival, arrive)
    }
    const toPage = (type: string, members: { data?: string; code?: number; reason?: string } = {}) =>
      wires.add(clock.now + this.delay, () => {
        isDeaf ||= clock.now < this.deafUntil
        if (isDeaf || isClosed) return
        if (members.data?.includes('timestamp')) wires.trace?.(`${name} gets ${members.data}`)
        events.dispatchEvent(Object.assign(new Event(type), members))
      })
    toServer(() => {
      let isOpen = false
      const open = () => isOpen || ((isOpen = true), toPage('open'))
      link = Promise.resolve(
        wires.site.connect(wires.pickNode(), new URL(url).search, protocols, {
          text: (data) => (open(), toPage('message', { data })),
          end: (code, reason) => toPage('close', { code, reason }),
        }),
      )
      return link
    })
    return Object.assign(events, {
      send: (text: string) => {
        this.sentBytes += text.length
        if (text.includes('documentPatches')) wires.trace?.(`${name} sends ${text}`)
        toServer(async () => (await link)?.send(text))
      },
      close() {
        isClosed = true
        toServer(async () => (await link)?.close())
      },
    })
  }
}
