// Package document stores a room's components. It knows no session, no role and no client's habits.
//
// A [Document] is the live, changing state. A [Snapshot] is the document at one moment: it shares the document's
// memory, and is safe for concurrent use. A [Change] is one step from a snapshot to the next.
//
// A room changes its document with [Document.Commit], inside a [Savepoint] if the change might exceed a limit.
// Its components change otherwise only through [Document.ResendWhole] and lifecycle.go.
//
//	document.go, component.go, fields.go   the copy-on-write storage, and reading it
//	positions.go                           where each key is
//	packed.go, packing.go                  unchanged components, which stay as bytes
//	slabcodec.go                           the binary slabs that a cluster stores
//	commit.go, savepoint.go                applying patches, and rolling them back
//	lifecycle.go                           importing, deleting and erasing a whole room
//	index.go, links.go, authorship.go      entities, the links between them, and their authors
//	components.go, part.go                 selecting and encoding components for a client
//	sorted.go                              reading a snapshot in the order of its entities
//	aging.go                               which tombstones a new client does not need
//	snapshot.go, record.go, handle.go      the public view, and the stored JSON
//	parse.go, order.go                     reading stored JSON
//	change.go, flips.go, journal.go        recording the history
//	replay.go                              replaying the history
//	difference.go                          the patches that turn one snapshot into another, for a restore
//
// Snapshot, Change and [Handle] have public aliases in package room, so each exported method of theirs is a
// promise to users. Operations that only the engine needs are functions, or methods of Document.
package document
