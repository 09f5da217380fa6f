package document

import (
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
)

// Components is the components and tombstones of a document or a snapshot, in order.
type Components []*slab

// ComponentsOf returns the components of a snapshot.
func ComponentsOf(s *Snapshot) Components { return s.slabs }

// All yields every component and tombstone.
func (cs Components) All() iter.Seq[*Component] { return cs.OnSlabsAfter(NoTimestamp - 1) }

// Live yields the components that exist.
func (cs Components) Live() iter.Seq[*Component] {
	return func(yield func(*Component) bool) {
		for c := range cs.All() {
			if c.kind == live && !yield(c) {
				return
			}
		}
	}
}

// OnSlabsAfter yields every component that was written after since, and also the other components of its slab.
// It yields nothing if since is NaN.
func (cs Components) OnSlabsAfter(since float64) iter.Seq[*Component] {
	return func(yield func(*Component) bool) {
		for _, p := range cs {
			if float64(p.latest) > since {
				for _, c := range p.components {
					if !yield(c) {
						return
					}
				}
			}
		}
	}
}

// WrittenAfter reports whether anything was written after since.
func (cs Components) WrittenAfter(since float64) bool {
	return slices.ContainsFunc(cs, func(p *slab) bool { return float64(p.latest) > since })
}

// TombstoneMemory estimates the memory of the components that do not exist, in bytes.
func (cs Components) TombstoneMemory() (n int) {
	for c := range cs.All() {
		if c.kind != live {
			n += c.memory()
		}
	}
	return n
}

// AppendState appends an object with all components and tombstones.
func (cs Components) AppendState(b []byte) []byte {
	b, first := append(b, '{'), true
	for _, p := range cs {
		b, first = appendStates(b, p.components, first)
	}
	return append(b, '}')
}

// Missed selects the changes that a reconnecting client is sent.
type Missed struct {
	Since     float64
	Expired   int64           // tombstones up to this timestamp are left out
	AsUpdates map[string]bool // the components with these keys are sent without _exists
	Whole     bool            // a component that is sent with _exists has all of its fields
}

func (m *Missed) sinceFor(c *Component) float64 {
	if m.Whole && m.Since > 0 && c.kind == live {
		for f := range c.Fields() {
			if f.Name == patch.ExistsName && float64(f.Timestamp) > m.Since {
				return 0
			}
		}
	}
	return m.Since
}

// AppendDiff appends a patch with the changes that a client has missed, and reports whether it has any entry.
func (cs Components) AppendDiff(b []byte, m Missed) (_ []byte, some bool) {
	return cs.StreamDiff(b, m, func(b []byte) []byte { return b })
}

// StreamDiff is [Components.AppendDiff]. After each entry, spill may take text out of the buffer.
func (cs Components) StreamDiff(b []byte, m Missed, spill func([]byte) []byte) (_ []byte, some bool) {
	b = append(b, '{')
	for c := range cs.OnSlabsAfter(m.Since) {
		if !c.deletedBy(m.Expired) {
			var added bool
			b, added = c.appendDiff(b, m.sinceFor(c), !some, c.kind == live && m.AsUpdates[c.Key])
			b, some = spill(b), some || added
		}
	}
	return append(b, '}'), some
}

// DiffSize estimates the bytes written after since, and may overestimate. It adds up the fields,
// because slabs differ widely in size and only one of a component's hundred thousand fields may
// have changed. If every slab changed, as for a new client, the document's size saves that work.
func DiffSize(s *Snapshot, since float64) (size int) {
	const fewSlabs = 8 // a document this small is always sized field by field
	if len(s.slabs) > fewSlabs && !slices.ContainsFunc(s.slabs, func(p *slab) bool { return !(float64(p.latest) > since) }) {
		return s.size
	}
	for c := range s.slabs.OnSlabsAfter(since) {
		size += c.sizeAfter(since)
	}
	return size
}

// WrapLive returns an object that has the live components, between a head and a tail.
func WrapLive(s *Snapshot, head, tail string) []byte {
	size := len(head) + len("{}") + len(tail)
	for c := range s.slabs.Live() {
		size += len(c.Key) + len(`:{"_exists":true},`) + int(c.size) - c.Len()*(PerField-len(",:"))
	}
	b := append(make([]byte, 0, size), head+"{"...)
	first := true
	for _, c := range s.components() {
		if c.kind == live {
			b, first = c.appendWhole(patch.Comma(b, first)), false
		}
	}
	return append(b, "}"+tail...)
}

// LiveJSON returns a snapshot's JSON with only the live components of s and their authors.
func LiveJSON(s *Snapshot) []byte {
	return WrapLive(s, `{"timestamp":0,"state":`, string(appendAllAuthors(nil, s.slabs))+"}")
}
