// The steps of the modes with roles. No page knows its role, so the common steps try any edit in any role too.
import { roles } from '../app'
import type { Page } from '../browser/page'
import * as backend from '../moves/backend'
import * as pages from '../moves/pages'
import * as scripts from '../moves/scripts'
import { frameTime } from '../story'
import { filtered, idOf, isEmpty, kindOf } from '../view'
import type { Author, Step, Steps } from './author'
import { editOn } from './common'
import { creating, newEntity, newValues, wildPatch } from './values'

const anyRole = ({ random }: Author) => random.pick([...Object.keys(roles), 'student', 'stranger'])!

/** Returns a page and a key of its view, which half of the time is one of the page's own. */
function pageAndKey(author: Author): [Page, string] {
  const [page, { authors = {} }] = [author.anyPage()!, author.story.now.snapshot]
  return [page, (author.random.oneIn(2) && author.anyKey(page.view, (key) => authors[idOf(key)] === page.name)) || author.anyKey(page.view)!]
}

const add: Step = (author) => {
  const page = author.anyPage()!
  return author.play(pages.add, page, newEntity(author, page.view))
}

const remove: Step = async (author) => {
  const [page, key] = pageAndKey(author)
  await author.play(pages.removeAndUnbind, page, idOf(key))
  if (author.random.oneIn(2)) await author.play(pages.undo, page)
}

/** A page adds a component to an entity, or removes a component. */
const refit: Step = (author) => {
  const [page, some] = pageAndKey(author)
  const [key, fields] = author.random.pick(Object.entries(newEntity(author, page.view, false, idOf(some))))!
  return key in page.view ? author.play(pages.detach, page, key) : author.play(pages.add, page, { [key]: fields })
}

/** The backend adds a component to a commenter's new note, which the commenter then deletes. */
const tally: Step = async (author) => {
  const page = author.anyPage()!
  const id = `e${author.serial()}`
  await author.play(pages.renewToken, page, 'commenter')
  await author.play(pages.add, page, { [`${id}/Note`]: newValues(author, page.view, `${id}/Note`) })
  await author.play(backend.patch, creating(author, { [`${id}/Stroke`]: newValues(author, page.view, `${id}/Stroke`) }))
  if (author.random.oneIn(3)) await author.play(pages.detach, page, `${id}/Stroke`)
  await author.play(pages.remove, page, id)
  if (author.random.oneIn(2)) await author.play(pages.undo, page)
}

/** Returns a step that sets all fields of some component of a kind. */
function setting(kind: string): Step {
  return (author) => {
    const page = author.anyPage()!
    const key = author.anyKey(page.view, (key) => kindOf(key) === kind)
    return key && author.play(pages.set, page, key, newValues(author, page.view, key))
  }
}

/** A page moves a shape and the arrows that are bound to it, in consecutive frames. */
const drag: Step = async (author) => {
  const [page, key] = pageAndKey(author)
  const arrows = Object.keys(page.view).filter((other) => page.view[`${idOf(other)}/Pin`]?.to === idOf(key))
  for (const other of [key, ...arrows.sort(), key]) await editOn(author.after(frameTime), page, other)
}

const changeRole: Step = async (author) => {
  const { random, story } = author
  const page = random.pick([...story.pages, story.pages[3], story.pages[3]])!
  const role = page.name === 'Tess' && !random.oneIn(3) ? 'teacher' : anyRole(author)
  await author.play(page.online && random.oneIn(2) ? backend.setRole : pages.renewToken, page, role)
  await editOn(author, page)
}

export const forgeResync: Step = (author) => {
  const { random, story } = author
  const [page, role, wild] = [author.anyPage()!, random.pick(Object.keys(roles).slice(1))!, wildPatch(author)]
  const permitted = Object.keys(story.oracle.permitted({ name: page.name, role, writes: true }, wild)).map(idOf)
  const forbidden = filtered(wild, (_, key) => !permitted.includes(idOf(key)))
  return isEmpty(forbidden) || author.play(scripts.forge, page, random.pick([1, 50, 1e9]), forbidden, role)
}

export const roleSteps: Steps = [
  [14, add],
  [10, remove],
  [8, refit],
  [12, setting('Layer')],
  [12, setting('Place')],
  [8, setting('Remark')],
  [3, tally],
  [14, drag],
  [10, changeRole],
  [14, (author) => author.play(scripts.wild, author.anyPage(), wildPatch(author), anyRole(author))],
  [16, forgeResync],
]
