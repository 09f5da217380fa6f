// The steps that concern one room. A step that is impossible at the moment does nothing. The story is checked after each.
import { allComponents, boardKey, components, idOf, kindOf, strokeLength, template, viewOf } from './app'
import type { Fields, View } from './app'
import { backendClient } from './backend'
import { mayDelete, mayEdit, mayOutlive, mayUndo } from './clientfaults'
import { checkIsBack, undoing } from './laws'
import type { Page } from './page'
import type { Story } from './story'

export type Step<S = Story> = (story: S) => void | Promise<void>

const json = JSON.stringify
export const anyPage = (story: Story, suits: (page: Page) => boolean = () => true) => story.random.pick(story.pages.filter(suits))
export const anyKey = (story: Story, view: View) => story.random.pick(Object.keys(view).sort())
export const documentOf = (story: Story) => viewOf(story.now.snapshot.state)

/** Returns a value for someone who sees `view`. */
function newValue(story: Story, view: View, field: string): unknown {
  if (field === 'locked') return story.random.oneIn(2)
  if (field === 'to') return story.random.pick(Object.keys(view).filter((key) => key !== boardKey).map(idOf).sort()) ?? null
  const n = story.serial()
  if (field === 'points') return Array.from({ length: strokeLength }, () => n)
  return field === 'text' ? `t${n}` : n
}

export function newComponent(story: Story, view: View, key = `e${story.serial()}/${story.random.pick(Object.keys(components))}`): [string, Fields] {
  return [key, Object.fromEntries(Object.keys(allComponents[kindOf(key)].schema as Fields).map((field) => [field, newValue(story, view, field)]))]
}

/** Returns a change of one field, or of one point of a buffer. */
export function newUpdate(story: Story, view: View, key: string, writes = true): Fields | undefined {
  const fields = view[key]
  const field = story.random.pick(Object.keys(fields).sort().filter((name) => mayEdit(writes, story.model.room, key, name)))
  if (!field) return undefined
  return { [field]: field === 'points' ? (fields.points as number[]).with(story.random.below(strokeLength), story.serial()) : newValue(story, view, field) }
}

export function editOn(story: Story, page: Page, key = anyKey(story, page.view())!) {
  const update = newUpdate(story, page.view(), key, page.traits.writes)
  if (!update) return
  story.tell(`${page.name} sets ${key} ${json(update)}`)
  page.set(key, update)
}

const edit: Step = (story) => editOn(story, anyPage(story)!)

const editTogether: Step = (story) => {
  const key = story.random.pick(Object.keys(documentOf(story)).filter((key) => kindOf(key) === 'Note').sort())
  if (!key) return
  story.tell('at the same time:')
  for (const page of story.pages) if (page.online) editOn(story, page, key)
}

const editAndMissTheAck: Step = async (story) => {
  const page = anyPage(story, (page) => page.online)
  if (!page) return
  page.deaf = true
  editOn(story, page)
  story.tell(`${page.name} goes offline before the acknowledgement arrives`)
  await page.catchUp()
  await page.disconnect()
}

const add: Step = (story) => {
  const page = anyPage(story)!
  const [key, fields] = newComponent(story, page.view())
  story.tell(`${page.name} adds ${key} ${json(fields)}`)
  page.add(key, fields)
}

const remove: Step = (story) => {
  const page = anyPage(story)!
  const key = anyKey(story, page.view())!
  if (key === boardKey || !mayDelete(page, key)) return
  story.tell(`${page.name} deletes ${key}`)
  page.remove(key)
}

const undo: Step = (story) => {
  const page = anyPage(story, (page) => page.nextUndo !== undefined && mayUndo(page))
  if (!page) return
  story.tell(`${page.name} undoes, which writes ${json(page.nextUndo)}`)
  page.undo()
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
  const forget = story.random.oneIn(4)
  story.tell(`${page.name} reloads, ${page.traits.persistent && !forget ? 'with' : 'without'} what IndexedDB holds`)
  await story.reload(page, forget)
  if (online) await story.bringBack(page)
}

/** Returns a change that a backend may make. It also writes boxes whole, in either version. */
function backendChange(story: Story): [string, Fields] {
  const document = documentOf(story)
  const key = anyKey(story, document)
  const rewrite = key && kindOf(key) === 'Box' && !story.random.oneIn(3)
  if (key && !rewrite && !story.random.oneIn(3)) {
    return [key, key !== boardKey && story.random.oneIn(4) ? { _exists: false } : newUpdate(story, document, key)!]
  }
  const [newKey, fields] = newComponent(story, document, rewrite ? key : undefined)
  return [newKey, { _exists: true, _version: kindOf(newKey) === 'Box' && story.random.oneIn(2) ? 'mm' : null, ...fields }]
}

const patch: Step = async (story) => {
  const [key, data] = backendChange(story)
  story.tell(`the backend patches ${key} ${json(data)}`)
  await story.backend.patch(json({ [key]: data }))
  story.model.edit(backendClient, { [key]: data })
}

const deleteSingleton: Step = async (story) => {
  story.tell(`the backend deletes ${boardKey}`)
  await story.backend.patch(json({ [boardKey]: { _exists: false } }))
}

const jsonPatch: Step = async (story) => {
  const [key, data] = backendChange(story)
  const path = `/${key.replace('/', '~1')}`
  let operations: object[] = Object.entries(data).map(([field, value]) => ({ op: 'replace', path: `${path}/${field}`, value }))
  if ('_exists' in data) operations = [data._exists ? { op: 'add', path, value: data } : { op: 'remove', path }]
  story.tell(`the backend sends the JSON Patch ${json(operations)}`)
  await story.backend.jsonPatch(operations)
  story.model.edit(backendClient, { [key]: data })
}

