package format

import (
	"encoding/binary"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire/varint"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// ChangeGap is the kind of a placeholder for changes that were lost or never recorded.
const ChangeGap document.ChangeKind = history.KindGap

// Unreplayable reports whether a change has no patches to apply, as with a gap, an import or an erasure.
func Unreplayable(c room.Change) bool { return len(c.Patches) == 0 }

// Span describes consecutive changes.
type Span struct {
	Changes int64 `json:"changes"`
	From    int64 `json:"from"`  // the timestamp before the first change
	To      int64 `json:"to"`    // the timestamp after the last change
	Start   int64 `json:"start"` // the time of the first change
	End     int64 `json:"end"`   // the time of the last change
}

// First returns a point that is not after the span's first change.
func (s Span) First() history.Point { return history.PointAt(s.From, s.Start) }

// Last returns the point after the span's last change.
func (s Span) Last() history.Point { return history.PointAt(s.To, s.End) }

// Add extends the span by a change, and appends the change to b, which holds the span's encoded changes. Numbers are
// encoded relative to the previous change to keep them short.
func (s *Span) Add(b []byte, c room.Change) []byte {
	b = binary.AppendVarint(b, c.Time-s.End)
	b = binary.AppendVarint(b, c.Before-s.To)
	b = binary.AppendVarint(b, c.Timestamp-c.Before)
	client, flips := document.PackUser(&c)
	b = varint.AppendSignedText(varint.AppendSignedText(varint.AppendSignedText(b, string(c.Kind)), client), c.Subject)
	if s.Changes == 0 {
		s.From, s.Start = c.Before, c.Time
	}
	s.Changes, s.To, s.End = s.Changes+1, c.Timestamp, c.Time
	return varint.AppendSignedText(varint.AppendSignedText(b, flips), c.Patches)
}

// Parse decodes changes, and checks that they match the span. Their patches share memory with text.
func (s Span) Parse(text []byte) ([]room.Change, error) {
	changes, err := ParseChanges(text, s.Changes)
	if n := len(changes); err != nil || int64(n) != s.Changes || n > 0 && changes[n-1].Timestamp != s.To || n == 0 && s.To != 0 {
		return nil, ErrChanges
	}
	return changes, nil
}

// ParseChanges decodes changes, and fails if there are more than limit.
func ParseChanges(text []byte, limit int64) (changes []room.Change, err error) {
	var last room.Change
	for r := varint.NewReader(text); len(r.Data) > 0; changes = append(changes, last) {
		last.Time += r.Number()
		last.Before = last.Timestamp + r.Number()
		last.Timestamp = last.Before + r.Number()
		last.Kind, last.Client, last.Subject = document.ChangeKind(r.SignedText()), string(r.SignedText()), string(r.SignedText())
		last.Flips, last.Patches = r.SignedText(), r.SignedText()
		document.UnpackUser(&last)
		if r.Err != nil || int64(len(changes)) >= limit {
			return nil, ErrChanges
		}
	}
	return changes, nil
}
