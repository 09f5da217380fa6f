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
//
// # The path of a write
//
// Patches reach a document in one way only. They are put into a write, together with their origin: a
// page's edit, the offline edits with which it returns, its answer to a resync, a backend's request, or
// what the archive gives back after a loss. A page's write begins in State.receive, a backend's in
// State.edit. Then State.take does the first two of three steps.
//
// First the write is checked. The table in write.go lists every check in order, with the origins that it
// is for. A check may leave a part of the write out or reword it, and notes in the verdict what must be
// sent to whom because of that. No check changes the document. To add a check, add a row.
// Those in meaning.go reword patches until they mean the same to a page as to the room. A reader's patch
// is checked, but never committed. Those in roles.go, population.go and trees.go are for rooms with rules; the
// rules about single values were applied before, by the node that received the write.
//
// Then it is committed (commit.go). What is left is applied as one change with one timestamp, recorded
// for the history, and sent to everyone but its writer. If the result is over a limit, it is rolled
// back, and the writer is closed or gets an error.
//
// Last, the writer is answered (message.go): a patch with an ack, a reconnect with what the page has
// missed. A page has applied its edit already, and will show it for good unless it is corrected
// (correction.go). Five habits of the published client decide how:
//
//   - It ignores a field until its own edit of it is acknowledged. So corrections follow the ack.
//   - It holds edits back, and a value that arrives meanwhile replaces the edit on the page, but not in
//     the room. So an edit that may have crossed one is sent back (echo.go).
//   - After a reconnect it ignores the fields that it changed offline, until its next patch. So the room
//     keeps what it owes a returning page, and sends it then (returning.go).
//   - It resolves a link to an entity on arrival only. So links are sent again when their entity comes
//     back (links.go).
//   - It cancels a deletion against a whole component that it has yet to show. So some deletions are
//     sent twice (redelete.go).
//
// The last two concern all pages, and come at the end of the event. So does unbind.go, under roles.
//
// The answer to a resync is not an edit but a page's memory of what the room has lost. It is sorted into
// two writes first (resync.go, fill.go, credit.go). Creating a new room, deleting one and erasing one replace the
// document instead of patching it.
//
// In a cluster, every node must get the same room from the same log, also while it is being upgraded. So
// an event is applied in an edition (edition.go), and a check runs only from its own edition on.
package engine
