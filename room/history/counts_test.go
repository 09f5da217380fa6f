package history_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func TestItemsCountWhatReallyHappened(t *testing.T) {
	s := newSite(t)
	document := must(room.ParseSnapshot([]byte(`{"timestamp":4,"state":{"a/N":{"x":1},"b/N":{"x":1},"dead/N":{"_exists":false}}}`)))
	must(s.host.Create(s.ctx, "i", document))
	patches := `[{"a/N":{"_exists":true,"x":2},"dead/N":{"_exists":false},"never/N":{"_exists":false},"SINGLETON/s":{"x":1}}]`
	must(s.host.Write(s.ctx, "i", room.Write{Patches: []byte(patches)}))
	const imported, edited = "import +2 ~0 -0", "edit +1 ~1 -0"
	for key, want := range map[string][]string{"": {edited, imported}, "a/N": {edited, imported}, "b/N": {imported}, "dead/N": nil, "SINGLETON/s": {edited}} {
		var got []string
		for _, it := range must(s.List(s.ctx, "i", history.Query{Key: key})).Items {
			got = append(got, fmt.Sprintf("%s +%d ~%d -%d", it.Kind, it.Created, it.Changed, it.Deleted))
		}
		if !slices.Equal(got, want) {
			t.Errorf("key %q: %q, want %q", key, got, want)
		}
	}
}
