package meta

import "testing"

func TestLostTimestampsStayInAGap(t *testing.T) {
	var gaps Gaps
	for i := range int64(3 * MaxGaps) {
		gaps = gaps.With(100*i, 100*i+10)
	}
	for i := range 3 * MaxGaps {
		if agreed, inGap := gaps.Agreed(float64(100*i + 5)); !inGap || agreed > float64(100*i) {
			t.Fatalf("a client at %d agrees up to %v", 100*i+5, agreed)
		}
	}
	if _, inGap := gaps.Agreed(10); inGap || len(gaps) != MaxGaps {
		t.Errorf("the gaps are %v", gaps)
	}
}
