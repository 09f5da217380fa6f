import type { Client } from '../client.js'
import { type Person, readPeople } from '../editor/people.js'
import { readState } from '../editor/board.js'
import type { Point } from '../editor/types.js'
import { Memory } from './memory.js'
import { View } from './view.js'

const maxBoards = 100

/** One connection of an agent. All of its changes have one client id, so one revert undoes them. */
export class Run {
  readonly clientId = `mcp-${crypto.randomUUID().slice(0, 8)}`
  /** By room, with the room that was used last at the end. */
  private readonly memories = new Map<string, Memory>()
  private writeChain: Promise<unknown> = Promise.resolve()

  constructor(
    readonly weft: Client,
    readonly name: string,
  ) {}

  memory(room: string): Memory {
    const memory = this.memories.get(room) ?? new Memory()
    this.memories.delete(room)
    if (this.memories.size >= maxBoards) {
      const rooms = [...this.memories.keys()]
      this.memories.delete(rooms.find((other) => this.memories.get(other)?.steps.length === 0) ?? rooms[0])
    }
    this.memories.set(room, memory)
    return memory
  }

  /** Runs changes one after the other, so that two of them do not draw into the same free space. */
  serialize<Result>(change: () => Promise<Result>): Promise<Result> {
    const result = this.writeChain.then(change)
    this.writeChain = result.catch(() => {})
    return result
  }

  /** Undoes the run's last changes on a board, and returns the server's answer with the board afterwards. */
  async revert(room: string, count: number) {
    const memory = this.memory(room)
    const body = { subject: this.name, clientId: this.clientId, from: memory.steps.at(-count)!.timestamp }
    const { entities, skipped, timestamp } = await this.weft.revertChanges({ room, 'Weft-On-Behalf-Of': this.name, body })
    memory.steps.length -= count
    const after = await this.view(room, timestamp)
    if (entities.created + entities.changed > 0) memory.recordOwnChange(await this.view(room, timestamp - 1), after, timestamp)
    return { entities, skipped, after }
  }

  async view(room: string, at?: number): Promise<View> {
    const { state, timestamp } = await readState(this.weft, { room, at })
    return new View(state, timestamp)
  }

  async people(room: string): Promise<Person[]> {
    const all = await readPeople(this.weft, { room })
    return all.filter(({ userId, selected }) => userId !== this.name || selected.length > 0)
  }

  /** Shows the agent's cursor. The work does not depend on that, and a key that only reads may not do it. */
  async showCursor(room: string, position: Point): Promise<void> {
    const user = { _exists: true, _version: null, userId: this.name, sessionId: this.clientId, name: this.name, color: '#0d9488', position }
    const body = { ephemeralPatches: [{ [`${this.clientId}/user`]: user }] }
    await this.weft.putPresence({ room, client: this.clientId, ttl: '2m', body }, { signal: AbortSignal.timeout(5000) }).catch(() => {})
  }

  async leave(): Promise<void> {
    await Promise.allSettled(
      [...this.memories.keys()].map((room) =>
        this.weft.deletePresence({ room, client: this.clientId }, { signal: AbortSignal.timeout(1500) }),
      ),
    )
  }
}
