// Who is here, where they point and what they look at: one entity for each
// person, which the server keeps in memory for as long as they are connected.
import { addComponent, createEntity, defineQuery, type EntityId } from '@woven-ecs/core'
import { Synced } from '@woven-ecs/canvas-store'
import { plain } from './bidi'
import { type Box, type Camera, mostZoom, type Point, same } from './camera'
import { has, Person } from './components'
import type { Me } from './me'
import { colours, ink, onThemeChange } from './palette'
import type { Session } from './session'

export interface Other {
  id: EntityId
  name: string
  colour: number
  /** When they joined, by their own clock. */
  since: number
  /** What is in their window, in world pixels. */
  view: Box
}

interface Cursor extends Other {
  /** Where they point, and where the cursor is drawn on its way there; world pixels. */
  to: Point
  at: Point
  pointing: boolean
  element: HTMLElement
}

/** A cursor covers two thirds of the distance in this many milliseconds. */
const ease = 55

const everyone = defineQuery((q) => q.tracking(Person))

export class Presence {
  /** Called when someone joins, leaves, or changes their name or colour. */
  onChange: () => void = () => {}
  /** The person being followed, or null. */
  following: EntityId | null = null
  private readonly cursors = new Map<EntityId, Cursor>()
  private own: EntityId | null = null
  private pointed: Point | null = null
  private view: Box = { left: 0, top: 0, right: 0, bottom: 0 }
  /** The fraction breaks ties between people who join in the same millisecond. */
  private readonly since = Date.now() + Math.random()
  /** A presence update is queued; it will send the latest pointer and viewport. */
  private waiting = false
  private last = performance.now()

  constructor(
    private readonly session: Session,
    private readonly camera: Camera,
    private readonly layer: HTMLElement,
    me: Me,
  ) {
    session.signal((ctx) => {
      this.own = createEntity(ctx)
      addComponent(ctx, this.own, Synced, { id: session.clientId })
      addComponent(ctx, this.own, Person, { ...me, x: 0, y: 0, pointing: false, ...this.view, since: this.since })
    })
    session.world.subscribe(everyone, (ctx, { added, changed, removed }) => {
      for (const id of removed) this.forget(id)
      for (const id of [...added, ...changed]) {
        if (id !== this.own && has(ctx, id, Person)) this.learn(id, Person.snapshot(ctx, id))
      }
      this.onChange()
    })
    onThemeChange(() => {
      for (const cursor of this.cursors.values()) dress(cursor)
    })
  }

  /** Everyone else, in the order first seen. */
  get others(): Other[] {
    return [...this.cursors.values()]
  }

  /** Publishes the user's name and colour. */
  introduce(me: Me): void {
    this.session.signal((ctx) => {
      if (this.own !== null) Person.patch(ctx, this.own, { name: me.name, colour: me.colour })
    })
  }

  /** Publishes the user's pointer in world pixels; null means no pointer. */
  pointAt(world: Point | null): void {
    const to = world && { x: Math.round(world.x), y: Math.round(world.y) }
    if (to?.x === this.pointed?.x && to?.y === this.pointed?.y) return
    this.pointed = to
    this.tell()
  }

  /**
   * Adopts the followed person's viewport, or else publishes the local one. Never both, or two
   * people following each other would chase each other's views. Called once per frame.
   */
  look(): void {
    const leader = this.following === null ? undefined : this.cursors.get(this.following)
    if (leader) {
      if (!same(leader.view, this.view)) this.camera.fit(leader.view, 0, mostZoom)
      this.view = leader.view
      return
    }
    const { left, top, right, bottom } = this.camera.view
    const view = { left: Math.round(left), top: Math.round(top), right: Math.round(right), bottom: Math.round(bottom) }
    if (same(view, this.view)) return
    this.view = view
    this.tell()
  }

  follow(id: EntityId | null): void {
    if (id === this.following) return
    this.following = id
    this.view = { left: 0, top: 0, right: 0, bottom: 0 }
    this.onChange()
  }

  /** The colour for `me`: the current one, or a free one if an earlier arrival has it. */
  colourFor(me: Me): number {
    if (!this.others.some((other) => other.colour === me.colour && other.since < this.since)) return me.colour
    const free = colours.findIndex((_, i) => i > 0 && !this.others.some((other) => other.colour === i))
    return free < 0 ? me.colour : free
  }

  private tell(): void {
    if (this.waiting) return
    this.waiting = true
    this.session.signal((ctx) => {
      this.waiting = false
      if (this.own === null) return
      Person.patch(ctx, this.own, { ...this.view, ...this.pointed, pointing: this.pointed !== null })
    })
  }

  /** Moves the cursors towards their targets; called once per frame. */
  animate(now: number): void {
    const part = 1 - Math.exp(-(now - this.last) / ease)
    this.last = now
    for (const cursor of this.cursors.values()) {
      const { at, to, element } = cursor
      at.x += (to.x - at.x) * part
      at.y += (to.y - at.y) * part
      const screen = this.camera.toScreen(at)
      element.style.transform = `translate(${screen.x.toFixed(1)}px, ${screen.y.toFixed(1)}px)`
    }
  }

  private learn(id: EntityId, person: Omit<Other, 'id' | 'view'> & Box & Point & { pointing: boolean }): void {
    let cursor = this.cursors.get(id)
    if (!cursor) {
      cursor = {
        id,
        name: '',
        colour: 0,
        since: 0,
        view: this.view,
        pointing: false,
        to: { x: person.x, y: person.y },
        at: { x: person.x, y: person.y },
        element: newCursor(),
      }
      this.cursors.set(id, cursor)
      this.layer.append(cursor.element)
    }
    // A cursor that reappears jumps to its position instead of flying across.
    if (!cursor.pointing) cursor.at = { x: person.x, y: person.y }
    cursor.to = { x: person.x, y: person.y }
    cursor.name = person.name
    cursor.colour = person.colour
    cursor.since = person.since
    cursor.view = { left: person.left, top: person.top, right: person.right, bottom: person.bottom }
    cursor.pointing = person.pointing
    dress(cursor)
  }

  private forget(id: EntityId): void {
    this.cursors.get(id)?.element.remove()
    this.cursors.delete(id)
    if (id === this.following) this.following = null
  }
}

function newCursor(): HTMLElement {
  const template = document.querySelector<HTMLTemplateElement>('#cursor')!
  return (template.content.cloneNode(true) as DocumentFragment).firstElementChild as HTMLElement
}

function dress({ element, name, colour, pointing }: Cursor): void {
  element.style.setProperty('--person', ink(colour))
  element.querySelector('.cursor-name')!.textContent = plain(name)
  element.classList.toggle('away', !pointing)
}
