package room

import (
	"encoding/json"

	"github.com/weftsync/weft/internal/engine/document"
)

// Snapshot is a document at one point in time. It is immutable and safe for concurrent use. The zero
// Snapshot is an empty document. It uses the published server's JSON format, tombstones included:
//
//	{"timestamp":n,"state":{key:data},"timestamps":{key:{field:n}}}
//
// The member "forgotten" may follow, and in an export or a storage also "written" and "record".
// [document.Snapshot] explains each method in full. To read or store a document, use:
//
//	Timestamp() int64                       // the document's timestamp
//	Len() int                               // the number of keys, tombstones included
//	Size() int                              // the approximate length of the JSON, in bytes
//	MarshalJSON() ([]byte, error)           // the JSON in a single buffer
//	WriteTo(io.Writer) (int64, error)       // the JSON, without holding all of it in memory
//	UnmarshalJSON([]byte) error             // see ParseSnapshot
//	Value() (driver.Value, error)           // the JSON, as an argument of an SQL query
//	Scan(column any) error                  // the reverse; NULL and {} give an empty document
//	WithoutTombstones() *Snapshot           // for a room that no client has seen
//	Deleted() bool                          // the room was deleted and not recreated
//
// A backup also needs what the room remembers besides its document:
//
//	Bans() []Ban              // including those that have expired
//	WithBans([]Ban) *Snapshot // a copy with other bans
//	OnlyBans() bool           // the room never existed, but it has bans or grants
//	ClosedUntil() int64       // until when a deleted room refuses joins, in 10 µs since 1970, or 0
//	Erased() int64            // the timestamp of the latest erasure, or 0
//
// To compare two states of one room, use:
//
//	SameAs(other *Snapshot) bool             // they have the same timestamp and record
//	Continues(earlier *Snapshot) bool        // editing earlier could have given this state
//	Follows(timestamp int64) bool            // the document has had that timestamp, and not lost it
//	Since(earlier *Snapshot) json.RawMessage // the patches that turn earlier into this state
//	Replay([]Change) (*Snapshot, error)      // the state after consecutive changes
//
// The other methods serve Weft's own packages, and an embedder needs none of them: AsRead, Slabs, Document, Extras,
// Forget, Forgotten, Noticed, Record, Resume, Unreported, WithBooleanExists, WithChanged, WithExtras,
// WithRecord, WithWritten, WithWrittenOf, WithoutNotices and Written.
type Snapshot = document.Snapshot

// ErrBadSnapshot is wrapped by the errors of [ParseSnapshot].
var ErrBadSnapshot = document.ErrBadSnapshot

// ParseSnapshot parses a snapshot's JSON, in UTF-8, or in UTF-16 with a byte order mark. It
// does not retain data, and it ignores unknown members. If data has other bytes, the timestamp is
// missing or a value has the wrong type, the error wraps [ErrBadSnapshot] and includes the line and
// the byte offset.
func ParseSnapshot(data []byte) (*Snapshot, error) { return document.ParseSnapshot(data) }

// Difference returns a list of patches, for [Write], that turns the document from into the document
// to. The patches are new edits, so connected clients follow them and reconnecting clients do not
// undo them. Anything missing in to is deleted, except singletons and their fields, which a page
// cannot lose. The list is [] if there is nothing to change.
func Difference(from, to *Snapshot) json.RawMessage { return document.Difference(from, to) }
