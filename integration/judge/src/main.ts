// The judge: stories of whole published clients and a backend, held against a model. README.md says how to run it.
import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { modeNamed, modes } from './modes'
import type { Mode } from './modes'
import { runAll } from './pool'
import type { Play } from './pool'
import { Report } from './report'
import { parse } from './storyfile'
import { table } from './table'
import type { Name } from './table'

type Task = (play: Play) => Promise<void>

const repository = path.join(import.meta.dirname, '../../..')
const stories = 'integration/judge/stories'
const read = (file: string) => fs.readFileSync(path.resolve(repository, file), 'utf8')
const isSimulated = ({ site }: Mode) => site === 'simulated'
const report = new Report()

/** The suite is "test" for the simulator's fixed seeds, "test:long" for the fixed seeds of real processes, or "fresh". */
const suite = process.argv[2] ?? 'fresh'
const settings = suite === 'fresh' ? process.env : {}
const list = (name: string) => settings[name]?.split(/[,\s]+/).filter(Boolean) ?? []

function count(name: string, least: number): number | undefined {
  const text = settings[name]
  if (text && !(/^\d{1,9}$/.test(text) && Number(text) >= least)) throw new Error(`${name} must be a whole number from ${least} to 999999999, not "${text}"`)
  return text ? Number(text) : undefined
}

const lifted = list('JUDGE_LIFT')
const traced = !['', '0', 'false', 'no'].includes(settings.JUDGE_TRACE ?? '')

/** One fault fails many seeds, so only the first failures are shrunk and printed. */
const maxShrunk = 3

function seedTask({ name: mode }: Mode, seed: number): Task {
  return async (play) => {
    const [began, shrink] = [Date.now(), report.failed < (count('JUDGE_SHRINK', 0) ?? maxShrunk)]
    const result = await play({ source: { mode, seed }, lifted, traced, shrink })
    const again = `To see every frame: make judge JUDGE_MODE=${mode} JUDGE_SEED=${seed} JUDGE_TRACE=1${lifted.length > 0 ? ` JUDGE_LIFT=${lifted.join()}` : ''}`
    report.count(mode, result, Date.now() - began)
    report.verdict(`${mode}, seed ${seed}`, result.failure?.message, shrink || traced ? result.text : undefined, shrink && lifted.length === 0 ? `To keep it as a test, save these lines as ${stories}/NAME.story\n${again}` : again)
  }
}

/** A saved story must pass. The story of an allowance must also fail without that allowance, and with the browser module too, unless it is a limit of the published client. */
function fileTask(file: string, allowance?: Name): Task {
  const source = { file, text: read(file) }
  parse(file, source.text)
  return async (play) => {
    const began = Date.now()
    const result = await play({ source, lifted, traced })
    if (!allowance) report.count('saved stories', result, Date.now() - began)
    if (result.failure || !allowance) return report.verdict(file, result.failure?.message, result.text)
    const { failure } = await play({ source, lifted: [allowance] })
    const obsolete = `this story passes without the allowance ${allowance}. Take that out of src/table.ts, and move the story up to ${stories}`
    report.verdict(file, !failure ? obsolete : failure.unplayable ? failure.message : undefined)
    const withModule = await play({ source, lifted: [allowance], module: true })
    const remains = !withModule.failure || withModule.failure.unplayable ? `the module does not need ${allowance}. Make that a limit of the published client in src/table.ts` : undefined
    report.verdict(`${file}, with the browser module`, 'limit' in table[allowance] ? withModule.failure?.message : remains, withModule.text)
  }
}

/** Returns the saved stories of some modes, and checks that the table, its stories and the manual agree. */
function savedTasks(chosen: Mode[]): Task[] {
  const storyOf = (name: string) => `${stories}/allowances/${name}.story`
  const entries = fs.readdirSync(path.join(repository, stories), { recursive: true, encoding: 'utf8' }).filter((name) => !path.basename(name).startsWith('.'))
  const files = entries.map((name) => `${stories}/${name}`).filter((file) => fs.statSync(path.join(repository, file)).isFile()).sort()
  function needRow(name: string, page: string, heading: string, cell: string): void {
    const listed = read(page).split(`# ${heading}\n`).at(1)?.includes(`| ${cell} |`)
    if (!listed) report.verdict(name, `${page} lacks the row "${cell}" under "${heading}"`)
  }
  for (const [name, entry] of Object.entries(table)) {
    if (!files.includes(storyOf(name))) report.verdict(name, `this allowance needs the story ${storyOf(name)}`)
    if ('limit' in entry) needRow(name, 'docs/reference/published-client.md', 'The published client', entry.limit)
    if ('fault' in entry) needRow(name, 'docs/reference/resync.md', 'Known faults', entry.fault)
  }
  return files.filter((file) => chosen.includes(parse(file, read(file)).mode)).map((file) => fileTask(file, (Object.keys(table) as Name[]).find((name) => storyOf(name) === file)))
}

