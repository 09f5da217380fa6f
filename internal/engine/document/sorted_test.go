package document

import (
	"slices"
	"strings"
	"testing"
)

func wantSorted(t *testing.T, s *Snapshot, from, want string) {
	t.Helper()
	var keys []string
	for c := range LiveByEntity(s)(from) {
		keys = append(keys, strings.Trim(c.Key, `"`))
	}
	if !slices.Equal(keys, strings.Fields(want)) {
		t.Errorf("from %q: %q, want %s", from, keys, want)
	}
}

func TestEachSnapshotIsReadInTheOrderOfItsOwnEntities(t *testing.T) {
	doc := New()
	edit(t, doc, `[{"c/z":{"_exists":true},"a-b/x":{"_exists":true},"a/x":{"_exists":true},"c/a":{"_exists":true}}]`)
	first := doc.Snapshot()
	wantSorted(t, first, "", "a/x a-b/x c/z c/a")
	wantSorted(t, first, "a-b", "a-b/x c/z c/a")
	wantSorted(t, first, "d", "")

	edit(t, doc, `[{"b/x":{"_exists":true},"c/m":{"_exists":true},"a-b/x":{"_exists":false}}]`)
	wantSorted(t, doc.Snapshot(), "", "a/x b/x c/z c/a c/m")
	wantSorted(t, first, "", "a/x a-b/x c/z c/a")
	wantSorted(t, doc.Snapshot().WithoutTombstones(), "b", "b/x c/z c/a c/m")

	savepoint := doc.Savepoint()
	edit(t, doc, `[{"0/x":{"_exists":true}}]`)
	wantSorted(t, doc.Snapshot(), "", "0/x a/x b/x c/z c/a c/m")
	savepoint.Rollback()
	savepoint.Release()
	edit(t, doc, `[{"z/x":{"_exists":true}}]`)
	wantSorted(t, doc.Snapshot(), "", "a/x b/x c/z c/a c/m z/x")
}

func TestKeysAreSortedOnceForAllSnapshots(t *testing.T) {
	doc := New()
	edit(t, doc, `[{"b/x":{"_exists":true},"a/x":{"_exists":true}}]`)
	before := doc.Snapshot().sortedPositions()
	edit(t, doc, `[{"a/x":{"n":1}}]`)
	if after := doc.Snapshot().sortedPositions(); &after[0] != &before[0] {
		t.Error("the keys were sorted again")
	}
}
