// Finds the ids that a change concerns, without going through the whole board.

import { bottom, type Rect, right } from './geometry.js'

/** Sets of ids by a key. Each set is in the order in which its ids were added. */
export class Index<Key> {
  private readonly sets = new Map<Key, Set<string>>()

  get(key: Key): string[] {
    return [...(this.sets.get(key) ?? [])]
  }

  add(key: Key, id: string): void {
    this.sets.set(key, (this.sets.get(key) ?? new Set<string>()).add(id))
  }

  delete(key: Key, id: string): void {
    this.sets.get(key)?.delete(id)
  }
}

const cellSide = 512
const maxCells = 256
/** The cell of the areas that cover too many cells. Every search includes it. */
const everywhere = '*'

/** Returns the cells that an area touches, or undefined if there are too many. */
function cellsOf(area: Rect): string[] | undefined {
  const span = (from: number, to: number) => [Math.min(from, to), Math.max(from, to)].map((edge) => Math.floor(edge / cellSide))
  const [left, last] = span(area.x, right(area))
  const [top, lowest] = span(area.y, bottom(area))
  const columns = last - left + 1
  const length = columns * (lowest - top + 1)
  return length <= maxCells ? Array.from({ length }, (_, n) => `${left + (n % columns)},${top + Math.floor(n / columns)}`) : undefined
}

/** Ids by their place on the board. It catches up with the changes when it is searched. */
export class Grid {
  private readonly cells = new Index<string>()
  private readonly cellsById = new Map<string, string[]>()
  private readonly outdated = new Set<string>()

  /** `areaOf` returns undefined for an id that does not belong in the grid. */
  constructor(private readonly areaOf: (id: string) => Rect | undefined) {}

  /** Notes that an id is new or gone, or may have another area. */
  invalidate(id: string): void {
    this.outdated.add(id)
  }

  /** Returns the ids whose areas touch an area, and perhaps others, in no particular order. */
  near(area: Rect): string[] {
    for (const id of this.outdated) this.place(id)
    this.outdated.clear()
    const cells = cellsOf(area)
    return [...(cells ? new Set([...cells, everywhere].flatMap((cell) => this.cells.get(cell))) : this.cellsById.keys())]
  }

  private place(id: string): void {
    for (const cell of this.cellsById.get(id) ?? []) this.cells.delete(cell, id)
    this.cellsById.delete(id)
    const area = this.areaOf(id)
    if (!area) return
    const cells = cellsOf(area) ?? [everywhere]
    for (const cell of cells) this.cells.add(cell, id)
    this.cellsById.set(id, cells)
  }
}
