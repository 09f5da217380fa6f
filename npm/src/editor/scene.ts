import { list, number, point, string } from './fields.js'
import { boundsOf, type Box, onBoard, pointRect, type Rect, union } from './geometry.js'
import { Grid, Index } from './indexes.js'
import { isRank, rankAbove } from './rank.js'
import type { Components, Patch, Point, Reference } from './types.js'

const typesByTag = new Map([
  ['sticky-note', 'note'],
  ['elbow-arrow', 'arrow'],
  ['arc-arrow', 'arrow'],
])

export const compare = (a: string, b: string) => Number(a > b) - Number(a < b)

const sortedBy = (numbers: Map<string, number>, ids: Iterable<string>) => [...ids].sort((a, b) => numbers.get(a)! - numbers.get(b)!)

type Kind = 'blocks' | 'frames' | 'elbowArrows'

/** The entities of a board as a tree of blocks, and the patch of all that was written to them. */
export class Scene {
  private readonly entities = new Map<string, Components>()
  /** The ids of the blocks, by their parent. The blocks without a parent are under `undefined`. */
  private readonly childrenOf = new Index<string | undefined>()
  private readonly grids: Record<Kind, Grid> = {
    blocks: new Grid((id) => this.get(id).block && union([this.bounds(id), boundsOf(this.box(id))])),
    frames: new Grid((id) => (this.type(id) === 'frame' ? this.bounds(id) : undefined)),
    elbowArrows: new Grid(
      (id) => this.get(id).block && this.get(id).elbowArrow && union([this.bounds(id), ...this.path(id).map(pointRect)]),
    ),
  }
  /** The ids of the blocks that have a connector, by each of its stored ends and by their parent. */
  private readonly connectorsOf = new Index<unknown>()
  /** Numbers that ascend in the order of `ids`, and in that of `children`. */
  private readonly createdAt = new Map<string, number>()
  private readonly indexedAt = new Map<string, number>()
  private clock = 0
  /** A cache. If a block is in it, so are its ancestors. */
  private readonly boxes = new Map<string, Box>()
  private patch: Patch = {}
  private topRank?: string

  constructor(state: Record<string, object>) {
    for (const [key, fields] of Object.entries(state)) {
      if (typeof fields !== 'object' || Array.isArray(state))
        throw new TypeError("Board takes a document's state: new Board(document.state)")
      const [id, name] = key.split(/\/(.*)/s)
      if (!('_exists' in fields) || fields._exists) this.setComponent(id, name, { ...fields })
    }
    for (const id of this.ids()) this.updateIndexes(id, 'add')
    this.topRank = this.ids()
      .map((id) => this.rank(id))
      .filter(isRank)
      .sort()
      .pop()
  }

  /** Lists the entities that have a block. */
  ids(): string[] {
    return [...this.entities.keys()].filter((id) => this.get(id).block)
  }

  get(id: string): Components {
    return this.entities.get(id) ?? {}
  }

  /** Returns a stored reference if it leads to a block. */
  existing(id: unknown): string | undefined {
    return typeof id === 'string' && this.get(id).block ? id : undefined
  }

  /** Returns the id of the shape that a caller has given as the member `name`, or throws. */
  find(name: string, reference?: Reference): string {
    const id = this.existing(typeof reference === 'string' ? reference : reference?.id)
    if (id === undefined) throw new TypeError(`${name} must be a shape on this board, or its id; add that shape first`)
    return id
  }

  /** Returns an id for a new shape, or throws if the given id cannot be used. */
  newId(id: string = crypto.randomUUID()): string {
    // A page keeps 36 bytes of an id.
    if (typeof id !== 'string' || !/^[\w.:-]{1,36}$/.test(id) || id === 'SINGLETON')
      throw new TypeError('id must have 1 to 36 ASCII letters, digits or the signs _ . : -, and must not be SINGLETON')
    if (this.entities.has(id)) throw new TypeError(`the board has the id ${id} already; choose another id, or leave it out`)
    return id
  }

  type(id: string): string {
    const tag = string(this.get(id).block?.tag, 'div')
    return typesByTag.get(tag) ?? tag
  }

  layer(id: string): Record<string, unknown> {
    return this.get(string(this.get(id).block?.layerId)).layer ?? {}
  }

  private rank(id: string): string {
    return string(this.get(id).block?.rank)
  }

  byRank(ids: string[]): string[] {
    return ids.toSorted((a, b) => compare(this.rank(a), this.rank(b)))
  }

  parent(id: string): string | undefined {
    return this.existing(this.get(id).block?.parentId)
  }

  children(parent: string | undefined): string[] {
    return this.childrenOf.get(parent)
  }

  /** Lists the blocks of a kind that touch an area, and perhaps others of that kind, in the order of `ids`. */
  near(kind: Kind, ...areas: Rect[]): string[] {
    return sortedBy(this.createdAt, new Set(areas.flatMap((area) => this.grids[kind].near(area))))
  }

  /** Is like `near`, but only for the children of a parent, and in their order. */
  childrenNear(kind: Kind, parent: string | undefined, area: Rect): string[] {
    const children = this.grids[kind].near(area).filter((id) => this.parent(id) === parent)
    return sortedBy(this.indexedAt, children)
  }

  /** Lists the blocks whose connector names one of some shapes, or that are a child of one, in the order of `ids`. */
  connectors(shapes: Iterable<string>): string[] {
    return sortedBy(this.createdAt, new Set([...shapes].flatMap((shape) => this.connectorsOf.get(shape))))
  }

