package document

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/wire"
)

func binarySlabs(s *Snapshot) (slabs [][]byte) {
	for _, p := range s.Slabs(-1) {
		slabs = append(slabs, EncodeSlab(p))
	}
	return slabs
}

// reload returns the document that another node would load from the binary slabs of d.
func reload(t testing.TB, d *Document) *Document {
	t.Helper()
	parser := NewSlabDecoder(0)
	for _, slab := range binarySlabs(d.Snapshot()) {
		if err := parser.Parse(slab); err != nil {
			t.Fatal(err)
		}
		clear(slab)
	}
	s, sameSlabs := parser.Snapshot(d.timestamp)
	if !sameSlabs {
		t.Fatal("the slabs have moved")
	}
	return Open(s)
}

// observe returns all that can be read from a document.
func observe(t testing.TB, d *Document, since int64) string {
	s := d.Snapshot()
	var b strings.Builder
	fmt.Fprintln(&b, enginetest.JSON(t, s), string(LiveJSON(s)), d.Size(), d.Entities().Len(), d.LinksTo(map[string]bool{`"a`: true}, d.timestamp))
	updates := map[string]bool{`"a/B"`: true}
	for _, m := range []Missed{{}, {Since: math.NaN()}, {Since: float64(since), Expired: since / 2}, {Since: float64(since), Whole: true, AsUpdates: updates}} {
		diff, some := s.slabs.AppendDiff(nil, m)
		fmt.Fprintln(&b, string(diff), some)
	}
	for c := range s.slabs.All() {
		fmt.Fprintln(&b, c.Key, c.kind, c.Len(), c.FieldsSize(), c.WrittenAfter(since), c.CreatedAfter(float64(since)), c.sizeAfter(float64(since)))
		for _, name := range []string{`"x"`, `"points"`, `"_exists"`, `"f7"`} {
			v := d.Value(c, []byte(name))
			fmt.Fprintln(&b, v.Raw(), v.Len(), d.WrittenAt(c, []byte(name)))
		}
	}
	for _, p := range s.Slabs(-1) {
		fmt.Fprintf(&b, "%s %x\n", p.AppendJSON(nil), EncodeSlab(p))
	}
	return b.String()
}

// Two documents get the same random edits. One is never packed, and the other is packed and reloaded at random.
func TestPackedDocumentsBehaveLikeUnpackedOnes(t *testing.T) {
	race.Skip(t)
	for seed := range uint64(12) {
		dice, plain, packed := enginetest.Seeded(seed, 12_000), New(), New()
		maxPacked := 0
		for step := 0; !dice.Over(); step++ {
			patches, author, rollsBack := dice.Patches(dice.Roll(2) == 0), enginetest.Pick(dice, "", "ada", "bo"), dice.Roll(8) == 0
			if dice.Roll(2) == 0 { // an ordinary component, with a link
				patches = fmt.Sprintf(`[{"e%d/C":{"_exists":true,"x":%d,"parent":"a"}}]`, dice.Roll(60), step)
			}
			growth := map[int]bool{}
			for _, d := range []*Document{plain, packed} {
				list := &enginetest.Message(t, `{"type":"patch","documentPatches":`+patches+`}`).Document
				var authors Authors
				authors.AddNew(d, list, author)
				first, savepoint := d.Len(), d.Savepoint()
				d.timestamp++
				applied := d.Apply(list, d.timestamp)
				d.assignAuthors(authors, first, d.timestamp)
				if d == packed && dice.Roll(3) == 0 {
					d.packAll()
				}
				growth[savepoint.Growth()] = true
				if !applied || rollsBack {
					savepoint.Rollback()
				}
				savepoint.Release()
				recount(t, d)
			}
			if len(growth) != 1 && !strings.Contains(patches, "__buf") { // a list's memory depends on how it was built
				t.Fatalf("seed %d, step %d: the documents grow by %v", seed, step, growth)
			}
			if dice.Roll(10) == 0 {
				packed = reload(t, packed)
			}
			since := plain.timestamp - int64(dice.Roll(20))
			if got, want := observe(t, packed, since), observe(t, plain, since); got != want {
				t.Fatalf("seed %d, step %d: after %s the packed document is\n%s\nand the other\n%s", seed, step, patches, got, want)
			}
			maxPacked = max(maxPacked, countPacked(packed))
		}
		if maxPacked < slabLen || countPacked(plain) > 0 {
			t.Errorf("seed %d: up to %d components were packed, and %d in the other document", seed, maxPacked, countPacked(plain))
		}
	}
}

