// The shapes of data.

export type Fields = Record<string, unknown>
/** Fields by key, with _exists and _version: a patch, or the state of a document. */
export type Patch = Record<string, Fields>
/** The components that a person sees: migrated, and without _exists and _version. A link is the id of its entity. */
export type View = Record<string, Fields>
