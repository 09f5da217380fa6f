package owner

import (
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// A batch that follows a gap is skipped and appended again with the same text. Trimming the first
// entry must keep the text for the second, which the owner may not have read yet. The text goes
// with the last entry that refers to it, even if the gap is never filled.
func TestALargeMessageAfterAGapKeepsItsText(t *testing.T) {
	o, r := owning(t)
	ctx, k := t.Context(), o.env.Keys
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	text := k.Large(1, "e", 7)
	must(schema.PartScript.Run(ctx, r, []string{text}, 0, "{}", time.Hour.Milliseconds()).Err())
	add := func(b *replog.Batch, texts ...string) replog.ID {
		keys := append([]string{k.Log(1), k.Meta(1)}, texts...)
		data := replog.EncodeBatch(b, format.Newest)
		ids, err := schema.AppendScript.Run(ctx, r, keys, data, 0, len(data), 1<<20, 0, 1).Text()
		must(err)
		id, err := replog.ParseID(strings.Fields(ids)[0])
		must(err)
		return id
	}
	large := &replog.Batch{Edge: "e", Number: 2, Items: []replog.Item{
		{Kind: replog.ItemMessage, Room: "r", Session: "s", Large: 7, Length: 2},
	}}
	entries := []replog.ID{add(large, text), add(large, text)}
	add(&replog.Batch{Edge: "e", Number: 3})

	p := newPartition(o, 1, claimed{epoch: 1})
	for n, want := range []int64{1, 0} {
		p.log.large = nil
		p.noteLarge(entries[n], large)
		if _, verdict := p.replica.Apply(entries[n], large); verdict != replog.Gap {
			t.Fatalf("the verdict is %v", verdict)
		}
		must(p.trim(&saved{Saving: p.replica.Save(nil), version: format.Newest}, -1, p.log.large))
		counted, err := r.HGet(ctx, k.Meta(1), "large").Int64()
		must(err)
		if stored := r.LLen(ctx, text).Val(); stored != want || counted != want {
			t.Errorf("trim %d: %d parts are stored and %d counted, want %d", n+1, stored, counted, want)
		}
	}
}
