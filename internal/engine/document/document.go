package document

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/value"
)

// Document is what a room's clients edit: components by key, with a timestamp for every field. It
// is not safe for concurrent use; a [Snapshot] of it is.
//
// Components are stored in slabs, in the order their keys first appeared, and are never removed: a
// deleted component leaves a tombstone. The slab is the unit of sharing. A snapshot references the
// current slabs, and the document copies a slab, component or array before changing one that a
// snapshot might see. A snapshot therefore costs one pointer per slabLen keys, however large the
// document is, and a room keeps running while its snapshot is saved or sent. Each slab records its
// latest timestamp, so changes after a given timestamp can be found without scanning the other
// slabs.
type Document struct {
	Gaps    meta.Gaps
	Noticed meta.NoticeMark
	Journal *Journal // nil unless the room keeps a history

	timestamp int64
	// written records when the document reached which timestamp. The whole document was written
	// before writtenBefore, which is 0 if unknown. See aging.go.
	written       []Written // shared with snapshots
	writtenBefore int64
	changed       int64        // [meta.Clock] time of the last write; 0 if unknown
	record        *meta.Record // nil if none
	receiptsOnly  receiptsOnlyChange
	epoch         uint64 // data from this epoch may be changed in place; see Snapshot
	index         positions
	slabs         Components
	shared        []*slab // the last snapshot's slabs; nil if they have changed since
	size          int     // approximate JSON size in bytes
	memory        int     // approximate memory use in bytes
	savedMemory   int     // how much less it takes because slabs are packed
	nextToPack    int     // a slab's number
	names         map[string]string
	presence      bool // keeps no timestamps, and tombstones keep no field names
	owner         *owner
	entities      *EntityIndex // nil until it is needed
	links         *linkIndex   // nil until it is needed
	authors       authorIndex
	order         *keyOrder // shared with snapshots; nil until there is one, and after keys have moved

	updatedDead    bool // the last change had an update to a deleted component
	mayRepeat      bool // of the last edit
	updatedUnknown bool // the last change had an update to a component that the document has never had

	inSavepoint bool    // may be rolled back
	steps       int     // work since the savepoint; see charge
	added       []added // fields added since the savepoint to components with many fields
}

const (
	// slabLen is small because a checkpoint rewrites a whole slab for each edit.
	slabLen = 16
	// PerField is a field's approximate JSON size, excluding its value and the two copies of its
	// name.
	PerField = 16
	// maxNames and maxNameLen bound the interned field names.
	maxNames, maxNameLen = 1024, 64
	// Approximate memory overhead in bytes, excluding text. Fields are indexed if their component
	// has many.
	memoryPerKey, memoryPerField, memoryPerIndexed = 112, 56, 40
)

type slab struct {
	epoch      uint64
	latest     int64 // timestamp of the last change to the slab
	components []*Component
	// See packing.go.
	isPacked    bool // the slab has not changed since it was packed
	savedMemory int  // in bytes; negative once most of its components are unpacked
}

// New returns an empty document.
func New() *Document {
	return &Document{epoch: 1, index: positions{}, owner: new(owner)}
}

// NewPresence returns a document for a client's presence. Its state is fully determined by what
// other clients can see, because that is all a checkpoint stores.
func NewPresence() *Document {
	d := New()
	d.presence = true
	return d
}

// Timestamp returns the timestamp of the latest change.
func (d *Document) Timestamp() int64 { return d.timestamp }

// Next is the timestamp of the next change.
func (d *Document) Next() int64 {
	if d.SkipsAhead() {
		return d.Gaps[len(d.Gaps)-1].Before
	}
	return d.timestamp + 1
}

// SkipsAhead reports whether the next change skips timestamps, because a gap begins at the current timestamp.
func (d *Document) SkipsAhead() bool {
	n := len(d.Gaps)
	return n > 0 && d.Gaps[n-1].After == d.timestamp
}

// AddGap records that all timestamps between the current timestamp and now may already have been issued.
func (d *Document) AddGap(now int64) { d.Gaps = d.Gaps.With(d.timestamp, now) }

