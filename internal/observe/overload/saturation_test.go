package overload

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSaturationFollowsTheNodesOwnLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		last := -1.0
		for _, lag := range []time.Duration{0, ms / 2, 5 * ms / 2, 5 * ms, 20 * ms, 100 * ms} {
			n.run(10*time.Second, lag, ms)
			if n.Saturation() <= last {
				t.Errorf("with a lag of %v, the saturation is %v after %v", lag, n.Saturation(), last)
			}
			last = n.Saturation()
		}
		if !n.Refuses() || last != 1 {
			t.Errorf("at the end, the saturation is %v; the node refuses: %v", last, n.Refuses())
		}
		if n.run(2*recovery, 0, ms); n.Saturation() != 0 {
			t.Errorf("after the load, the saturation is %v", n.Saturation())
		}
		if n.run(10*time.Second, ms, 400*ms); n.Overloaded() != Redis || n.Saturation() != 0 {
			t.Errorf("with a slow Redis, the cause is %q and the saturation %v", n.Overloaded(), n.Saturation())
		}
		for n.Level().Presence > 0 {
			if n.run(sampleInterval, ms, ms); n.Saturation() > 0 {
				t.Fatalf("while Redis recovers, the saturation is %v", n.Saturation())
			}
		}
	})
}
