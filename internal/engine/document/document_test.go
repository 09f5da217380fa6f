package document

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// recount verifies all of a document's derived state.
func recount(t testing.TB, d *Document) {
	t.Helper()
	size, memory, saved, n := 0, 0, 0, 0
	for i, p := range d.slabs {
		saved += p.savedMemory
		if len(p.components) > slabLen || i < len(d.slabs)-1 && len(p.components) != slabLen {
			t.Fatalf("slab %d has %d components", i, len(p.components))
		}
		for _, c := range p.components {
			if at, ok := d.positionOf(c.Key); !ok || int(at) != n || d.at(at) != c {
				t.Fatalf("%s is not where the index has it", c.Key)
			}
			n++
			memory += c.memory()
			size += 2*len(c.Key) + PerField
			whole := size + int(c.size)
			fields := slices.Collect(c.Fields())
			if len(fields) != c.Len() {
				t.Fatalf("%s has %d fields; counted %d", c.Key, len(fields), c.Len())
			}
			for _, f := range fields {
				val := len(f.Value.AppendJSON(nil))
				if f.Name == patch.ExistsName {
					val = max(val, 5)
				}
				size += len(f.Name) + PerField + val
				if f.Timestamp > p.latest {
					t.Fatalf("%s has %d, its slab %d", c.Key, f.Timestamp, p.latest)
				}
				if found, _ := c.lookup(d, []byte(f.Name)); found != f {
					t.Fatalf("%s has %v, and %v is found", c.Key, f, found)
				}
			}
			if size != whole {
				t.Fatalf("%s has fields of %d bytes; counted %d", c.Key, c.size, int(c.size)+size-whole)
			}
		}
	}
	if saved != d.savedMemory {
		t.Fatalf("the slabs save %d bytes; counted %d", saved, d.savedMemory)
	}
	if memory != d.memory {
		t.Fatalf("%d bytes of memory are counted, and it takes %d", d.memory, memory)
	}
	if n != d.Len() || size != d.Size() {
		t.Fatalf("%d keys of %d bytes; counted %d of %d", d.Len(), d.Size(), n, size)
	}
}

// edit applies the patches of one message.
func edit(t testing.TB, d *Document, patches string) {
	t.Helper()
	d.timestamp++
	for _, p := range enginetest.Message(t, `{"type":"patch","documentPatches":`+patches+`}`).Document.Patches {
		d.apply(p, d.timestamp)
	}
}

// Takes snapshots of a document during random edits, reads them concurrently, and checks at the end
// that none has changed.
func TestSnapshotsNeverChange(t *testing.T) {
	type kept struct {
		s    *Snapshot
		text string
	}
	for seed := range uint64(6) {
		d, doc := enginetest.Seeded(seed, 20_000), New()
		var all []kept
		var readers sync.WaitGroup
		for i := 0; !d.Over(); i++ {
			if d.Roll(4) > 0 {
				edit(t, doc, d.Patches(d.Roll(2) == 0))
				continue
			}
			s := doc.Snapshot()
			all = append(all, kept{s, enginetest.JSON(t, s)})
			if len(all)%8 == 0 {
				mine := slices.Clone(all)
				readers.Go(func() {
					for _, k := range mine[max(0, len(mine)-10):] {
						if got, err := k.s.MarshalJSON(); err != nil || string(got) != k.text {
							t.Errorf("a snapshot changed while another was read")
						}
					}
				})
			}
			if d.Roll(16) == 0 { // two documents from one snapshot are independent
				other := Open(s)
				readers.Go(func() {
					for at, c := range s.components() {
						w := other.writable(uint32(at), true, []byte(c.Key), 1)
						w.merge(other, []wire.Field{{Name: []byte(`"only here"`), Value: []byte("1")}}, 1)
					}
				})
			}
		}
		readers.Wait()
		recount(t, doc)
		for i, k := range all {
			if got := enginetest.JSON(t, k.s); got != k.text {
				t.Fatalf("seed %d: snapshot %d changed from\n%s\nto\n%s", seed, i, k.text, got)
			}
		}
	}
}

func wide(fields int, name string) string {
	b := []byte(`[{"a/B":{"_exists":true`)
	for i := range fields {
		b = fmt.Appendf(b, `,"%s%d":%d`, name, i, i)
	}
	return string(b) + "}}]"
}

