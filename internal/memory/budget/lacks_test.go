package budget

import "testing"

// Otherwise more rooms would be evicted for the same load until the next collection.
func TestEvictedMemoryIsFreeAtOnce(t *testing.T) {
	b := New(100)
	b.Keep(Documents, 70)
	b.live.Store(80)
	b.counted.Store(70)
	if n := b.shortfall(20, fullPercent); n != 15 {
		t.Errorf("%d bytes are lacking", n)
	}
	if b.Keep(Documents, -15); !b.Fits(20) {
		t.Error("the evicted bytes still count")
	}
}