func countPacked(d *Document) (n int) {
	for c := range d.slabs.All() {
		if c.packed != "" {
			n++
		}
	}
	return n
}

const shapes = 1600

// drawShapes commits one edit that writes every step-th shape.
func drawShapes(t testing.TB, d *Document, step int) { d.Commit(&Edit{Patches: shapePatches(t, step)}) }

func shapePatches(t testing.TB, step int) *wire.List {
	var entries []string
	for i := 0; i < shapes; i += step {
		entries = append(entries, fmt.Sprintf(`"%036d/block":{"_exists":true,"tag":"shape","position":[%d.125,7],"size":[100,80],"text":"%0120d","rank":"a%d"}`, i, i, i, i))
	}
	return enginetest.Patches(t, "{"+strings.Join(entries, ",")+"}")
}

// typeOn commits n edits to one component.
func typeOn(t testing.TB, d *Document, n int) {
	edit := &Edit{Patches: enginetest.Patches(t, `{"open/text":{"_exists":true,"text":"typing"}}`)}
	for range n {
		d.Commit(edit)
	}
}

func TestAPasteIsPackedAtOnce(t *testing.T) {
	d := New()
	typeOn(t, d, 1)
	drawShapes(t, d, 1)
	if n, want := countPacked(d), shapes-slabLen; n != want { // it shares its first slab, and does not fill its last
		t.Errorf("%d components are packed, want %d", n, want)
	}
	recount(t, d)
}

func TestABulkEditLeavesMostComponentsPacked(t *testing.T) {
	d := New()
	commit := func(value string, mayRepeat bool) {
		var entries []string
		for i := range bulkEntries {
			entries = append(entries, fmt.Sprintf(`"%d/block":%s`, i, value))
		}
		d.Commit(&Edit{Patches: enginetest.Patches(t, "{"+strings.Join(entries, ",")+"}"), MayRepeat: mayRepeat})
		recount(t, d)
	}
	for _, value := range []string{`{"_exists":true,"x":1}`, `{"x":2}`, `{"_exists":false}`, `{"_exists":true,"x":3}`} {
		commit(value, false)
	}
	if n, least := countPacked(d), bulkEntries/slabLen*(slabLen-bulkWrites); n < least {
		t.Errorf("%d components are packed, want at least %d", n, least)
	}
	if commit(`{"x":4}`, true); countPacked(d) > 0 {
		t.Errorf("%d components are packed during a drag", countPacked(d))
	}
	if commit(`{"_exists":false}`, true); countPacked(d) != bulkEntries {
		t.Errorf("%d tombstones are packed, want all", countPacked(d))
	}
	if commit(`{"_exists":true,"x":5}`, true); countPacked(d) != bulkEntries {
		t.Errorf("%d components are packed after they came back, want all", countPacked(d))
	}
}

func TestAnErasureLeavesOnlyPackedTombstones(t *testing.T) {
	d, other := New(), New()
	drawShapes(t, d, 1)
	typeOn(t, other, 1) // so its keys come in other positions
	drawShapes(t, other, 1)
	d.Erase(other.Snapshot(), 1, 1)
	if recount(t, d); countPacked(d) != other.Len() {
		t.Errorf("%d of %d components are packed", countPacked(d), other.Len())
	}
	for _, c := range d.Snapshot().components() {
		if !d.IsErased(c) {
			t.Errorf("%s is not erased", c.Key)
		}
	}
}

