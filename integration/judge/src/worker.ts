// A worker plays one story at a time, because the published client has one clock and one WebSocket for each process.
import { Allowances } from './allowances'
import { Failure } from './failure'
import { modeNamed } from './modes'
import type { Mode } from './modes'
import { wouldBeCycle } from './moves/move'
import type { Line } from './moves/move'
import { Player } from './player'
import { shrink } from './shrink'
import { ProcessSite } from './site/processes'
import { SimulatedSite } from './site/simulated'
import { improvise } from './steps/course'
import { Story } from './story'
import { format, formatLine, parse } from './storyfile'

export interface Job {
  /** A seed of a mode, or a story's text. */
  source: { mode: string; seed: number } | { file: string; text: string }
  /** The allowances that do not apply. */
  lifted?: string[]
  /** Whether all pages run the browser module, whatever the mode says. */
  module?: boolean
  shrink?: boolean
  traced?: boolean
}

export interface Result {
  moves: number
  /** How often each allowance was used. */
  used: Record<string, number>
  /** `unplayable` means that the story is at fault, and not the server. */
  failure?: { law: string; message: string; unplayable: boolean }
  /** The story, if it has failed or was traced. It is shrunk if the job asks for that. */
  text?: string
  /** The story without frames. */
  plain: string
}

interface Played {
  story: Story
  lines: Line[]
  trace: string[]
  failure?: Failure
}

const unplayable = 'the story can be played'
/** Real processes are slow, so their stories are shrunk for this many milliseconds at most. */
const shrinkRealFor = 180_000

async function play(mode: Mode, { lifted = [], traced, module }: Omit<Job, 'source'>, moves: (player: Player) => Promise<void>): Promise<Played> {
  if (module) mode = { ...mode, module: 'all' }
  const site = mode.site === 'simulated' ? new SimulatedSite(mode) : new ProcessSite(mode, process.env.WEFT_BIN!)
  const [trace, close] = [[`mode ${mode.name}`], () => site.close()]
  const note = traced ? (line: string) => void trace.push(line) : undefined
  const story = new Story(site, new Allowances(lifted, note), note)
  const player = new Player(story)
  process.on('exit', close)
  try {
    await story.begin()
    await moves(player)
    await story.check()
    await story.showTabs()
    return { story, lines: player.lines, trace }
  } catch (error) {
    const log = site instanceof ProcessSite ? `\nThe site's log ends:\n${site.log}` : ''
    return { story, lines: player.lines, trace, failure: error instanceof Failure ? error : new Failure((error as Error).message.slice(0, 30), `${(error as Error).stack}${log}`) }
  } finally {
    process.off('exit', close)
    close()
  }
}

/** Plays lines for the shrinker, which leaves out the moves that have become impossible. */
const loosely = (lines: Line[]) => async (player: Player) => {
  for (const line of lines) await player.play(line)
}

/** Plays a saved story, all of whose moves must be possible. Only an allowance's own story may end at the move that it avoids. */
const strictly = (file: string, lines: Line[]) => async (player: Player) => {
  const { story } = player
  for (const line of lines) {
    const impossible = await player.play(line)
    if (impossible && file.endsWith(`allowances/${story.allowances.avoided}.story`)) return
    // The module keeps the link that the published client has lost, so its user sees the cycle and cannot make it.
    if (impossible?.message === wouldBeCycle && story.mode.module === 'all' && file.endsWith('allowances/cycle-in-stored-copy.story')) return
    if (impossible) throw new Failure(unplayable, `"${formatLine(line)}" cannot be played: ${impossible.message}`)
  }
}

async function shrunk(first: Played, job: Job): Promise<Played> {
  const { mode } = first.story
  const deadline = mode.site === 'simulated' ? Infinity : Date.now() + shrinkRealFor
  let shortest = first
  await shrink(first.lines, async (lines) => {
    const played = Date.now() < deadline ? await play(mode, job, loosely(lines)) : undefined
    return played && played.failure?.law === first.failure!.law ? (shortest = played).lines : undefined
  })
  return shortest
}

async function work(job: Job): Promise<Result> {
  const { source } = job
  const plot = 'text' in source ? { ...source, ...parse(source.file, source.text) } : { mode: modeNamed(source.mode), seed: source.seed }
  const first = await play(plot.mode, job, 'lines' in plot ? strictly(plot.file, plot.lines) : (player) => improvise(player, plot.seed))
  const { story, lines, trace, failure } = first.failure && job.shrink ? await shrunk(first, job) : first
  return {
    moves: first.lines.length,
    used: first.story.allowances.used,
    failure: failure && { law: failure.law, message: failure.message, unplayable: failure.law === unplayable },
    plain: format({ mode: story.mode, lines }),
    text: job.traced ? trace.join('\n') : failure && failure.law !== unplayable ? format({ mode: story.mode, lines }) : undefined,
  }
}

for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect']) process.on(event, () => process.exit(0))
process.on('message', (job: Job) => void work(job).then((result) => process.send!(result)))
