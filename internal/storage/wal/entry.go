package wal

import (
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire/varint"
)

// entry is the effect of one event on a room. It is one record, so an event is replayed whole or not at all.
type entry struct {
	// before and after are the room's timestamps around the event. They are equal if only the metadata has changed.
	before int64
	after  int64
	// changes are what the event has written to the document.
	changes []document.Change
	// snapshot is the whole document after the event, as JSON. It is only set if the changes cannot be replayed.
	snapshot []byte
	// metadata is what a room stores beside its components, such as bans and idempotency keys; see
	// [document.Snapshot.Extras]. It is only set if it does not follow from the changes.
	metadata []byte
	// keyCount is how many idempotency keys the room remembers after the event. There may be thousands, so metadata has
	// only the new ones.
	keyCount int64
	// receipt numbers the browser tab's edit that the last change has applied. Its Number is 0 if there is none.
	receipt meta.Receipt
}

// isReplayable reports whether the changes alone lead from before to after.
func (e *entry) isReplayable() bool {
	if len(e.changes) == 0 {
		return e.before == e.after
	}
	return !slices.ContainsFunc(e.changes, func(c document.Change) bool { return c.Patches == nil })
}

// appendTo appends the body of the entry's record.
func (e *entry) appendTo(b []byte) []byte {
	const small = 512 // the numbers and the names
	size := small + len(e.metadata) + len(e.snapshot)
	for i := range e.changes {
		size += small + len(e.changes[i].Flips) + len(e.changes[i].Patches)
	}
	b = slices.Grow(b, size) // a whole document must not be copied again for what follows it
	b = varint.Append(b, e.before, e.after, e.keyCount, e.receipt.Tab, e.receipt.Number)
	b = varint.AppendSignedText(b, e.metadata)
	b = varint.AppendSignedText(b, e.snapshot)
	for i := range e.changes {
		c := &e.changes[i]
		b = varint.Append(b, c.Before-e.before, c.Timestamp-c.Before, c.Time)
		b = varint.AppendSignedText(b, c.Kind)
		b = varint.AppendSignedText(b, c.Client)
		b = varint.AppendSignedText(b, c.Subject)
		b = varint.AppendSignedText(b, c.User)
		b = varint.AppendSignedText(b, c.Flips) // which entries of the patches have created or deleted a component
		b = varint.AppendSignedText(b, c.Patches)
	}
	return b
}

// parseEntry reads what [entry.appendTo] has written. The entry shares its memory with body.
func parseEntry(body []byte) (e entry, err error) {
	r := varint.NewReader(body)
	e.before = r.Number()
	e.after = r.Number()
	e.keyCount = r.Number()
	e.receipt.Tab = r.Number()
	e.receipt.Number = r.Number()
	e.metadata = r.SignedText()
	e.snapshot = r.SignedText()
	if r.Err != nil || e.keyCount < 0 {
		return e, fmt.Errorf("the fields at the start of its body of %d bytes are invalid", len(body))
	}
	for len(r.Data) > 0 {
		offset := len(body) - len(r.Data)
		var c document.Change
		c.Before = e.before + r.Number()
		c.Timestamp = c.Before + r.Number()
		c.Time = r.Number()
		c.Kind = document.ChangeKind(r.SignedText())
		c.Client = string(r.SignedText())
		c.Subject = string(r.SignedText())
		c.User = string(r.SignedText())
		c.Flips = r.SignedText()
		c.Patches = r.SignedText()
		if r.Err != nil {
			return e, fmt.Errorf("the change at byte %d of its body of %d bytes is invalid", offset, len(body))
		}
		e.changes = append(e.changes, c)
	}
	return e, nil
}

// timestampAfter returns [entry.after] from an entry's body, without reading the rest.
func timestampAfter(body []byte) int64 {
	r := varint.NewReader(body)
	r.Number() // before
	return r.Number()
}

// setMetadata takes the metadata of s, without the idempotency keys that the log has already.
func (e *entry) setMetadata(s *document.Snapshot, loggedKeys []meta.KeyedWrite) {
	metadata := document.RecordOf(s)
	e.keyCount = int64(len(metadata.Writes))
	if len(loggedKeys) > 0 {
		newest := loggedKeys[len(loggedKeys)-1]
		metadata.Writes = metadata.Writes[slices.Index(metadata.Writes, newest)+1:] // all, if the newest has expired
		s = document.WithRecord(s, metadata)
	}
	e.metadata = s.Extras()
}

// apply returns the document after the entry. It changes d, even if it fails.
func (e *entry) apply(d *document.Document) (*document.Document, error) {
	earlierKeys := d.Record().Writes
	d, err := e.applyContent(d)
	if err != nil {
		return nil, err
	}
	if e.receipt.Number > 0 {
		d.AddReceipt(e.receipt)
	}
	if e.metadata == nil {
		return d, nil
	}
	if err := d.SetExtras(e.metadata); err != nil {
		return nil, err
	}
	if e.keyCount > 0 {
		metadata := d.Record()
		metadata.Writes = mergeKeys(earlierKeys, metadata.Writes, e.keyCount)
		d.SetRecord(metadata)
	}
	// A change without patches has replaced the document, so the room's history needs the result.
	if n := len(e.changes); n > 0 && e.changes[n-1].Patches == nil {
		e.changes[n-1].State = d.Snapshot()
	}
	return d, nil
}

// applyContent returns the document of the entry's snapshot, or else d with the entry's changes.
func (e *entry) applyContent(d *document.Document) (*document.Document, error) {
	if e.snapshot != nil {
		s, err := document.ParseSnapshot(e.snapshot)
		if err != nil {
			return nil, err
		}
		return document.Open(s), nil
	}
	for i := range e.changes {
		if err := d.Replay(&e.changes[i]); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// mergeKeys returns the last count idempotency keys of earlier and added. It modifies neither.
func mergeKeys(earlier, added []meta.KeyedWrite, count int64) []meta.KeyedWrite {
	keys := slices.Clip(earlier)
	for _, w := range added {
		isSame := func(old meta.KeyedWrite) bool { return old.Until == w.Until && old.Key == w.Key }
		if !slices.ContainsFunc(keys, isSame) { // the stored room may have it already
			keys = append(keys, w)
		}
	}
	return keys[max(0, int64(len(keys))-count):]
}
