package document

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// Import makes an empty document equal to s. Unless keepZero is set, the document gets at least timestamp 1,
// because timestamp 0 means the empty room.
func (d *Document) Import(s *Snapshot, keepZero bool, now int64) {
	was := *d
	*d = *Open(s)
	complete(d)
	d.packAll()
	d.changed, d.Noticed, d.Journal = now, was.Noticed, was.Journal
	if !keepZero {
		d.timestamp = max(1, d.timestamp)
	}
	if d.timestamp > 0 {
		d.Journal.replaced(d, 0, s)
	}
	if was.SkipsAhead() { // an earlier room with this id may have been lost
		d.AddGap(was.Next())
	}
}

// Supersede records that the content is about to be replaced, so that no resync brings back changes that the
// room lost earlier. If the replacement fails, cancel restores the record.
func (d *Document) Supersede() (cancel func()) {
	was := d.record
	if len(d.Gaps) > 0 {
		r := d.Record()
		r.Superseded, r.Fills = d.Next(), nil
		d.SetRecord(r)
	}
	return func() { d.record = was }
}

// Delete deletes every component, and marks the room as closed until a time. Tombstones remain so that a client
// that was offline cannot bring anything back. With keepVersions, a singleton's tombstone keeps its _version:
// clients go on updating a deleted singleton, and the singleton must then come back in the same version.
func (d *Document) Delete(keepVersions bool, closedUntil, now int64) {
	was := d.Snapshot()
	d.timestamp = d.Next()
	for at, c := range was.components() {
		if d.packSlabBefore(uint32(at)); c.kind != live {
			continue
		}
		dead := d.writable(uint32(at), true, nil, d.timestamp)
		dead.delete(d, patch.ExistsFalse, d.timestamp)
		if v := d.Value(c, []byte(patch.VersionName)); keepVersions && patch.IsSingleton(c.Key) && !value.SameVersion(v, value.Value{}) {
			dead.set(d, &wire.Field{Name: []byte(patch.VersionName), Value: v.AppendJSON(nil)}, NoTimestamp)
		}
	}
	d.packAll() // which frees the old text
	d.Journal.deleted(d, was)
	markDeleted(d, d.Record(), closedUntil, now)
}

// Erase is like Delete, but leaves only bare tombstones, without authors or field names. The keys of other get
// tombstones too. The timestamp comes from the clock, so it is later than any timestamp that a client has seen.
func (d *Document) Erase(other *Snapshot, closedUntil, now int64) {
	before := d.timestamp
	d.AddGap(now)
	d.timestamp, d.names, d.authors = d.Next(), nil, authorIndex{}
	was := d.Snapshot()
	for c := range slices.Concat(was.slabs, other.slabs).All() {
		at, known := d.positionOf(c.Key)
		d.packSlabBefore(at)
		dead := d.writable(at, known, []byte(c.Key), d.timestamp)
		dead.delete(d, patch.ExistsFalse, d.timestamp)
		dead.author = NoAuthor
	}
	d.packAll() // which frees the old text
	d.Journal.SetKind(ChangeErase)
	d.Journal.replaced(d, before, was)
	r := d.Record()
	r.Erased, r.Superseded, r.Fills = d.timestamp, d.timestamp, nil
	markDeleted(d, r, closedUntil, now)
}

func markDeleted(d *Document, r meta.Record, closedUntil, now int64) {
	r.Created, r.Deleted = false, max(1, closedUntil)
	d.record, d.changed = &r, now
}

// IsErased reports whether c is a tombstone that the latest erasure left.
func (d *Document) IsErased(c *Component) bool {
	return c != nil && d.record != nil && d.record.Erased != 0 && c.deletedBy(d.record.Erased)
}

// complete prepares a document that was written by hand, or exported without timestamps, for
// sending to clients: every component gets _exists, and every field with a value gets a timestamp.
// A missing timestamp defaults to the document's, or to 1, which a new client has not yet seen.
func complete(d *Document) {
	timestamp := max(1, d.timestamp)
	missing := func(f *Field) bool { return !f.Value.IsZero() && f.Timestamp <= 0 }
	for at, old := range d.Snapshot().components() {
		exists, whole := old.kind != live, true
		for f := range old.Fields() {
			exists = exists || f.Name == patch.ExistsName && !f.Value.IsZero()
			whole = whole && !missing(&f)
		}
		if old.kind == absent || exists && whole {
			continue
		}
		c := d.writable(uint32(at), true, nil, timestamp)
		if !exists {
			c.set(d, &wire.Field{Name: []byte(patch.ExistsName), Value: []byte("true")}, timestamp)
		}
		for i := range c.Len() {
			if missing(c.field(i)) {
				c.change(d, i, timestamp).Timestamp = timestamp
			}
		}
		d.timestamp = timestamp
	}
}

// WithBooleanExists returns the document with true in place of any other _exists of a live component.
// A client can store any value there, but the HTTP API takes only booleans.
func (s *Snapshot) WithBooleanExists() *Snapshot {
	var d *Document
	for at, c := range s.components() {
		for f := range c.Fields() {
			if c.kind != live || f.Name != patch.ExistsName || f.Value.IsZero() || f.Value.Raw() == "true" {
				continue
			}
			if d == nil {
				d = Open(s)
			}
			d.writable(uint32(at), true, nil, f.Timestamp).set(d, &wire.Field{Name: []byte(patch.ExistsName), Value: []byte("true")}, f.Timestamp)
		}
	}
	if d == nil {
		return s
	}
	return d.Snapshot()
}
