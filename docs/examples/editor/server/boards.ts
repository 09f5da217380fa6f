// The list of boards. Weft's webhooks keep it current, so showing it opens no room.
// It is a file here. With several backends, make it a table in your database.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { WebhookEvent } from '@weftsync/weft'
import { authorOf } from './author'

export interface Board {
  room: string
  title: string
  editedAt?: string
  editedBy?: string
  deleted?: boolean
  /** The entry of an erased board stays, so that no late webhook lists it again, and nobody gets a token for it. */
  erased?: boolean
  /** The sequence number of the last event that was applied. An event may come twice, and a retried one comes late. */
  sequence?: number
}

export class Boards {
  private readonly byRoom: Map<string, Board>

  constructor(private readonly file: string) {
    mkdirSync(dirname(file), { recursive: true })
    const stored = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Board[]) : []
    this.byRoom = new Map(stored.map((board) => [board.room, board]))
  }

  get(room: string): Board | undefined {
    return this.byRoom.get(room)
  }

  /** Lists the boards, beginning with the one that was edited last. */
  list(): Board[] {
    const boards = [...this.byRoom.values()].filter(({ erased }) => !erased)
    return boards.sort((a, b) => Date.parse(b.editedAt ?? '0') - Date.parse(a.editedAt ?? '0'))
  }

  update(room: string, change: Partial<Board>): Board {
    const board = { room, title: room, ...this.get(room), ...change }
    this.byRoom.set(room, board)
    writeFileSync(`${this.file}.tmp`, JSON.stringify([...this.byRoom.values()]), { flush: true })
    renameSync(`${this.file}.tmp`, this.file)
    return board
  }

  apply({ type, timestamp, data }: WebhookEvent) {
    const { room, sequence } = data
    if (sequence <= (this.get(room)?.sequence ?? -1)) return
    if (type === 'room.created') this.update(room, { sequence, deleted: false })
    if (type === 'room.deleted') this.update(room, { sequence, deleted: true })
    if (type === 'document.changed') this.update(room, { sequence, editedAt: timestamp, editedBy: data.authors?.map(authorOf)[0] })
  }
}
