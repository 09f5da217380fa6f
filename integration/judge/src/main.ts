// The judge: random stories of whole published clients and a backend, held against a model. CONTRIBUTING.md says how to run it.
import { Batch, events, programme } from './events'
import type { Played } from './events'
import { historySteps } from './history'
import { Random } from './random'
import { playWithRoles, roleSites } from './roles/play'
import { roleSteps } from './roles/steps'
import { RoleStory } from './roles/story'
import { playUnderRules, ruledEvents, ruledSites } from './rules/play'
import { ruledSteps } from './rules/steps'
import { RuledStory } from './rules/story'
import { Site, allModes } from './site'
import type { Mode } from './site'
import { steps, takeStep } from './steps'
import { Story } from './story'

/**
 * Seeds run in batches, each in a room of its own, and share the events of their site. The number of the batch
 * decides those, so a seed meets the same events when it runs alone.
 */
const batchSize = 20
/** The most steps between two events. */
const mostSteps = 20

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}

function count(name: string, fallback: number): number {
  const text = process.env[name] || `${fallback}`
  return /^\d{1,9}$/.test(text) ? Number(text) : fail(`${name} must be a whole number, not ${text}`)
}

function names<T extends string>(name: string, known: T[], fallback: T[]): T[] {
  const list = process.env[name] ? (process.env[name].split(',') as T[]) : fallback
  return list.every((item) => known.includes(item)) ? list : fail(`${name} must be a list of ${known.join(', ')}`)
}

const binary = process.env.WEFT_BIN || fail('WEFT_BIN must name the weft binary')
const first = count('JUDGE_SEED', 0)
const seeds = count('JUDGE_SEEDS', batchSize) || fail('JUDGE_SEEDS must be at least 1')
const traced = count('JUDGE_TRACE', 0) > 0
const known = [...allModes, ...ruledSites.keys(), ...roleSites.keys()]
const modes = names('JUDGE_MODE', known, known)
const without = names('JUDGE_WITHOUT', Object.keys({ ...steps, ...historySteps, ...events, ...ruledSteps, ...ruledEvents, ...roleSteps }), [])

async function play(batch: Batch, number: number) {
  const choice = batch.site.hasArchive ? { ...steps, ...historySteps } : steps
  const walk = () =>
    batch.each(async (story) => {
      for (let n = story.random.below(mostSteps); n >= 0; n--) await takeStep(story, choice, without)
    })
  await batch.site.open()
  await batch.each((story) => story.begin(!without.includes('follow')))
  for (const name of ['restart', 'backUp', ...new Random(~number).shuffled(programme[batch.site.mode])] as const) {
    if (batch.stories.every((story) => story.failure)) return
    await walk()
    if (!without.includes(name)) await events[name](batch)
  }
  await walk()
  await batch.each((story) => story.end())
}

/** Runs seeds of one batch, and returns the stories. */
function run(mode: string, from: number, to: number): Promise<Played[]> {
  const site = new Site(binary, ruledSites.get(mode) ?? roleSites.get(mode) ?? (mode as Mode))
  const [seeds, number] = [Array.from({ length: to - from }, (_, i) => from + i), Math.floor(from / batchSize)]
  if (ruledSites.has(mode)) return finish(new Batch(site, seeds.map((seed) => new RuledStory(site, seed, traced))), (batch) => playUnderRules(batch, number, without))
  if (roleSites.has(mode)) return finish(new Batch(site, seeds.map((seed) => new RoleStory(site, seed, traced))), (batch) => playWithRoles(batch, number, without))
  return finish(new Batch(site, seeds.map((seed) => new Story(site, seed, traced))), (batch) => play(batch, number))
}

/** Plays a batch to its end, and closes its site. */
async function finish<S extends Played>(batch: Batch<S>, play: (batch: Batch<S>) => Promise<void>): Promise<S[]> {
  const { site } = batch
  const close = () => site.close()
  process.on('exit', close)
  try {
    await play(batch)
  } catch (error) {
    console.log(`The site failed. Its log ends:\n${site.log}`)
    await batch.each(() => Promise.reject(error as Error))
  }
  await batch.each((story) => story.close())
  process.off('exit', close)
  close()
  return batch.stories
}

function report(mode: string, { seed, told, failure }: Played) {
  console.log(`\nFAILED: ${mode}, seed ${seed}\n${told.map((line) => `  ${line}\n`).join('')}${failure?.message.trim().replace(/^/gm, '  WRONG: ')}`)
  const skipped = without.length > 0 ? ` JUDGE_WITHOUT=${without.join()}` : ''
  console.log(`To run it alone, with every frame: make judge JUDGE_MODE=${mode} JUDGE_SEED=${seed} JUDGE_SEEDS=1 JUDGE_TRACE=1${skipped}`)
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(2))

let failures = 0
for (const mode of modes) {
  for (let from = first, to; from < first + seeds; from = to) {
    to = Math.min(first + seeds, (Math.floor(from / batchSize) + 1) * batchSize)
    const stories = await run(mode, from, to)
    const failed = stories.filter((story) => story.failure)
    for (const story of failed) report(mode, story)
    failures += failed.length
    const checks = stories.reduce((sum, story) => sum + story.checks, 0)
    console.log(`${mode}, seeds ${from} to ${to - 1}: ${checks} checks passed, ${failed.length} seeds failed`)
  }
}
process.exitCode = failures > 0 ? 1 : 0
