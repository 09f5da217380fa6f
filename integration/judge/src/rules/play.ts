// The course of the stories under rules: random steps, between events that concern the whole site.
import { isDeepStrictEqual } from 'node:util'
import { killAll } from '../events'
import type { Batch } from '../events'
import { Random } from '../random'
import type { Mode } from '../site'
import { writeRules } from './app'
import { takeRuledStep } from './steps'
import type { RuledStory } from './story'

/** The site of each mode that has rules. */
export const ruledSites = new Map<string, Mode>([
  ['rules', 'single'],
  ['rules-cluster', 'cluster'],
])

/** The most steps between two events. */
const mostSteps = 40

type Event = (batch: Batch<RuledStory>) => Promise<void>

async function checkNothingChanged(story: RuledStory) {
  const { state } = await story.backend.document()
  if (!isDeepStrictEqual(state, story.state)) throw new Error(`the room has ${JSON.stringify(state)}, and had ${JSON.stringify(story.state)}`)
}

/** In a cluster, the nodes replay the logs of their rooms, and must come to the verdicts that the other file gave. */
const swapFiles: Event = async (batch) => {
  const { site } = batch
  await batch.tell(site.single ? 'the node is stopped and started' : 'kill -9 of both nodes, which then start with the file of the other')
  site.moreFlags.reverse()
  if (!site.single) await batch.each((story) => story.fileOf.reverse())
  await batch.interrupt({ down: () => site.stop(site.single ? 'SIGTERM' : 'SIGKILL'), expect: checkNothingChanged })
}

const crash: Event = async (batch) => {
  await batch.tell('kill -9 of every process: the store loses its latest writes')
  await batch.interrupt({ down: killAll })
}

export const ruledEvents = { swapFiles, crash }

export async function playUnderRules(batch: Batch<RuledStory>, number: number, without: string[]) {
  const { site } = batch
  const walk = () =>
    batch.each(async (story) => {
      for (let n = story.random.below(mostSteps); n >= 0; n--) await takeRuledStep(story, without)
    })
  site.moreFlags = writeRules(site.newFolder()).slice(0, site.single ? 1 : 2).map((file) => ['--rules-file', file])
  await site.open()
  await batch.each((story) => story.begin())
  for (const name of ['swapFiles', ...new Random(~number).shuffled(['swapFiles', 'crash', 'crash'] as const)] as const) {
    if (batch.stories.every((story) => story.failure)) return
    await walk()
    if (!without.includes(name)) await ruledEvents[name](batch)
  }
  await walk()
  await batch.each((story) => story.end())
}
