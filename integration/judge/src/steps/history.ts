// The steps of the modes with an archive.
import * as history from '../moves/history'
import * as pages from '../moves/pages'
import type { Moment } from '../oracle/timeline'
import { idOf } from '../view'
import type { Author, Step, Steps } from './author'
import { editOn, inHiddenTab, simpleSteps, thenMostReturn } from './common'

function anyRecorded({ random, story }: Author): Moment | undefined {
  const version = random.oneIn(3) && random.pick([...story.versions.values()])
  return version ? version.moment : random.pick(story.oracle.timeline.moments.filter(({ recorded }) => recorded))
}

const restoreMoment: Step = (author) => author.play(history.restoreMoment, anyRecorded(author))

const restorePart: Step = (author) => {
  const [{ random, story }, moment] = [author, anyRecorded(author)]
  const keys = Object.keys({ ...moment?.view, ...story.now.view }).sort().filter(() => random.oneIn(2))
  if (keys.length === 0 || random.oneIn(3)) return author.play(history.undeleteAll, moment)
  return author.play(random.oneIn(4) ? history.undeleteKeys : history.restoreKeys, keys, moment)
}

/** The connected writers work on two components, so that their edits meet. */
const quarrel: Step = async (author) => {
  const { random, story } = author
  const keys = [author.anyKey(story.now.view), author.anyKey(story.now.view)]
  for (let n = random.below(6); n > 0; n--) {
    const [page, key] = [author.anyPage((page) => page.online && page.writes), random.pick(keys)]
    if (page && key) await (random.oneIn(5) ? author.play(pages.remove, page, idOf(key)) : editOn(author, page, key))
    await story.check()
  }
}

/** Reverts one or two of the authors since a moment. */
function revertSince(author: Author, start: Moment): Promise<void> {
  const { random, story } = author
  const since = story.oracle.timeline.moments.slice(start.index + 1)
  const authors = new Set([random.pick(since), random.oneIn(3) ? random.pick(since) : undefined].flatMap((moment) => moment?.author ?? []))
  return author.play(history.revert, authors.size > 0 ? [...authors] : undefined, start, random.oneIn(3) ? random.pick(since) : story.now)
}

const revert: Step = async (author) => {
  await quarrel(author)
  await revertSince(author, author.random.pick(author.story.oracle.timeline.revertible())!)
}

/** Returns a step that takes another step, and then reverts all of its authors. */
function revertedWhole(step: (author: Author, start: Moment) => unknown): Step {
  return async (author) => {
    const { story } = author
    const start = story.now
    await step(author, start)
    await story.check()
    await author.play(history.revertEverybody, start)
  }
}

/** Edits, restores and reverts, some of which are taken back at once. */
function denseSpan(author: Author, start: Moment): Promise<void> {
  const undoings: Steps = [[5, restoreMoment], [5, restorePart], [10, () => revertSince(author, start)]]
  return author.walk([...simpleSteps, ...undoings, [20, quarrel], [15, revertedWhole(() => author.walk(undoings, 1))], [5, inHiddenTab(undoings)]], 12)
}

export const historySteps: Steps = [
  [4, (author) => author.play(history.lookBack, anyRecorded(author))],
  [3, (author) => author.play(history.saveVersion, author.random.oneIn(2) ? author.story.now : anyRecorded(author))],
  [3, restoreMoment],
  [5, restorePart],
  [1, (author) => thenMostReturn(author, () => author.play(history.restoreDeletedRoom, anyRecorded(author)))],
  [10, revert],
  [3, revertedWhole(denseSpan)],
]
