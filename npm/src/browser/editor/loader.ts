// Downloads the images of a board: first those on the screen, then those near it, and the others when they come near.
// The editor itself asks for all of them at once, and draws nothing for an image until it has the answer.
import { toFileError } from '../files/error.js'
import type { FileError } from '../files/error.js'
import type { Files } from '../files/index.js'
import { entityOf, equal } from '../patch.js'
import { Timer, backoff } from '../timers.js'
import type { Host } from './host.js'

/** The limit for images near the screen is lower, which leaves slots for those that scroll into view. */
const maxConcurrent = { onScreen: 4, near: 2 }

/** In milliseconds. */
const retryDelays = { min: 500, max: 15_000 }

/**
 * The number of failures after which an error is reported: about 8 seconds for a file that may still be uploading, and 30 for a room that
 * does not respond.
 */
const reportAfterFailures = { missing: 5, other: 7 }

interface Download {
  /** The components that show the file. */
  keys: Set<string>
  isRunning: boolean
  failures: number
  retryTimer: Timer
  isReported: boolean
}

interface Box {
  left: number
  top: number
  width: number
  height: number
}

export class ImageLoader {
  /** The files that the document has named as stored, but the page does not have. */
  readonly #downloads = new Map<string, Download>()
  #view?: Box
  #isConnected = false

  constructor(
    readonly host: Host,
    readonly files: Files,
  ) {
    files.whileOpen.addEventListener('abort', () => this.#clearRetryTimers())
  }

  isPending(id: string): boolean {
    return this.#downloads.has(id) && !this.files.downloads.has(id)
  }

  /** Records that a component shows a stored file, and returns the state in which the editor must see it. */
  stateOf(key: string, id: string): 'complete' | 'uploading' | 'failed' {
    if (this.files.downloads.has(id)) return 'complete'
    if (!this.#downloads.has(id))
      this.#downloads.set(id, { keys: new Set(), isRunning: false, failures: 0, retryTimer: new Timer(), isReported: false })
    const { keys, isReported } = this.#downloads.get(id)!
    keys.add(key)
    return isReported ? 'failed' : 'uploading'
  }

  /** Ends a frame, which has `changed` the board or not. */
  endFrame(changed: boolean): void {
    if (this.#downloads.size === 0) return
    const view = this.#currentView()
    const isConnected = !!this.files.owner.joinedSession
    const hasReconnected = isConnected && !this.#isConnected
    const hasMoved = !equal(view, this.#view)
    this.#view = view
    this.#isConnected = isConnected
    if (hasReconnected) this.#clearRetryTimers()
    if (changed || hasMoved || hasReconnected) this.#start()
  }

  #clearRetryTimers(): void {
    for (const { retryTimer } of this.#downloads.values()) retryTimer.clear()
  }

  #currentView(): Box | undefined {
    const camera = this.host.world.singleton('camera') as { left: number; top: number; zoom: number } | undefined
    const screen = this.host.world.singleton('screen') as { width: number; height: number } | undefined
    return (
      camera &&
      screen && {
        left: camera.left,
        top: camera.top,
        width: (screen.width || innerWidth) / camera.zoom,
        height: (screen.height || innerHeight) / camera.zoom,
      }
    )
  }

  /** Returns how far a component's shape is outside the view, in screens. A shape in the view has a negative distance. */
  #distanceOf(key: string): number {
    const view = this.#view
    const blockOf = (id: unknown) =>
      this.host.world.state[`${String(id)}/block`] as
        { position?: number[]; size?: number[]; rotateZ?: number; parentId?: string } | undefined
    const block = blockOf(entityOf(key))
    if (!view || !block?.size) return 0
    const [width = 0, height = 0] = block.size
    const offset = { x: width / 2 - view.left - view.width / 2, y: height / 2 - view.top - view.height / 2 }
    for (let part: typeof block | undefined = block; part?.position; part = blockOf(part.parentId)) {
      offset.x += part.position[0]!
      offset.y += part.position[1]!
    }
    const halfExtent = (side: number) => (block.rotateZ ? Math.hypot(width, height) : side) / 2
    return Math.max((Math.abs(offset.x) - halfExtent(width)) / view.width, (Math.abs(offset.y) - halfExtent(height)) / view.height) - 0.5
  }

  #start(): void {
    if (this.files.whileOpen.aborted) return
    const wanted: { id: string; download: Download; distance: number }[] = []
    for (const [id, download] of this.#downloads) {
      const keys = [...download.keys].filter((key) => this.host.shown(key)?.identifier === id)
      const distance = Math.min(...keys.map((key) => this.#distanceOf(key)))
      if (download.isRunning || (distance < 1 && !download.retryTimer.isSet)) wanted.push({ id, download, distance })
    }
    const onScreen = wanted.filter(({ distance }) => distance <= 0)
    const next = (onScreen.length > 0 ? onScreen : wanted).sort((a, b) => a.distance - b.distance)
    const limit = onScreen.length > 0 ? maxConcurrent.onScreen : maxConcurrent.near
    let running = wanted.filter(({ download }) => download.isRunning).length
    for (const { id, download } of next) if (!download.isRunning && running++ < limit) void this.#load(id, download)
  }

  async #load(id: string, download: Download): Promise<void> {
    download.isRunning = true
    const error = await this.files.downloads.tryUrl(id).then(() => undefined, toFileError)
    if (this.files.whileOpen.aborted) return
    download.isRunning = false
    if (error) this.#onFailure(id, download, error)
    else this.#downloads.delete(id)
    for (const key of download.keys) this.host.redraw(key)
    this.#start()
  }

  #onFailure(id: string, download: Download, error: FileError): void {
    const { owner } = this.files
    if (!owner.joinedSession) return download.retryTimer.set(retryDelays.max, () => this.#start()) // the status says why
    download.retryTimer.set(Math.max(error.retryAfter, backoff(download.failures++, retryDelays.min, retryDelays.max)), () => this.#start())
    const threshold = error.rule === 'fileMissing' ? reportAfterFailures.missing : error.rule ? 0 : reportAfterFailures.other
    if (download.isReported || download.failures < threshold) return
    download.isReported = true
    owner.emit('error', { key: [...download.keys][0]!, file: id, error })
  }
}
