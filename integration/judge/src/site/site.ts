// The server under test, as a story sees it.
import { createHmac } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { rulesFile } from '../app'
import type { Mode } from '../modes'
import type { Patch } from '../view'

const secret = 'the-judge-signs-its-tokens-with-this-text'
/** The environment of the server's processes. Redis 7.2 and later exit if they inherit a locale that the machine lacks. */
export const env = { ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('WEFT_'))), WEFT_AUTH_JWT_SECRET: secret, LC_ALL: 'C' }

export function token(roomId: string, canWrite: boolean, sub?: string, role?: string): string {
  const exp = Date.UTC(2100, 0) / 1000
  const body = [{ alg: 'HS256', typ: 'JWT' }, { roomId, canWrite, sub, role, exp }].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${body}.${createHmac('sha256', secret).update(body).digest('base64url')}`
}

/** A message of the protocol. */
export interface Frame {
  type: string
  clientId?: string
  messageId?: string
  timestamp?: number
  lastTimestamp?: number
  since?: number
  documentPatches?: Patch[]
  ephemeralPatches?: Patch[]
  /** The conditions of an edit. */
  expect?: Patch
  after?: string
  first?: number
  /** In an ack, the keys whose conditions have failed. */
  stale?: string[]
}

export interface Answer {
  status: number
  text: string
}

/** Gets the messages of a socket, or the lines of a stream. */
export interface Listener {
  text(text: string): void
  /** `code` is a close code or an HTTP status. */
  end(code: number, reason: string): void
}

/** A socket to a node. */
export interface Link {
  /** Later calls of the site find the message handled, unless the result is false: then the socket has closed first. */
  send(text: string): boolean | Promise<boolean>
  close(): void | Promise<void>
}

export abstract class Site {
  /** The data folder of the node, or of Redis. */
  store: string
  /** The folder of a single node's write-ahead log, or '' without a log. */
  wal: string
  /** Which of the `ruleVariants` each node has, from its next start on. */
  readonly variants: number[]
  readonly #root: string

  constructor(
    readonly mode: Mode,
    temporary: string,
  ) {
    this.#root = fs.mkdtempSync(path.join(temporary, 'weft-judge-'))
    this.store = this.newFolder()
    this.wal = mode.site === 'cluster' ? '' : this.newFolder()
    this.variants = mode.site === 'cluster' ? [0, 1] : [0]
  }

  newFolder(): string {
    return fs.mkdtempSync(path.join(this.#root, 'folder-'))
  }

  /** Writes a node's rules file, and returns its name, or '' if the mode has no rules. */
  protected writeRules(node: number): string {
    const [content, file] = [rulesFile(this.mode, this.variants[node]), path.join(this.#root, `rules-${node}.yaml`)]
    if (!content) return ''
    fs.writeFileSync(file, content)
    return file
  }

  /** Ends the site without waiting, so that it can run when the judge exits. */
  close(): void {
    fs.rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 })
  }

  /** Starts all processes that are not running, and waits until the site serves every room. */
  abstract start(): Promise<void>
  /** Stops every node cleanly. */
  abstract stop(): Promise<void>
  /** Kills every process. */
  abstract kill(): Promise<void>
  abstract export(room: string, folder: string): Promise<void>
  abstract import(room: string, folder: string): Promise<void>

  /** Calls the HTTP API. */
  abstract call(node: number, method: string, route: string, body?: string, type?: string): Promise<Answer>
  /** Opens a change stream, and returns the function that closes it. */
  abstract follow(node: number, route: string, lastEvent: string, listener: Listener): Promise<() => void>
  /** Opens a socket, or returns nothing if the node refuses. */
  abstract connect(node: number, query: string, protocols: string[], listener: Listener): Link | Promise<Link | undefined>

  /** Notes that time has passed. At least as much passes for the server before it is next spoken to. */
  abstract pass(milliseconds: number): void
  /** Waits until the listeners of all sockets have every message that the server has sent so far. */
  abstract drain(): Promise<void>
  /** Waits for a condition that no message announces, and reports whether it came true. */
  abstract eventually(holds: () => boolean | Promise<boolean>): Promise<boolean>
}
