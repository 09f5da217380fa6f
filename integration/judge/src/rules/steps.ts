// The steps of a story under rules. A step that is impossible at the moment does nothing.
import { isDeepStrictEqual } from 'node:util'
import WebSocket from 'ws'
import { boardKey, idOf } from '../app'
import type { Fields, View } from '../app'
import { mayDelete } from '../clientfaults'
import { token } from '../site'
import { until } from '../wait'
import { ancestors, documentKinds, viewOf } from './app'
import type { RuledStory, WatchedPage } from './story'
import { carelessPatch, carelessPresence, framesOf, laxValue, namesOf, rightValue } from './values'

type Step = (story: RuledStory) => Promise<void>

const json = JSON.stringify
const anyPage = (story: RuledStory, suits: (page: WatchedPage) => boolean = () => true) => story.random.pick(story.pages.filter(suits))
const anyKey = (story: RuledStory, view: View) => story.random.pick(Object.keys(view).filter((key) => !key.endsWith('/Cursor')).sort())!

function valuesOn(story: RuledStory, page: WatchedPage, key: string, names: string[]): Fields {
  const view = page.view()
  return Object.fromEntries(names.map((name) => [name, (page.honest ? rightValue : laxValue)(story, view, key, name)]))
}

function set(story: RuledStory, page: WatchedPage, key: string, fields: Fields) {
  story.tell(`${page.name} sets ${key} ${json(fields)}`)
  return story.sending(page, { [key]: fields }, () => page.set(key, fields))
}

/** A buffer changes only online, because the client cannot join a delta from offline with another page's. */
const edit: Step = (story) => {
  const page = anyPage(story)!
  const key = anyKey(story, page.view())
  const names = story.random.shuffled(namesOf(key).filter((name) => page.online || name !== 'points'))
  return set(story, page, key, valuesOn(story, page, key, names.slice(0, 1 + story.random.below(2))))
}

const move: Step = async (story) => {
  const page = anyPage(story)!
  const id = story.random.pick(framesOf(page.view()))
  if (id) await set(story, page, `${id}/Frame`, valuesOn(story, page, `${id}/Frame`, ['parent', 'position']))
}

/** Two honest pages each move one frame into the other: at the same time, or while one of them is offline. */
const cross: Step = async (story) => {
  const [first, second] = story.random.shuffled(story.pages.filter((page) => page.honest && page.online))
  if (!second) return
  const view = first.view()
  const [a, b] = story.random.shuffled(framesOf(view))
  if (!b || ancestors(view, a).includes(b) || ancestors(view, b).includes(a)) return
  if (story.random.oneIn(3)) {
    story.tell(`at the same time, ${first.name} moves ${a} into ${b}, and ${second.name} ${b} into ${a}`)
    first.excused = second.excused = true
    first.set(`${a}/Frame`, { parent: b })
    second.set(`${b}/Frame`, { parent: a })
    return story.check()
  }
  story.tell(`${first.name} goes offline`)
  await first.disconnect()
  await set(story, first, `${a}/Frame`, { parent: b })
  await set(story, second, `${b}/Frame`, { parent: a })
  if (story.random.oneIn(2)) await story.bringBack(first)
}

const add: Step = (story) => {
  const page = anyPage(story)!
  const key = `e${story.serial()}/${story.random.pick(['Frame', 'Frame', ...documentKinds])}`
  const fields = valuesOn(story, page, key, namesOf(key))
  story.tell(`${page.name} adds ${key} ${json(fields)}`)
  return story.sending(page, { [key]: { _exists: true, ...fields } }, () => page.add(key, fields))
}

const remove: Step = async (story) => {
  const page = anyPage(story)!
  const key = anyKey(story, page.view())
  if (key === boardKey || !mayDelete(page, key)) return
  story.tell(`${page.name} deletes ${idOf(key)}`)
  await story.sending(page, { [key]: { _exists: false } }, () => page.remove(key))
}

