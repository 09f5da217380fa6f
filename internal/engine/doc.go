// Package engine is a room as a pure function.
//
// [State.Apply] takes an [Event] (a client joins, sends a message or leaves, or a backend makes a [request.Request]) and
// returns the resulting [output.Effect] list, with the messages for each client. It starts no goroutines, reads no clock, uses
// no randomness and does no I/O, so a room can be replayed, compared and tested step by step. The transcripts in
// testdata show it at work. Two drivers feed it events and carry out its effects: room.Manager on one node, and
// cluster.Node.
//
// This package has the sessions, and puts the packages in its folders together. Each may import only earlier lines:
//
//	old           how the log entries of earlier releases are applied
//	patch, meta   keys and lists of patches; time, gaps and the room's record
//	value         one field's value, and buffer deltas
//	document      components, snapshots and the history of changes
//	undo          what a revert changes and what it keeps        \
//	resync        how lost changes are merged back                |
//	policy        roles, locks, trees and the limit on entities   | these five do not import each other
//	clientview    workarounds for the published client's habits   |
//	reword        patches that mean the same to every client     /
//	request       what a backend can ask, and the answers
//	output        effects, diffs, and the quota of a message
//
// # The path of a write
//
// A client's write begins in message.go, and a backend's write in call.go. Every write then takes three steps:
//
//  1. Check (check.go). Parts of the write may be left out or reworded. No check changes a component.
//  2. Commit (commit.go). The rest is applied as one change with one timestamp, and sent to everyone but the writer.
//     If the result is over a limit, it is rolled back.
//  3. Answer. A backend gets an [request.Answer]. A client gets an ack, or after a reconnect the changes that it has missed.
//     Then it gets a correction with the room's state of the parts that were left out (correction.go).
//     The browser module learns the same from its ack (module.go), and its edit may have conditions (condition.go).
//     Under roles, the author of a new entity gets a mark (marks.go).
//
// Only creating, deleting and erasing a room bypass these steps (lifecycle.go).
//
// Sessions are in roster.go, session.go, presence.go, selections.go, rolefields.go, observer.go and checkpoint.go. Answers to a resync
// are in recovery.go. Requests are carried out in call.go, guard.go, restore.go and archived.go. Bans and grants are in
// moderation.go and ban.go. The events for webhooks come from notifier.go.
//
// # Compatibility
//
// In a cluster, every node must get the same room from the same log, also during an upgrade. So a change to what an
// event does to a document needs a new edition (package old). Package room has aliases for many types of this package,
// whose exported fields and methods are therefore public API.
package engine
