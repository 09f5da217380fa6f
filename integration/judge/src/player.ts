// Plays moves in a story, and keeps the lines that say what has happened.
import { Impossible } from './failure'
import { nothing } from './moves/move'
import type { Line } from './moves/move'
import type { Story } from './story'
import { formatLine } from './storyfile'

export class Player {
  /** The moves so far. */
  readonly lines: Line[] = []

  constructor(readonly story: Story) {}

  /** Plays a move. If the move is impossible now, it has no effect, and the result says why. */
  async play(line: Line): Promise<Impossible | undefined> {
    const { story } = this
    const waited = story.unchecked
    if (!waited) line = { ...line, after: undefined }
    if (line.after === undefined) await story.check()
    this.lines.push(line)
    if (line.after !== undefined) await story.wait(line.after)
    story.trace?.(formatLine(line))
    story.oracle.timeline.line = line.number
    story.backend.node = line.number % story.site.variants.length
    try {
      await line.move.play(story, line.args)
      story.unchecked = true
    } catch (error) {
      if (!(error instanceof Impossible)) throw error
      story.trace?.(`#     not played: ${error.message}`)
      this.lines.pop()
      if (waited) this.lines.push({ ...line, move: nothing, args: [] })
      story.unchecked = waited
      return error
    }
  }
}
