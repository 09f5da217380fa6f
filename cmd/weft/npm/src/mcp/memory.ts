import type { DescribeOptions, Description } from '../editor/describe.js'
import type { View } from './view.js'

/** What the model knows of one board, and what it has done there. */
export class Memory {
  /** The timestamps of the run's changes that have not been undone, oldest first. */
  readonly steps: number[] = []
  /** When the model last read the board or its changes. */
  lastRead?: number
  /** The fingerprints of the shapes as the model has seen them. */
  private readonly seen = new Map<string, string>()

  /** Returns a text for the model, and notes the shapes that it lists. */
  show(view: View, options: DescribeOptions): string {
    return this.note(view, view.board.describe(options))
  }

  /** Is like `show`, for an excerpt. */
  showSome(view: View, ids: string[], budget: number): string {
    return this.note(view, view.excerpt(ids, budget))
  }

  private note(view: View, { text, ids }: Description): string {
    for (const id of this.seen.keys()) if (!view.shapes.has(id)) this.seen.delete(id)
    for (const id of ids) this.seen.set(id, view.fingerprint(id))
    return text
  }

  /** Says whether the model has seen a shape as it is in this view. */
  knows(view: View, id: string): boolean {
    return this.seen.has(id) && this.seen.get(id) === view.fingerprint(id)
  }

  /** Notes the model's own change. A shape of which it had missed someone's edit stays unknown. */
  carryOver(before: View, after: View): void {
    for (const id of after.shapes.keys()) {
      if (!before.shapes.has(id) || this.knows(before, id)) this.seen.set(id, after.fingerprint(id))
    }
  }
}
