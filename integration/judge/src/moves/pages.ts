// The moves of the people at the pages.
import { boardKey, schema } from '../app'
import type { Page } from '../browser/page'
import { need } from '../failure'
import type { Story } from '../story'
import { hasEntity, idOf, inCycles, isKnown, isLink, kindOf } from '../view'
import type { Patch } from '../view'
import { move, needRole, wouldBeCycle } from './move'

const needShown = (page: Page) => need(!page.hidden, `the tab of ${page.name} is hidden`)
const needOnline = (page: Page) => need(page.online, `${page.name} is offline`)
const needComponent = (page: Page, key: string) => need(key in page.view, `${page.name} does not show ${key}`)

/** An editor links only to entities that it shows, and makes no cycle of its own. */
function needWritable(page: Page, patch: Patch): void {
  const view = { ...page.view }
  for (const [key, fields] of Object.entries(patch)) {
    need(isKnown(key), `the application has no component ${key}`)
    view[key] = { ...view[key], ...fields }
    for (const [name, value] of Object.entries(fields)) {
      need(name in schema[kindOf(key)].fields, `${key} has no field ${name}`)
      need(!isLink(name) || value === null || hasEntity(page.view, value), `${page.name} does not show ${String(value)}`)
    }
  }
  need(page.traits.lax || inCycles(view).length === 0, wouldBeCycle)
}

function avoidCancelledDeletion({ allowances }: Story, page: Page, keys: string[]): void {
  allowances.avoid('deletion-cancelled', keys.some((key) => page.unsent[key]?._exists === true))
}

export const set = move('{page} sets {word} to {fields}', ({ allowances, oracle }, page, key, fields) => {
  needComponent(page, key)
  needWritable(page, { [key]: fields })
  allowances.avoid('migrated-field', !page.traits.module && 'width' in fields && oracle.timeline.moments.some(({ view, snapshot }) => key in view && !snapshot.state[key]._version))
  page.edit((canvas) => canvas.set(key, fields))
})

export const add = move('{page} adds {patch}', (_, page, parts) => {
  const keys = Object.keys(parts)
  needShown(page)
  need(new Set(keys.map(idOf)).size === 1 && !keys.some((key) => key in page.view), 'the components must be new, and of one entity')
  needWritable(page, parts)
  page.edit((canvas) => canvas.add(parts))
})

function deleteEntity(story: Story, page: Page, id: string, arrows: string[]): void {
  needShown(page)
  need(hasEntity(page.view, id) && id !== idOf(boardKey), `${page.name} shows no entity ${id}`)
  avoidCancelledDeletion(story, page, Object.keys(page.unsent).filter((key) => idOf(key) === id))
  page.edit((canvas) => {
    for (const arrow of arrows) canvas.set(arrow, { to: null })
    canvas.removeEntity(id)
  })
}

export const remove = move('{page} deletes {word}', (story, page, id) => deleteEntity(story, page, id, []))

export const removeAndUnbind = move('{page} deletes {word} and unbinds its arrows', (story, page, id) =>
  deleteEntity(story, page, id, Object.keys(page.view).filter((key) => kindOf(key) === 'Pin' && page.view[key].to === id && idOf(key) !== id)),
)

export const detach = move('{page} removes the component {word}', (story, page, key) => {
  needShown(page)
  needComponent(page, key)
  need(key !== boardKey, 'a singleton cannot be removed')
  avoidCancelledDeletion(story, page, [key])
  page.edit((canvas) => canvas.removeComponent(key))
})

export const undo = move('{page} undoes', (story, page) => {
  const { nextUndo: patch, view } = page
  needShown(page)
  need(patch, `${page.name} has nothing to undo`)
  if (page.traits.module) return page.undo()
  const keys = Object.keys(patch)
  avoidCancelledDeletion(story, page, keys.filter((key) => patch[key]._exists === false))
  story.allowances.avoid('undo-forgets-deletion', keys.some((key) => !('_exists' in patch[key]) && !(key in view)))
  story.allowances.avoid('undo-makes-cycle', inCycles({ ...view, ...Object.fromEntries(keys.map((key) => [key, { ...view[key], ...patch[key] }])) }).length > 0)
  story.allowances.avoid('singleton-undone', !page.online && patch[boardKey]?._exists === false)
  page.undo()
})

export const moveCursor = move('{page} moves the cursor', (_, page) => {
  needShown(page)
  page.moveCursor()
})

export const hide = move('{page} hides the tab', (_, page) => {
  needOnline(page)
  needShown(page)
  page.hidden = true
})

export const show = move('{page} shows the tab', (_, page) => {
  need(page.hidden, `the tab of ${page.name} is not hidden`)
  page.show()
})

export const route = move('{page} will reach node {number} in {number} ms, and get messages {number} ms apart', (_, page, node, delay, spacing) => {
  need(!page.online, `${page.name} is online`)
  page.route = { node, delay, spacing }
})

export const goOffline = move('{page} goes offline', async (story, page) => {
  needOnline(page)
  needShown(page)
  need(!page.connecting, `${page.name} is still connecting`)
  await story.disconnect([page])
})

function connectAll(_: Story, pages: Page[]): void {
  need(!pages.some((page) => page.online), 'a page is online already')
  need(!pages.some((page) => page.banned), 'a page is banned')
  for (const page of pages) page.connect()
}

export const connect = move('{page} connects', (story, page) => connectAll(story, [page]))
export const connectTogether = move('{pages} connect at the same time', connectAll)

export const reload = move('{page} reloads', async (story, page) => {
  const { online } = page
  needShown(page)
  await story.reload(page, page.traits.persistent && !page.traits.module && story.allowances.use('reload-loses-writes') ? 'all' : 'finished')
  page.frame()
  if (online) page.connect()
})

export const reloadAndConnect = move('{page} reloads and connects at once', async (story, page) => {
  need(!page.online, `${page.name} is online`)
  need(!page.banned, `${page.name} is banned`)
  await story.reload(page, page.traits.persistent && !page.traits.module && story.allowances.use('reload-loses-writes') ? 'all' : 'finished')
  if (!story.oracle.heldBy(page)?.lost || (!page.traits.module && story.allowances.use('resync-before-first-frame'))) page.frame()
  page.connect()
})

export const startAfresh = move('{page} starts afresh {word} persistence', (story, page, choice) => {
  needShown(page)
  need(choice === 'with' || choice === 'without', 'say "with" or "without"')
  page.traits.persistent = choice === 'with'
  return story.startAfresh(page)
})

export const renewToken = move('{page} gets a token as {word}', async (story, page, role) => {
  needRole(story, role)
  needShown(page)
  page.renewToken(role)
  await story.settle()
  const hasRole = async () => !page.online || (await story.backend.session(page.clientId)).role === (page.grant?.role ?? role)
  if (!(await story.site.eventually(hasRole))) throw new Error(`the session of ${page.name} does not become a ${role}`)
})

export const visit = move('a new page looks at the room', (story) => story.visit(story.backend.room, () => story.check(true)))

export const pause = move('{number} ms pass', (story, milliseconds) => story.wait(milliseconds))
