package room

import (
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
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
//	Pages(after int64) iter.Seq2[int, Page] // the pages changed after a timestamp; -1 yields all
//	WithoutTombstones() *Snapshot           // for a room that no client has seen
//	Deleted() bool                          // the room was deleted and not recreated
//
// A backup also needs what the room remembers besides its document:
//
//	Bans() []Ban              // including those that have expired
//	WithBans([]Ban) *Snapshot // a copy with other bans
//	OnlyBans() bool           // the room never existed, but it has bans or grants
//	ClosedUntil() int64       // the Clock time until which a deleted room refuses joins, or 0
//	Erased() int64            // the timestamp of the latest erasure, or 0
//
// A storage that saves pages keeps these beside them, and puts them back after [PageParser] has run:
//
//	Record() json.RawMessage                       // the bans, the deletion and the NoticeMark, or nil
//	WithRecord(json.RawMessage) (*Snapshot, error) // an error wraps ErrBadSnapshot
//	Written() []Written                            // when the timestamps were written, in order
//	WithWritten([]Written) *Snapshot
//	Forgotten() []Forgotten                        // in order, for PageParser.Snapshot; do not modify it
//	WithChanged(time.Time) *Snapshot               // sets the time of the last change
//
// A room must not issue timestamps twice if later saves were lost. A manager and a cluster see to that, with:
//
//	Forget(now int64) *Snapshot // any later timestamp below the Clock time now may have been issued
//	Resume(now int64) *Snapshot // the same, for a clock that may have been set back
//
// To compare two states of one room, use:
//
//	SameAs(other *Snapshot) bool             // they have the same timestamp and record
//	Continues(earlier *Snapshot) bool        // editing earlier could have given this state
//	Follows(timestamp int64) bool            // the document has had that timestamp, and not lost it
//	Since(earlier *Snapshot) json.RawMessage // the patches that turn earlier into this state
//	Replay([]Change) (*Snapshot, error)      // the state after consecutive changes
//
// The other methods serve Weft's own packages, and an embedder needs none of them: AsRead, Document,
// Extras, WithExtras, WithWrittenOf, WithBooleanExists, Noticed, Unreported and WithoutNotices.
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

// Page is a part of a snapshot: up to 16 keys that stay together for the life of the room, so that a
// change can be saved without the rest.
//
//	AppendJSON(b []byte) []byte // appends {"state":{…},"timestamps":{…}}
type Page = document.Page

// PageParser assembles a snapshot from its pages. The zero value is ready for the first page.
//
//	Parse(data []byte) error // parses the next page
//	Snapshot(timestamp int64, forgotten ...Forgotten) (s *Snapshot, samePages bool)
//
// Unless samePages is true, all pages must be saved again.
type PageParser = document.PageParser

// Forgotten is a range of timestamps, strictly between its fields After and Before, that a room may
// have issued and then lost, for example in a crash.
type Forgotten = meta.Forgotten

// Written records that everything up to the timestamp Upto was written before the [Clock] time Before.
type Written = document.Written

// Clock converts t to the form in which rooms store times: units of 10 µs since 1970.
func Clock(t time.Time) int64 { return meta.Clock(t) }

// FromClock converts a [Clock] value to a time.
func FromClock(c int64) time.Time { return meta.FromClock(c) }
