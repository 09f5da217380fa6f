// Notes: making them and writing on them, alone or with others.
import { addComponent, type Context, createEntity, type EntityId } from '@woven-ecs/core'
import { Synced } from '@woven-ecs/canvas-store'
import type { Camera, Point } from './camera'
import { has, longestText, Note } from './components'
import { Draft } from './draft'
import { noteText } from './palette'
import type { Painter } from './paint'
import type { Block, Scene } from './scene'
import type { Selection } from './selection'
import type { Session } from './session'
import { heightOf, noteFont, notePadding, setText } from './text'

/** A new note's side length in world pixels; long texts make it taller. */
const side = 176

/** Milliseconds without a key press after which a typist is assumed to have noticed that the note is gone. */
const untilSeen = 1000

export class Notes {
  private readonly input = document.querySelector<HTMLTextAreaElement>('#note-text')!
  private readonly measure = document.createElement('canvas').getContext('2d')!

  private draft = new Draft('', '')
  /** The note's `text` and `seen` when it was last compared with the draft. */
  private known = { text: '', seen: '' }
  /** The key of the open note, unless it was opened with unsaved letters, which the draft could not restore. */
  private restorable?: string
  /** An IME composition is in progress; changing the input would end it. */
  private composing = false
  /** Time of the last key press meant for a note that someone else removed. */
  private missedAt = Number.NEGATIVE_INFINITY

  constructor(
    private readonly session: Session,
    private readonly scene: Scene,
    private readonly camera: Camera,
    private readonly painter: Painter,
    private readonly selection: Selection,
  ) {
    session.repeats = ({ key, rule, values }) => rule === 'conflict' && key === this.restorable && 'text' in values
    this.input.addEventListener('input', () => this.write())
    this.input.addEventListener('compositionstart', () => (this.composing = true))
    this.input.addEventListener('compositionend', () => {
      this.composing = false
      this.write()
    })
    this.input.addEventListener('blur', () => this.stopEditing())
    addEventListener('pointerdown', () => (this.missedAt = Number.NEGATIVE_INFINITY), true)
    this.input.addEventListener('keydown', (event) => {
      event.stopPropagation()
      if (event.key === 'Escape') this.stopEditing()
    })
  }

  /** Puts a new note around `at`, selects it and lets the person type. One undo step. */
  create(at: Point, colour: number): void {
    this.session.begin()
    this.session.edit((ctx) => {
      const id = createEntity(ctx)
      addComponent(ctx, id, Synced, { id: crypto.randomUUID() })
      addComponent(ctx, id, Note, {
        x: Math.round(at.x - side / 2),
        y: Math.round(at.y - side / 2),
        w: side,
        h: side,
        colour,
        z: this.scene.top,
        text: '',
        seen: '',
      })
      this.selection.select(id)
    })
    this.session.end()
    if (this.selection.id !== null) this.edit(this.selection.id, false)
  }

  /**
   * Opens a note's text. With `mouse` the caret follows the mouse; without it
   * the paper keeps the mouse, so that a note just made can be dragged at once.
   */
  edit(id: EntityId, mouse: boolean): void {
    this.stopEditing()
    const note = this.scene.note(id)
    if (!note || this.session.reader) return
    this.session.begin()
    this.painter.editing = id
    this.painter.refresh()
    this.input.value = note.text
    this.known = note
    this.draft = new Draft(note.text, note.seen)
    this.input.hidden = false
    if (!note.text || !this.session.link.unsaved) this.session.signal((ctx) => this.markRestorable(ctx, id))
    this.input.style.pointerEvents = mouse ? 'auto' : 'none'
    this.place(note)
    this.input.focus({ preventScroll: true })
    this.input.setSelectionRange(note.text.length, note.text.length)
  }

  private markRestorable(ctx: Context, id: EntityId): void {
    if (this.painter.editing === id && has(ctx, id, Note)) this.restorable = `${Synced.read(ctx, id).id}/${Note.name}`
  }

  /** Ends editing; the whole edit is one undo step. */
  stopEditing(): void {
    if (this.painter.editing === null) return
    this.painter.editing = null
    this.restorable = undefined
    this.painter.refresh()
    this.input.hidden = true
    this.session.end()
  }

  /** Keeps the text input in sync with its note, and deselects removed things; called after each frame. */
  follow(): void {
    const { editing, selected } = this.painter
    if (selected !== null && !this.scene.thing(selected)) this.selection.select(null)
    if (editing === null) return
    const note = this.scene.note(editing)
    if (!note) {
      this.stopEditing()
      this.missedAt = performance.now()
      this.session.onTrouble('Somebody has removed the note that you were writing on.')
      return
    }
    this.exchange(note)
    this.place(note)
  }

  /** True if a key press was still meant for a removed note, and so is not a command. */
  misses(): boolean {
    const now = performance.now()
    if (now - this.missedAt > untilSeen) return false
    this.missedAt = now
    return true
  }

  private write(): void {
    const id = this.painter.editing
    if (id === null) return
    const text = cut(this.input.value)
    if (text !== this.input.value) {
      const caret = this.input.selectionStart
      this.input.value = text
      this.input.setSelectionRange(caret, caret)
      this.session.onTrouble(`A note has space for about ${longestText} letters; the rest was left out.`)
    }
    this.draft.write(text)
    // Merge pending remote changes before sending the text.
    this.session.frame()
    const note = this.scene.note(id)
    if (note) this.exchange(note)
  }

  /** Merges remote edits and sends local ones. */
  private exchange(note: Block): void {
    const { input, draft } = this
    if (note.text !== this.known.text || note.seen !== this.known.seen) {
      if (this.composing) return
      const [start, end] = draft.takeIn(note.text, note.seen, [input.selectionStart, input.selectionEnd])
      input.value = draft.text
      input.setSelectionRange(start!, end!)
    }
    const text = cut(draft.text)
    if (text !== draft.text) {
      draft.write(text)
      input.value = text
    }
    this.known = note
    if (text === note.text) return
    const { seen } = draft
    this.known = { text, seen }
    this.session.edit((ctx) => {
      if (!has(ctx, note.id, Note)) return
      Note.patch(ctx, note.id, { text, seen, h: Math.max(side, heightOf(this.measure, text, note.w)) })
    })
    // Flush now, or the client would let an incoming text replace the unsent one.
    this.session.frame()
  }

  private place(note: Block): void {
    const { zoom } = this.camera
    const at = this.camera.toScreen(note)
    const set = setText(this.measure, this.input.value || ' ', note.w - 2 * notePadding, note.h - 2 * notePadding)
    const { style } = this.input
    style.transform = `translate(${at.x}px, ${at.y}px) scale(${zoom})`
    style.width = `${note.w}px`
    style.height = `${note.h}px`
    style.padding = `${notePadding}px`
    style.font = `500 ${set.size}px/${set.leading}px ${noteFont}`
    style.color = noteText
    this.input.scrollTop = 0
  }
}

/** Truncates `text` to fit a note, without splitting a character. */
function cut(text: string): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(longestText)).read)
}