const goOffline: Step = async (story) => {
  const page = anyPage(story, (page) => page.online)
  if (!page) return
  story.tell(`${page.name} goes offline`)
  await page.disconnect()
}

const comeBack: Step = async (story) => {
  const page = anyPage(story, (page) => !page.online)
  if (page) await story.bringBack(page)
}

const reload: Step = async (story) => {
  const page = anyPage(story)!
  const { online } = page
  story.tell(`${page.name} reloads`)
  await page.close()
  await page.open()
  if (online) await story.bringBack(page)
}

/** A script writes through a socket of its own. The socket must stay open, and its message be acknowledged. */
const carelessSocket: Step = async (story) => {
  const [{ room }, node, view] = [story.backend, story.anyNode(), viewOf(story.state)]
  const message = { type: 'patch', messageId: 'careless', documentPatches: [carelessPatch(story, view)], ephemeralPatches: [carelessPresence(story, view)] }
  story.tell(`a script sends node ${node} ${json(message)}`)
  const query = new URLSearchParams({ roomId: room, clientId: `script-${story.serial()}`, token: token(room, true, 'script') })
  const socket = new WebSocket(`${story.site.socketURL(node)}?${query.toString()}`)
  let outcome = ''
  socket.on('open', () => socket.send(json(message)))
  socket.on('message', (frame: Buffer) => frame.includes('"careless"') && (outcome ||= 'acknowledged'))
  socket.on('error', (error) => (outcome = error.message))
  socket.on('close', (code, reason) => (outcome = `closed with ${code} ${reason.toString()}`))
  try {
    await until('the script gets an answer', () => outcome !== '')
    await story.check()
    if (outcome !== 'acknowledged') throw new Error(`the script's socket: ${outcome}`)
  } finally {
    socket.terminate()
  }
}

/** A backend's patch is taken whole, or refused with 422 and without any effect. */
const carelessBackend: Step = async (story) => {
  const [before, node, patch] = [story.state, story.anyNode(), carelessPatch(story, viewOf(story.state))]
  story.tell(`the backend sends node ${node} the patch ${json(patch)}`)
  const { status, text } = await story.site.call(node, 'PATCH', `/v1/rooms/${story.backend.room}/document`, json({ documentPatches: [patch] }))
  await story.check()
  if (status >= 300 && (status !== 422 || !isDeepStrictEqual(story.state, before))) throw new Error(`the answer is ${status} ${text}, and the room has ${json(story.state)}`)
}

/** A document that was changed carelessly is repaired on its way. */
const carelessRestore: Step = async (story) => {
  const state = structuredClone(story.state)
  for (const [key, fields] of Object.entries(carelessPatch(story, viewOf(state)))) state[key] = fields._exists === false ? fields : { ...state[key], ...fields }
  story.backend.node = story.anyNode()
  story.tell(`the backend has node ${story.backend.node} restore ${json(state)}`)
  await story.backend.restore(json({ timestamp: 1, state }))
  await story.check()
}

const newPage: Step = (story) => {
  story.tell('a new page looks at the room')
  return story.checkNewPage()
}

/** The steps by name, each with its weight. */
export const ruledSteps: Record<string, [number, Step]> = {
  edit: [16, edit],
  move: [16, move],
  cross: [8, cross],
  add: [16, add],
  remove: [8, remove],
  goOffline: [5, goOffline],
  comeBack: [14, comeBack],
  reload: [3, reload],
  carelessSocket: [14, carelessSocket],
  carelessBackend: [3, carelessBackend],
  carelessRestore: [2, carelessRestore],
  newPage: [2, newPage],
}

/** Takes a random step, other than those named. */
export async function takeRuledStep(story: RuledStory, without: string[]) {
  const [name, [, step]] = story.random.pick(Object.entries(ruledSteps).flatMap((entry) => Array.from({ length: entry[1][0] }, () => entry)))!
  if (!without.includes(name)) await step(story)
}
