package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Document is what a room's clients edit: components by key, with a timestamp for every field. It
// is not safe for concurrent use; a [Snapshot] of it is.
//
// Components are stored in pages, in the order their keys first appeared, and are never removed: a
// deleted component leaves a tombstone. The page is the unit of sharing. A snapshot references the
// current pages, and the document copies a page, component or array before changing one that a
// snapshot might see. A snapshot therefore costs one pointer per pageLen keys, however large the
// document is, and a room keeps running while its snapshot is saved or sent. Each page records its
// latest timestamp, so changes after a given timestamp can be found without scanning the other
// pages.
type Document struct {
	timestamp int64
	forgotten []Forgotten // in order; shared with snapshots
	// written records when the document reached which timestamp. The whole document was written
	// before writtenBefore, which is 0 if unknown. See age.
	written       []Written // shared with snapshots
	writtenBefore int64
	changed       int64   // [Clock] time of the last write; 0 if unknown
	record        *Record // nil if none
	noticed       NoticeMark
	epoch         uint64 // data from this epoch may be changed in place; see Snapshot
	index         map[string]uint32
	pages         []*page
	shared        []*page // the last snapshot's pages; nil if they have changed since
	size          int     // approximate JSON size in bytes
	memory        int     // approximate memory use in bytes
	names         map[string]string
	presence      bool // keeps no timestamps, and tombstones keep no field names
	owner         *owner
	entities      *entityIndex // nil until it is needed
	links         *linkIndex   // nil until it is needed
	authors       authorIndex

	updatedDead bool // the last change had an update to a deleted component
	// history, unless it is nil, is told what each entry of a patch does.
	history *history

	marked bool    // may be rolled back
	steps  int     // work since mark; see charge
	added  []added // fields added since mark to components with many fields
}

const (
	// pageLen is small because a checkpoint rewrites a whole page for each edit.
	pageLen = 16
	// perField is a field's approximate JSON size, excluding its value and the two copies of its
	// name.
	perField = 16
	// maxNames and maxNameLen bound the interned field names.
	maxNames, maxNameLen = 1024, 64
	// Approximate memory overhead in bytes, excluding text. Fields are indexed if their component
	// has many.
	memoryPerKey, memoryPerField, memoryPerIndexed = 112, 56, 40
)

type page struct {
	epoch      uint64
	latest     int64 // timestamp of the last change to the page
	components []*component
}

func newDocument() *Document {
	return &Document{epoch: 1, index: map[string]uint32{}, owner: new(owner)}
}

// newPresence returns a document for a client's presence. Its state is fully determined by what
// other clients can see, because that is all a checkpoint stores.
func newPresence() *Document {
	d := newDocument()
	d.presence = true
	return d
}

// Timestamp returns the number of frames that have changed the document, provided no timestamps
// were forgotten.
func (d *Document) Timestamp() int64 { return d.timestamp }

// Len is the number of keys, tombstones included.
func (d *Document) Len() int { return len(d.index) }

// Size returns the approximate length of the document's JSON, in bytes.
func (d *Document) Size() int { return d.size }

// intern returns d's shared string for a name.
func (d *Document) intern(name []byte) string {
	if s, ok := d.names[string(name)]; ok {
		return s
	}
	s := string(name)
	if len(d.names) < maxNames && len(name) <= maxNameLen {
		if d.names == nil {
			d.names = make(map[string]string)
		}
		d.names[s] = s
	}
	return s
}

// apply applies one patch and stamps its fields with timestamp. It stops and returns false at a
// delta that [component.set] rejects, in which case the document must be rolled back.
func (d *Document) apply(patch protocol.ComponentPatches, timestamp int64) bool {
	for i := range patch {
		p := &patch[i]
		at, known := d.index[string(p.Key)]
		was := absent
		if known {
			was = d.at(at).kind
		}
		if was != live && p.Exists == protocol.Updates {
			d.updatedDead = d.updatedDead || was == tombstone
			if d.history != nil {
				d.history.dropped[p] = true
			}
			continue // drop an update to a missing component
		}
		if d.history != nil {
			d.history.flips.note((was == live) == (p.Exists == protocol.Deletes))
		}
		c := d.writable(at, known, p.Key, timestamp)
		if p.Exists == protocol.Deletes {
			c.delete(d, p.Fields, timestamp)
			continue
		}
		if was != live {
			c.dropValues(d)
			c.dropUnwritten(d)
			c.kind = live
		}
		if !c.merge(d, p.Fields, timestamp) {
			return false
		}
	}
	return true
}