func TestARolledBackPasteLeavesNoTrace(t *testing.T) {
	d := New()
	typeOn(t, d, 1)
	memory := d.ResidentMemory()
	savepoint := d.Savepoint()
	drawShapes(t, d, 1)
	savepoint.Rollback()
	savepoint.Release()
	if d.Len() != 1 || d.ResidentMemory() != memory {
		t.Errorf("%d components take %d bytes, want 1 and %d", d.Len(), d.ResidentMemory(), memory)
	}
	recount(t, d)
}

func TestSlabsArePackedOnceTheyAreIdle(t *testing.T) {
	d := New()
	drawShapes(t, d, 1)
	drawShapes(t, d, 1) // an edit unpacks them
	typeOn(t, d, repackAfter-1)
	if n := countPacked(d); n != 0 {
		t.Errorf("%d components are packed right after their change", n)
	}
	typeOn(t, d, len(d.slabs))
	if n := countPacked(d); n != shapes {
		t.Errorf("%d of %d components are packed, and one is being edited", n, d.Len())
	}
	recount(t, d)
}

func TestResidentMemoryCoversTheHeap(t *testing.T) {
	race.Skip(t)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	drawn := New()
	drawShapes(t, drawn, 1)
	for name, change := range map[string]func(*Document){
		"loaded":       func(*Document) {},
		"half edited":  func(d *Document) { drawShapes(t, d, 2) },
		"packed again": func(d *Document) { drawShapes(t, d, 2); typeOn(t, d, repackAfter+len(d.slabs)) },
		"pasted":       func(d *Document) { *d = *New(); drawShapes(t, d, 1) },
		"never packed": func(d *Document) { *d = *New(); d.Apply(shapePatches(t, 1), 1) },
		"deleted":      func(d *Document) { d.Delete(false, 1, 1) },
	} {
		before, counted := heap(), 0
		documents := make([]*Document, 10)
		for i := range documents {
			documents[i] = reload(t, drawn)
			change(documents[i])
			counted += documents[i].ResidentMemory()
		}
		if used := heap() - before; counted < used*95/100 || counted > used*130/100 {
			t.Errorf("%s: %d bytes are counted, and %d are used", name, counted, used)
		}
		runtime.KeepAlive(documents)
	}
}

func withChecksum(slab []byte) []byte {
	return binary.LittleEndian.AppendUint32(slices.Clone(slab), crc32.Checksum(slab, castagnoli))
}

const unusualSlab = `{"timestamp":9,"state":{"a/B":{"_exists":true,"x":[1,2],"é":"\n"},"c/D":{"_exists":false},"e/F":{}},` +
	`"timestamps":{"a/B":{"_exists":1,"x":9},"c/D":{"_exists":4,"y":4},"g/H":{"z":2}},"authors":{"a":"ada"}}`

// Redis has such bytes, so they must stay readable.
func TestBinarySlabFormat(t *testing.T) {
	const slab = "\x04" +
		"\x05\"a/B\"\x01\x03ada\x30\x0a\x0a\x24{\"_exists\":true,\"x\":[1,2],\"é\":\"\\n\"}\x09\x04\x08\x03\x05\x00\x04\x04\x0a" +
		"\x05\"c/D\"\x02\x00\x1f\x05\x00\x16{\"_exists\":false,\"y\":}\x09\x05\x00\x03\x00\x00" +
		"\x05\"e/F\"\x01\x00\x05\x00\x00\x02{}" +
		"\x05\"g/H\"\x00\x00\x0c\x03\x00\x06{\"z\":}\x03\x00\x00"
	if got := binarySlabs(parseSnapshot(t, unusualSlab))[0]; !slices.Equal(got, withChecksum([]byte(slab))) {
		t.Errorf("got %q", got)
	}
}

