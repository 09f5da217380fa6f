package document

import (
	"hash/maphash"

	"github.com/weftsync/weft/internal/memory/pieces"
)

// positions has the position of each key under the key's hash, or under the next free number if that is taken. It holds no
// pointers, so the garbage collector need not visit it.
type positions map[uint32]uint32

// keySeed is secret, because clients choose the keys. Nothing but speed depends on it.
var keySeed = maphash.MakeSeed()

// slot returns the number under which the position of a key is or belongs, and that position if the key is known.
func (p positions) slot(cs Components, key string) (slot, at uint32, known bool) {
	for slot = uint32(maphash.String(keySeed, key)); ; slot++ {
		if at, known = p[slot]; !known || cs.at(at).Key == key {
			return slot, at, known
		}
	}
}

// add records the position of a key, and reports whether the key is new.
func (p positions) add(cs Components, key string, at int) bool {
	slot, _, known := p.slot(cs, key)
	p[slot] = uint32(at)
	return !known
}

// removeLast removes the key that was added last.
func (p positions) removeLast(cs Components) {
	slot, _, _ := p.slot(cs, cs.at(uint32(len(p)-1)).Key)
	delete(p, slot)
}

func positionsOf(cs Components) positions {
	p := make(positions, len(cs)*slabLen)
	for c := range cs.All() {
		p.add(cs, c.Key, len(p))
	}
	return p
}

func (cs Components) at(i uint32) *Component { return cs[i/slabLen].components[i%slabLen] }

// position returns where a key is, if the document knows it.
func (d *Document) position(key []byte) (at uint32, known bool) {
	return d.positionOf(pieces.View(key))
}

func (d *Document) positionOf(key string) (at uint32, known bool) {
	_, at, known = d.index.slot(d.slabs, key)
	return at, known
}
