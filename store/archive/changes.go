package archive

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

const changeGap room.ChangeKind = history.KindGap

// span describes consecutive changes.
type span struct {
	Changes int64 `json:"changes"`
	From    int64 `json:"from"` // the timestamp before the first
	To      int64 `json:"to"`   // the timestamp after the last
	Start   int64 `json:"start"`
	End     int64 `json:"end"` // with Start, the [room.Clock] times of the first and the last
}

// add appends a change to the span's text. Numbers are relative to the change before.
func (s *span) add(b []byte, c room.Change) []byte {
	b = binary.AppendVarint(b, c.Time-s.End)
	b = binary.AppendVarint(b, c.Before-s.To)
	b = binary.AppendVarint(b, c.Timestamp-c.Before)
	client, flips := document.PackUser(&c)
	b = appendText(appendText(appendText(b, string(c.Kind)), client), c.Subject)
	if s.Changes == 0 {
		s.From, s.Start = c.Before, c.Time
	}
	s.Changes, s.To, s.End = s.Changes+1, c.Timestamp, c.Time
	return appendText(appendText(b, flips), c.Patches)
}

var errChanges = errors.New("it does not hold the changes that the head describes")

// parse returns the changes in the span's text. Their patches are parts of it.
func (s span) parse(text []byte) ([]room.Change, error) {
	changes, err := parseChanges(text, s.Changes)
	if n := len(changes); err != nil || int64(n) != s.Changes || n > 0 && changes[n-1].Timestamp != s.To || n == 0 && s.To != 0 {
		return nil, errChanges
	}
	return changes, nil
}

// parseChanges returns the changes in a text, unless there are more than most.
func parseChanges(text []byte, most int64) (changes []room.Change, err error) {
	var last room.Change
	for r := (reader{rest: text}); len(r.rest) > 0; changes = append(changes, last) {
		last.Time += r.number()
		last.Before = last.Timestamp + r.number()
		last.Timestamp = last.Before + r.number()
		last.Kind, last.Client, last.Subject = room.ChangeKind(r.text()), string(r.text()), string(r.text())
		last.Flips, last.Patches = r.text(), r.text()
		document.UnpackUser(&last)
		if r.bad || int64(len(changes)) >= most {
			return nil, errChanges
		}
	}
	return changes, nil
}

// chain returns the changes after a timestamp that lead to the timestamp upto without a break, in order.
func chain(changes []room.Change, after, upto int64) (line []room.Change) {
	byTimestamp := make(map[int64]int, len(changes))
	for i, c := range changes {
		if c.Before < c.Timestamp {
			byTimestamp[c.Timestamp] = i
		}
	}
	for upto > after {
		i, ok := byTimestamp[upto]
		if !ok {
			break
		}
		line, upto = append(line, changes[i]), changes[i].Before
	}
	slices.Reverse(line)
	return line
}

func unreplayable(c room.Change) bool { return len(c.Patches) == 0 }

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

// reader reads numbers and texts. After a fault it returns zero values.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) number() int64 {
	v, n := binary.Varint(r.rest)
	if n <= 0 {
		*r = reader{bad: true}
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// text returns nil for an empty text.
func (r *reader) text() (text []byte) {
	if n := r.number(); n < 0 || n > int64(len(r.rest)) {
		*r = reader{bad: true}
	} else if n > 0 {
		text, r.rest = r.rest[:n:n], r.rest[n:]
	}
	return text
}
