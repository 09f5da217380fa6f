// Package meta has the data that a room stores besides its components. It knows no component.
//
//	clock.go    the unit of time
//	gaps.go     the ranges of timestamps that a room may have issued and then lost
//	record.go   the Record: bans, idempotency keys, and marks of deletions, erasures and resyncs
//	measure.go  bans and grants that hold for a time
//	receipts.go the edits of the browser module that have been applied
//	outcome.go  what a restore or a revert has changed, and where it took its values from
//	positions.go a set of the entries of a write
//	authors.go  who made a change, and how far changes have been reported to the backend
//
// Most of these types are stored as JSON and have a public alias in package room. Their names, JSON keys and
// exported methods therefore cannot change, and operations on them are functions.
package meta

import "time"

// Record is the state a room keeps in addition to its document. It travels with the document's
// snapshots and is immutable: a room updates it by replacing it. All times are [Clock] values,
// while Superseded, Erased and Cured are timestamps.
type Record struct {
	// Created indicates that the room was created but has no document yet.
	Created bool `json:"created,omitempty"`
	// Deleted is the time until which a deleted room refuses joins. It is 0 if the room was never
	// deleted or has been recreated.
	Deleted int64 `json:"deleted,omitempty"`
	Bans    []Ban `json:"bans,omitempty"`
	// Subjects lists the measures about subjects, oldest first; see [Measures].
	Subjects []Measure `json:"subjects,omitempty"`
	// Writes lists the writes that had an idempotency key, oldest first.
	Writes []KeyedWrite `json:"writes,omitempty"`
	// Receipts lists the last edits of the tabs that use the browser module, oldest first.
	Receipts []Receipt `json:"receipts,omitempty"`
	// Fills lists the latest answers to a resync, oldest first.
	Fills []Fill `json:"fills,omitempty"`
	// Superseded is the timestamp before which no lost change is taken back, because the room has been
	// restored or deleted since.
	Superseded int64 `json:"superseded,omitempty"`
	// Erased is the timestamp of the latest erasure, or 0.
	Erased int64 `json:"erased,omitempty"`
	// Cured is the timestamp of the latest repair. A client that was last here before it gets the whole document.
	Cured int64 `json:"cured,omitempty"`
	// Doubted has the ends of the recent gaps that releases 0.4 and 0.5 must not trust. Later releases trust no gap.
	// A negative first entry is where a gap ended before a restricted client's claim last extended it.
	Doubted []int64 `json:"doubted,omitempty"`
}

// Ban keeps a client out of a room.
type Ban struct {
	Client string `json:"clientId"`
	Until  int64  `json:"until"` // a [Clock]
	Reason string `json:"reason,omitempty"`
}

// KeyedWrite records a write so that a retry gets the same result.
type KeyedWrite struct {
	Key       string `json:"k"` // idempotency key, hashed
	Body      string `json:"b"` // distinguishes different writes with the same key
	Timestamp int64  `json:"t"` // the result
	Until     int64  `json:"u"` // when the entry expires
	// Restored is the result of a restore.
	Restored *Restored `json:"r,omitempty"`
	// Created is the result of creating the room.
	Created *Info `json:"c,omitempty"`
	// Missing has the entries of a write that found no component.
	Missing Positions `json:"m,omitempty"`
}

// Fill records a merged answer to a resync. The values that the answer wrote have the timestamp At, but are only
// as recent as Saw, the last timestamp that its client had seen. At is 0 if the answer wrote nothing.
type Fill struct {
	At  int64 `json:"at,omitempty"`
	Saw int64 `json:"saw"`
	// Same holds hashes of the fields in which the answer agreed with the room. They may have changed
	// and changed back, so an answer that saw less must leave them alone. All stands for too many.
	Same []uint32 `json:"same,omitempty"`
	All  bool     `json:"all,omitempty"`
	// Vouched takes the place of Same if the client's role forbids something. It holds digests of the fields that the role may change.
	Vouched []string `json:"vouched,omitempty"`
	// Except holds hashes of the fields and components whose lost state the room has not got from this answer. All does
	// not cover them.
	Except []uint32 `json:"except,omitempty"`
	// Again holds hashes of those fields and components that were surely written again, and not only sent to the
	// client. They also win against the answers about earlier losses.
	Again []uint32 `json:"again,omitempty"`
	// Added is set if the answer brought back components that the room lacked.
	Added Added `json:"added,omitzero"`
}

// Added is the components that a document got at a time: those from position From up to, but not including, To.
type Added struct {
	From int   `json:"from"`
	To   int   `json:"to"`
	Time int64 `json:"time"` // a [Clock]
	// Provisional means that they came from a role that may not change other people's entities. So their authors' values win.
	Provisional bool `json:"provisional,omitempty"`
	// OnlyOwn means the same for the components whose keys end in one of these ways.
	OnlyOwn []string `json:"onlyOwn,omitempty"`
}

// Info describes a room.
type Info struct {
	ID        string `json:"id"`
	Timestamp int64  `json:"timestamp"` // document timestamp
	Keys      int    `json:"keys"`      // components, excluding deleted ones
	Bytes     int    `json:"bytes"`     // approximate document size
	Sessions  int    `json:"sessions"`
	// LastChange is when the document last changed, or nil if unknown.
	LastChange *time.Time `json:"lastChange"`
	// Owner names the node that owns the room. It is empty if there is no owner or only one node.
	Owner string `json:"owner"`
	// Damaged is set in a list of rooms if nothing else can be read of this room.
	Damaged bool `json:"damaged,omitempty"`
	// Deleted is set in a list of rooms if the room was deleted or erased.
	Deleted bool `json:"deleted,omitempty"`
}

// ListEntry returns a room's entry in a list that includes deleted rooms. ok is false if the room has never had a document.
func ListEntry(i Info, exists bool) (_ Info, ok bool) {
	if exists {
		return i, true
	}
	return Info{ID: i.ID, Timestamp: i.Timestamp, LastChange: i.LastChange, Deleted: true}, i.Timestamp > 0
}
