package owner

import (
	"errors"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// The size of a log decides whether it is full, so neither a refusal nor a trim may let it drift.
func TestLogSizeFollowsAppendsAndTrims(t *testing.T) {
	o, r := owning(t)
	ctx, k := t.Context(), o.env.Keys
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
	p := newPartition(o, 1, claimed{epoch: 1})
	p.replica.Apply(id, batch)
	for _, bytes := range []int{len(data), 0, -1} { // the entry, nothing more, unknown
		if err := p.trim(&saved{Saving: p.replica.Save(nil), version: format.Newest}, bytes, nil); err != nil {
			t.Fatal(err)
		}
		holds(1, "after a trim")
	}
	_, _ = add()
	holds(2, "with space again")
}
