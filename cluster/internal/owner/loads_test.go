package owner

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

// fill uses up the memory with a room that is never evicted.
func fill(p *partition) {
	p.config.Budget.Keep(budget.Documents, testLimit)
	p.largeRooms.Store(&[]largeRoom{{p, "stuck", testLimit, 0}})
}

func TestTheLineSharesItsPatience(t *testing.T) {
	const evictedAt = 20 * time.Second
	for leaving, want := range map[bool]time.Duration{false: evictedAt + loadPatience, true: loadPatience} {
		budgeted(t, func(t *testing.T, p *partition) {
			fill(p)
			p.all.leaving = leaving
			began := time.Now()
			var all sync.WaitGroup
			for range 5 {
				all.Go(func() {
					r, _ := p.affordLoad(t.Context(), "r", testLimit)
					p.config.Budget.Keep(budget.Documents, testLimit)
					r.free()
				})
			}
			time.Sleep(evictedAt)
			p.config.Budget.Keep(budget.Documents, -testLimit) // enough for one
			all.Wait()
			if took := time.Since(began); took < want || took > want+time.Second {
				t.Errorf("leaving %v: waited %v, want %v", leaving, took, want)
			}
		})
	}
}

func TestLoadOfABlockedPartitionSkipsTheLine(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		fill(p)
		p.all.enqueueLoad(&waitingLoad{partition: new(partition)})
		await(p, replog.Item{Kind: replog.ItemMessage, Room: "r", Text: make([]byte, maxWaiting+1)})
		p.stopped = true // the entry is only there to be held up
		p.tasks.Go(func() { p.process(make([]logEntry, 1)) })
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r, err := p.affordLoad(ctx, "r", 2<<20)
		if r.free(); err != nil {
			t.Error("the load is still waiting")
		}
	})
}

func TestUrgentLoadGoesNext(t *testing.T) {
	for name, urge := range map[string]func(*partition){
		"restore": func(p *partition) {
			p.replica.Forgotten = replog.ID{MS: 1}
			p.noteUrgency(false)
		},
		"long log": func(p *partition) {
			p.log.entries = []entrySize{{size: p.config.MaxLogBytes/2 + 1}}
			p.noteUrgency(false)
		},
		"handover": func(p *partition) { p.tasks.Go(p.finishAwaited) },
	} {
		budgeted(t, func(t *testing.T, p *partition) {
			running, _ := p.all.reserve(testLimit/2, false)
			started := make(chan *partition, 2)
			var all sync.WaitGroup
			for _, x := range []*partition{{all: p.all, config: p.config}, p} {
				all.Go(func() {
					r, _ := x.affordLoad(t.Context(), "r", testLimit/8)
					started <- x
					r.free()
				})
				synctest.Wait()
			}
			p.replica.Fetch([]string{"r"})
			urge(p)
			synctest.Wait()
			running.free()
			if all.Wait(); <-started != p {
				t.Errorf("%s: the load waited behind another", name)
			}
		})
	}
}

// breakingStore loses its connection after a large room's memory has been reserved.
type breakingStore struct{ largeStore }

func (s breakingStore) LoadAfter(ctx context.Context, n int, room string, afford func(int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	_, _, _ = s.largeStore.LoadAfter(ctx, n, room, afford)
	return nil, nil, io.EOF
}

func TestFailingLoadHoldsNoMemory(t *testing.T) {
	o := offline(t)
	o.config.Budget, o.config.Store = budget.New(1<<40), breakingStore{}
	p := newPartition(o, 1, claimed{})
	defer p.tasks.Wait()
	defer p.cancel()
	p.fetch([]string{"r"})
	clustertest.Eventually(t, "the memory to be free between attempts", func() bool {
		return p.reads.Load() > 1 && o.loads.reserved.Load() == 0
	})
}

// largeStore has only large rooms.
type largeStore struct{ Store }

func (largeStore) LoadAfter(_ context.Context, _ int, _ string, afford func(int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	return nil, nil, afford(2 << 20)
}

func TestRestoreCancelsWaitingLoads(t *testing.T) {
	o := offline(t)
	o.config.Budget, o.config.Store = budget.New(testLimit), largeStore{}
	o.enqueueLoad(&waitingLoad{partition: new(partition)}) // never moves
	p := newPartition(o, 1, claimed{})
	defer p.tasks.Wait()
	defer p.cancel()
	p.fetch([]string{"r"})
	clustertest.Eventually(t, "the load to wait", func() bool { return len(o.loads.waiting()) == 2 })
	p.tasks.Go(p.restore)
	clustertest.Eventually(t, "the load to leave", func() bool { return len(o.loads.waiting()) == 1 })
}
