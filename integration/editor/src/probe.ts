/** Components by key, as the client's store holds them. */
export type Components = Record<string, Record<string, unknown>>

/** What the page lets the test see. */
export interface Probe {
  state(): Components
  /** Runs one frame of the editor. Once a frame has failed, all later ones do. */
  frame(): Promise<void>
  /** The number of times that a socket has opened. */
  connections: number
}

declare global {
  interface Window {
    /** Set once the document has loaded. */
    probe?: Probe
  }
}
