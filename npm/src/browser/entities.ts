// What the user's changes of components mean for whole entities, as far as the screen shows them.
import { entityOf, isSingleton } from './patch.js'
import type { Patch } from './patch.js'
import type { Pending } from './pending.js'
import type { Def } from './schema.js'

export class Entities {
  /** The names of the document's components. */
  readonly #components: string[]

  constructor(
    defs: Def[],
    readonly isShown: (key: string) => boolean,
    readonly owner: { readonly pending: Pending },
  ) {
    this.#components = defs.filter(({ sync }) => sync === 'document').map(({ name }) => name)
  }

  /** Returns all keys of the document that an entity can have. */
  keysOf(id: string): string[] {
    return this.#components.map((name) => `${id}/${name}`)
  }

  /** Returns the entities to which a patch adds their first components of the document. */
  createdBy(patch: Patch, hadKey = this.isShown): string[] {
    const isAdded = (key: string) => patch[key]!._exists && !isSingleton(key) && this.owner.pending.schema(key)?.def.sync === 'document'
    return [...new Set(Object.keys(patch).filter(isAdded).map(entityOf))].filter((id) => !this.keysOf(id).some(hadKey))
  }

  /** Returns the entities of which a patch deletes all that the screen has of the document. */
  emptiedBy(patch: Patch): string[] {
    const deleted = Object.keys(patch).filter((key) => patch[key]!._exists === false)
    const stays = (key: string) => (key in patch ? patch[key]!._exists !== false : this.isShown(key))
    return [...new Set(deleted.map(entityOf))].filter((id) => !this.keysOf(id).some(stays))
  }

  /**
   * Returns the keys that the room must lack for a new entity. If its id is whole, a backend that knows it may have added other
   * components already.
   */
  claimsOf(id: string, patch: Patch, isCut: boolean): string[] {
    const own = this.keysOf(id).filter((key) => key in patch)
    return isCut && own.length > 0 ? this.keysOf(id) : own
  }

  /** Returns a key of a new entity if the room has had one of another sort under its id. An undo may bring that one back. */
  keyBesideFormer(id: string, patch: Patch): string | undefined {
    const former = this.keysOf(id).filter((key) => this.owner.pending.confirmed.components.has(key))
    return former.length > 0 && !former.some((key) => key in patch) ? this.keysOf(id).find((key) => key in patch) : undefined
  }
}