/** A seed must give the same frames every time, and its text must give them too. Shrinking relies on both. */
function repeatTask({ name: mode }: Mode): Task {
  const frames = (trace = '') => trace.match(/^#\s+\d+ ms: .*/gm)?.join('\n')
  return async (play) => {
    const job = { source: { mode, seed: 0 }, traced: true }
    const [first, second] = [await play(job), await play(job)]
    const replayed = await play({ source: { file: 'seed 0', text: first.plain }, traced: true })
    report.verdict(`${mode}, seed 0, three times`, first.text === second.text && frames(first.text) === frames(replayed.text) ? undefined : 'the frames differ from one run to the next')
  }
}

function needProcesses(chosen: Mode[]): void {
  if (!chosen.every(isSimulated) && !fs.existsSync(process.env.WEFT_BIN ?? '')) throw new Error('WEFT_BIN must name the weft binary, which "make build" writes to bin/weft')
  if (chosen.some(({ site }) => site === 'cluster') && spawnSync('redis-server', ['--version']).error) throw new Error("the cluster's modes need redis-server in the PATH")
}

async function main(): Promise<void> {
  const variables = ['MODE', 'SEED', 'SEEDS', 'STORY', 'TRACE', 'LIFT', 'SHRINK', 'WORKERS'].map((name) => `JUDGE_${name}`)
  const misspelt = Object.keys(settings).find((name) => name.startsWith('JUDGE_') && !variables.includes(name))
  if (misspelt) throw new Error(`there is no variable ${misspelt}; the variables are ${variables.join(', ')}`)
  const unknown = lifted.find((name) => !Object.hasOwn(table, name))
  if (unknown) throw new Error(`JUDGE_LIFT: there is no allowance "${unknown}"; the allowances are ${Object.keys(table).join(', ')}`)
  const file = settings.JUDGE_STORY
  if (file && !fs.statSync(path.resolve(repository, file), { throwIfNoEntry: false })?.isFile()) throw new Error(`JUDGE_STORY: ${path.resolve(repository, file)} is not a file`)
  const named = file ? [parse(file, read(file)).mode] : list('JUDGE_MODE').map(modeNamed)
  const chosen = named.length > 0 ? named : modes.filter((mode) => isSimulated(mode) !== (suite === 'test:long'))
  needProcesses(chosen)
  if (file) return runAll(1, [fileTask(file)])

  const first = suite === 'fresh' ? (count('JUDGE_SEED', 0) ?? randomInt(1000, 900_000_000)) : 0
  const seedsOf = (mode: Mode) => (suite === 'fresh' ? (count('JUDGE_SEEDS', 1) ?? (settings.JUDGE_SEED ? 1 : isSimulated(mode) ? 200 : 6)) : mode.stories)
  console.log(`# Seeds from ${first}: ${chosen.map((mode) => `${seedsOf(mode)} in ${mode.name}`).join(', ')}`)
  const tasks = chosen.flatMap((mode) => Array.from({ length: seedsOf(mode) }, (_, i) => seedTask(mode, first + i)))
  if (suite !== 'fresh') tasks.push(...savedTasks(chosen), ...chosen.filter(isSimulated).map(repeatTask))
  // Real processes mostly wait.
  await runAll(count('JUDGE_WORKERS', 1) ?? (chosen.every(isSimulated) ? Math.min(os.availableParallelism(), 8) : 6), tasks)
}

try {
  await main()
} catch (error) {
  console.error(`judge: ${(error as Error).message}`)
  process.exit(2)
}
report.print()
process.exitCode = report.failed > 0 ? 1 : 0
