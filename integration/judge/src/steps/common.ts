// The steps of every mode.
import { boardKey } from '../app'
import type { Page } from '../browser/page'
import * as backend from '../moves/backend'
import * as pages from '../moves/pages'
import type { Moment } from '../oracle/timeline'
import { frameTime } from '../story'
import { idOf, kindOf } from '../view'
import type { Patch } from '../view'
import type { Author, Step, Steps } from './author'
import { creating, newEntity, newUpdate, newValues } from './values'

export const isOnline = (page: Page): boolean => page.online
export const anyMoment = ({ random, story }: Author): Moment => random.pick(story.oracle.timeline.moments.slice(1))!

export function editOn(author: Author, page: Page, key = author.anyKey(page.view)!): Promise<void> {
  return author.play(pages.set, page, key, newUpdate(author, page.view, key, page.traits.lax ? 'lax page' : 'page'))
}

/** Connects pages at the same time, some of them by a new route. */
export async function bringBack(author: Author, list: Page[]): Promise<void> {
  const { random, story } = author
  for (const page of list) {
    if (random.oneIn(2)) await author.play(pages.route, page, random.below(story.site.variants.length), random.pick([0, 0, 10, 30]), random.pick([0, frameTime]))
  }
  await (list.length > 1 ? author.play(pages.connectTogether, list) : author.play(pages.connect, list[0]))
}

/** Takes a step that leaves the pages offline, and brings most of them back: usually at the same time. */
export async function thenMostReturn(author: Author, step: Step): Promise<void> {
  const online = author.story.pages.filter(isOnline)
  await step(author)
  const returning = author.random.shuffled(online).filter((page) => !page.online && !author.random.oneIn(4))
  for (const group of author.random.oneIn(3) ? returning.map((page) => [page]) : [returning]) await bringBack(author, group)
}

/** Everybody edits one component, within a few frames. */
const editTogether: Step = async (author) => {
  const key = author.anyKey(author.story.now.view)
  for (const page of author.random.shuffled(author.story.pages.filter(isOnline))) await editOn(author.after(author.random.below(2) * frameTime), page, key)
}

/** Two people drag one shape, faster than their clients send. */
const tug: Step = async (author) => {
  const { random, story } = author
  const [key, both] = [author.anyKey(story.now.view, (key) => 'x' in story.now.view[key]), random.shuffled(story.pages.filter(isOnline)).slice(0, 2)]
  for (let n = 2 + random.below(4); n > 0; n--) await author.after(random.below(2) * frameTime).play(pages.set, random.pick(both), key, { x: author.serial() })
}

const editAndMissTheAck: Step = async (author) => {
  const page = author.anyPage(isOnline)
  if (page) await editOn(author, page)
  await author.after(0).play(pages.goOffline, page)
}

const add: Step = (author) => {
  const page = author.anyPage()!
  return author.play(pages.add, page, newEntity(author, page.view, page.traits.lax))
}

const remove: Step = async (author) => {
  const page = author.anyPage()!
  await author.play(pages.remove, page, idOf(author.anyKey(page.view)!))
  if (author.random.oneIn(4)) await author.play(pages.undo, page)
}

const reload: Step = (author) => {
  const [{ random }, page] = [author, author.anyPage()!]
  if (random.oneIn(4)) return author.play(pages.startAfresh, page, random.pick(['with', 'with', 'without']))
  return author.play(!page.online && random.oneIn(2) ? pages.reloadAndConnect : pages.reload, page)
}

/** Returns a change that a backend may make. It also writes boxes whole. */
function backendChange(author: Author): Patch {
  const [{ random }, { view }] = [author, author.story.now]
  const key = author.anyKey(view)
  if (key && kindOf(key) === 'Box' && !random.oneIn(3)) return creating(author, { [key]: newValues(author, view, key) })
  if (!key || random.oneIn(3)) return creating(author, newEntity(author, view))
  return { [key]: key !== boardKey && random.oneIn(4) ? { _exists: false } : newUpdate(author, view, key, 'backend') }
}

const patch: Step = (author) => author.play(author.random.oneIn(2) ? backend.patch : backend.jsonPatch, backendChange(author))
const restore: Step = (author) => author.play(backend.restore, anyMoment(author))

/** Returns a step in which a page's last edit waits in a hidden tab, while others take some of these steps. */
export function inHiddenTab(meanwhile: Steps): Step {
  return async (author) => {
    const page = author.anyPage(isOnline)
    if (!page) return
    const [key, buffered] = [author.anyKey(page.view), author.random.oneIn(2)]
    await editOn(author, page, key)
    if (buffered) await editOn(author.after(frameTime), page, key)
    await author.after(0).play(pages.hide, page)
    if (!buffered) await editOn(author, page, key)
    const other = author.anyPage((other) => other !== page && other.online)
    if (other && author.random.oneIn(3)) await editOn(author, other, key)
    await author.walk(meanwhile, 3)
    await author.play(pages.pause, 300)
    await author.play(pages.show, page)
  }
}

/** The steps that change the document once at most, and bring no page back. */
export const simpleSteps: Steps = [
  [50, (author) => editOn(author, author.anyPage()!)],
  [16, add],
  [12, remove],
  [14, (author) => author.play(pages.undo, author.anyPage((page) => page.nextUndo))],
  [12, patch],
]

export const commonSteps: Steps = [
  ...simpleSteps,
  [4, editTogether],
  [3, tug],
  [4, editAndMissTheAck],
  [4, inHiddenTab([[2, patch], [1, restore]])],
  [3, (author) => author.play(pages.moveCursor, author.anyPage())],
  [3, (author) => author.play(pages.pause, author.random.pick([300, 1000, author.story.mode.site === 'simulated' ? 5000 : 100]))],
  [12, (author) => author.play(pages.goOffline, author.anyPage(isOnline))],
  [24, (author) => bringBack(author, author.random.shuffled(author.story.pages.filter((page) => !page.online)).slice(0, author.random.oneIn(3) ? 4 : 1))],
  [10, reload],
  [3, (author) => author.play(pages.visit)],
  [6, (author) => author.play(backend.follow)],
  [1, (author) => author.play(backend.patch, { [boardKey]: { _exists: false } })],
  [4, restore],
  [1, (author) => author.play(backend.restoreAndTakeBack, anyMoment(author))],
  [1, (author) => author.play(backend.restoreBigInteger)],
  [2, (author) => author.play(backend.copy)],
  [1, (author) => thenMostReturn(author, () => author.play(backend.recreateEmpty))],
  [1, (author) => thenMostReturn(author, () => author.play(backend.recreateFromMoment, anyMoment(author)))],
  [1, (author) => thenMostReturn(author, () => author.play(backend.recreateFromCopy))],
]
