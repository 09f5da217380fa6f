// What the HTTP API answers, as far as the page reads it. /v1/docs describes the fields.

/** A string is inserted as text. */
type Child = Node | string

type Query = Record<string, string | number | string[] | null | undefined>

interface List<T> {
  items: T[]
  next: string | null
}

interface Me {
  id: string
  scopes: string[]
  rooms?: string[]
}

interface Finding {
  severity: 'critical' | 'warning'
  effect: string
  cause?: string
  advice?: string[]
  nodes?: string[]
}

interface Health {
  status: 'ok' | Finding['severity']
  findings: Finding[]
}

interface NodeInfo {
  id: string
  name: string
  state: string
  sockets: number
  rooms: number
  partitions: number
  version: string
  startedAt: string
}

interface NodeEvent {
  id: string
  time: string
  node: string
  kind: string
  cause: string
  count: number
  description?: string
  subject?: string
  author?: string
  component?: string
  partitions?: number[]
  seconds?: number
}

interface Rules {
  mode: 'none' | 'enforce' | 'report'
  roles?: string[]
  counts?: Record<string, number>
}

interface Usage {
  rooms: number
  sessions: number
  documentBytes: number
  fileBytes: number
  historyBytes: number
}

interface RoomInfo {
  id: string
  timestamp: number
  keys: number
  bytes: number
  sessions: number
  lastChange: string | null
  owner: string
  damaged?: boolean
}

type Rights = 'readonly' | 'readwrite'

interface Session {
  id: string
  clientId: string
  subject: string | null
  permissions: Rights
  role?: string
  metadata: { name?: unknown } | null
  node: string
  connectedAt: string | null
  warning?: string
}

/** A ban or a grant. */
interface Measure {
  until: string
  reason?: string
  permissions?: Rights
  role?: string
}

interface Moderated {
  subject: string
  ban?: Measure
  grant?: Measure
}

type Patch = Record<string, { _exists?: boolean }>

interface Change {
  timestamp?: number
  time: string
  clientId: string
  subject: string | null
  /** Like the timestamp, absent from the event that says that the room has lost the stream's timestamp. */
  documentPatches?: Patch[]
}

/** A room's timestamp, or an RFC 3339 time. */
type Moment = number | string

interface Point {
  timestamp: number
  time: string
}

interface Counts {
  created: number
  changed: number
  deleted: number
}

/** Counts components, and beside them the shapes that they belong to. */
interface Tally extends Counts {
  entities: Counts
}

/** An item of a room's history. */
interface Item extends Tally {
  kind: string
  from: number
  to: number
  startedAt: string
  endedAt: string
  clientId: string
  subject: string | null
  onBehalfOf: string | null
  transientEntities?: number
}

interface HistoryPage extends List<Item> {
  oldest: Point
  latest: Point
}

interface Version extends Point {
  id: string
  name: string
  savedAt?: string
}

interface Outcome extends Tally {
  /** The moment that a restore has used. */
  at?: Point
  revived?: boolean
  skipped?: string[]
}

type Author = { subject: string } | { clientId: string }

interface Difference {
  since: number
  timestamp: number
  sinceTime?: string
  time?: string
  documentPatches: Patch[]
}
