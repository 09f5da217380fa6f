package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

func TestPresenceSharesALinkWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _, _ := offline(t)
		p, q := &owner{}, o.queueLocked("e")
		q.linked = true
		postponed := func(size int) bool { return o.postpone(o.queue("e", outBundle, p, make([]byte, size))) }
		write := func() (items int) {
			for _, r := range o.takeLocked(q) {
				_ = eachItem(r.Data, func(byte, []byte) { items++ })
			}
			return items
		}
		if postponed(10) || write() != 1 {
			t.Fatal("presence waited on a quiet link")
		}

		began := time.Now()
		for range 3 {
			if !postponed(10) {
				t.Fatal("presence did not wait right after a write")
			}
			time.Sleep(replog.PresenceWait / 4) // of the bubble's clock
		}
		<-q.soon.C
		if waited, n := time.Since(began), write(); waited != replog.PresenceWait || n != 3 {
			t.Fatalf("%d items were written after %v", n, waited)
		}

		postponed(10)
		o.queue("e", outBundle, p, []byte("an edit"))
		if n := write(); n != 2 || q.soon.Stop() {
			t.Fatalf("an edit's write has %d items, or left the timer running", n)
		}
		if postponed(maxBrief) {
			t.Fatal("enough for a write of its own had to wait")
		}
	})
}
