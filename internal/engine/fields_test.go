package engine

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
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
		for key, v := range decode(t, []byte(snapshotText(t, d.Snapshot()))).(object)["state"].(object)["k"].(object) {
			if key != "_exists" {
				out[key] = fmt.Sprint(v)
			}
		}
		return out
	}
	dice := seeded(1, 25_000)
	first := newDocument()
	edit(t, first, `[{"k":{"_exists":true}}]`)
	branches := []branch{{first, map[string]string{}}}
	for i := 0; !dice.over(); i++ {
		b := &branches[dice.roll(len(branches))]
		var undo *Snapshot
		before := b.want
		if dice.roll(8) == 0 {
			undo, b.want = b.d.mark(), copied(b.want)
		}
		if dice.roll(200) == 0 {
			edit(t, b.d, `[{"k":{"_exists":false}},{"k":{"_exists":true}}]`)
			clear(b.want)
		}
		var fields []string
		for range 1 + dice.roll(20) {
			name, v := fmt.Sprint("f", dice.roll(200)*5+dice.roll(5)), fmt.Sprint(i)
			b.want[name] = v
			fields = append(fields, fmt.Sprintf("%q:%s", name, v))
		}
		edit(t, b.d, `[{"k":{`+strings.Join(fields, ",")+`}}]`)
		if undo != nil && dice.roll(2) == 0 {
			b.d.restore(undo)
			b.want = before
		}
		b.d.unmark()
		if len(branches) < 6 && dice.roll(100) == 0 {
			branches = append(branches, branch{b.d.Snapshot().Document(), copied(b.want)})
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
	onlyComputes(t)
	var fields strings.Builder
	const n = 300_000
	for i := range n {
		fmt.Fprintf(&fields, `,"%d":%d`, i, i)
	}
	d := newDocument()
	edit(t, d, `[{"k":{"_exists":true`+fields.String()+`}}]`)
	patch := parsed(t, `{"type":"patch","documentPatches":[{"k":{"77777":1}}]}`).Document.Patches[0]
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const times = 40
	for i := range int64(times) {
		s := d.Snapshot()
		d.apply(patch, 2+i)
		if f := (&Diff{snapshot: s, missed: missed{since: float64(1 + i)}}).Frame(); i > 0 && !f.IsZero() {
			t.Fatalf("%s was sent again", f.Text())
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
	d := newDocument()
	var fields []string
	for i := range 5000 {
		fields = append(fields, fmt.Sprintf(`"f%d":1`, i))
	}
	edit(t, d, `[{"k":{"_exists":true,`+strings.Join(fields, ",")+`}}]`)
	d = d.Snapshot().Document() // as if it had been loaded
	var index *fieldIndex
	for i, change := range []string{`{"k":{"new":1}}`, `{"k":{"f1":2,"new":1}}`, `{"k":{"new":1}},{"k":{"_exists":false}},{"k":{"_exists":true,"x":1}}`} {
		undo := d.mark()
		edit(t, d, `[`+change+`]`)
		d.restore(undo)
		d.unmark()
		c := d.at(0)
		if x := c.many.index.Load(); x == nil || index != nil && x != index || len(x.at) != c.len() || len(d.added) != 0 {
			t.Fatalf("change %d: the index of %d fields is %+v", i, c.len(), x)
		}
		index = c.many.index.Load()
	}
	recount(t, d)
}
