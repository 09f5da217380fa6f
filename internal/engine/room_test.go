package engine

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/testutil/race"
)

// Whatever a session does, the document's reported size stays under the limit.
func TestDocumentStaysWithinItsLimit(t *testing.T) {
	const limit = 50_000
	s := NewState(nil, Limits{MaxDocumentBytes: limit})
	s.Apply(Event{Kind: Join, Session: "1", Grant: Grant{Permission: ReadWrite}})
	for i := range 100 {
		// A delta on a non-list value fills with nulls, the longest filler.
		s.Apply(Event{Kind: Received, Session: "1", Message: enginetest.Message(t, fmt.Sprintf(`{"type":"patch","documentPatches":[{"k%d":{"_exists":true,"x":true}}]}`, i))})
		s.Apply(Event{Kind: Received, Session: "1", Message: enginetest.Message(t, fmt.Sprintf(`{"type":"patch","documentPatches":[{"k%d":{"x":{"__buf":1,"len":20000,"runs":[]}}}]}`, i))})
		if n := s.doc.Size(); n > limit {
			t.Fatalf("%d bytes after %d", n, i)
		}
	}
}

// The limit bounds memory only if a short value does not retain a long, since removed value from
// the same message.
func TestShortValuesDoNotRetainLongOnes(t *testing.T) {
	race.Skip(t)
	doc := document.New()
	long := strings.Repeat("x", 256<<10)
	for i := range 100 {
		edit(t, doc, fmt.Sprintf(`[{"k%d":{"_exists":true,"long":%q,"short":1}}]`, i, long))
		edit(t, doc, fmt.Sprintf(`[{"k%d":{"long":0}}]`, i))
	}
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	if m.HeapAlloc > 16<<20 {
		t.Errorf("a document of %d bytes takes %d", doc.Size(), m.HeapAlloc)
	}
	runtime.KeepAlive(doc)
}
