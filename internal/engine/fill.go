package engine

import (
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/weftsync/weft/room/protocol"
)

// Fill records an answer to a resync. What it wrote has the timestamp At, but is only as recent as
// Saw, the last timestamp that its client had seen. At is 0 if it wrote nothing.
type Fill struct {
	At  int64 `json:"at,omitempty"`
	Saw int64 `json:"saw"`
	// Same holds hashes of the fields in which the answer agreed with the room. They may have changed
	// and changed back, so an answer that saw less must leave them alone. All stands for too many.
	Same []uint32 `json:"same,omitempty"`
	All  bool     `json:"all,omitempty"`
}

const (
	// maxFills bounds [Record.Fills]. What an older answer wrote then counts as an edit, so no later
	// answer overrides it.
	maxFills = 64
	// maxSame bounds [Fill.Same].
	maxSame = 128
)

// supersede records that the document is about to be replaced, so that what it has lost stays lost.
func (d *Document) supersede() {
	if len(d.forgotten) > 0 {
		r := d.noted()
		r.Superseded, r.Fills = d.next(), nil
		d.note(r)
	}
}

// filler sorts the answer to a resync. The room takes a value only if its own is older than what the
// client saw. So an answer never overrides a later edit or deletion, and of two answers the one that
// saw more wins, in either order.
type filler struct {
	doc   *Document
	saw   int64
	since int64 // the client agrees with the room up to here
	own   map[uint64]bool
	ages  map[int64]int64 // At → Saw

	superseded bool // the room has been restored or deleted since
	erased     bool // or erased, so that it takes nothing at all
	// What clients have confirmed that saw at least as much of the same loss.
	outranked, allConfirmed bool
	confirmed               map[uint32]bool

	same  []uint32
	fill  protocol.ComponentPatches // what the room had lost
	edits protocol.ComponentPatches // see [Resync.Own]
	wrong []mistake
}

// mistake is a component about which the client may be wrong.
type mistake struct {
	key    []byte
	whole  bool
	fields [][]byte // besides those written after since
}

func newFiller(d *Document, r *Resync) *filler {
	since, _ := d.agrees(float64(r.Saw))
	record := d.noted()
	f := &filler{doc: d, saw: r.Saw, since: min(int64(since), r.Saw-1), own: map[uint64]bool{}, ages: map[int64]int64{}, confirmed: map[uint32]bool{}}
	f.superseded, f.erased = r.Saw < record.Superseded, r.Saw < record.Erased
	for _, h := range r.Own {
		f.own[h] = true
	}
	for _, earlier := range record.Fills {
		if earlier.At != 0 {
			f.ages[earlier.At] = earlier.Saw
		}
		if theirs, _ := d.agrees(float64(earlier.Saw)); theirs == since && earlier.Saw >= r.Saw {
			f.outranked, f.allConfirmed = true, f.allConfirmed || earlier.All && earlier.Saw > r.Saw
			for _, h := range earlier.Same {
				f.confirmed[h] = f.confirmed[h] || earlier.Saw > r.Saw
			}
		}
	}
	return f
}

// stands reports whether a field that the room wrote at timestamp stands against the answer.
func (f *filler) stands(key, field []byte, timestamp int64) bool {
	if saw, filled := f.ages[timestamp]; filled {
		timestamp = saw
	}
	return f.superseded || timestamp >= f.saw || f.allConfirmed || f.confirmed[uint32(hashOf(key, field))]
}

// agree notes that the answer has the room's value for a field.
func (f *filler) agree(key, field []byte) {
	if len(f.same) <= maxSame {
		f.same = append(f.same, uint32(hashOf(key, field)))
	}
}

// mayReplace reports whether the answer may create or delete a component. c is nil if the room has
// never had it.
func (f *filler) mayReplace(c *component, key []byte) bool {
	if isSingleton(key) { // it is missing, and a restore would have kept it
		return c == nil || f.doc.writtenAt(c, existsTrue.Name) < f.saw
	}
	if c == nil {
		return !f.superseded
	}
	return !f.anyStands(c, key)
}

// anyStands reports whether any field of one of the room's components stands against the answer.
func (f *filler) anyStands(c *component, key []byte) bool {
	for fields := range c.all() {
		for i := range fields {
			if f.stands(key, []byte(fields[i].name), fields[i].timestamp) {
				return true
			}
		}
	}
	return false
}

