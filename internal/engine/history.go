package engine

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Change is one step of a document's history.
type Change struct {
	Before, Timestamp int64 // of the document before and after
	Time              int64 // a [Clock] value
	Kind              ChangeKind
	Client, Subject   string
	User              string // the subject for which a backend has acted, if it named one
	// Patches is the list of patches as they were applied, or nil if the change cannot be replayed.
	Patches []byte
	// Flips says which entries of the patches created or deleted a component. For each of them it has a
	// uvarint: the number of other entries since the last one. Without patches, it has a 0 for each
	// component that was imported or erased. A change adds the authors that it gave, and a restore or a revert its [source].
	Flips []byte
	// State is the document after a change that cannot be replayed, or nil. An archive keeps it as a
	// snapshot, and not with the change. A room has at most one since it was last erased.
	State *Snapshot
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
func (s *State) KeepChanges() {
	if s.history == nil {
		s.history = &history{dropped: map[*protocol.ComponentPatch]bool{}}
	}
}

// Changes returns the changes of the last Apply, in order. The caller may keep their Patches, but not
// the slice.
func (s *State) Changes() []Change {
	if s.history == nil {
		return nil
	}
	return s.history.changes
}

// history collects the changes of one event. It is nil in a room that keeps none.
type history struct {
	changes []Change
	next    Change                            // what the next step is attributed to
	dropped map[*protocol.ComponentPatch]bool // the updates of the current step that had no effect
	flips   flips                             // of the current step
}

// begin starts on an event.
func (h *history) begin(e *Event, x *session) {
	clear(h.changes)
	a := e.author(x)
	h.changes, h.next = h.changes[:0], Change{Kind: ChangeEdit, Time: e.Now, Client: a.Client, Subject: a.Subject, User: a.User}
}

// as sets the kind of the event's further steps.
func (h *history) as(kind ChangeKind) {
	if h != nil {
		h.next.Kind = kind
	}
}

// add records a step. It keeps patches and flips.
func (h *history) add(before, timestamp int64, patches, flips []byte) {
	if h != nil {
		c := h.next
		c.Before, c.Timestamp, c.Patches, c.Flips = before, timestamp, patches, append(flips, c.Flips...)
		h.changes = append(h.changes, c)
	}
}

// replaced records a step that has no patches, and that has just made d what it is. It has created or
// deleted the live components of flipped.
func (h *history) replaced(d *Document, before int64, flipped *Snapshot) {
	if h != nil {
		h.add(before, d.timestamp, nil, allFlips(flipped))
		h.changes[len(h.changes)-1].State = d.Snapshot()
	}
}

// undo forgets the steps that led beyond timestamp.
func (h *history) undo(timestamp int64) {
	if h != nil {
		h.changes = slices.DeleteFunc(h.changes, func(c Change) bool { return c.Timestamp > timestamp })
	}
}

// applied records a list that d has just applied, without the updates that it dropped, and the authors that it gave.
func (h *history) applied(d *Document, before int64, l *protocol.List, authors []byte) {
	if authors != nil {
		h.flips.list = slices.Concat(h.flips.list, []byte(authorsInFlips), authors)
	}
	if len(h.dropped) == 0 {
		h.add(before, d.timestamp, bytes.Clone(l.Raw), h.flips.list)
		return
	}
	kept := make([]protocol.ComponentPatches, len(l.Patches))
	for i, patch := range l.Patches {
		for k := range patch {
			if !h.dropped[&patch[k]] {
				kept[i] = append(kept[i], patch[k])
			}
		}
	}
	clear(h.dropped) // it retains the message
	h.add(before, d.timestamp, encodePatches(kept), h.flips.list)
}

// rewrote adds to the latest step what [Document.rewriteWhole] has done. Only a deletion gives a
// timestamp to a field without a value, so a component that has such a field is deleted first.
func (h *history) rewrote(d *Document, keys []string) {
	if h == nil || len(keys) == 0 {
		return
	}
	var deletes, creates protocol.ComponentPatches
	for _, key := range keys {
		c := d.liveComponent([]byte(key))
		if c == nil {
			continue
		}
		whole := protocol.ComponentPatch{Key: []byte(key), Fields: c.asFields()}
		if creates = append(creates, whole); len(whole.Fields) < c.len() {
			gone := protocol.ComponentPatch{Key: whole.Key}
			for i := range c.len() {
				gone.Fields = append(gone.Fields, protocol.Field{Name: []byte(c.field(i).name), Value: []byte("false")})
			}
			deletes = append(deletes, gone)
		}
	}
	more := slices.DeleteFunc([]protocol.ComponentPatches{deletes, creates}, func(p protocol.ComponentPatches) bool { return p == nil })
	if last := &h.changes[len(h.changes)-1]; len(more) > 0 {
		last.Patches = slices.Concat(last.Patches[:len(last.Patches)-1], []byte(","), encodePatches(more)[1:])
	}
}

// deleted records the deletion of a room that had the components of was.
func (h *history) deleted(d *Document, was *Snapshot) {
	if h == nil {
		return
	}
	b := []byte("[{")
	for at, c := range was.components() {
		if c.kind == live {
			b = d.at(uint32(at)).appendState(append(append(comma(b, len(b) == 2), c.key...), ':'))
		}
	}
	h.as(ChangeDelete)
	h.add(was.timestamp, d.timestamp, append(b, "}]"...), allFlips(was))
}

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
