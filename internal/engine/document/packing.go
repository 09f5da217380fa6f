package document

import (
	"slices"
	"strings"
	"sync"

	"github.com/weftsync/weft/internal/memory/pieces"
)

// Most components are never changed while their room is open. The fields of such components share one string for each
// slab, which takes less memory and gives the garbage collector nothing to follow. The first write unpacks a component.
//
// Packing changes nothing that a client or another node can see. In particular, [Document.Memory] counts every component
// as unpacked, since it decides which edits a room refuses. [Document.ResidentMemory] is what the document really takes.

// repackAfter is the number of changes for which a slab must have stayed the same before it is packed again.
const repackAfter = 256

// extraMemoryPerKey is how many bytes a key takes beyond memoryPerKey. The estimate for unpacked fields is high enough
// to cover them.
const extraMemoryPerKey = 32

// componentMemory is the size of a Component itself, in bytes.
const componentMemory = 96

// ResidentMemory estimates the heap that the document takes with its indexes, in bytes.
func (d *Document) ResidentMemory() int { return d.memory - d.savedMemory + d.IndexMemory() }

// ResidentMemoryOf is [Document.ResidentMemory] for a snapshot.
func ResidentMemoryOf(s *Snapshot) int { return s.memory - s.savedMemory }

// unpackedFieldsMemory is a lower bound on the memory of the component's fields when they are unpacked.
func (c *Component) unpackedFieldsMemory() int {
	return int(c.size) + c.Len()*(memoryPerField-PerField)
}

// packAll packs every slab.
func (d *Document) packAll() {
	for i := range d.slabs {
		d.packSlab(i)
	}
}

// packNewSlabs packs the slabs that one change has both added and filled, as a paste or a template does. They begin at first.
func (d *Document) packNewSlabs(first int) {
	for i := first; i < d.Len()/slabLen; i++ {
		d.packSlab(i)
	}
}

// packSlabBefore packs the previous slab if a position begins a slab. So a change that writes the components in order
// has only one slab unpacked at a time.
func (d *Document) packSlabBefore(at uint32) {
	if at > 0 && at%slabLen == 0 {
		d.packSlab(int(at/slabLen) - 1)
	}
}

// A patch with bulkEntries entries leaves at most bulkWrites of a slab's components unpacked. Otherwise a restore, or an
// edit of everything, would leave the whole document unpacked, at more than twice its size.
const bulkEntries, bulkWrites = 4096, 4

// packBeforeWrite is called before a bulk patch writes the component at a position, which may be a new one.
func (d *Document) packBeforeWrite(at uint32) {
	if int(at) == d.Len() { // new slabs fill one after another
		d.packSlabBefore(at)
		return
	}
	i, unpacked := int(at/slabLen), 0
	for _, c := range d.slabs[i].components {
		if c.packed == "" && c.epoch == d.epoch && c.isPackable() {
			unpacked++
		}
	}
	if unpacked >= bulkWrites {
		d.packSlab(i)
	}
}

// packSlabsOf packs the slabs that were changed at a timestamp, which frees the text of what the change has deleted.
// After a restore or a revert, the document takes as little as after a load.
func (d *Document) packSlabsOf(timestamp int64) {
	for i, p := range d.slabs {
		if p.latest == timestamp {
			d.packSlab(i)
		}
	}
}

// packNextSlab looks at one slab, and packs it unless it has recently changed. So each change pays for at most one older slab.
func (d *Document) packNextSlab() {
	if d.nextToPack++; d.nextToPack >= len(d.slabs) {
		d.nextToPack = 0
	}
	if len(d.slabs) > 0 && d.slabs[d.nextToPack].latest+repackAfter <= d.timestamp {
		d.packSlab(d.nextToPack)
	}
}

// IsPacked reports whether the values of c are parts of one string, which may be that of its slab.
func (c *Component) IsPacked() bool { return c.packed != "" }

