package engine

import (
	"fmt"
	"strings"
	"testing"
)

// A diff's memory use depends on its own length, not the component's, since a client may request
// many in a row.
func TestSmallDiffOfALargeComponentIsSmall(t *testing.T) {
	doc := newDocument()
	var fields strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&fields, `,"f%d":0`, i)
	}
	edit(t, doc, `[{"a/B":{"_exists":true`+fields.String()+`}}]`)
	edit(t, doc, `[{"a/B":{"f7":1}}]`)
	all, last := &Diff{snapshot: doc.Snapshot(), missed: missed{since: 0}}, &Diff{snapshot: doc.Snapshot(), missed: missed{since: float64(doc.Timestamp() - 1)}}
	for _, d := range []*Diff{all, last} {
		if got, n := d.Size(), d.Frame().Len(); got < n/2 || got > 3*n+1000 {
			t.Errorf("a diff of %d bytes is estimated at %d", n, got)
		}
	}
}

func TestDiffSizeWithUnevenPages(t *testing.T) {
	doc := newDocument()
	for i := range 200 * pageLen {
		edit(t, doc, fmt.Sprintf(`[{"%d":{"_exists":true}}]`, i))
	}
	for _, value := range []string{`"long":"` + strings.Repeat("x", 50_000) + `"`, `"short":1`} {
		since := float64(doc.Timestamp())
		for i := range fewPages + 1 {
			edit(t, doc, fmt.Sprintf(`[{"%d":{%s}}]`, i*pageLen, value))
		}
		d := &Diff{snapshot: doc.Snapshot(), missed: missed{since: since}}
		if got, n := d.Size(), d.Frame().Len(); got < n/2 || got > 3*n {
			t.Errorf("a diff of %d bytes is estimated at %d", n, got)
		}
	}
}