const restore: Step = async (story) => {
  const { snapshot } = story.random.pick(story.moments)!
  story.tell(`the backend restores the document of timestamp ${snapshot.timestamp}`)
  await story.backend.restore(json(snapshot))
  story.model.restore(viewOf(snapshot.state))
}

const restoreAndTakeBack: Step = async (story) => {
  const [{ snapshot }, then] = [story.now, documentOf(story)]
  for (const document of [story.random.pick(story.moments)!.snapshot, snapshot]) {
    await undoing(story, 'restore', { document })
    story.model.restore(viewOf(document.state))
    await story.check()
  }
  checkIsBack(story, then, 'taking the restore back')
}

/** Returns a step in which a page's last edit waits in a hidden tab, while the backend does some of these steps. */
export function inHiddenTab(meanwhile: Step[]): Step {
  return async (story) => {
    const page = anyPage(story, (page) => page.online)
    if (!page) return
    const key = anyKey(story, page.view())!
    editOn(story, page, key)
    await story.check()
    story.tell(`${page.name}'s tab is hidden before it can send the next edit`)
    page.hideAfter(() => editOn(story, page, key), story.random.oneIn(2))
    for (let n = story.random.below(3); n >= 0; n--) {
      await story.random.pick(meanwhile)!(story)
      await story.check()
    }
    story.tell(`${page.name}'s tab is shown`)
    page.show()
  }
}

const restoreBigInteger: Step = async (story) => {
  const { backend } = story
  const [right, wrong] = ['1285704473650888701', '1285704473650888702']
  const write = async (data: string) => {
    await backend.patch(`{"ticket/Link":${data}}`)
    await story.check()
  }
  story.tell('the backend stores a 64-bit id that pages do not use, changes it by one, and restores it')
  await write(`{"_exists":true,"id":${right}}`)
  const before = await backend.documentText()
  await write(`{"id":${wrong}}`)
  await backend.restore(before)
  story.model.restore(documentOf(story))
  await story.check()
  if (!(await backend.documentText()).includes(right)) throw new Error(`ticket/Link: the id is not back at ${right}`)
  await write('{"_exists":false}')
}

const copy: Step = async (story) => {
  story.tell('the backend copies the room, and a new page opens the copy')
  const other = await story.backend.copy(story.serial())
  await story.checkNewPage(other.room)
  await other.delete()
}

/** Deletes the room, and lets `create` make it again with `view`. */
export async function recreate(story: Story, view: View, create: () => Promise<unknown>) {
  const online = await story.disconnect()
  await story.backend.delete()
  await create()
  story.model.create(view)
  await story.check()
  for (const page of story.pages) if (!mayOutlive(page, view)) await story.startAfresh(page)
  await story.bringBackMost(online)
}

const createEmpty: Step = (story) => {
  story.tell('the backend deletes the room and creates it empty')
  return recreate(story, {}, () => story.backend.create())
}

const createFromSnapshot: Step = (story) => {
  const snapshot = story.random.oneIn(3) ? { timestamp: 1, state: template } : story.random.pick(story.moments)!.snapshot
  story.tell(`the backend deletes the room and creates it from the document of timestamp ${snapshot.timestamp}`)
  return recreate(story, viewOf(snapshot.state), () => story.backend.create(snapshot))
}

const createFromCopy: Step = async (story) => {
  story.tell('the backend copies the room, deletes it and copies it back')
  const other = await story.backend.copy(story.serial())
  await recreate(story, documentOf(story), () => story.backend.createFrom(other))
  await other.delete()
}

const follow: Step = (story) => {
  story.tell('the follower opens the change stream, unless it is open')
  return story.follow()
}

const newPage: Step = (story) => {
  story.tell('a new page looks at the room')
  return story.checkNewPage(story.backend.room)
}

/** The steps by name, each with its weight. */
export const steps: Record<string, [number, Step]> = {
  edit: [60, edit],
  editTogether: [6, editTogether],
  editAndMissTheAck: [4, editAndMissTheAck],
  add: [12, add],
  remove: [12, remove],
  undo: [16, undo],
  goOffline: [12, goOffline],
  comeBack: [24, comeBack],
  reload: [10, reload],
  patch: [10, patch],
  jsonPatch: [10, jsonPatch],
  deleteSingleton: [1, deleteSingleton],
  restore: [6, restore],
  restoreAndTakeBack: [1, restoreAndTakeBack],
  hiddenTab: [4, inHiddenTab([patch, restore])],
  restoreBigInteger: [1, restoreBigInteger],
  copy: [2, copy],
  createEmpty: [1, createEmpty],
  createFromSnapshot: [1, createFromSnapshot],
  createFromCopy: [1, createFromCopy],
  follow: [6, follow],
  newPage: [4, newPage],
}

/** The steps that change the document at most once, so that it has no state between two checks. */
const simpleSteps = ['edit', 'editAndMissTheAck', 'add', 'remove', 'undo', 'goOffline', 'patch', 'jsonPatch', 'restore']

export function takeSimpleStep(story: Story) {
  return takeStep(story, steps, Object.keys(steps).filter((name) => !simpleSteps.includes(name)))
}

/** Makes every connected page edit, and waits for nothing. */
export function editEverywhere(story: Story) {
  for (const page of story.pages) if (page.online) editOn(story, page)
}

/** Takes a random one of these steps, other than those named, and checks the story. */
export async function takeStep<S extends Story>(story: S, choice: Record<string, [number, Step<S>]>, without: string[]) {
  const [name, [, step]] = story.random.pick(Object.entries(choice).flatMap((entry) => Array.from({ length: entry[1][0] }, () => entry)))!
  if (without.includes(name)) return
  story.backend.node = story.random.below(2)
  await step(story)
  await story.check()
}
