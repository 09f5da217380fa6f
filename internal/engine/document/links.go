package document

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// linkIndex finds the links to an entity. It may list fields that have changed since, and is rebuilt when it has doubled.
//
// Any short string may be a link, so a board has thousands. They hold no pointers, which the garbage collector would follow.
type linkIndex struct {
	latest  map[uint64]uint32 // by an entity's hash, the number of its latest link
	links   []link            // numbered from 1
	names   []string          // of the fields
	numbers map[string]uint32 // each name's position in names
	upto    int64             // the timestamp that it has reached
	fresh   int               // the number of links when the index was built
}

type link struct {
	at       uint32 // the position of its component
	name     uint32 // the position of its field's name
	previous uint32 // the number of the entity's link before this one, or 0
}

// entityHash is cryptographic because clients choose the entities. Many with the same hash would make every search slow.
func entityHash(entity string) uint64 {
	sum := sha256.Sum256([]byte(entity))
	return binary.LittleEndian.Uint64(sum[:])
}

func (x *linkIndex) add(d *Document, entity string, at uint32, field string) {
	name, known := x.numbers[field]
	if !known {
		field = d.intern([]byte(field)) // a copy, which keeps no packed slab's text in memory
		name = uint32(len(x.names))
		x.names, x.numbers[field] = append(x.names, field), name
	}
	hash := entityHash(entity)
	x.links = append(x.links, link{at: at, name: name, previous: x.latest[hash]})
	x.latest[hash] = uint32(len(x.links))
}

func (x *linkIndex) latestTo(entity string) uint32 { return x.latest[entityHash(entity)] }

func indexLinks(d *Document) *linkIndex {
	x := d.links
	if x == nil || len(x.links) > 2*x.fresh+1024 {
		x = &linkIndex{latest: map[uint64]uint32{}, numbers: map[string]uint32{}, upto: NoTimestamp - 1}
		defer func() { x.fresh, d.links = len(x.links), x }()
	}
	for i, p := range d.slabs {
		if p.latest <= x.upto {
			continue
		}
		for j, c := range p.components {
			for f := range c.after(float64(x.upto)) {
				if entity, ok := f.Value.Link(); ok && f.Timestamp > x.upto {
					x.add(d, entity, uint32(i*slabLen+j), f.Name)
				}
			}
		}
	}
	x.upto = d.timestamp
	return x
}

// MayBeLinked reports whether any field may be a link to an entity. It errs on the side of true.
func (d *Document) MayBeLinked(entity string) bool {
	return len(entity) <= 1 || len(entity) >= value.MaxLink || indexLinks(d).latestTo(entity) != 0
}

// LinksTo names the fields that link to the given entities and were written up to a timestamp. It returns an
// entry for each field, without the value, in the document's order.
func (d *Document) LinksTo(entities map[string]bool, upto int64) (entries wire.ComponentPatches) {
	if len(entities) == 0 {
		return nil
	}
	var found []link
	x := indexLinks(d)
	for entity := range entities {
		for n := x.latestTo(entity); n != 0; n = x.links[n-1].previous {
			l := x.links[n-1]
			c, name := d.at(l.at), []byte(x.names[l.name])
			if target, _ := d.Value(c, name).Link(); target == entity && d.WrittenAt(c, name) <= upto {
				found = append(found, link{at: l.at, name: l.name})
			}
		}
	}
	slices.SortFunc(found, func(a, b link) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(x.names[a.name], x.names[b.name]))
	})
	for _, l := range slices.Compact(found) {
		entries = patch.AppendUpdate(entries, []byte(d.at(l.at).Key), []wire.Field{{Name: []byte(x.names[l.name])}})
	}
	return entries
}
