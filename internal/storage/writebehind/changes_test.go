package writebehind

import (
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
)

func TestChangesStayWithinHalfOfTheMemoryLimit(t *testing.T) {
	const limit = 8 << 20
	var node atomic.Int64
	busy := Changes{Node: &node, MemoryLimit: limit}
	quiet := busy
	change := document.Change{Patches: make([]byte, 1<<10)}
	quiet.Add(change)
	for range limit >> 10 {
		busy.Add(change)
		if held := node.Load(); held > limit/2 || busy.NeedsEarlyWrite() != (held > limit/16) || quiet.NeedsEarlyWrite() {
			t.Fatalf("with %d bytes held, pressing is %v for the busy room and %v for the quiet one", held, busy.NeedsEarlyWrite(), quiet.NeedsEarlyWrite())
		}
	}
}
