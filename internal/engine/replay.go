package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Replay returns the document after the given changes, each of which must begin where the one before
// it ends. [Snapshot.AsRead] of it is exactly what the room gave. For the rest to be exact, see
// [Snapshot.WithExtras]. Any error wraps [ErrBadSnapshot].
func (s *Snapshot) Replay(changes []Change) (*Snapshot, error) {
	if len(changes) == 0 {
		return s, nil
	}
	d := s.Document()
	for i := range changes {
		if err := d.replay(&changes[i]); err != nil {
			return nil, fmt.Errorf("%w: the change to timestamp %d: %w", ErrBadSnapshot, changes[i].Timestamp, err)
		}
	}
	return d.Snapshot(), nil
}

func (d *Document) replay(c *Change) error {
	switch {
	case c.Before != d.timestamp || c.Timestamp <= c.Before || c.Timestamp > maxTimestamp:
		return fmt.Errorf("it does not follow timestamp %d", d.timestamp)
	case c.Patches == nil:
		return errors.New("it cannot be replayed")
	}
	m, err := ParsePatches(c.Patches, noLimits)
	if err != nil {
		return err
	}
	if d.passes() { // the change says how far the room has skipped
		d.forgotten = d.forgotten[:len(d.forgotten)-1]
	}
	d.forget(c.Timestamp)
	d.timestamp, d.changed = c.Timestamp, c.Time
	if c.Kind == ChangeDelete {
		d.replayDeletion(&m.Document)
		return nil
	}
	for _, patch := range m.Document.Patches {
		for i := range patch {
			if p := &patch[i]; p.Exists == protocol.Updates && isSingleton(p.Key) {
				p.Exists = protocol.Creates // the history has no dropped updates; see [Document.revive]
			}
		}
	}
	first := d.Len()
	if !d.applyAll(&m.Document, c.Timestamp) {
		return errors.New("a buffer delta does not fit")
	}
	d.undelete()
	return d.replayAuthors(c, first)
}

// replayDeletion leaves the tombstones in l, with the versions that [component.keepVersion] kept.
func (d *Document) replayDeletion(l *protocol.List) {
	for _, p := range slices.Concat(l.Patches...) {
		at, known := d.index[string(p.Key)]
		c := d.writable(at, known, p.Key, d.timestamp)
		c.delete(d, deleted, d.timestamp)
		if i := slices.IndexFunc(p.Fields, isVersion); i >= 0 {
			c.set(d, &protocol.Field{Name: p.Fields[i].Name, Value: p.Fields[i].Value}, noTimestamp)
		}
	}
	record := d.noted()
	record.Created, record.Deleted = false, max(1, d.changed)
	d.note(record)
}

// extras is what a snapshot has besides its timestamp and its components.
type extras struct {
	Forgotten [][2]int64 `json:"forgotten,omitempty"`
	Written   [][2]int64 `json:"written,omitempty"`
	Changed   int64      `json:"changed,omitempty"`
	Record    *Record    `json:"record,omitempty"`
}

// Extras returns, as a JSON object, what [Snapshot.Replay] cannot know: the forgotten ranges, the write
// times, the time of the last change and the record.
func (s *Snapshot) Extras() []byte {
	e := extras{Changed: s.changed, Record: s.record}
	for _, f := range s.forgotten {
		e.Forgotten = append(e.Forgotten, [2]int64{f.After, f.Before})
	}
	for _, w := range s.Written() {
		e.Written = append(e.Written, [2]int64{w.Upto, w.Before})
	}
	b, _ := json.Marshal(e) // strings and numbers cannot fail
	return b
}

// WithExtras returns a copy of s with the result of [Snapshot.Extras] in place of its own, and without
// a [NoticeMark]. Any error wraps [ErrBadSnapshot].
func (s *Snapshot) WithExtras(text []byte) (*Snapshot, error) {
	var e extras
	if json.Unmarshal(text, &e) != nil || slices.ContainsFunc(e.Forgotten, func(f [2]int64) bool { return f[0] < 0 || f[0] >= f[1] || f[1] > maxTimestamp }) {
		return nil, fmt.Errorf("%w: its extras are invalid", ErrBadSnapshot)
	}
	var written []Written
	for _, w := range e.Written {
		written = append(written, Written{w[0], w[1]})
	}
	t := s.WithWritten(written)
	t.forgotten, t.changed, t.record, t.noticed = nil, e.Changed, e.Record, NoticeMark{}
	for _, f := range e.Forgotten {
		t.forgotten = append(t.forgotten, Forgotten{f[0], f[1]})
	}
	return t, nil
}
