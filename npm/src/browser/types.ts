// The module's public types.
import type { Reason } from './connection.js'
import type { Token } from './tokens.js'

export type { Reason, Token }

/**
 * What happens when two changes of a field cross.
 *
 * - `text`: both stay, unless they are in the same words of a string.
 * - `set`: an array has the room's elements, with the user's additions and without the user's removals.
 * - `counter`: the user's difference is added to the room's number.
 * - `last`: the last write wins.
 */
export type MergeKind = 'text' | 'set' | 'counter' | 'last'

/** By `component.field`. */
export type MergeOption = Record<`${string}.${string}`, MergeKind>

export interface Options {
  /** Where browsers reach Weft, such as `wss://canvas.example.com/?build=12`. */
  url: string
  /** The addresses that this server had before it moved. What the browser has stored for them is sent to `url`. Work for any other server never is. */
  formerUrls?: string[] | undefined
  room: string
  /** Returns a fresh token for a room. If it throws, the page is offline and asks again. If it returns null, the room closes, and the page still asks for a while. */
  getToken: (room: string) => Token | null | Promise<Token | null>
  /** The Woven Canvas editor. A store with that editor's components needs it, or `null` where there is none, as in a test or a worker. */
  editor?: object | null | undefined
  /** The subject that the tokens will have. With it, the user's board opens and is stored even if `getToken` fails. */
  user?: string | undefined
  /** Lets tokens of any subject send the work of `user`, as when a guest may change their name. */
  anySubject?: boolean | undefined
  /** By default it is random. Each tab needs its own id. */
  clientId?: string | undefined
  /** Sends the token in the socket's URL, where proxies may log it, and not in a header. A server of release 0.9 or earlier needs this. */
  tokenInUrl?: boolean | undefined
  /** The links that must form no cycle, such as `block.parentId`. By default, every `field.ref()` named `parent` or `parentId`. */
  trees?: string[] | undefined
  /**
   * How the changes of a field are merged, such as `{ 'note.text': 'text' }`. Of the other fields, a string that may hold over 64 bytes and an
   * array of strings are never overwritten unseen: the room's value stays, and `refused` has the user's. Otherwise the last write wins.
   */
  merge?: MergeOption | undefined
  /** Scales the editor's photos down to so many pixels on their longer side before their upload. */
  maxPhotoSide?: number | undefined
}

export interface SendOptions extends Pick<
  Options,
  'url' | 'formerUrls' | 'getToken' | 'anySubject' | 'clientId' | 'tokenInUrl' | 'trees' | 'merge'
> {
  user: string
  /** Gives up early. */
  signal?: AbortSignal | undefined
  /** Called for each part of the work that a room has refused. */
  onRefused?: ((refusal: Refusal, room: string) => void) | undefined
}

/** One board. Without `user`, it is that of every user in this browser, and without `url`, the room of that id on every server. */
export interface BoardToClear {
  user?: string
  room: string
  url?: string | undefined
}

export type FileAccess = Pick<Options, 'url' | 'room' | 'getToken' | 'user' | 'clientId' | 'maxPhotoSide'>

/** The value for the Woven Canvas editor's property `assetProvider`. */
export interface AssetProvider {
  upload: (blob: Blob, id: string) => Promise<Record<string, never>>
  resolveUrl: (id: string) => Promise<string>
  /** Frees the images of an editor that was never connected, such as a preview. */
  close: () => void
}

/** An id has up to 128 letters, digits, `-`, `_` and `.`, and starts with no dot. A call that fails rejects with a `FileError`. */
export interface RoomFiles {
  /** Uploads a file, which waits in the browser like an edit. It resolves when the room has stored the file, and need not be awaited. */
  put: (id: string, blob: Blob) => Promise<void>
  /** Returns a file from this browser, or else from the room. It rejects if neither can supply it now. */
  get: (id: string) => Promise<Blob>
  /** Returns a safe address for an `<img>` or a link, which lasts until the room is closed. It waits through an outage. */
  url: (id: string) => Promise<string>
}

