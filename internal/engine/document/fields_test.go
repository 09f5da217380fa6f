package document

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/testutil/race"
)

// Several documents, created from each other's snapshots, change, delete, recreate and roll back
// one component with many fields. None sees the others' changes.
func TestComponentWithManyFields(t *testing.T) {
	type branch struct {
		d    *Document
		want map[string]string
	}
	copied := func(m map[string]string) map[string]string {
		out := map[string]string{}
		for k, v := range m {
			out[k] = v
		}
		return out
	}
	text := func(d *Document) map[string]string {
		out := map[string]string{}
		for key, v := range enginetest.Decode(t, []byte(enginetest.JSON(t, d.Snapshot()))).(object)["state"].(object)["k"].(object) {
			if key != "_exists" {
				out[key] = fmt.Sprint(v)
			}
		}
		return out
	}
	dice := enginetest.Seeded(1, 25_000)
	first := New()
	edit(t, first, `[{"k":{"_exists":true}}]`)
	branches := []branch{{first, map[string]string{}}}
	for i := 0; !dice.Over(); i++ {
		b := &branches[dice.Roll(len(branches))]
		var savepoint *Savepoint
		before := b.want
		if dice.Roll(8) == 0 {
			savepoint, b.want = b.d.Savepoint(), copied(b.want)
		}
		if dice.Roll(200) == 0 {
			edit(t, b.d, `[{"k":{"_exists":false}},{"k":{"_exists":true}}]`)
			clear(b.want)
		}
		var fields []string
		for range 1 + dice.Roll(20) {
			name, v := fmt.Sprint("f", dice.Roll(200)*5+dice.Roll(5)), fmt.Sprint(i)
			b.want[name] = v
			fields = append(fields, fmt.Sprintf("%q:%s", name, v))
		}
		edit(t, b.d, `[{"k":{`+strings.Join(fields, ",")+`}}]`)
		if savepoint != nil && dice.Roll(2) == 0 {
			savepoint.Rollback()
			b.want = before
		}
		if savepoint != nil {
			savepoint.Release()
		}
		if len(branches) < 6 && dice.Roll(100) == 0 {
			branches = append(branches, branch{Open(b.d.Snapshot()), copied(b.want)})
		}
		if i%64 == 0 {
			recount(t, b.d)
			if got := text(b.d); fmt.Sprint(got) != fmt.Sprint(b.want) {
				t.Fatalf("step %d:\n got %v\nwant %v", i, got, b.want)
			}
		}
	}
	for i, b := range branches {
		recount(t, b.d)
		if got := text(b.d); fmt.Sprint(got) != fmt.Sprint(b.want) {
			t.Errorf("document %d:\n got %v\nwant %v", i, got, b.want)
		}
	}
}

// An edit after a snapshot copies only a small part of a large component.
func TestEditOfALargeComponentCopiesLittle(t *testing.T) {
	race.Skip(t)
	var fields strings.Builder
	const n = 300_000
	for i := range n {
		fmt.Fprintf(&fields, `,"%d":%d`, i, i)
	}
	d := New()
	edit(t, d, `[{"k":{"_exists":true`+fields.String()+`}}]`)
	entries := enginetest.Message(t, `{"type":"patch","documentPatches":[{"k":{"77777":1}}]}`).Document.Patches[0]
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const times = 40
	for i := range int64(times) {
		s := d.Snapshot()
		d.apply(entries, 2+i)
		if diff, some := s.slabs.AppendDiff(nil, Missed{Since: float64(1 + i)}); i > 0 && some {
			t.Fatalf("%s was sent again", diff)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / times; each > 256<<10 {
		t.Errorf("each edit copies %d bytes", each)
	}
}

// The cost of a rollback depends on the message's length, not the component's size. The field index
// is not rebuilt and does not keep the rolled-back names.
func TestUndoDoesNotReindex(t *testing.T) {
	d := New()
	var fields []string
	for i := range 5000 {
		fields = append(fields, fmt.Sprintf(`"f%d":1`, i))
	}
	edit(t, d, `[{"k":{"_exists":true,`+strings.Join(fields, ",")+`}}]`)
	d = Open(d.Snapshot()) // as if it had been loaded
	var index *fieldIndex
	for i, change := range []string{`{"k":{"new":1}}`, `{"k":{"f1":2,"new":1}}`, `{"k":{"new":1}},{"k":{"_exists":false}},{"k":{"_exists":true,"x":1}}`} {
		savepoint := d.Savepoint()
		edit(t, d, `[`+change+`]`)
		savepoint.Rollback()
		savepoint.Release()
		c := d.at(0)
		if x := c.many.index.Load(); x == nil || index != nil && x != index || len(x.at) != c.Len() || len(d.added) != 0 {
			t.Fatalf("change %d: the index of %d fields is %+v", i, c.Len(), x)
		}
		index = c.many.index.Load()
	}
	recount(t, d)
}
