// The moves of the backend that need no archive.
import { boardKey, template } from '../app'
import type { Snapshot } from '../backend'
import { Failure, need, refute } from '../failure'
import type { Story } from '../story'
import { describe, differences, equal, isKnown, json, kindOf, valueIn, viewOf } from '../view'
import type { Patch } from '../view'
import { move, needRole } from './move'
import { recreate, undoing } from './undoing'

const fromTemplate: Snapshot = { timestamp: 1, state: template }

async function createRoom({ backend, oracle }: Story, snapshot?: Snapshot): Promise<void> {
  await backend.create(snapshot)
  await oracle.changed('create', (model) => model.create(viewOf(snapshot?.state ?? {})))
}

async function patchRoom({ backend, oracle }: Story, patch: Patch): Promise<void> {
  await backend.patch(json(patch))
  await oracle.patched(patch)
}

export const create = move('the backend creates the room from the template', (story) => createRoom(story, fromTemplate), true)

export const createEmpty = move('the backend creates the room empty', (story) => createRoom(story), true)

export const createAndPatch = move(
  'the backend creates the room empty, and patches the template into it',
  async (story) => {
    await createRoom(story)
    await patchRoom(story, template)
  },
  true,
)

export const createAfterVisit = move(
  'somebody looks into the room and a follower opens its change stream, before the backend creates it from the template',
  async (story) => {
    await story.visit(story.backend.room, () => story.follower.follow(story.backend))
    await story.backend.gone()
    await createRoom(story, fromTemplate)
  },
  true,
)

/** A careful backend updates only components that exist, and stays within the rules. */
function needCareful({ now, oracle }: Story, patch: Patch): void {
  for (const [key, { _exists }] of Object.entries(patch)) need(_exists || key in now.view || (key === boardKey && _exists === false), `the room lacks ${key}`)
  need(oracle.obeysRules(patch), 'that would break a rule')
}

export const patch = move('the backend patches {patch}', (story, patch) => {
  needCareful(story, patch)
  return patchRoom(story, patch)
})

export const jsonPatch = move('the backend sends {patch} as a JSON Patch', async (story, patch) => {
  needCareful(story, patch)
  const operations = Object.entries(patch).flatMap(([key, data]): object[] => {
    const path = `/${key.replace('/', '~1')}`
    if ('_exists' in data) return [data._exists ? { op: 'add', path, value: data } : { op: 'remove', path }]
    return Object.entries(data).map(([field, value]) => ({ op: field in story.now.snapshot.state[key] ? 'replace' : 'add', path: `${path}/${field}`, value }))
  })
  await story.backend.jsonPatch(operations)
  await story.oracle.patched(patch)
})

/** Such a patch is taken, or refused with 422 and without any effect. */
export const recklessPatch = move('the backend recklessly patches {patch}', async ({ mode, backend, oracle, now }, patch) => {
  need(mode.rules, 'this mode has no rules')
  const { status, text } = await backend.call('PATCH', '/document', { documentPatches: [patch] })
  await oracle.patched(patch, true)
  if (status >= 300 && (status !== 422 || !equal(oracle.now.snapshot.state, now.snapshot.state))) throw new Failure('a refusal has no effect', `the answer is ${status} ${text}`)
})

/** The rules decide how the patched components are repaired on their way. No other component may change. */
export const recklessRestore = move('the backend restores the room with the reckless changes {patch}', async ({ allowances, mode, backend, oracle, now }, patch) => {
  need(mode.rules, 'this mode has no rules')
  const state = { ...now.snapshot.state }
  for (const [key, fields] of Object.entries(patch)) state[key] = fields._exists === false ? fields : { ...state[key], ...fields }
  allowances.avoid('older-version-unchecked', Object.keys(patch).some((key) => kindOf(key) === 'Badge' && 'level' in state[key] && !state[key]._version))
  await backend.restore(json({ timestamp: 1, state }))
  await oracle.changed('restore', (model, after) => {
    const [repaired, view] = [viewOf(after.state), { ...now.view }]
    for (const { key } of differences(repaired, view)) if (key in patch) view[key] = repaired[key]
    model.restore(view)
  })
})

async function restoreDocument(story: Story, document: Snapshot): Promise<void> {
  await undoing(story, 'restore', { document })
  await story.oracle.changed('restore', (model) => model.restore(viewOf(document.state)))
}

export const restore = move('the backend restores its copy of the room after line {moment}', (story, { snapshot }) => restoreDocument(story, snapshot))

export const restoreAndTakeBack = move('the backend restores its copy of the room after line {moment}, and takes that back', async (story, { snapshot }) => {
  const then = story.now
  await restoreDocument(story, snapshot)
  await story.check(true)
  await restoreDocument(story, then.snapshot)
})

export const restoreBigInteger = move('the backend stores a 64-bit id that pages do not use, changes it by one, and restores it', async ({ mode, backend, oracle }) => {
  need(!mode.rules, 'the rules may refuse that')
  const [right, wrong] = ['1285704473650888701', '1285704473650888702']
  const write = async (data: string) => {
    await backend.patch(`{"ticket/Link":${data}}`)
    await oracle.patched({})
  }
  await write(`{"_exists":true,"id":${right}}`)
  const before = await backend.documentText()
  await write(`{"id":${wrong}}`)
  await backend.restore(before)
  await oracle.changed('restore', (model) => model.restore(model.view))
  if (!(await backend.documentText()).includes(right)) throw new Failure('large integers', `ticket/Link: the id is not back at ${right}`)
  await write('{"_exists":false}')
})

/** A node with a lower limit would leave entities out of a copy. */
const needSameRules = ({ mode }: Story) => need(!mode.rules || mode.site !== 'cluster', 'the nodes have different rules')

export const copy = move('the backend copies the room, and a new page opens the copy', async (story) => {
  needSameRules(story)
  const other = await story.backend.copy(story.line)
  await story.visit(other.room, () => story.check(true))
  await other.delete()
})

export const recreateEmpty = move('the backend deletes the room and creates it empty', (story) => recreate(story, {}, () => story.backend.create()))

export const recreateFromMoment = move('the backend deletes the room and creates it as it was after line {moment}', (story, { view, snapshot }) =>
  recreate(story, view, () => story.backend.create(snapshot)),
)

export const recreateFromCopy = move('the backend copies the room, deletes it and copies it back', async (story) => {
  needSameRules(story)
  const other = await story.backend.copy(story.line)
  await recreate(story, story.now.view, () => story.backend.createFrom(other))
  await other.delete()
})

export const setRole = move('the backend makes the session of {page} a {word}', async (story, page, role) => {
  needRole(story, role)
  need(page.online && !page.hidden, `${page.name} has no session with a role`)
  need(!page.grant, `${page.name} has a grant`)
  await story.backend.setRole(page.clientId, role)
  page.ownRole = role
  story.oracle.marks.note(page)
})

export const follow = move('a follower opens the change stream', ({ follower, backend }) => {
  need(!follower.following, 'the stream is open')
  return follower.follow(backend)
})

/** For stories that are written by hand. The model knows only the edits that pages have sent, and not the edits that a client has lost. */
export const expect = move('the room must have {patch}', ({ now }, patch) => {
  const all = Object.entries(patch).flatMap(([key, fields]) => Object.entries(fields).map(([field, expected]) => ({ key, field, expected, actual: valueIn(now.view, key, field) })))
  need(all.length > 0 && Object.keys(patch).every(isKnown), 'name fields of components that the application has')
  refute('the room is as the story says', all.filter(({ actual, expected }) => !equal(actual, expected)).map((found) => describe(found, 'the room has', 'and must have')))
})
