package engine

import (
	"bytes"
	"cmp"
	"slices"
)

// Change is one step of a document's history.
type Change struct {
	Before, Timestamp int64 // of the document before and after
	Time              int64 // a [Clock] value
	Kind              ChangeKind
	Client, Subject   string
	// Patches is the list of patches as they were applied, or nil if the change cannot be replayed.
	Patches []byte
}

// ChangeKind says what made a change.
type ChangeKind string

// The kinds of change.
const (
	ChangeEdit    ChangeKind = "edit"
	ChangeResent  ChangeKind = "resent" // the room had lost it, and a client or the archive supplied it
	ChangeRestore ChangeKind = "restore"
	ChangeImport  ChangeKind = "import"
	ChangeDelete  ChangeKind = "delete"
	ChangeErase   ChangeKind = "erase"
)

// Requests that concern the archive.
const (
	AskErase   RequestKind = "erase"   // as AskGuardedDelete; also for a room that is already deleted
	AskRecover RequestKind = "recover" // Text is a snapshot with changes that the room has lost
	AskArchive RequestKind = "archive" // changes nothing; the host archives the room at once
)

// KeepChanges makes the room record its changes from the next event on.
func (s *State) KeepChanges() {}

// Changes returns the changes of the last Apply, in order. The caller may keep their Patches, but not
// the slice.
func (s *State) Changes() []Change { return nil }

// Mark identifies what a room stores apart from its sessions. Two marks of one room are equal unless
// the document or the record has changed between them.
type Mark struct {
	timestamp int64
	record    *Record
}

// Mark returns the room's current mark.
func (s *State) Mark() Mark { return Mark{s.doc.timestamp, s.doc.record} }

// NewRecover returns the request that gives a room back what it has lost, from a later state of itself.
func NewRecover(s *Snapshot) (*Request, error) {
	text, err := s.MarshalJSON()
	return &Request{Kind: AskRecover, Text: text}, err
}

// Follows reports whether the document has had the given timestamp, as opposed to having lost it or not
// having reached it.
func (s *Snapshot) Follows(timestamp int64) bool {
	return timestamp <= s.timestamp && !slices.ContainsFunc(s.forgotten, func(f Forgotten) bool { return f.After < timestamp && timestamp < f.Before })
}

// WithoutNotices returns a copy of s without its [NoticeMark], which means nothing outside a checkpoint.
func (s *Snapshot) WithoutNotices() *Snapshot {
	t := *s
	t.noticed = NoticeMark{}
	return &t
}

// SameAs reports whether two snapshots of one room have the same timestamp and record.
func (s *Snapshot) SameAs(other *Snapshot) bool {
	text := func(s *Snapshot) []byte {
		return s.withRecord(*cmp.Or(s.record, new(Record))).WithoutNotices().Record()
	}
	return s.timestamp == other.timestamp && bytes.Equal(text(s), text(other))
}