// consider sorts one entry of the answer.
func (f *filler) consider(p *protocol.ComponentPatch) {
	c, singleton := f.doc.known(p.Key), isSingleton(p.Key)
	alive := c != nil && c.kind == live
	p.Fields = slices.DeleteFunc(p.Fields, isDelta) // unacknowledged edits, which also come by themselves
	switch {
	case f.erased:
		if alive || !singleton {
			f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
		}
	case alive && singleton && p.Exists == protocol.Creates && f.doc.valueIn(c, existsTrue.Name).isZero():
		f.complete(c, p)
	case alive && p.Exists != protocol.Deletes:
		f.merge(c, p)
	case p.Exists == protocol.Deletes && singleton:
		if alive {
			f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
		}
	case p.Exists == protocol.Deletes && c != nil && !alive:
		f.agree(p.Key, existsTrue.Name)
	case p.Exists != protocol.Updates && f.own[hashOf(p.Key, nil)]:
		f.edits = append(f.edits, *p)
	case f.mayReplace(c, p.Key) && (p.Exists != protocol.Updates || singleton):
		f.fill = append(f.fill, *p)
		f.edits = appendUpdate(f.edits, p.Key, slices.DeleteFunc(slices.Clone(p.Fields), func(field protocol.Field) bool {
			return !f.own[hashOf(p.Key, field.Name)]
		}))
		if c != nil && !alive && c.changedAfter(f.since) { // the client has just been sent the tombstone
			f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
		}
	case !singleton && (c != nil || p.Exists == protocol.Creates):
		f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
	}
}

// complete takes a singleton of which the room has only some later edits; see [Document.revive].
func (f *filler) complete(c *component, p *protocol.ComponentPatch) {
	edits := c.asFields()[1:]
	p.Fields = slices.DeleteFunc(p.Fields, func(field protocol.Field) bool { return !f.doc.valueIn(c, field.Name).isZero() })
	f.fill = append(f.fill, protocol.ComponentPatch{Key: p.Key, Exists: protocol.Creates, Fields: slices.Concat(p.Fields, edits)})
	f.edits = appendUpdate(f.edits, p.Key, edits)
	f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
}

// merge sorts the fields of a component that both have.
func (f *filler) merge(c *component, p *protocol.ComponentPatch) {
	var fill, edits []protocol.Field
	created := f.doc.writtenAt(c, existsTrue.Name)
	m := mistake{key: p.Key, whole: created > f.since}
	for _, field := range p.Fields {
		at := f.doc.writtenAt(c, field.Name)
		if at == noTimestamp {
			at = created
		}
		switch {
		case isExists(field) || f.doc.valueIn(c, field.Name).looksLike(field.Value):
			f.agree(p.Key, field.Name)
			m.whole = m.whole && !isVersion(field) // nothing to migrate
		case f.own[hashOf(p.Key, field.Name)]:
			edits = append(edits, field)
		case isSingleton(p.Key) && f.doc.valueIn(c, field.Name).isZero(): // no correction could take it from the page
			fill = append(fill, field)
		case f.stands(p.Key, field.Name, at):
			m.whole, m.fields = m.whole || isVersion(field), append(m.fields, field.Name)
		case isVersion(field) && p.Exists == protocol.Creates && !f.doc.namesAll(p, c):
			// The client has migrated it, and the answer lacks the fields that have a new name.
		default:
			fill = append(fill, field)
		}
	}
	if m.fields != nil || edits != nil || c.changedAfter(f.since) {
		f.wrong = append(f.wrong, m)
	}
	f.fill, f.edits = appendUpdate(f.fill, p.Key, fill), appendUpdate(f.edits, p.Key, edits)
}

// looksLike reports whether a page would send v as text. A page rounds numbers to 53 bits.
func (v value) looksLike(text []byte) bool {
	if v.isZero() || v.raw == string(text) {
		return !v.isZero()
	}
	a, b := jsontext.Value(v.appendJSON(nil)), jsontext.Value(slices.Clone(text))
	return slices.Equal(a, b) || a.Canonicalize() == nil && b.Canonicalize() == nil && slices.Equal(a, b)
}

// record adds the answer to the room's record, right after f.fill has been applied.
func (f *filler) record() {
	r, fill := f.doc.noted(), Fill{Saw: f.saw, Same: f.same}
	if len(f.same) > maxSame {
		fill.Same, fill.All = nil, true
	}
	if f.fill != nil {
		fill.At = f.doc.timestamp
	} else if f.superseded || f.outranked {
		return
	}
	r.Fills = append(slices.Clone(r.Fills[max(0, len(r.Fills)+1-maxFills):]), fill)
	f.doc.note(r)
}

// corrections returns what the client must be sent, once the answer has been applied. later is the
// sorted keys that it must not be sent whole yet.
func (f *filler) corrections(later []string) (list []*component) {
	for _, m := range f.wrong {
		c := f.doc.liveComponent(m.key)
		_, edited := slices.BinarySearch(later, string(m.key))
		switch {
		case c == nil:
			c = &component{key: string(m.key)}
		case !m.whole || edited:
			refused := map[string]bool{}
			for _, name := range m.fields {
				refused[string(name)] = true
			}
			part := &component{key: c.key, kind: live}
			for field := range c.valued() {
				if field.timestamp > f.since || refused[field.name] {
					part.fields, part.size = append(part.fields, *field), part.size+uint32(field.size())
				}
			}
			c = part
		}
		list = append(list, c)
	}
	return list
}
