// Weft's playground: a whiteboard shared by everyone who opens the same link. This file
// wires the parts together and runs the frame loop.
import './style.css'
import './panels.css'
import './tools.css'
import './replay.css'
import { Camera } from './camera'
import { Keys } from './keys'
import { loadMe, loadSubject } from './me'
import { Notes } from './notes'
import { Painter } from './paint'
import { People } from './people'
import { findPlace } from './place'
import { Presence } from './presence'
import { Replay } from './replay'
import { Scene } from './scene'
import { Selection } from './selection'
import { Session } from './session'
import { Tools } from './tools'
import { UI } from './ui'

declare global {
  interface Window {
    /** The page's state, for tests and debugging. */
    weft?: {
      state(): Record<string, unknown>
      strokes(): number
      blocks(): number
      /** Connected, up to date, and every edit made here acknowledged. */
      synced(): boolean
    }
  }
}

async function start(): Promise<void> {
  const place = findPlace()
  const me = loadMe()
  const canvas = document.querySelector<HTMLCanvasElement>('#paper')!
  const session = await Session.open(place, me.name, loadSubject(me.name))
  const scene = new Scene()
  scene.follow(session)
  const camera = new Camera()
  const painter = new Painter(canvas, camera, scene)
  const presence = new Presence(session, camera, document.querySelector<HTMLElement>('#cursors')!, me)
  const selection = new Selection(session, scene, camera, painter)
  const notes = new Notes(session, scene, camera, painter, selection)
  const tools = new Tools(canvas, session, scene, camera, selection, notes, presence)
  const keys = new Keys(canvas, camera, scene, selection, notes, tools)
  const people = new People(me, session, presence)
  const ui = new UI(place, session, scene, camera, painter, tools, keys)
  const replay = new Replay(place, session, scene, painter, tools, selection)
  camera.onMove = () => painter.refresh()
  session.onRestricted = () => {
    notes.stopEditing()
    selection.select(null)
    tools.choose(session.restricted ? 'move' : 'pen')
  }
  session.frame()

  const turn = (now: number): void => {
    session.frame()
    scene.hide(session.deleted)
    notes.follow()
    presence.look()
    painter.paint()
    presence.animate(now)
    people.refresh()
    ui.refresh()
    replay.refresh()
    requestAnimationFrame(turn)
  }
  requestAnimationFrame(turn)
  // A hidden page gets no animation frames, but must still send and receive.
  setInterval(() => {
    if (document.hidden) session.frame()
  }, 500)

  // The module does not try a refused token again, but someone may be waiting for a restore or for the end of a ban.
  setInterval(() => {
    if (session.refusal && !document.hidden) session.connect()
  }, 3000)

  addEventListener('pagehide', () => session.close())
  addEventListener('pageshow', (event) => {
    // Restored from the browser's cache with the session closed: start over.
    if (event.persisted) location.reload()
  })

  window.weft = {
    state: () => session.state(),
    strokes: () => scene.strokes.length,
    blocks: () => scene.notes.length,
    synced: () => session.settled,
  }
}

start().catch((error: unknown) => {
  console.error(error)
  const toast = document.querySelector('#toast')
  if (!toast) return
  toast.textContent = `The playground could not start: ${error instanceof Error ? error.message : String(error)}`
  toast.classList.add('shown')
})