// Len is the number of keys, tombstones included.
func (d *Document) Len() int { return len(d.index) }

// Size returns the approximate length of the document's JSON, in bytes.
func (d *Document) Size() int { return d.size }

// Memory estimates the document's memory use in bytes, as if no slab were packed. It is the same on every node.
func (d *Document) Memory() int { return d.memory }

// Components returns the document's components. The result is valid until the document changes.
func (d *Document) Components() Components { return d.slabs }

// Lookup returns whatever the document has under a key, even if that is only timestamps, or else nil.
func (d *Document) Lookup(key []byte) *Component {
	if at, known := d.position(key); known {
		return d.at(at)
	}
	return nil
}

// Get returns the component or tombstone with the given key, or nil.
func (d *Document) Get(key []byte) *Component {
	if c := d.Lookup(key); c != nil && c.kind != absent {
		return c
	}
	return nil
}

// Live returns the component with the given key, or nil if it does not exist.
func (d *Document) Live(key []byte) *Component {
	if c := d.Get(key); c != nil && c.kind == live {
		return c
	}
	return nil
}

// Value returns a field's value, or the zero value if c is nil or lacks the field.
func (d *Document) Value(c *Component, name []byte) value.Value {
	if c == nil {
		return value.Value{}
	}
	f, _ := c.lookup(d, name)
	return f.Value
}

// WrittenAt returns the timestamp of a field, or NoTimestamp.
func (d *Document) WrittenAt(c *Component, name []byte) int64 {
	if f, found := c.lookup(d, name); found {
		return f.Timestamp
	}
	return NoTimestamp
}

// Snapshot returns the document's current state. It is cheap: nothing is copied until the document
// changes. Until then all snapshots also share one slab list, because the list is long and many
// clients may be waiting for a large document.
func (d *Document) Snapshot() *Snapshot {
	d.epoch++
	if d.shared == nil {
		d.shared = slices.Clone(d.slabs)
	}
	if d.order == nil {
		d.order = new(keyOrder)
	}
	return &Snapshot{
		timestamp: d.timestamp, gaps: d.Gaps, written: d.written, writtenBefore: d.writtenBefore,
		changed: d.changed, record: d.record, noticed: d.Noticed,
		epoch: d.epoch - 1, slabs: d.shared, order: d.order, size: d.size, memory: d.memory, savedMemory: d.savedMemory,
	}
}

// Freeze keeps all components that have been read so far from being changed in place, as a snapshot does.
func (d *Document) Freeze() { d.epoch++ }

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

func (d *Document) at(i uint32) *Component { return d.slabs.at(i) }

// writable returns the component at the given position, or a new one, ready to be changed at
// timestamp.
func (d *Document) writable(at uint32, known bool, key []byte, timestamp int64) *Component {
	if !known {
		return d.insert(string(key), timestamp)
	}
	p := d.writableSlab(int(at/slabLen), timestamp)
	c := p.components[at%slabLen]
	switch {
	case c.packed != "":
		c = d.unpack(p, c)
	case c.epoch != d.epoch:
		c = c.clone(d)
	}
	p.components[at%slabLen] = c
	return c
}

func (d *Document) insert(key string, timestamp int64) *Component {
	n := len(d.index)
	if n%slabLen == 0 {
		d.slabs, d.shared = append(d.slabs, &slab{epoch: d.epoch}), nil
	}
	p := d.writableSlab(n/slabLen, timestamp)
	c := &Component{epoch: d.epoch, Key: key, whole: true}
	p.components = append(p.components, c)
	d.index.add(d.slabs, key, n)
	d.size += c.TextSize()
	d.memory += memoryPerKey + len(key)
	return c
}

func (d *Document) writableSlab(i int, timestamp int64) *slab {
	p := d.slabs[i]
	if p.epoch != d.epoch {
		p = &slab{epoch: d.epoch, latest: p.latest, components: slices.Clone(p.components), savedMemory: p.savedMemory}
		d.slabs[i], d.shared = p, nil
	}
	p.latest, p.isPacked = max(p.latest, timestamp), false
	return p
}
