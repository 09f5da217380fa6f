// A move is one line of a story. It makes no random choice, so its sentence says all that happens.
import { roles } from '../app'
import type { Page } from '../browser/page'
import { need } from '../failure'
import type { Moment } from '../oracle/timeline'
import type { Story } from '../story'
import type { Fields, Patch } from '../view'

/** The blanks that a sentence may have. A line stores a page as its name, and a moment as the number of a line. */
interface Blanks {
  page: Page
  pages: Page[]
  moment: Moment
  word: string
  words: string[]
  number: number
  fields: Fields
  patch: Patch
}

export type Blank = keyof Blanks
type ValuesOf<S> = S extends `${string}{${infer B extends Blank}}${infer Rest}` ? [Blanks[B], ...ValuesOf<Rest>] : []

export interface Move<Values extends unknown[] = never> {
  sentence: string
  blanks: Blank[]
  /** Returns values as a line stores them. */
  store(values: Values): unknown[]
  play(story: Story, args: unknown[]): unknown
}

export interface Line {
  number: number
  move: Move
  args: unknown[]
  /** The milliseconds since the previous move. Without it, the previous move has come to rest and has been checked. */
  after?: number
}

/** A stranger has a role that the rules lack. */
export function needRole({ mode }: Story, role: string): void {
  const known = [...Object.keys(roles), 'stranger']
  need(mode.roles && known.includes(role), mode.roles ? `the roles are ${known.join(', ')}` : 'this mode has no roles')
}

function stored(blank: Blank, value: unknown): unknown {
  if (blank === 'pages') return (value as Page[]).map(({ name }) => name)
  if (blank === 'page') return (value as Page).name
  return blank === 'moment' ? (value as Moment).line : value
}

function resolved(story: Story, blank: Blank, arg: unknown): unknown {
  if (blank === 'pages') return (arg as string[]).map((name) => resolved(story, 'page', name))
  if (blank === 'page') {
    const page = story.pages.find(({ name }) => name === arg)
    need(page, `the pages of this mode are ${story.pages.map(({ name }) => name).join(', ')}`)
    return page
  }
  if (blank === 'patch') need(Object.values(arg as Fields).every((data) => data && typeof data === 'object'), 'a patch gives fields by key, as in {"title/Note":{"x":1}}')
  if (blank !== 'moment') return arg
  const moment = story.oracle.timeline.after(arg as number)
  need(moment.index > 0 && (arg as number) < story.line, `there is no moment after line ${arg as number}`)
  return moment
}

/** Defines a move. `first` marks the moves with which a story begins, before the room exists. */
export function move<S extends string>(sentence: S, play: (story: Story, ...values: ValuesOf<S>) => unknown, first = false): Move<ValuesOf<S>> {
  const blanks = [...sentence.matchAll(/\{(\w+)\}/g)].map(([, blank]) => blank as Blank)
  return {
    sentence,
    blanks,
    store: (values) => blanks.map((blank, i) => stored(blank, values[i])),
    play(story, args) {
      need(first === (story.now.index === 0), first ? 'the room exists' : 'the room must be created first')
      return play(story, ...(blanks.map((blank, i) => resolved(story, blank, args[i])) as ValuesOf<S>))
    },
  }
}

export const wouldBeCycle = 'that would be a cycle'

export const nothing = move('nothing happens', () => {})