  /** A block must leave the indexes before it changes, and enter them again afterwards. */
  private updateIndexes(id: string, action: 'add' | 'delete'): void {
    const { connector } = this.get(id)
    const parent = this.parent(id)
    this.childrenOf[action](parent, id)
    this.indexedAt.set(id, this.clock++)
    this.forgetPlace(id)
    if (connector) for (const end of [connector.startBlock, connector.endBlock, parent]) this.connectorsOf[action](end, id)
  }

  private forgetPlace(id: string): void {
    for (const grid of Object.values(this.grids)) grid.invalidate(id)
  }

  private setComponent(id: string, name: string, fields: Record<string, unknown>): void {
    if (!this.entities.has(id)) this.createdAt.set(id, this.clock++)
    this.entities.set(id, { ...this.get(id), [name]: fields })
  }

  /** Returns some blocks with all of their descendants. Without rules, parents may form a cycle. */
  subtree(ids: string[]): Set<string> {
    const found = new Set(ids)
    for (const id of found) for (const child of this.children(id)) found.add(child)
    return found
  }

  /** Returns where a block is on the board. It stores its position relative to its parent. */
  box(id: string): Box {
    const cached = this.boxes.get(id)
    if (cached) return cached
    const unknown = new Set<string>()
    let next: string | undefined = id
    while (next !== undefined && !this.boxes.has(next) && !unknown.has(next)) {
      unknown.add(next)
      next = this.parent(next)
    }
    let origin = next === undefined ? undefined : this.boxes.get(next)
    for (const one of [...unknown].reverse()) {
      const { position, size, rotateZ, flip } = this.get(one).block ?? {}
      const [x, y] = point(position)
      const [width, height] = point(size, 100)
      origin = { x: x + (origin?.x ?? 0), y: y + (origin?.y ?? 0), width, height, rotation: number(rotateZ), flip: list(flip).map(Boolean) }
      this.boxes.set(one, origin)
    }
    return origin!
  }

  /** Returns the area that a block takes up. The editor shows a note at least as high as it is wide. */
  bounds(id: string): Rect {
    const box = this.box(id)
    return boundsOf(box.height < box.width && this.type(id) === 'note' ? { ...box, height: box.width } : box)
  }

  /** Returns the stored corners of an elbow arrow, or the three points of an arc, on the board. */
  path(id: string): Point[] {
    const { elbowArrow, arcArrow } = this.get(id)
    const values = list(arcArrow ? (arcArrow.value ?? [0, 0, 0.5, 0.5, 1, 1]) : elbowArrow?.points)
    const length = arcArrow ? 3 : Math.max(2, Math.min(24, number(elbowArrow?.pointCount)))
    return Array.from({ length }, (_, n) => onBoard(this.box(id), point(values.slice(2 * n, 2 * n + 2))))
  }

  /** Writes the fields that differ, and creates the components that are missing. */
  write(id: string, components: Components): void {
    if (this.get(id).block) this.updateIndexes(id, 'delete')
    for (const [name, given = {}] of Object.entries(components)) {
      const old = this.get(id)[name]
      const changes = Object.entries(given).filter(([field, value]) => JSON.stringify(value) !== JSON.stringify(old?.[field]))
      if (old && changes.length === 0) continue
      // These are the editor's own fields. If an app has added migrations to a component, pages run them all.
      const fields = { ...(!old && { _exists: true, _version: null }), ...Object.fromEntries(changes) }
      this.setComponent(id, name, { ...old, ...fields })
      this.patch[`${id}/${name}`] = { ...this.patch[`${id}/${name}`], ...fields }
    }
    this.updateIndexes(id, 'add')
    for (const moved of components.block ? this.subtree([id]) : []) {
      this.boxes.delete(moved)
      this.forgetPlace(moved)
    }
  }

  /** Gives a block a parent, and puts its corner at a point of the board. */
  place(id: string, [x, y]: Point, parent: string | undefined): void {
    const origin = parent === undefined ? { x: 0, y: 0 } : this.box(parent)
    this.write(id, { block: { position: [x - origin.x, y - origin.y], parentId: parent ?? null } })
    // A layer counts for more than a parent, so a block without a layer would lie beneath its parent.
    const layerId = parent === undefined ? undefined : this.get(parent).block?.layerId
    if (layerId && !this.get(id).block?.layerId) this.write(id, { block: { layerId } })
  }

  /** Puts a block on top of its siblings. */
  raise(id: string): void {
    this.topRank = rankAbove(this.topRank)
    this.write(id, { block: { rank: this.topRank } })
  }

  /** Deletes blocks with all of their components and descendants. */
  delete(ids: string[]): void {
    const all = this.subtree(ids)
    for (const id of all) this.updateIndexes(id, 'delete')
    for (const id of all) {
      for (const name of Object.keys(this.get(id))) this.patch[`${id}/${name}`] = { _exists: false }
      this.entities.delete(id)
      this.createdAt.delete(id)
      this.indexedAt.delete(id)
      this.boxes.delete(id)
    }
  }

  /** Says whether the patch changes a block or its text. */
  isChanged(id: string): boolean {
    return `${id}/block` in this.patch || `${id}/text` in this.patch
  }

  takePatch(): Patch {
    const { patch } = this
    this.patch = {}
    return patch
  }
}
