// The steps of the modes with rules for values and trees.
import * as backend from '../moves/backend'
import * as pages from '../moves/pages'
import * as scripts from '../moves/scripts'
import { kindOf } from '../view'
import type { Step, Steps } from './author'
import { bringBack } from './common'
import { idsOf, newValues, recklessPatch, recklessPresence } from './values'

const moveFrame: Step = (author) => {
  const page = author.anyPage()!
  const key = author.anyKey(page.view, (key) => kindOf(key) === 'Frame')
  return key && author.play(pages.set, page, key, newValues(author, page.view, key, ['parent', 'position'], page.traits.lax))
}

/** Two pages each move one frame into the other: at the same time, or while one of them is offline. */
const cross: Step = async (author) => {
  const { random, story } = author
  const [first, second] = random.shuffled(story.pages.filter((page) => page.online))
  const [a, b] = random.shuffled(idsOf(story.now.view, 'Frame'))
  if (!second || !b) return
  if (!random.oneIn(3)) await author.play(pages.goOffline, first)
  await author.play(pages.set, first, `${a}/Frame`, { parent: b })
  await author.after(0).play(pages.set, second, `${b}/Frame`, { parent: a })
  if (!first.online && random.oneIn(2)) await bringBack(author, [first])
}

export const ruleSteps: Steps = [
  [24, moveFrame],
  [14, cross],
  [28, (author) => author.play(scripts.reckless, recklessPatch(author), recklessPresence(author))],
  [6, (author) => author.play(backend.recklessPatch, recklessPatch(author))],
  [3, (author) => author.play(backend.recklessRestore, recklessPatch(author))],
]
