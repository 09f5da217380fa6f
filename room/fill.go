package room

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
}

const (
	// maxFills bounds [Record.Fills]. What an older answer wrote then counts as an edit, so no later
	// answer overrides it.
	maxFills = 256
	// sameLife is a distance between two lost timestamps below which the same run of the room issued
	// both. A run that follows a loss starts from the [Clock], and no restart is this quick.
	sameLife = clockSecond / 10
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
	outranked  bool // the room has an answer from a client that saw all that this one did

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
	f := &filler{doc: d, saw: r.Saw, since: min(int64(since), r.Saw-1), own: map[uint64]bool{}, ages: map[int64]int64{}}
	f.superseded = r.Saw < record.Superseded
	for _, h := range r.Own {
		f.own[h] = true
	}
	for _, earlier := range record.Fills {
		if earlier.At != 0 {
			f.ages[earlier.At] = earlier.Saw
		}
		if ahead := earlier.Saw - r.Saw; ahead > 0 && ahead < sameLife {
			theirs, _ := d.agrees(float64(earlier.Saw))
			f.outranked = f.outranked || theirs == since
		}
	}
	return f
}

// stands reports whether what the room wrote at timestamp stands against the answer.
func (f *filler) stands(timestamp int64) bool {
	if saw, filled := f.ages[timestamp]; filled {
		timestamp = saw
	}
	return f.superseded || f.outranked || timestamp >= f.saw
}

// mayReplace reports whether the answer may create or delete a component. c is nil if the room has
// never had it.
func (f *filler) mayReplace(c *component, key []byte) bool {
	if c == nil {
		return !f.superseded || isSingleton(key)
	}
	for fields := range c.all() {
		for i := range fields {
			if f.stands(fields[i].timestamp) {
				return false
			}
		}
	}
	return true
}

// consider sorts one entry of the answer.
func (f *filler) consider(p *protocol.ComponentPatch) {
	c, singleton := f.doc.known(p.Key), isSingleton(p.Key)
	alive := c != nil && c.kind == live
	p.Fields = slices.DeleteFunc(p.Fields, isDelta) // unacknowledged edits, which also come by themselves
	switch {
	case alive && p.Exists != protocol.Deletes:
		f.merge(c, p)
	case p.Exists == protocol.Deletes && (singleton || c != nil && !alive):
	case f.mayReplace(c, p.Key) && (p.Exists != protocol.Updates || singleton):
		f.fill = append(f.fill, *p)
		f.edits = appendUpdate(f.edits, p.Key, slices.DeleteFunc(slices.Clone(p.Fields), func(field protocol.Field) bool {
			return !f.own[hashOf(p.Key, field.Name)]
		}))
	case !singleton && (c != nil || p.Exists == protocol.Creates):
		f.wrong = append(f.wrong, mistake{key: p.Key, whole: true})
	}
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
		case isExists(field):
		case f.doc.valueIn(c, field.Name).looksLike(field.Value):
			m.whole = m.whole && !isVersion(field) // nothing to migrate
		case f.own[hashOf(p.Key, field.Name)]:
			edits = append(edits, field)
		case f.stands(at):
			m.whole, m.fields = m.whole || isVersion(field), append(m.fields, field.Name)
		case !isVersion(field) || f.doc.namesAll(p, c): // the answer lacks fields that a migration has renamed
			fill = append(fill, field)
		}
	}
	if m.fields != nil || edits != nil || c.changedAfter(f.since) {
		f.wrong = append(f.wrong, m)
	}
	f.fill, f.edits = appendUpdate(f.fill, p.Key, fill), appendUpdate(f.edits, p.Key, edits)
}

func appendUpdate(patch protocol.ComponentPatches, key []byte, fields []protocol.Field) protocol.ComponentPatches {
	if len(fields) == 0 {
		return patch
	}
	return append(patch, protocol.ComponentPatch{Key: key, Fields: fields})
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
	r, fill := f.doc.noted(), Fill{Saw: f.saw}
	if f.fill != nil {
		fill.At = f.doc.timestamp
	} else if f.superseded || f.outranked || slices.ContainsFunc(r.Fills, func(earlier Fill) bool { return earlier.Saw == f.saw }) {
		return
	}
	r.Fills = append(slices.Clone(r.Fills[max(0, len(r.Fills)+1-maxFills):]), fill)
	f.doc.note(r)
}

// corrections returns what the client must be sent, once the answer has been applied.
func (f *filler) corrections() (list []*component) {
	for _, m := range f.wrong {
		c := f.doc.liveComponent(m.key)
		switch {
		case c == nil:
			c = &component{key: string(m.key)}
		case !m.whole:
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
