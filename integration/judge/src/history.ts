// The steps that need an archive: reading an earlier moment, going back to it, and undoing one author's edits.
import { isDeepStrictEqual } from 'node:util'
import { boardKey, viewOf } from './app'
import { backendClient } from './backend'
import type { When } from './backend'
import { mayDelete } from './clientfaults'
import { authorsOf, checkIsBack, revertEverybody, revertOnTrust, undoing } from './laws'
import { reverted } from './revert'
import { anyKey, anyPage, documentOf, editOn, inHiddenTab, recreate, steps, takeStep } from './steps'
import type { Step } from './steps'
import type { Moment, Story } from './story'

const json = JSON.stringify

/** Picks a moment that the history must have, and a way to name it. */
function anyMoment(story: Story): [When, Moment] {
  const version = story.random.oneIn(3) && story.random.pick([...story.versions])
  if (version) return [{ version: version[0] }, version[1]]
  const moment = story.random.pick(story.moments.filter(({ recorded }) => recorded))!
  return [{ at: moment.snapshot.timestamp }, moment]
}

const lookBack: Step = async (story) => {
  const [when, { snapshot }] = anyMoment(story)
  story.tell(`the backend reads the document ${json(when)}`)
  const read = await story.backend.document(when)
  if (!isDeepStrictEqual(read, snapshot)) throw new Error(`it is ${json(read)}, and was ${json(snapshot)}`)
}

const saveVersion: Step = async (story) => {
  const [when, moment] = story.random.oneIn(2) ? anyMoment(story) : [undefined, story.now]
  const name = `version-${story.serial()}`
  story.tell(`the backend saves ${when ? json(when) : 'the present'} as ${name}`)
  const { id } = await story.backend.saveVersion(name, when)
  story.versions.set(name, moment).set(id, moment)
}

const restoreMoment: Step = async (story) => {
  const [when, { snapshot }] = anyMoment(story)
  await undoing(story, 'restore', when)
  story.model.restore(viewOf(snapshot.state))
}

const restorePart: Step = async (story) => {
  const [when, { snapshot }] = anyMoment(story)
  const [then, now] = [viewOf(snapshot.state), documentOf(story)]
  const all = Object.keys({ ...then, ...now }).sort()
  const onlyDeleted = story.random.oneIn(2)
  const keys = onlyDeleted && !story.random.oneIn(3) ? undefined : all.filter(() => story.random.oneIn(2))
  if (keys?.length === 0) return
  await undoing(story, 'restore', { ...when, keys, onlyDeleted })
  const restored = (keys ?? all).filter((key) => (onlyDeleted ? !now[key] : key !== boardKey || then[key]))
  story.model.rewrite(Object.fromEntries(restored.map((key) => [key, [then[key]]])))
}

const restoreDeletedRoom: Step = (story) => {
  const [when, { snapshot }] = anyMoment(story)
  const request = { ...when, onlyDeleted: story.random.oneIn(2) }
  story.tell(`the backend deletes the room and restores it with ${json(request)}`)
  return recreate(story, viewOf(snapshot.state), () => story.backend.undo('restore', request))
}

/** Lets the connected writers work on two components, so that their edits meet. */
async function quarrel(story: Story) {
  const keys = [anyKey(story, documentOf(story)), anyKey(story, documentOf(story))]
  for (let n = story.random.below(6); n > 0; n--) {
    const [page, key] = [anyPage(story, (page) => page.online && page.traits.writes), story.random.pick(keys)]
    if (!key || !page?.view()[key]) continue
    if (key !== boardKey && mayDelete(page, key) && story.random.oneIn(5)) {
      story.tell(`${page.name} deletes ${key}`)
      page.remove(key)
    } else editOn(story, page, key)
    await story.check()
  }
}

const revert: Step = async (story) => {
  await quarrel(story)
  const known = story.moments.slice(story.moments.findLastIndex(({ edits }) => !edits))
  const [start, ...since] = known.slice(story.random.oneIn(2) ? 0 : story.random.below(known.length))
  const span = story.random.oneIn(3) ? since.slice(0, story.random.below(since.length) + 1) : since
  const author = story.random.pick(span.flatMap(({ edits }) => edits!))?.author
  const [from, to] = [start.snapshot.timestamp + 1, span.at(-1)?.snapshot.timestamp ?? 0]
  if (!author || to < from) return
  const page = story.pages.find(({ name }) => name === author)
  const who = page && story.random.oneIn(2) ? { subject: page.name } : { clientId: page?.clientId ?? backendClient }
  const { skipped = [] } = await undoing(story, 'revert', { from, to: span === since ? undefined : to, ...who })

  const edits = since.flatMap((moment) => moment.edits!.map((edit) => ({ ...edit, selected: edit.author === author && span.includes(moment) })))
  const { outcomes, unlessSkipped, skipped: { must, may } } = reverted(start.copy, edits)
  story.model.rewrite({ ...outcomes, ...Object.fromEntries(Object.entries(unlessSkipped).filter(([key]) => !skipped.includes(key))) })
  if (must.some((key) => !skipped.includes(key)) || skipped.some((key) => !may.includes(key))) {
    throw new Error(`the revert has skipped ${json(skipped)}; it must list ${json(must)}, and may list ${json(may)}`)
  }
}

/** Returns a step that reverts anybody, from a timestamp on. */
const revertFrom = (from: number): Step => async (story) => void (await revertOnTrust(story, { from, ...story.random.pick(authorsOf(story)) }))

/** Returns a step that does a restore or a revert, and takes it back at once, in either way. */
function takenBack(undo: Step): Step {
  return async (story) => {
    const [{ snapshot }, then] = [story.now, documentOf(story)]
    await undo(story)
    await story.check()
    const { timestamp } = story.now.snapshot
    if (timestamp === snapshot.timestamp) return
    if (story.random.oneIn(2)) await revertOnTrust(story, { from: timestamp, to: timestamp, clientId: backendClient })
    else {
      await undoing(story, 'restore', { at: snapshot.timestamp })
      story.model.restore(then)
      await story.check()
    }
    checkIsBack(story, then, 'taking that back')
  }
}

/** Plays a span of edits, restores and reverts, and then reverts all of its authors. */
const spanAndRevertAll: Step = async (story) => {
  const [{ snapshot }, then] = [story.now, documentOf(story)]
  await steps.patch[1](story)
  await story.check()
  const from = story.now.snapshot.timestamp
  if (from === snapshot.timestamp) return
  const { edit, add, remove, undo, patch } = steps
  const choice: typeof steps = {
    ...{ edit, add, remove, undo, patch, quarrel: [20, quarrel] },
    ...{ restore: [5, restoreMoment], restorePart: [5, restorePart], revert: [10, revertFrom(from)] },
    ...{ restoreBack: [5, takenBack(restoreMoment)], revertBack: [10, takenBack(revertFrom(from))], hiddenTab: [5, inHiddenTab([restoreMoment, revertFrom(from)])] },
  }
  for (let n = story.random.below(12); n >= 0; n--) await takeStep(story, choice, [])
  await revertEverybody(story, from, then)
}

/** The steps by name, each with its weight. */
export const historySteps: Record<string, [number, Step]> = {
  lookBack: [4, lookBack],
  saveVersion: [3, saveVersion],
  restoreMoment: [3, restoreMoment],
  restorePart: [5, restorePart],
  restoreDeletedRoom: [1, restoreDeletedRoom],
  revert: [8, revert],
  spanAndRevertAll: [2, spanAndRevertAll],
}
