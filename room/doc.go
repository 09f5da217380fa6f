// Package room is the sync engine: documents that several clients edit at once, and the live rooms
// that hold them.
//
// [State] is a room as a pure function. [State.Apply] takes an [Event] (a client joins, sends a
// message or leaves) and returns the resulting [Effect] list, with the messages for each client. It
// starts no goroutines, reads no clock, uses no randomness and does no I/O, so a room can be
// replayed, compared and tested step by step. The data it changes is a [Document].
//
// [Manager] holds the live rooms of one process. It loads a room from a [Storage] when the first
// client connects, saves it some time after a change, and evicts it once it has had no clients for
// a while. [Manager.Connect] adds a client, represented by a [Socket], and returns the [Session]
// that receives its messages.
//
// Package protocol defines the wire format.
package room
