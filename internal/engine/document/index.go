package document

import "github.com/weftsync/weft/internal/engine/patch"

// A document's indexes are built on first use and catch up on each later use, so that an edit pays nothing for
// an index that nobody reads.

// Approximate memory use of the indexes in bytes. Those of entities and authors share their keys with the document.
const memoryPerEntity, memoryPerLinked, memoryPerLink, memoryPerLinkName = 44, 28, 12, 64

// IndexMemory estimates the memory of the indexes, in bytes. It is no part of [Document.Memory], because the
// document's limit must not depend on which indexes a node has built.
func (d *Document) IndexMemory() int {
	n := memoryPerEntity * len(d.authors.of)
	if x := d.entities; x != nil {
		n += memoryPerEntity*len(x.parts) + cap(x.counted)
	}
	if x := d.links; x != nil {
		n += memoryPerLinked*len(x.latest) + memoryPerLink*cap(x.links) + memoryPerLinkName*len(x.names)
	}
	return n
}

// EntityIndex counts the live components of each entity. Singletons are left out.
type EntityIndex struct {
	parts   map[string]int32
	alive   int
	counted []bool // by position, whether the component was live at the last use
	upto    int64
}

// Len returns the number of entities that exist.
func (x *EntityIndex) Len() int { return x.alive }

// Components returns the number of live components of an entity.
func (x *EntityIndex) Components(entity string) int { return int(x.parts[entity]) }

// Entities brings the entity index up to date, which visits every slab, and returns it.
func (d *Document) Entities() *EntityIndex {
	if d.entities == nil {
		d.entities = &EntityIndex{parts: map[string]int32{}, upto: NoTimestamp - 1}
	}
	x := d.entities
	x.counted = append(x.counted, make([]bool, d.Len()-len(x.counted))...)
	for i, p := range d.slabs {
		if p.latest <= x.upto {
			continue
		}
		for j, c := range p.components {
			counted, lives := &x.counted[i*slabLen+j], c.kind == live && !patch.IsSingleton(c.Key)
			if *counted != lives {
				x.add(patch.GroupOf(c.Key), sign(lives))
			}
			*counted = lives
		}
	}
	x.upto = d.timestamp
	return x
}

func (x *EntityIndex) add(entity string, n int32) {
	was := x.parts[entity]
	if x.parts[entity] = was + n; was == 0 || was+n == 0 {
		x.alive += int(n)
	}
}

func sign(up bool) int32 {
	if up {
		return 1
	}
	return -1
}
