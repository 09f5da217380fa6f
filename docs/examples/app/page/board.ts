import { connect } from '@weftsync/weft/browser'
import { CanvasStore, defineCanvasComponent, Synced } from '@woven-ecs/canvas-store'
import { addComponent, type Context, createEntity, defineQuery, defineSystem, field, World } from '@woven-ecs/core'

const maxPointsLength = 2000
const Stroke = defineCanvasComponent({ name: 'stroke', sync: 'document' }, { points: field.string().max(maxPointsLength) })

const svg = document.querySelector('svg')!
const output = document.querySelector('output')!

const store = new CanvasStore({})
await store.initialize({ components: [Stroke], singletons: [] })
const room = connect(store, {
  url: `${location.origin.replace('http', 'ws')}/sync`,
  room: svg.dataset.board!,
  user: svg.dataset.user!,
  getToken: () => 'cookie', // The server reads the login cookie, but the protocol needs some token.
  merge: { 'stroke.points': 'last' }, // Only one person draws a stroke, so its points need no guard.
})
room.subscribe(({ status, reason }) => (output.value = reason ? `${status}: ${reason}` : status))

const world = new World([Stroke, Synced])
const strokes = defineQuery((q) => q.with(Stroke))
const lines = new Map<number, SVGPolylineElement>()

/** The entity of the stroke that is being drawn. */
let drawing: number | undefined

function pointOf(event: PointerEvent): string {
  const box = svg.getBoundingClientRect()
  return `${Math.round(event.clientX - box.left)},${Math.round(event.clientY - box.top)}`
}

function beginStroke(ctx: Context, points: string): void {
  drawing = createEntity(ctx)
  addComponent(ctx, drawing, Synced, { id: crypto.randomUUID() })
  addComponent(ctx, drawing, Stroke, { points })
}

function extendStroke(ctx: Context, point: string): void {
  if (drawing === undefined) return
  const stroke = Stroke.write(ctx, drawing)
  stroke.points += ` ${point}`
  if (stroke.points.length > maxPointsLength - 20) beginStroke(ctx, point)
}

svg.onpointerdown = (event) => {
  if (!room.getSnapshot().canWrite) return
  svg.setPointerCapture(event.pointerId)
  void world.execute((ctx) => beginStroke(ctx, pointOf(event)))
}
svg.onpointermove = (event) => world.execute((ctx) => extendStroke(ctx, pointOf(event)))
svg.onlostpointercapture = () => (drawing = undefined)

// A world reuses the slots of removed entities only if it runs a system.
const frame = defineSystem((ctx) => {
  store.sync(ctx)
  const current = new Set(strokes.current(ctx))
  for (const [entity, line] of lines) {
    if (current.has(entity)) continue
    line.remove()
    lines.delete(entity)
  }
  for (const entity of current) {
    const line = lines.get(entity) ?? svg.appendChild(document.createElementNS('http://www.w3.org/2000/svg', 'polyline'))
    lines.set(entity, line)
    const { points } = Stroke.read(ctx, entity)
    if (line.getAttribute('points') !== points) line.setAttribute('points', points)
  }
})

function render(): void {
  requestAnimationFrame(render)
  void world.execute(frame)
}
render()