func TestDamagedBinarySlabsAreRefused(t *testing.T) {
	d := New()
	drawShapes(t, d, shapes/slabLen)
	full, short := binarySlabs(d.Snapshot())[0], binarySlabs(parseSnapshot(t, unusualSlab))[0]
	refused := func(what string, slabs ...[]byte) {
		t.Helper()
		parser := NewSlabDecoder(0)
		var err error
		for _, slab := range slabs {
			err = parser.Parse(slab)
		}
		if !errors.Is(err, ErrBadSnapshot) {
			t.Errorf("%s: %v", what, err)
		}
	}
	refused("a slab twice", full, full)
	refused("a slab after a short one", short, full)
	for at := range len(short) - crc32.Size {
		flipped := slices.Clone(short)
		flipped[at] ^= 1
		refused(fmt.Sprint("a flipped bit in byte ", at), flipped)
		refused(fmt.Sprint("only ", at, " bytes"), short[:at])
		refused(fmt.Sprint("only ", at, " bytes and their checksum"), withChecksum(short[:at]))
	}
}

// The input gets a valid checksum. Whatever is accepted can be read, changed and stored again.
func FuzzSlabDecoder(f *testing.F) {
	long := `{"timestamp":1,"state":{"c/D":{"points":[` + strings.Repeat("1.5,", 80) + `1]},` + strings.Trim(wide(30, "f"), "[{]") + `}`
	for _, text := range []string{unusualSlab, long} {
		slab := binarySlabs(parseSnapshot(f, text))[0]
		f.Add(slab[:len(slab)-crc32.Size])
	}
	f.Fuzz(func(t *testing.T, slab []byte) {
		parser := NewSlabDecoder(0)
		if err := parser.Parse(withChecksum(slab)); err != nil {
			if !errors.Is(err, ErrBadSnapshot) {
				t.Fatal(err)
			}
			return
		}
		s, _ := parser.Snapshot(1 << 53)
		d := Open(s)
		if got, want := observe(t, reload(t, d), 1), observe(t, d, 1); got != want {
			t.Fatalf("it is stored as\n%s\nand was\n%s", got, want)
		}
		for at := range d.Len() {
			d.writable(uint32(at), true, nil, 1).set(d, &wire.Field{Name: []byte(`"x"`), Value: []byte("1")}, 1)
		}
		if counted := SnapshotOf(slices.Collect(d.slabs.All())); counted.size != d.size || counted.memory != d.memory {
			t.Fatalf("%d and %d bytes are counted, and it has %d and %d", d.size, d.memory, counted.size, counted.memory)
		}
	})
}

func TestCollectorSkipsPackedComponentsButKeepsTheirData(t *testing.T) {
	const components = 16_000
	scanned := func() uint64 {
		runtime.GC()
		sample := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	before, d := scanned(), New()
	for n := range components {
		c := d.insert(fmt.Sprintf(`"e%d/c"`, n), 1)
		c.kind, c.author = live, AuthorNamed(fmt.Sprint("user ", n/50))
		c.merge(d, []wire.Field{{Name: []byte(`"x"`), Value: fmt.Append(nil, n)}}, 1)
	}
	d.packAll()
	if each := (int64(scanned()) - int64(before)) / components; each > componentMemory/2 {
		t.Errorf("the collector scans %d bytes for each component", each)
	}

	var kept []*Component // without their slabs
	for n := 0; n < components; n += 100 {
		kept = append(kept, d.at(uint32(n)))
	}
	for range 3 {
		runtime.GC()
		for range components {
			reused = bytes.Repeat([]byte("?"), 16+len(reused)%400)
		}
	}
	for i, c := range kept {
		got := fmt.Sprint(c.Key, string(c.AppendState(nil)), c.author == AuthorNamed(fmt.Sprint("user ", i*2)))
		if want := fmt.Sprintf(`"e%d/c"{"x":%[1]d}true`, i*100); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

// reused overwrites memory that has been freed.
var reused []byte