// applyAll applies a list of patches. It stops and returns false if [Document.apply] fails.
func (d *Document) applyAll(l *protocol.List, timestamp int64) bool {
	for _, p := range l.Patches {
		if !d.apply(p, timestamp) {
			return false
		}
	}
	return true
}

func (d *Document) at(i uint32) *component {
	return d.pages[i/pageLen].components[i%pageLen]
}

// writable returns the component at the given position, or a new one, ready to be changed at
// timestamp.
func (d *Document) writable(at uint32, known bool, key []byte, timestamp int64) *component {
	if !known {
		return d.insert(string(key), timestamp)
	}
	p := d.writablePage(int(at/pageLen), timestamp)
	c := p.components[at%pageLen]
	if c.epoch != d.epoch {
		c = c.clone(d)
		p.components[at%pageLen] = c
	}
	return c
}

func (d *Document) insert(key string, timestamp int64) *component {
	n := len(d.index)
	if n%pageLen == 0 {
		d.pages, d.shared = append(d.pages, &page{epoch: d.epoch}), nil
	}
	p := d.writablePage(n/pageLen, timestamp)
	c := &component{epoch: d.epoch, key: key}
	p.components = append(p.components, c)
	d.index[key] = uint32(n)
	d.size += c.textSize()
	d.memory += memoryPerKey + len(key)
	return c
}

func (d *Document) writablePage(i int, timestamp int64) *page {
	p := d.pages[i]
	if p.epoch != d.epoch {
		p = &page{epoch: d.epoch, latest: p.latest, components: slices.Clone(p.components)}
		d.pages[i], d.shared = p, nil
	}
	p.latest = max(p.latest, timestamp)
	return p
}

// Snapshot returns the document's current state. It is cheap: nothing is copied until the document
// changes. Until then all snapshots also share one page list, because the list is long and many
// clients may be waiting for a large document.
func (d *Document) Snapshot() *Snapshot {
	d.epoch++
	if d.shared == nil {
		d.shared = slices.Clone(d.pages)
	}
	return &Snapshot{
		timestamp: d.timestamp, forgotten: d.forgotten, written: d.written, writtenBefore: d.writtenBefore,
		changed: d.changed, record: d.record, noticed: d.noticed,
		epoch: d.epoch - 1, pages: d.shared, size: d.size, memory: d.memory,
	}
}

// SizeAfter estimates the JSON size in bytes of the pages changed after timestamp; see
// [Snapshot.Pages]. It visits every component in those pages, but stops once the total exceeds
// enough.
func (d *Document) SizeAfter(timestamp int64, enough int) (n int) {
	for _, p := range d.pages {
		if p.latest <= timestamp {
			continue
		}
		if n > enough {
			return n
		}
		for _, c := range p.components {
			n += c.textSize()
		}
	}
	return n
}

func (d *Document) maxUnnamed() int {
	if d.presence {
		return maxUnnamed / 2
	}
	return maxUnnamed
}

// hasAfter reports whether anything was written after since.
func (d *Document) hasAfter(since float64) bool {
	for range pagesAfter(d.pages, since) {
		return true
	}
	return false
}

// valueIn returns a field's value, or the zero value if c is nil or lacks the field.
func (d *Document) valueIn(c *component, name []byte) value {
	if c != nil {
		if i := c.find(d, name); i >= 0 {
			return c.field(i).value
		}
	}
	return value{}
}

// liveComponent returns the component with the given key, or nil if it does not exist.
func (d *Document) liveComponent(key []byte) *component {
	if c := d.known(key); c != nil && c.kind == live {
		return c
	}
	return nil
}

// mark takes a snapshot that restore can roll back to until unmark is called.
func (d *Document) mark() *Snapshot {
	d.marked = true
	return d.Snapshot()
}

func (d *Document) unmark() { d.marked, d.added, d.steps = false, nil, 0 }

// restore rolls the document back to the snapshot taken by mark.
func (d *Document) restore(s *Snapshot) {
	if len(d.index) > 2*s.Len() {
		d.index = s.positions() // maps never shrink
	}
	for i := len(d.index) - 1; i >= s.Len(); i-- {
		delete(d.index, d.at(uint32(i)).key)
	}
	forget(d.added)
	clear(d.pages)
	d.pages, d.size, d.memory = append(d.pages[:0], s.pages...), s.size, s.memory
	d.shared = nil
	d.timestamp, d.forgotten = s.timestamp, s.forgotten
	d.changed, d.record = s.changed, s.record
}
