package engine

import "github.com/weftsync/weft/room/protocol"

// complete prepares a document that was written by hand, or exported without timestamps, for
// sending to clients: every component gets _exists, and every field with a value gets a timestamp.
// A missing timestamp defaults to the document's, or to 1, which a new client has not yet seen.
func (d *Document) complete() {
	timestamp := max(1, d.timestamp)
	lacks := func(f *field) bool { return !f.value.isZero() && f.timestamp <= 0 }
	for at, old := range d.Snapshot().components() {
		exists, whole := old.kind != live, true
		for fields := range old.all() {
			for i := range fields {
				exists = exists || fields[i].name == existsName && !fields[i].value.isZero()
				whole = whole && !lacks(&fields[i])
			}
		}
		if old.kind == absent || exists && whole {
			continue
		}
		c := d.writable(uint32(at), true, nil, timestamp)
		if !exists {
			c.set(d, &protocol.Field{Name: []byte(existsName), Value: []byte("true")}, timestamp)
		}
		for i := range c.len() {
			if lacks(c.field(i)) {
				c.change(d, i, timestamp).timestamp = timestamp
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
		for fields := range c.all() {
			for _, f := range fields {
				if c.kind != live || f.name != existsName || f.value.isZero() || f.value.raw == "true" {
					continue
				}
				if d == nil {
					d = s.Document()
				}
				d.writable(uint32(at), true, nil, f.timestamp).set(d, &protocol.Field{Name: []byte(existsName), Value: []byte("true")}, f.timestamp)
			}
		}
	}
	if d == nil {
		return s
	}
	return d.Snapshot()
}