// ResidentMemory estimates the heap that the component takes without its key, in bytes.
func (c *Component) ResidentMemory() int {
	if c.packed == "" {
		return c.memory()
	}
	return componentMemory + len(c.packed)
}

// PackedPart returns a part with the fields of c, which is a part too. It takes less memory if it can be packed.
func PackedPart(c *Component) *Component {
	if c.packed != "" {
		return c
	}
	return Detached(c)
}

// Detached returns a packed copy of c, which keeps no slab in memory. It returns c if that is nil or cannot be packed.
func Detached(c *Component) *Component {
	if c == nil || !c.isPackable() {
		return c
	}
	own := *c
	own.pack()
	return &own
}

// pack gives the fields of c a string of their own, if they can be packed. Nothing else may share c.
func (c *Component) pack() {
	if c.isPackable() {
		space := packBuffers.Get().(*[16 << 10]byte)
		defer packBuffers.Put(space)
		c.packed, c.packedLen, c.fields = packedFields(c.appendPacked(space[:0])), uint8(c.Len()), nil
	}
}

// packBuffers have space for most slabs.
var packBuffers = sync.Pool{New: func() any { return new([16 << 10]byte) }}

// packSlab replaces a slab with one whose components are packed, where they can be.
func (d *Document) packSlab(i int) {
	old := d.slabs[i]
	if old.isPacked {
		return
	}
	var ends [slabLen]int // in buffer, by component; 0 for one that stays as it is
	space := packBuffers.Get().(*[16 << 10]byte)
	defer packBuffers.Put(space)
	buffer, packable := space[:0], 0
	for k, c := range old.components {
		if c.isPackable() {
			buffer = c.appendPacked(buffer)
			ends[k] = len(buffer)
			packable++
		}
	}
	text, start := string(buffer), 0
	p := &slab{epoch: d.epoch, latest: old.latest, isPacked: true, components: slices.Clone(old.components)}
	p.savedMemory = -len(text) - len(text)/16 // the allocator rounds up
	var list [slabLen]Component
	packed := list[:0]
	for k, c := range old.components {
		if ends[k] > 0 {
			packed = append(packed, Component{
				Key: c.Key, kind: c.kind, whole: c.whole, size: c.size, author: c.author,
				packed: packedFields(text[start:ends[k]]), packedLen: uint8(c.Len()),
			})
			start = ends[k]
			p.savedMemory += c.unpackedFieldsMemory() - extraMemoryPerKey
		}
	}
	packed = pieces.Unscanned(packed, referents{text, copyKeys(packed), authorsOf(packed)})
	for k := range p.components {
		if ends[k] > 0 {
			p.components[k], packed = &packed[0], packed[1:]
		}
	}
	d.savedMemory += p.savedMemory - old.savedMemory
	d.slabs[i], d.shared = p, nil
}

// referents has all that a slab's packed components point to, so that the garbage collector need not visit them.
type referents struct {
	text, keys string
	authors    []Author
}

// copyKeys gives the components keys that share one new string, and returns that.
func copyKeys(components []Component) string {
	var keys [slabLen]string
	for i := range components {
		keys[i] = components[i].Key
	}
	all := strings.Join(keys[:], "") // a copy, since there are several elements
	for i, rest := 0, all; i < len(components); i++ {
		components[i].Key, rest = rest[:len(keys[i])], rest[len(keys[i]):]
	}
	return all
}

func authorsOf(components []Component) (authors []Author) {
	for i := range components {
		if author := components[i].author; author != NoAuthor && !slices.Contains(authors, author) {
			authors = append(authors, author)
		}
	}
	return authors
}

// unpack returns a copy of a packed component of p that may be changed. The packed one stays in memory with its slab.
func (d *Document) unpack(p *slab, c *Component) *Component {
	cost := componentMemory + c.unpackedFieldsMemory()
	p.savedMemory -= cost
	d.savedMemory -= cost
	return c.unpackedCopy(d)
}
