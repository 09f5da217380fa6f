// The moves that need an archive: reading an earlier moment, going back to it, and undoing an author's changes.
import { boardKey } from '../app'
import { backendClient } from '../backend'
import type { When } from '../backend'
import { Failure, need } from '../failure'
import { Revert } from '../oracle/revert'
import type { Moment } from '../oracle/timeline'
import type { Story } from '../story'
import { describe, differences, equal, filtered, json, viewOf } from '../view'
import { move } from './move'
import { recreate, undoing } from './undoing'

/** Names a moment for the API: by a version's name or id if it has one, or else by its timestamp. */
function when({ mode, versions, line }: Story, moment: Moment): When {
  const [name, version] = [...versions].find(([, version]) => version.moment === moment) ?? []
  need(mode.archive && (version || moment.recorded), 'the history need not have that moment')
  return version ? { version: line % 2 ? name! : version.id } : { at: moment.snapshot.timestamp }
}

export const lookBack = move('the backend reads the moment after line {moment}', async (story, moment) => {
  const read = await story.backend.document(when(story, moment))
  if (!equal(read, moment.snapshot)) throw new Failure('moments are exact', `it is ${json(read)}, and was ${json(moment.snapshot)}`)
})

export const saveVersion = move('the backend saves the moment after line {moment} as a version', async (story, moment) => {
  const [name, past] = [`version-${story.line}`, when(story, moment)]
  const { id } = await story.backend.saveVersion(name, moment === story.now ? undefined : past)
  story.versions.set(name, { id, moment })
})

export const restoreMoment = move('the backend restores the moment after line {moment}', async (story, moment) => {
  await undoing(story, 'restore', when(story, moment))
  await story.oracle.changed('restore', (model) => model.restore(moment.view))
})

async function restorePart(story: Story, moment: Moment, keys: string[] | undefined, onlyDeleted: boolean): Promise<void> {
  const [then, now] = [moment.view, story.now.view]
  const { state } = story.now.snapshot
  const differs = (key: string) => !equal(then[key], now[key]) || (key !== boardKey && !equal(moment.snapshot.state[key], state[key]))
  await undoing(story, 'restore', { ...when(story, moment), keys, onlyDeleted })
  const restored = (keys ?? Object.keys(then)).filter((key) => (onlyDeleted ? !now[key] : key !== boardKey || then[key]))
  await story.oracle.changed('restore', (model) => {
    model.rewrite(restored, then)
    // A component that differs, if only in its version, is written whole, so no lost edit comes back into it.
    model.edit(filtered(then, (_, key) => restored.includes(key) && differs(key)))
  })
}

export const restoreKeys = move('the backend restores {words} as after line {moment}', (story, keys, moment) => restorePart(story, moment, keys, false))
export const undeleteKeys = move('the backend undeletes {words} as after line {moment}', (story, keys, moment) => restorePart(story, moment, keys, true))
export const undeleteAll = move('the backend undeletes all that existed after line {moment}', (story, moment) => restorePart(story, moment, undefined, true))

export const restoreDeletedRoom = move('the backend deletes the room and restores the moment after line {moment}', (story, moment) => {
  const request = { ...when(story, moment), onlyDeleted: story.line % 2 === 0 }
  return recreate(story, moment.view, () => story.backend.undo('restore', request))
})

/** Reverts the changes of some authors after `start` and up to `end`, in one call. */
async function revertSpan(story: Story, authors: string[], start: Moment, end: Moment): Promise<void> {
  const { oracle, now } = story
  const moments = oracle.timeline.revertible().filter(({ index }) => index >= start.index)
  need(story.mode.archive && moments[0] === start, 'the history need not have that span')
  const known = [backendClient, 'Script', ...story.pages.map(({ name }) => name)]
  need(authors.length > 0 && authors.every((author) => known.includes(author)), `the authors are ${known.join(', ')}`)
  need(start.snapshot.timestamp < end.snapshot.timestamp, 'the span is empty')
  // Under roles, scripts write with the subjects of the pages.
  const named = authors.map((author) => (author === backendClient || (!story.mode.roles && story.line % 2 === 0) ? { clientId: author.toLowerCase() } : { subject: author }))
  const span = { from: start.snapshot.timestamp + 1, to: end === now ? undefined : end.snapshot.timestamp }
  const { skipped = [], repairs = [] } = await undoing(story, 'revert', { ...span, ...(named.length > 1 ? { authors: named } : named[0]) })

  const selects = ({ author, index }: Moment) => authors.includes(author!) && index > start.index && index <= end.index
  const revert = new Revert(moments, selects, Boolean(story.mode.roles))
  await oracle.changed('revert', (model, { state }) => {
    const after = viewOf(state)
    const [fault] = revert.faults(after, skipped, repairs.map(({ key }) => key))
    if (fault) throw new Failure('a revert is right', fault)
    model.rewrite(differences(after, now.view).map(({ key }) => key), after)
  }, { since: start.index, undid: (change, key) => selects(change) && !skipped.includes(key) })
}

export const revert = move('the backend reverts {words} after line {moment} and up to line {moment}', revertSpan)

/** Naming all authors of a span gives the state before it. Singletons lose no field. */
export const revertEverybody = move('the backend undoes the work of all authors after line {moment}', async (story, start) => {
  const authors = new Set(story.oracle.timeline.moments.slice(start.index + 1).flatMap(({ author }) => author ?? []))
  await revertSpan(story, [...authors], start, story.now)
  for (const found of differences(story.now.view, start.view)) {
    if (found.key === boardKey && !(found.field in (start.snapshot.state[boardKey] ?? {}) && boardKey in start.view)) continue
    throw new Failure('reverting everybody', describe(found, 'after reverting everybody the room has', 'and it had'))
  }
})
