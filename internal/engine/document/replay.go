package document

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Replay returns the document after the given changes, each of which must begin where the previous change
// ends. [Snapshot.AsRead] of the result equals a read of the room at that time. For the rest to be exact, see
// [Snapshot.WithExtras]. Any error wraps [ErrBadSnapshot].
func (s *Snapshot) Replay(changes []Change) (*Snapshot, error) {
	if len(changes) == 0 {
		return s, nil
	}
	d := Open(s)
	for i := range changes {
		if err := d.Replay(&changes[i]); err != nil {
			return nil, fmt.Errorf("%w: the change to timestamp %d: %w", ErrBadSnapshot, changes[i].Timestamp, err)
		}
	}
	return d.Snapshot(), nil
}

// Replay applies the next change of the document's history.
func (d *Document) Replay(c *Change) error {
	switch {
	case c.Before != d.timestamp || c.Timestamp <= c.Before || c.Timestamp > meta.MaxTimestamp:
		return fmt.Errorf("it does not follow timestamp %d", d.timestamp)
	case c.Patches == nil:
		return errors.New("it cannot be replayed")
	}
	m, err := patch.Parse(c.Patches, patch.NoLimits)
	if err != nil {
		return err
	}
	if d.SkipsAhead() { // the change says how far the room has skipped
		d.Gaps = d.Gaps[:len(d.Gaps)-1]
	}
	d.AddGap(c.Timestamp)
	d.timestamp, d.changed = c.Timestamp, c.Time
	if c.Kind == ChangeDelete {
		replayDeletion(d, &m.Document)
		return nil
	}
	for _, entries := range m.Document.Patches {
		for i := range entries {
			if p := &entries[i]; p.Exists == wire.Updates && patch.IsSingleton(p.Key) {
				p.Exists = wire.Creates // a recorded update took effect, so it created a missing singleton
			}
		}
	}
	first := d.Len()
	if !d.Apply(&m.Document, c.Timestamp) {
		return errors.New("a buffer delta does not fit")
	}
	d.undelete()
	return replayAuthors(d, c, first)
}

// replayDeletion writes the tombstones in l, with the versions that [Document.Delete] kept.
func replayDeletion(d *Document, l *wire.List) {
	for _, p := range slices.Concat(l.Patches...) {
		at, known := d.position(p.Key)
		c := d.writable(at, known, p.Key, d.timestamp)
		c.delete(d, patch.ExistsFalse, d.timestamp)
		if i := slices.IndexFunc(p.Fields, patch.IsVersion); i >= 0 {
			c.set(d, &wire.Field{Name: p.Fields[i].Name, Value: p.Fields[i].Value}, NoTimestamp)
		}
	}
	markDeleted(d, d.Record(), d.changed, d.changed)
}

// replayAuthors assigns the authors that a change has assigned. The change's new components begin at position first.
func replayAuthors(d *Document, c *Change, first int) error {
	_, text, found := cutSection(c.Flips, authorsMarker)
	if !found {
		return nil
	}
	l := &loader{data: text, dec: newDecoder(text)}
	if c.Kind != ChangeEdit { // every other kind may reassign existing components
		first = 0
	}
	err := l.readAuthors()
	d.assignAuthors(l.authors, first, c.Timestamp)
	return err
}

// extras is the data that a snapshot has besides its timestamp and its components.
type extras struct {
	Forgotten [][2]int64   `json:"forgotten,omitempty"`
	Written   [][2]int64   `json:"written,omitempty"`
	Changed   int64        `json:"changed,omitempty"`
	Record    *meta.Record `json:"record,omitempty"`
}

// Extras returns, as a JSON object, the data that [Snapshot.Replay] cannot know: the gaps, the write
// times, the time of the last change and the record.
func (s *Snapshot) Extras() []byte {
	b, _ := json.Marshal(s.extras()) // strings and numbers cannot fail
	return b
}

func (s *Snapshot) extras() extras {
	e := extras{Changed: s.changed, Record: s.record}
	for _, f := range s.gaps {
		e.Forgotten = append(e.Forgotten, [2]int64{f.After, f.Before})
	}
	for _, w := range s.Written() {
		e.Written = append(e.Written, [2]int64{w.Upto, w.Before})
	}
	return e
}

// WithExtras returns a copy of s with the result of [Snapshot.Extras] in place of its own, and without
// a [meta.NoticeMark]. Any error wraps [ErrBadSnapshot].
func (s *Snapshot) WithExtras(text []byte) (*Snapshot, error) {
	var e extras
	if json.Unmarshal(text, &e) != nil || slices.ContainsFunc(e.Forgotten, func(f [2]int64) bool { return f[0] < 0 || f[0] >= f[1] || f[1] > meta.MaxTimestamp }) {
		return nil, fmt.Errorf("%w: its extras are invalid", ErrBadSnapshot)
	}
	var written []Written
	for _, w := range e.Written {
		written = append(written, Written{w[0], w[1]})
	}
	t := s.WithWritten(written)
	t.gaps, t.changed, t.record, t.noticed = nil, e.Changed, e.Record, meta.NoticeMark{}
	for _, f := range e.Forgotten {
		t.gaps = append(t.gaps, meta.Forgotten{After: f[0], Before: f[1]})
	}
	return t, nil
}

// SetExtras is [Snapshot.WithExtras] for a document.
func (d *Document) SetExtras(text []byte) error {
	s, err := new(Snapshot).WithExtras(text)
	if err == nil {
		d.Gaps, d.written, d.writtenBefore, d.changed, d.record = s.gaps, s.written, s.writtenBefore, s.changed, s.record
	}
	return err
}

// ExtrasVersion changes whenever the extras do, apart from the time of the last change and the receipts.
type ExtrasVersion struct {
	record        *meta.Record
	gaps          *meta.Forgotten // the list is never changed in place
	writtenBefore int64
}

// ExtrasVersion returns the current version of the extras.
func (d *Document) ExtrasVersion() ExtrasVersion {
	v := ExtrasVersion{record: d.recordBeforeReceipts(), writtenBefore: d.writtenBefore}
	if n := len(d.Gaps); n > 0 {
		v.gaps = &d.Gaps[n-1]
	}
	return v
}

// Continues reports whether s could have resulted from editing earlier: everything not written
// since then is unchanged.
func (s *Snapshot) Continues(earlier *Snapshot) bool {
	if s.timestamp < earlier.timestamp {
		return false
	}
	now := make(map[string]*Component, s.Len())
	for _, c := range s.components() {
		now[c.Key] = c
	}
	for _, was := range earlier.components() {
		c := now[was.Key]
		if c == nil || !c.continues(was, earlier.timestamp) {
			return false
		}
	}
	return true
}

func (c *Component) continues(was *Component, since int64) bool {
	fields := make(map[string]Field, c.Len())
	for f := range c.Fields() {
		fields[f.Name] = f
	}
	if e, has := fields[patch.ExistsName]; has && e.Timestamp > since {
		return true // deleted or created since then
	}
	for old := range was.Fields() {
		f, has := fields[old.Name]
		if !has || f.Timestamp <= since && (f.Timestamp != old.Timestamp || !f.Value.Equal(old.Value)) {
			return false
		}
	}
	return c.kind == was.kind
}
