// The steps of a story with roles. Those that it shares with other stories try any edit in any role.
import { boardKey, idOf, kindOf } from '../app'
import type { Patch, View } from '../app'
import { mayDelete, mayUndo } from '../clientfaults'
import { anyKey, anyPage, documentOf, editOn, inHiddenTab, newComponent, newUpdate, steps } from '../steps'
import type { Step } from '../steps'
import { claim, script } from './script'
import type { RolePage, RoleStory } from './story'
import { roles } from './verdict'

type RoleStep = Step<RoleStory>

const json = JSON.stringify
const anyRole = (story: RoleStory) => story.random.pick([...Object.keys(roles), 'student', 'stranger'])!
const keysOf = (view: View, kind: string) => Object.keys(view).filter((key) => kindOf(key) === kind).sort()
const arrowsTo = (view: View, key: string) => keysOf(view, 'Pin').filter((pin) => view[pin].to === idOf(key))
const anyLayer = (story: RoleStory, view: View) => story.random.pick([null, ...keysOf(view, 'Layer').map(idOf)])

/** Returns a key of a page's view, which half of the time is one of the page's own. */
function someKey(story: RoleStory, page: RolePage): string {
  const [view, { authors }] = [page.view(), story.room()]
  const own = Object.keys(view).filter((key) => authors[idOf(key)] === page.name).sort()
  return (story.random.oneIn(2) && story.random.pick(own)) || anyKey(story, view)!
}

/** Returns the components of a new entity: a comment, a shape, a stroke, an arrow or a layer. */
function newEntity(story: RoleStory, view: View, id = `e${story.serial()}`): Patch {
  const kinds = story.random.pick([['Note'], ['Note', 'Place'], ['Note', 'Place'], ['Stroke', 'Place'], ['Pin', 'Note'], ['Pin', 'Place'], ['Layer']])!
  const parts = Object.fromEntries(kinds.map((kind) => newComponent(story, view, `${id}/${kind}`)))
  if (kinds.includes('Place')) parts[`${id}/Place`].to = anyLayer(story, view)
  return parts
}

const add: RoleStep = (story) => {
  const page = anyPage(story)!
  const parts = newEntity(story, page.view())
  story.tell(`${page.name} adds ${json(parts)}`)
  page.add(...Object.entries(parts)[0], parts)
}

const remove: RoleStep = async (story) => {
  const page = story.random.pick(story.pages)!
  const key = someKey(story, page)
  if (key === boardKey || !Object.keys(page.unsent).every((other) => idOf(other) !== idOf(key) || mayDelete(page, other))) return
  const arrows = story.random.oneIn(3) ? [] : arrowsTo(page.view(), key).filter((pin) => idOf(pin) !== idOf(key))
  story.tell(`${page.name} deletes ${idOf(key)}, and in the same frame unbinds ${json(arrows)}`)
  page.hideAfter(() => {
    for (const pin of arrows) page.set(pin, { to: null })
    page.remove(key)
  }, false)
  page.show()
  await story.check()
  if (!story.random.oneIn(2) || !mayUndo(page)) return
  story.tell(`${page.name} undoes that, which writes ${json(page.nextUndo)}`)
  page.undo()
}

/** A page adds a component to an entity, or removes one. */
const refit: RoleStep = (story) => {
  const page = story.random.pick(story.pages)!
  const [view, id] = [page.view(), idOf(someKey(story, page))]
  const [key, fields] = story.random.pick(Object.entries(newEntity(story, view, id)))!
  if (id === idOf(boardKey) || !mayDelete(page, key)) return
  story.tell(key in view ? `${page.name} removes ${key}` : `${page.name} attaches ${key} ${json(fields)}`)
  if (key in view) page.detach(key)
  else page.attach({ [key]: fields })
}

/** Returns a step that sets the fields of some component of a kind. */
function setting(kind: string, fields: (story: RoleStory, view: View) => Patch[string]): RoleStep {
  return (story) => {
    const page = anyPage(story)!
    const key = story.random.pick(keysOf(page.view(), kind))
    if (!key) return
    const update = fields(story, page.view())
    story.tell(`${page.name} sets ${key} ${json(update)}`)
    page.set(key, update)
  }
}

