package owner

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// A batch that follows a gap is skipped and appended again with the same text. Trimming the first
// entry must keep the text for the second, which the owner may not have read yet. The text goes
// with the last entry that refers to it, even if the gap is never filled.
func TestALargeMessageAfterAGapKeepsItsText(t *testing.T) {
	x, r := owning(t)
	ctx, k := t.Context(), x.env.Keys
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

	l, f := newLogState(x, replog.ID{}, format.Newest), emptyReplica()
	for n, want := range []int64{1, 0} {
		l.noteLarge(entries[n], large)
		if _, verdict := f.Apply(entries[n], large); verdict != replog.Gap {
			t.Fatalf("the verdict is %v", verdict)
		}
		must(l.trimmer(f.Save(nil), true)(format.Newest))
		l.trimmed(entries[n], format.Newest)
		counted, err := r.HGet(ctx, k.Meta(1), "large").Int64()
		must(err)
		if stored := r.LLen(ctx, text).Val(); stored != want || counted != want {
			t.Errorf("trim %d: %d parts are stored and %d counted, want %d", n+1, stored, counted, want)
		}
	}
}

// The size of a log decides whether it is full, so neither a refusal nor a trim may let it drift.
func TestLogSizeFollowsAppendsAndTrims(t *testing.T) {
	x, r := owning(t)
	ctx, k := t.Context(), x.env.Keys
	batch := &replog.Batch{Edge: "e", Number: 1}
	data := replog.EncodeBatch(batch, format.Newest)
	add := func() (string, error) { // the second entry crosses the limit
		ids, err := schema.AppendScript.Run(ctx, r, []string{k.Log(1), k.Meta(1)}, data, 0, len(data), len(data)+1, 0).Text()
		id, _, _ := strings.Cut(ids, " ")
		return id, err
	}
	holds := func(entries int, when string) {
		t.Helper()
		size, err := r.HGet(ctx, k.Meta(1), "size").Int()
		if n := int(r.XLen(ctx, k.Log(1)).Val()); err != nil || n != entries || size != entries*len(data) {
			t.Fatalf("%s: %d entries counted as %d bytes, want %d of %d each: %v", when, n, size, entries, len(data), err)
		}
	}
	first, _ := add()
	_, _ = add()
	holds(2, "at first")
	if _, err := add(); !errors.Is(err, redis.Nil) {
		t.Fatalf("a full log answered %v", err)
	}
	holds(2, "after a refusal")

	id, err := replog.ParseID(first)
	if err != nil {
		t.Fatal(err)
	}
	l, f := newLogState(x, replog.ID{}, format.Newest), emptyReplica()
	f.Apply(id, batch)
	l.add(&logEntry{ID: id, Data: data}, batch, time.Now())
	for _, lost := range []bool{false, false, true} { // the entry, nothing more, unknown
		if err := l.trimmer(f.Save(nil), lost)(format.Newest); err != nil {
			t.Fatal(err)
		}
		l.trimmed(id, format.Newest)
		holds(1, "after a trim")
	}
	_, _ = add()
	holds(2, "with space again")
}
