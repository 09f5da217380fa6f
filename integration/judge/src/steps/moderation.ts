// The steps in which a user is banned or has a grant, while the others go on.
import { roles } from '../app'
import * as moderation from '../moves/moderation'
import * as outages from '../moves/outages'
import * as pages from '../moves/pages'
import * as scripts from '../moves/scripts'
import type { Step, Steps } from './author'
import { commonSteps, editOn, thenMostReturn } from './common'
import { forgeResync, roleSteps } from './roles'

/** A measure outlasts the crash of one node. A cluster may lose it together with Redis. */
const outage: Step = (author) => thenMostReturn(author, () => author.play(author.story.mode.site === 'cluster' ? outages.restart : outages.crash))

const meanwhile: Steps = [...commonSteps, ...roleSteps, [30, outage]]

const grant: Step = async (author) => {
  const { random, story } = author
  const page = author.anyPage()!
  if (random.oneIn(3)) await author.play(moderation.mute, page)
  else await author.play(moderation.grantRole, page, random.pick([...Object.keys(roles), 'teacher']))
  await editOn(author, page)
  await author.walk(meanwhile, 5)
  if (random.oneIn(2)) await author.play(scripts.claimLoss, page, 1, 'student')
  await author.play(story.mode.site === 'simulated' && random.oneIn(2) ? moderation.grantRunsOut : moderation.liftGrant, page)
  await forgeResync(author)
  await editOn(author, page)
}

const ban: Step = async (author) => {
  const page = author.anyPage()!
  await author.play(moderation.ban, page)
  await editOn(author, page)
  await author.walk(meanwhile, 5)
  await author.play(moderation.liftBan, page)
  await author.play(pages.connect, page)
}

export const moderationSteps: Steps = [
  [5, grant],
  [3, ban],
]