/** A page moves a shape and the arrows that are bound to it, without waiting for an answer in between. */
const drag: RoleStep = (story) => {
  const page = story.random.pick(story.pages)!
  const [view, key] = [page.view(), someKey(story, page)]
  const arrows = arrowsTo(view, key).map(idOf)
  for (const other of [key, ...Object.keys(view).filter((other) => arrows.includes(idOf(other))).sort(), key]) editOn(story, page, other)
}

const changeRole: RoleStep = async (story) => {
  const page = story.random.pick([...story.pages, story.pages[3], story.pages[3]])!
  const role = page.name === 'Tess' && !story.random.oneIn(3) ? 'teacher' : anyRole(story)
  if (page.online && story.random.oneIn(2)) {
    story.tell(`the backend makes the session of ${page.name} a ${role}`)
    await story.backend.setRole(page.clientId, role)
    page.role = role
  } else {
    story.tell(`${page.name} gets a token as ${role}`)
    page.renewToken(role)
  }
  await story.check()
  editOn(story, page)
}

/** Returns a patch that no editor would write: any entities, dead ones too, in one message. */
function wildPatch(story: RoleStory): Patch {
  const [{ random }, view, room] = [story, documentOf(story), story.room()]
  const patch: Patch = {}
  for (let n = random.below(4); n >= 0; n--) {
    const key = random.pick([...Object.keys(room.state).sort(), `e${story.serial()}/Note`, `e${story.serial()}/Note`])!
    if (key !== boardKey && random.oneIn(4)) patch[key] = { _exists: false }
    else if (key in view && (key === boardKey || kindOf(key) === 'Box' || !random.oneIn(4))) patch[key] = newUpdate(story, view, key)!
    else {
      // The references of a new entity may lead to another that the same message creates.
      const parts = newEntity(story, { ...view, ...patch }, idOf(key))
      for (const [part, fields] of Object.entries(parts)) patch[part] = { _exists: true, _version: null, ...fields }
    }
  }
  return patch
}

/** Somebody writes through a socket of their own, and appears as the principal. */
const wildSocket: RoleStep = async (story) => {
  const [writer, patch] = [{ name: anyPage(story)!.name, role: anyRole(story) }, wildPatch(story)]
  const presence = { [`${writer.name}/User`]: { _exists: true, userId: 'Principal' } }
  story.tell(`a script of ${writer.name} sends ${json(patch)} as ${writer.role}`)
  story.scripted.push({ ...writer, patch })
  await script(story, writer, 'wild', { type: 'patch', messageId: 'wild', documentPatches: [patch], ephemeralPatches: [presence] })
}

/** Somebody claims to have seen more than the room has, and answers the resync with nothing but forbidden changes. */
const forgeResync: RoleStep = async (story) => {
  if (story.hadLoss) return
  const writer = { name: anyPage(story)!.name, role: story.random.pick(Object.keys(roles).slice(1))! }
  const patch = wildPatch(story)
  const room = story.room()
  // Leaving out an entry can make the others of its entity allowed.
  for (const id of Object.keys(room.permitted(writer, patch)).map(idOf)) for (const key of Object.keys(patch)) if (idOf(key) === id) delete patch[key]
  if (Object.keys(patch).length === 0) return
  const lastTimestamp = story.now.snapshot.timestamp + story.random.pick([1, 50, 1e9])!
  story.tell(`a script of ${writer.name} claims timestamp ${lastTimestamp} as ${writer.role}, and answers with ${json(patch)}`)
  await claim(story, writer, lastTimestamp, patch)
}

/** The steps by name, each with its weight. */
export const roleSteps: Record<string, [number, RoleStep]> = {
  ...Object.fromEntries(['editTogether', 'editAndMissTheAck', 'undo', 'goOffline', 'comeBack', 'reload', 'follow', 'newPage'].map((name) => [name, steps[name]])),
  edit: [30, steps.edit[1]],
  patch: [4, steps.patch[1]],
  hiddenTab: [3, inHiddenTab([steps.patch[1]])],
  add: [24, add],
  remove: [14, remove],
  refit: [8, refit],
  lock: [10, setting('Layer', (story) => ({ locked: story.random.oneIn(2), text: `t${story.serial()}` }))],
  place: [10, setting('Place', (story, view) => ({ to: anyLayer(story, view), x: story.serial() }))],
  drag: [14, drag],
  changeRole: [8, changeRole],
  wildSocket: [12, wildSocket],
  forgeResync: [16, forgeResync],
}
