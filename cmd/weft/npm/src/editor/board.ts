import type { Client, Input } from '../client.js'
import type { CallOptions } from '../request.js'
import { build } from './build.js'
import { isRank, rankAbove } from './rank.js'
import { neededFields, rankOf, shapeOf } from './read.js'
import type { Entities, NewShape, Shape } from './types.js'

type Patch = Record<string, { _exists: true }>

/** A copy of a board, to which you can add shapes. It sends nothing, and does not follow the room. */
export class Board {
  private readonly entities: Entities = new Map()
  private patch: Patch = {}
  private topRank?: string

  /** Takes the `state` of a document. Without it, the board is empty. */
  constructor(state: Record<string, object> = {}) {
    for (const [key, fields] of Object.entries(state)) {
      if (typeof fields !== 'object' || Array.isArray(state)) throw new TypeError("Board takes a document's state: new Board(document.state)")
      const [id, name] = key.split(/\/(.*)/s)
      if (!('_exists' in fields) || fields._exists) this.entities.set(id, { ...this.entities.get(id), [name]: { ...fields } })
    }
    this.topRank = [...this.entities.values()].map(rankOf).filter(isRank).sort().pop()
  }

  /** Lists the shapes by rank, lowest first, including the shapes that were added. */
  shapes(): Shape[] {
    return [...this.entities]
      .filter(([, { block }]) => block)
      .sort(([, a], [, b]) => Number(rankOf(a) > rankOf(b)) - Number(rankOf(a) < rankOf(b)))
      .map(([id]) => shapeOf(this.entities, id))
  }

  /** Puts a shape on top of the others, and returns it. If the shape is wrong, it throws a `TypeError` and adds nothing. */
  add(given: NewShape): Shape {
    // A language model often gives null for a member that it does not need.
    const shape = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null && value !== undefined)) as NewShape
    const { id = crypto.randomUUID() } = shape
    // A page keeps 36 bytes of an id.
    if (typeof id !== 'string' || !/^[\w.:-]{1,36}$/.test(id) || id === 'SINGLETON') throw new TypeError('id must have 1 to 36 ASCII letters, digits or the signs _ . : -, and must not be SINGLETON')
    if (this.entities.has(id)) throw new TypeError(`the board has the id ${id} already; choose another id, or leave it out`)
    const components = build(this.entities, shape)
    this.topRank = rankAbove(this.topRank)
    components.block = { ...components.block, rank: this.topRank }
    this.entities.set(id, components)
    for (const [name, fields] of Object.entries(components)) Object.assign(this.patch, { [`${id}/${name}`]: { _exists: true, _version: null, ...fields } })
    return shapeOf(this.entities, id)
  }

  /** Returns the patch for `patchDocument` that creates the shapes which were added since the last call. */
  takePatch(): Patch {
    const { patch } = this
    this.patch = {}
    return patch
  }
}

/** Reads a room's board, as it is now or as it was. It makes one request for every 1000 entities. */
export async function readBoard<Definitions>(
  client: Client<Definitions>,
  input: Pick<Input<'listEntities'>, 'room' | 'at' | 'version'>,
  options?: CallOptions,
): Promise<Board> {
  const state: Record<string, object> = {}
  for await (const { id, components } of (client as unknown as Client).all('listEntities', { ...input, fields: neededFields, limit: 1000 }, options)) {
    for (const [name, fields] of Object.entries(components)) state[`${id}/${name}`] = fields
  }
  return new Board(state)
}
