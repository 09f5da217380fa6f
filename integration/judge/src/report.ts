// The judge's output.
import { table } from './table'
import type { Result } from './worker'

const commented = (text: string) => text.trim().replace(/^/gm, '# ')

export class Report {
  passed = 0
  failed = 0
  readonly #modes = new Map<string, { stories: number; moves: number; failed: number; milliseconds: number }>()
  readonly #used = new Map<string, { times: number; stories: number }>()

  /** Counts a test. A failure is printed so that it can be saved as a story. */
  verdict(name: string, wrong: string | undefined, story?: string, advice?: string): void {
    if (wrong) this.failed++
    else this.passed++
    if (wrong || story) console.log([`\n# ${wrong ? 'FAILED' : 'passed'}: ${name}`, story, wrong && commented(`WRONG: ${wrong}`), wrong && advice && commented(advice)].filter(Boolean).join('\n'))
  }

  /** Adds a story to the totals of its mode and of the allowances. */
  count(mode: string, { moves, used, failure }: Result, milliseconds: number): void {
    const total = this.#modes.get(mode) ?? { stories: 0, moves: 0, failed: 0, milliseconds: 0 }
    this.#modes.set(mode, { stories: total.stories + 1, moves: total.moves + moves, failed: total.failed + (failure ? 1 : 0), milliseconds: total.milliseconds + milliseconds })
    for (const name in used) {
      const { times, stories } = this.#used.get(name) ?? { times: 0, stories: 0 }
      this.#used.set(name, { times: times + used[name], stories: stories + 1 })
    }
  }

  print(): void {
    const row = (first: string, ...rest: (string | number)[]) => console.log(`# ${first}`.padEnd(38) + rest.map((cell) => String(cell).padStart(10)).join(''))
    for (const [kind, heading] of [['limit', 'limits of the published client'], ['fault', 'known faults of Weft'], ['choice', 'choices of the server']]) {
      console.log()
      if (Object.values(table).some((entry) => kind in entry)) row(heading, 'uses', 'stories')
      else console.log(`# no ${heading}`)
      for (const [name, entry] of Object.entries(table)) if (kind in entry) row(`  ${name}`, this.#used.get(name)?.times ?? 0, this.#used.get(name)?.stories ?? 0)
    }
    console.log()
    row('modes', 'stories', 'failed', 'moves', 'seconds')
    for (const [mode, { stories, failed, moves, milliseconds }] of this.#modes) row(`  ${mode}`, stories, failed, moves, (milliseconds / 1000).toFixed(1))
    console.log(`\njudge: ${this.passed} passed, ${this.failed} failed`)
  }
}