/** A board with edits or uploads that its room has not answered, or with words that it has not taken. */
export interface UnsentWork {
  user: string
  /** It is empty if the browser's storage cannot be read, so that nobody knows which boards have work. */
  room: string
  /** The origin and the path of the board's server. It is missing for work that release 0.10 or earlier has stored. */
  server?: string
  /** The time of the last edit, in milliseconds since 1970. */
  editedAt: number
  /** Why the work could not be sent, in words. */
  problem?: string
  /** The refusals with `words` from while the board was not open. The browser keeps them until the board is open, and raises them there as `refused`. */
  lostWords?: Refusal[]
  /** From `listUnsentWork`, each text that the stored edits have changed, as plain text. Show them for copying if the board is gone. */
  words?: string[]
}

export interface State {
  /** `saved` means that the page is connected, and that the room has answered all of its edits and uploads. */
  readonly status: 'connecting' | 'saving' | 'saved' | 'offline' | 'closed'
  /** Whether the world shows the room's document, as the server has confirmed it. It is false until the first frame after the first join is over, and then stays true. */
  readonly loaded: boolean
  /** Why the status is `closed`. */
  readonly reason?: Reason
  /** Why the last connection ended, in words, such as the reason of a ban. */
  readonly detail?: string
  /** While the page waits for a long document, the share that has arrived, from 0 to 1. */
  readonly progress?: number
  /** It is true until the server says otherwise, and false while the status is `closed`. */
  readonly canWrite: boolean
  readonly role?: string
  /** Whether the world is full, the editor's frames keep failing, or the module has had an exception, so that the screen may differ from the room. The status is then never `saved`. */
  readonly failing?: boolean
  /** Whether the socket is open, but the server has answered neither the join nor an edit for ten seconds. A slow transfer is no stall. */
  readonly stalled: boolean
  /** Whether edits or uploads wait for the room. */
  readonly unsaved: boolean
  /** Whether such edits outlast the tab. It is false if IndexedDB is missing, has failed or does not answer, if the user is unknown, or while a file is not stored yet. The browser asks before the page unloads if work is `unsaved` then, or while the page is offline or stalled. */
  readonly persistent: boolean
  /** The sessions in the room, including this page's session; 0 without a connection. */
  readonly sessions: number
}

/** A part of an edit that was refused, and has been reverted on the page. */
export interface Refusal {
  key: string
  field?: string
  /** The id of a file that was refused, or with the rule `fileType` its name. `key` is then that of its image, or empty. */
  file?: string
  /** The name of one of the server's rules, or `readonly`, `limit`, `erased`, `version`, `filter`, `length`, `conflict` or `deleted`. */
  rule: string
  problem?: string
  /** The fields that were not taken, with the user's values. A deletion has `_exists: false`. It is empty for a file, and after an erasure. */
  values: Record<string, unknown>
  /** For a conflict of a `counter`, what the user had added to it. */
  difference?: number
  /** For a merged or guarded text, the user's words that the board does not have, as plain text. Show them for copying. It is empty if a deletion has lost a conflict, and the user had typed nothing before it. */
  words?: string
}

export interface Events {
  /** A part of an edit was refused and has been reverted, or a file was refused. */
  refused: Refusal
  /** The backend has sent this JSON to the room. The world has the changes from before it, unless the page has had no frame for a second. */
  event: unknown
  /** The page has been put out of the room, as by a moderator's kick or ban. It joins again if it may. Show the reason to the user. */
  kicked: { reason: string }
  /** A component cannot be shown or synced. With `file`, a file keeps failing. Without a `key` or `file`, the error is the editor's or the module's. */
  error: { key: string; file?: string; error: unknown }
}

/** A connection to a room. Its functions do not use `this`, so they can be passed around unbound. */
export interface Room {
  /** Returns the same object until the state changes. */
  getSnapshot: () => State
  /** Calls the listener now and after each change, until the result is called. */
  subscribe: (listener: (state: State) => void) => () => void
  on: <K extends keyof Events>(type: K, listener: (event: Events[K]) => void) => () => void
  /** Waits until the room has answered the edits and uploads so far. It rejects if the status becomes `closed`, if an upload keeps failing, or if the state has `failing`. */
  saved: () => Promise<void>
  files: RoomFiles
  /** Calls `getToken` ahead of time, as after a change of the user's rights. */
  refreshToken: () => Promise<void>
  /** Works offline until `reconnect`. */
  disconnect: () => void
  /** Tries to connect now, even if the server has refused the page. */
  reconnect: () => void
  /** Closes the room for good, and stores its unsent work, which the page goes on sending. Closing the store does that too. */
  close: () => Promise<void>
}
