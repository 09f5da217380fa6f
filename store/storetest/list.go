package storetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
)

// lists compares what a store lists with what was saved in it.
func lists(t *testing.T, store room.Storage, lister room.Lister) {
	if got := list(t, lister, "", "", 10); len(got) != 0 {
		t.Errorf("an empty store lists %q", got)
	}
	ids := oddIDs()
	for _, id := range ids {
		save(t, store, id, small(t, id, 1))
	}
	slices.Sort(ids)
	ids = ids[1:] // the empty id never sorts after a cursor
	same := func(got, want []string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("listed %.2000q\nnot %.2000q", got, want)
		}
	}
	same(list(t, lister, "", "", len(ids)+1), ids)
	same(list(t, lister, "", "", len(ids)), ids)
	same(list(t, lister, "", "", 7), ids[:7])
	same(list(t, lister, "", ids[6], 7), ids[7:14])
	same(list(t, lister, "", ids[len(ids)-1], 7), nil)
	for _, prefix := range []string{"room", "a", "xxx", "../", "%", "\xff", "é", "no such"} {
		var want []string
		for _, id := range ids {
			if strings.HasPrefix(id, prefix) {
				want = append(want, id)
			}
		}
		same(list(t, lister, prefix, "", 1000), want)
		if len(want) > 1 {
			same(list(t, lister, prefix, want[0], 1000), want[1:])
			same(list(t, lister, prefix, want[0]+"\x00", 1000), want[1:])
		}
	}
	save(t, store, "a later one", small(t, "later", 1))
	same(list(t, lister, "a later", "", 10), []string{"a later one"})

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := lister.ListRooms(ctx, "", "", 1); !errors.Is(err, context.Canceled) {
		t.Errorf("a list whose context is over: %v", err)
	}
}

func list(t *testing.T, lister room.Lister, prefix, after string, limit int) (ids []string) {
	t.Helper()
	rooms, err := lister.ListRooms(context.Background(), prefix, after, limit)
	if err != nil {
		t.Fatalf("list %q after %q: %v", prefix, after, err)
	}
	for _, r := range rooms {
		ids = append(ids, r.ID)
		if age := time.Since(r.Changed); !r.Changed.IsZero() && (age < -time.Hour || age > time.Hour) {
			t.Errorf("room %q was changed at %s", r.ID, r.Changed)
		}
	}
	return ids
}
