package document

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Journal collects the changes that a document makes during one event. A nil Journal records nothing.
type Journal struct {
	changes  []Change
	template Change                        // the author, kind and source of the event's further changes
	dropped  map[*wire.ComponentPatch]bool // the updates of the current change that had no effect
	flips    flips                         // of the current change
}

// NewJournal returns an empty journal.
func NewJournal() *Journal { return &Journal{dropped: map[*wire.ComponentPatch]bool{}} }

// Begin empties the journal for the next event. j must not be nil.
func (j *Journal) Begin(a meta.Author, now int64) {
	clear(j.changes)
	j.changes, j.template = j.changes[:0], Change{Kind: ChangeEdit, Time: now, Client: a.Client, Subject: a.Subject, User: a.User}
}

// Changes returns the changes since Begin, in order. The slice is reused.
func (j *Journal) Changes() []Change {
	if j == nil {
		return nil
	}
	return j.changes
}

// SetKind sets the kind of the event's further changes.
func (j *Journal) SetKind(kind ChangeKind) {
	if j != nil {
		j.template.Kind = kind
	}
}

// SetSource sets the source of the event's further changes.
func (j *Journal) SetSource(s meta.Source) {
	if j != nil {
		text, _ := json.Marshal(s) // strings and numbers cannot fail
		j.template.Flips = withSection(nil, sourceMarker, text)
	}
}

func (j *Journal) beginChange() {
	if j != nil {
		clear(j.dropped)
		j.flips = flips{}
	}
}

// add records a change. It retains patches and flips.
func (j *Journal) add(before, timestamp int64, patches, flips []byte) {
	if j != nil {
		c := j.template
		c.Before, c.Timestamp, c.Patches, c.Flips = before, timestamp, patches, append(flips, c.Flips...)
		j.changes = append(j.changes, c)
	}
}

// replaced records a change that has no patches, with the current state of d. The change has created or
// deleted the live components of flipped.
func (j *Journal) replaced(d *Document, before int64, flipped *Snapshot) {
	if j != nil {
		j.add(before, d.timestamp, nil, allFlips(flipped))
		j.changes[len(j.changes)-1].State = d.Snapshot()
	}
}

// rollBack forgets the changes that led beyond timestamp.
func (j *Journal) rollBack(timestamp int64) {
	if j != nil {
		j.changes = slices.DeleteFunc(j.changes, func(c Change) bool { return c.Timestamp > timestamp })
	}
}

// applied records an edit that d has just applied, without the dropped updates, and with the assigned authors.
func (j *Journal) applied(d *Document, before int64, e *Edit, authors []byte) {
	l := e.Patches
	if authors != nil {
		j.flips.list = withSection(j.flips.list, authorsMarker, authors)
	}
	if len(j.dropped) == 0 {
		text := slices.Clip(l.Raw)
		if !e.KeepsText {
			text = bytes.Clone(text)
		}
		j.add(before, d.timestamp, text, j.flips.list)
		return
	}
	kept := make([]wire.ComponentPatches, len(l.Patches))
	for i, entries := range l.Patches {
		for k := range entries {
			if !j.dropped[&entries[k]] {
				kept[i] = append(kept[i], entries[k])
			}
		}
	}
	clear(j.dropped) // it retains the message
	j.add(before, d.timestamp, patch.Encode(kept), j.flips.list)
}

// resentWhole adds the patch of [Document.ResendWhole] to the latest change. Only a deletion gives a
// timestamp to a field without a value, so a component that has such a field is deleted first.
func (j *Journal) resentWhole(d *Document, keys []string) {
	if j == nil || len(keys) == 0 {
		return
	}
	var deletes, creates wire.ComponentPatches
	for _, key := range keys {
		c := d.Live([]byte(key))
		if c == nil {
			continue
		}
		whole := wire.ComponentPatch{Key: []byte(key), Fields: c.AsFields()}
		if creates = append(creates, whole); len(whole.Fields) < c.Len() {
			gone := wire.ComponentPatch{Key: whole.Key}
			for f := range c.Fields() {
				gone.Fields = append(gone.Fields, wire.Field{Name: []byte(f.Name), Value: []byte("false")})
			}
			deletes = append(deletes, gone)
		}
	}
	more := patch.NonEmpty(deletes, creates)
	if last := &j.changes[len(j.changes)-1]; len(more) > 0 {
		last.Patches = slices.Concat(last.Patches[:len(last.Patches)-1], []byte(","), patch.Encode(more)[1:])
	}
}

// deleted records the deletion of a room that had the components of was.
func (j *Journal) deleted(d *Document, was *Snapshot) {
	if j == nil {
		return
	}
	b := []byte("[{")
	for at, c := range was.components() {
		if c.kind == live {
			b = d.at(uint32(at)).AppendState(append(append(patch.Comma(b, len(b) == 2), c.Key...), ':'))
		}
	}
	j.SetKind(ChangeDelete)
	j.add(was.timestamp, d.timestamp, append(b, "}]"...), allFlips(was))
}
