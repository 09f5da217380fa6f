// The only way in which the judge accepts or avoids a wrong outcome: by an entry of the table, and counted.
import { Failure, need } from './failure'
import type { Findings } from './oracle/findings'
import { table } from './table'
import type { Allowance, Name } from './table'

type Entry = Allowance & { name: Name }

const entries: Entry[] = Object.entries(table).map(([name, entry]) => ({ ...entry, name: name as Name }))

/** The allowances of one story. */
export class Allowances {
  /** How often each allowance has been used. */
  readonly used: Record<string, number> = {}
  /** The allowance for which a move was last left out. */
  avoided?: Name

  /** `lifted` names the allowances that do not apply. */
  constructor(
    readonly lifted: string[],
    readonly trace?: (line: string) => void,
  ) {}

  /** Reports whether an allowance applies, and counts that. */
  use(name: Name): boolean {
    if (this.lifted.includes(name)) return false
    this.used[name] = (this.used[name] ?? 0) + 1
    this.trace?.(`#     allowance: ${name}`)
    return true
  }

  /** Makes the current move impossible if it would run into an allowance's situation. */
  avoid(name: Name, runsIntoIt: boolean): void {
    const avoids = runsIntoIt && this.use(name)
    if (avoids) this.avoided = name
    need(!avoids, `the judge avoids ${name}`)
  }

  /** Returns the first allowance that covers a finding, if any does. An allowance that applies comes before a lifted allowance. */
  covering<K extends keyof Findings>(kind: K, finding: Findings[K]): Entry | undefined {
    if ('page' in finding && finding.page.traits.module) return undefined
    const onlyModules = 'mode' in finding && finding.mode.module === 'all'
    const applies = (entry: Entry) => !onlyModules || !('limit' in entry)
    const covers = (entry: Entry) => applies(entry) && (entry[kind] as ((finding: Findings[K]) => unknown) | undefined)?.(finding)
    return entries.find((entry) => !this.lifted.includes(entry.name) && covers(entry)) ?? entries.find(covers)
  }

  /** Uses the allowance that covers a finding, or throws the failure. */
  excuse<K extends keyof Findings>(kind: K, finding: Findings[K], failure: Failure | (() => Failure)): Entry {
    const entry = this.covering(kind, finding)
    if (entry && this.use(entry.name)) return entry
    const { law, message } = failure instanceof Failure ? failure : failure()
    throw new Failure(entry?.name ?? law, message)
  }
}
