// Keyboard control: enough on its own to create, select, move and remove things.
import type { Camera } from './camera'
import type { Notes } from './notes'
import type { Scene } from './scene'
import type { Selection } from './selection'
import type { Tool, Tools } from './tools'

const toolKeys: Record<string, Tool> = { v: 'move', p: 'pen', n: 'note', e: 'eraser' }

const arrows: Record<string, [x: number, y: number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
}

/** How far an arrow key moves a thing in world pixels, without and with Shift, and the paper in screen pixels. */
const steps = { thing: 8, far: 48, paper: 64 }

export class Keys {
  /** Escape was pressed: the next Tab skips everything on the paper and moves to the buttons. */
  private leaving = false

  constructor(
    private readonly paper: HTMLElement,
    private readonly camera: Camera,
    private readonly scene: Scene,
    private readonly selection: Selection,
    private readonly notes: Notes,
    private readonly tools: Tools,
  ) {
    addEventListener('keydown', (event) => {
      if (event.target instanceof HTMLInputElement || event.target instanceof HTMLTextAreaElement) return
      if (notes.misses() || this.pressed(event)) event.preventDefault()
    })
    addEventListener('keyup', (event) => {
      if (event.code === 'Space') tools.holdSpace(false)
    })
    addEventListener('blur', () => tools.holdSpace(false))
  }

  /** Puts a note into the middle of the window, beside what is there already. */
  placeNote(): void {
    const at = this.camera.toWorld({ x: innerWidth / 2, y: innerHeight / 2 })
    while (this.scene.notes.some((note) => Math.hypot(note.x + note.w / 2 - at.x, note.y + note.h / 2 - at.y) < 16)) {
      at.x += 24
      at.y += 24
    }
    this.tools.choose('move')
    this.notes.create(at, this.tools.colour)
  }

  /** True if the key was handled. */
  private pressed(event: KeyboardEvent): boolean {
    const key = event.key.toLowerCase()
    if (event.ctrlKey || event.metaKey) {
      if (key === 'z' && !event.shiftKey) this.tools.undo()
      else if (key === 'z' || key === 'y') this.tools.redo()
      else return false
      return true
    }
    if (event.altKey) return false
    const tool = toolKeys[key]
    if (tool) this.tools.choose(tool)
    else if (key === 'delete' || key === 'backspace') this.selection.remove()
    else if (key === 'escape') this.leave()
    else return this.pressedOnPaper(event)
    return true
  }

  /** The keys that mean something else on a button. */
  private pressedOnPaper(event: KeyboardEvent): boolean {
    if (event.target !== document.body && event.target !== this.paper) return false
    const arrow = arrows[event.key]
    if (arrow) this.move(arrow, event.shiftKey)
    else if (event.code === 'Space') this.tools.holdSpace(true)
    else if (event.key === 'Enter' && this.tools.tool === 'note') this.placeNote()
    else if (event.key === 'Enter' && this.selection.id !== null) this.notes.edit(this.selection.id, true)
    else if (event.key === 'Tab') return this.selectNext(event.shiftKey ? -1 : 1)
    else return false
    return true
  }

  private move([x, y]: [number, number], shift: boolean): void {
    const step = shift ? steps.far : steps.thing
    if (this.selection.id !== null) this.selection.nudge(x * step, y * step)
    else this.camera.pan(-x * steps.paper, -y * steps.paper)
  }

  private leave(): void {
    this.selection.select(null)
    this.leaving = true
  }

  /** Past the last thing, Tab goes on to the buttons. */
  private selectNext(step: 1 | -1): boolean {
    const { leaving } = this
    this.leaving = false
    if (leaving || !this.selection.next(step)) return false
    this.tools.choose('move')
    this.paper.focus({ preventScroll: true })
    return true
  }
}