// Two documents created from one snapshot must not share a large component's field index.
func TestDocumentsOfOneSnapshotShareNoIndex(t *testing.T) {
	doc := New()
	edit(t, doc, wide(2*fewFields, "f"))
	s := doc.Snapshot()
	one, two := Open(s), Open(s)
	edit(t, one, `[{"a/B":{"new":1,"newer":2}}]`)
	edit(t, two, `[{"a/B":{"newer":"two's"}}]`)
	edit(t, doc, `[{"a/B":{"newest":"doc's","newer":3}}]`)
	recount(t, one)
	recount(t, two)
	recount(t, doc)
}

func TestOnlyChangedSlabsAreListed(t *testing.T) {
	doc := New()
	key := func(i int) string { return fmt.Sprintf("k%d/C", i) }
	for i := range 3*slabLen + 10 {
		edit(t, doc, fmt.Sprintf(`[{%q:{"_exists":true,"v":%d}}]`, key(i), i))
	}
	numbers := func(s *Snapshot, after int64) (list []int) {
		for i := range s.Slabs(after) {
			list = append(list, i)
		}
		return list
	}
	s := doc.Snapshot()
	if got := numbers(s, -1); !slices.Equal(got, []int{0, 1, 2, 3}) {
		t.Errorf("all slabs: %v", got)
	}
	if got := numbers(s, s.Timestamp()); got != nil {
		t.Errorf("no change, slabs %v", got)
	}
	before := s.Timestamp()
	edit(t, doc, fmt.Sprintf(`[{%q:{"v":"new"},"unknown":{"v":1}}]`, key(slabLen)))                   // slab 1; a dropped patch is no change
	edit(t, doc, fmt.Sprintf(`[{%q:{"_exists":false},"more/C":{"_exists":true}}]`, key(2*slabLen-1))) // slab 1 and the last
	s = doc.Snapshot()
	if got := numbers(s, before); !slices.Equal(got, []int{1, 3}) {
		t.Errorf("slabs %v, want 1 and 3", got)
	}
	if got := numbers(s, before+2); got != nil {
		t.Errorf("slabs %v after the last change", got)
	}
	// All slabs together are the snapshot.
	state, stamps := object{}, object{}
	for _, p := range s.Slabs(-1) {
		slab := enginetest.Decode(t, p.AppendJSON(nil)).(object)
		for k, v := range slab["state"].(object) {
			state[k] = v
		}
		for k, v := range slab["timestamps"].(object) {
			stamps[k] = v
		}
	}
	enginetest.Compare(t, "pages", any(object{"timestamp": json.Number(fmt.Sprint(s.Timestamp())), "state": state, "timestamps": stamps}), enginetest.Decode(t, []byte(enginetest.JSON(t, s))))
	for range s.Slabs(-1) {
		break // stopping early is allowed
	}
	if s.Len() != doc.Len() || doc.Timestamp() != s.Timestamp() || doc.Size() != s.Size() {
		t.Errorf("a document of %d keys, a snapshot of %d", doc.Len(), s.Len())
	}
}

func TestSizeAfter(t *testing.T) {
	doc := New()
	for i := range 3 * slabLen {
		edit(t, doc, fmt.Sprintf(`[{"k%d/C":{"_exists":true,"v":"some text"}}]`, i))
	}
	all := doc.Size()
	if got := HandleOf(doc).SizeAfter(-1, all); got != all {
		t.Errorf("the total is %d bytes, but the document has %d", got, all)
	}
	if got := HandleOf(doc).SizeAfter(doc.Timestamp(), all); got != 0 {
		t.Errorf("%d bytes changed after the latest timestamp", got)
	}
	edit(t, doc, `[{"k1/C":{"v":"other text"}}]`)
	edit(t, doc, `[{"k2/C":{"_exists":false}}]`)
	if got := HandleOf(doc).SizeAfter(doc.Timestamp()-2, all); got <= 0 || got > all/3 {
		t.Errorf("a slab of three has %d bytes of %d", got, all)
	}
	if got := HandleOf(doc).SizeAfter(-1, doc.Size()); got != doc.Size() {
		t.Errorf("the total is %d bytes, but the document has %d", got, doc.Size())
	}
	if got := HandleOf(doc).SizeAfter(-1, 10); got <= 10 || got > all/3 {
		t.Errorf("%d bytes are counted though 10 are enough", got)
	}
}

type object = map[string]any
