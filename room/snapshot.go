package room

import (
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/engine"
)

// Snapshot is a document at one point in time. It is immutable and safe for concurrent use. The zero
// Snapshot is an empty document. It uses the published server's JSON format, tombstones included:
//
//	{"timestamp":n,"state":{key:data},"timestamps":{key:{field:n}}}
//
// The member "forgotten" may follow, and in an export or a storage also "written" and "record".
// To read or store a document, use:
//
//	Timestamp() int64                       // the document's timestamp
//	Len() int                               // the number of keys, tombstones included
//	Size() int                              // the approximate length of the JSON, in bytes
//	MarshalJSON() ([]byte, error)           // the JSON in a single buffer
//	WriteTo(io.Writer) (int64, error)       // the JSON, without holding all of it in memory
//	UnmarshalJSON([]byte) error             // see ParseSnapshot
//	Pages(after int64) iter.Seq2[int, Page] // the pages changed after a timestamp; -1 yields all
//	WithoutTombstones() *Snapshot           // for a room that no client has seen
//	Deleted() bool                          // the room was deleted and not recreated
//
// [engine.Snapshot] describes the methods for backups and for storage by pages.
type Snapshot = engine.Snapshot

// ErrBadSnapshot is wrapped by the errors of [ParseSnapshot].
var ErrBadSnapshot = engine.ErrBadSnapshot

// ParseSnapshot parses a snapshot's JSON, in UTF-8 or UTF-16, with or without a byte order mark. It
// does not retain data, and it ignores unknown members. If data has other bytes, the timestamp is
// missing or a value has the wrong type, the error wraps [ErrBadSnapshot] and includes the line and
// the byte offset.
func ParseSnapshot(data []byte) (*Snapshot, error) { return engine.ParseSnapshot(data) }

// Difference returns a list of patches, for [Write], that turns the document from into the document
// to. The patches are new edits, so connected clients follow them and reconnecting clients do not
// undo them. Anything missing in to is deleted, except singletons and their fields, which a page
// cannot lose. The list is [] if there is nothing to change.
func Difference(from, to *Snapshot) json.RawMessage { return engine.Difference(from, to) }

// Page is a part of a snapshot: up to 16 keys that stay together for the life of the room, so that a
// change can be saved without the rest.
//
//	AppendJSON(b []byte) []byte // appends {"state":{…},"timestamps":{…}}
type Page = engine.Page

// PageParser assembles a snapshot from its pages. The zero value is ready for the first page.
//
//	Parse(data []byte) error // parses the next page
//	Snapshot(timestamp int64, forgotten ...Forgotten) (s *Snapshot, samePages bool)
//
// Unless samePages is true, all pages must be saved again.
type PageParser = engine.PageParser

// Forgotten is a range of timestamps, strictly between its fields After and Before, that a room may
// have issued and then lost, for example in a crash.
type Forgotten = engine.Forgotten

// Written records that everything up to the timestamp Upto was written before the [Clock] time Before.
type Written = engine.Written

// Clock converts t to the form in which rooms store times: units of 10 µs since 1970.
func Clock(t time.Time) int64 { return engine.Clock(t) }

// FromClock converts a [Clock] value to a time.
func FromClock(c int64) time.Time { return engine.FromClock(c) }
