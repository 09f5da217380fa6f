package owner

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/observe/overload"
)

// successor takes each partition after a while, or never if that is negative.
type successor struct {
	Peers
	after time.Duration
	taken chan struct{}
}

func (s successor) Release(string, int, uint64) {
	if s.after >= 0 {
		time.AfterFunc(s.after, func() { s.taken <- struct{}{} })
	}
}

func TestPartitionsMoveAtTheirSuccessorsPace(t *testing.T) {
	const partitions, ms = 90, time.Millisecond
	for name, c := range map[string]struct {
		idle, empty   bool
		load, limit   time.Duration // the successor's time for a partition, and the drain's for all
		minTime, most time.Duration
	}{
		"no rooms":                      {empty: true, load: ms, minTime: partitions * ms, most: partitions * ms},
		"no rooms, and a distant Redis": {empty: true, load: 40 * ms, minTime: partitions * 20 * ms, most: partitions * 21 * ms},
		"an idle node":                  {idle: true, load: 10 * ms, minTime: partitions * 10 * ms, most: partitions * 10 * ms},
		"a node with traffic":           {load: 10 * ms, limit: time.Minute, minTime: partitions * 30 * ms, most: partitions * 30 * ms},
		"a slow successor":              {load: 200 * ms, minTime: partitions * 600 * ms, most: partitions * 600 * ms},
		"a slow successor, and a rush":  {load: 200 * ms, limit: 10 * time.Second, minTime: 8 * time.Second, most: 10 * time.Second},
		"a successor that is silent":    {load: -1, limit: 10 * time.Second, minTime: 8 * time.Second, most: 10 * time.Second},
	} {
		virtual(t, func(t *testing.T, x *tenure) {
			gauge := new(overload.Gauge)
			if !c.idle {
				gauge = withTraffic(t)
			}
			var moved atomic.Int32
			slots, began := newHandOverSlots(gauge, func() int { return partitions - int(moved.Load()) }), time.Now()
			if c.limit > 0 {
				slots.finishBy.Store(new(began.Add(c.limit)))
			}
			var moves sync.WaitGroup
			for range partitions {
				config := *x.config
				h := newHandover(testTenure(t, x.env, &config), emptyReplica(), nil, slots, "")
				config.Peers, h.to = successor{after: c.load, taken: h.taken}, "n"
				if !c.empty {
					h.replica.Rooms["r"] = new(replog.RoomReplica)
				}
				h.queue()
				moves.Go(func() {
					defer (<-h.slot)()
					h.complete(time.Now(), slots.allowance())
					moved.Add(1)
				})
			}
			moves.Wait()
			if took := time.Since(began); took < c.minTime || took > c.most {
				t.Errorf("%s: all had moved after %v, want %v to %v", name, took, c.minTime, c.most)
			}
		})
	}
}
