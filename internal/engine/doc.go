// Package engine is a room as a pure function.
//
// [State.Apply] takes an [Event] (a client joins, sends a message or leaves, or a backend makes a
// [Request]) and returns the resulting [Effect] list, with the messages for each client. It starts no
// goroutines, reads no clock, uses no randomness and does no I/O, so a room can be replayed, compared
// and tested step by step. The data it changes is a [Document].
//
// Two drivers feed it events and carry out its effects: room.Manager on one node, and cluster.Node.
// Package driver holds what they share.
//
// Package room has aliases for many of these types. Their exported fields and methods are therefore
// public API, and the comment on an alias lists those that an application uses.
package engine
