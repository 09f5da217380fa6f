package owner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room/budget"
)

// idlePartition runs a test in virtual time, with a partition that is not running.
func idlePartition(t *testing.T, test func(*testing.T, *partition)) {
	t.Helper()
	virtual(t, func(t *testing.T, x *tenure) {
		x.config.Budget, x.config.MaxDocumentBytes = budget.New(testLimit), testLimit
		p := newPartition(New(x.env, *x.config), 1, claimed{})
		p.all.owned[1] = p
		defer p.cancel()
		test(t, p)
	})
}

func TestLoadOfABlockedPartitionSkipsTheLine(t *testing.T) {
	idlePartition(t, func(t *testing.T, p *partition) {
		fill(p.memory)
		p.all.loads.enqueue(&waitingLoad{partition: new(demand)})
		await(p.replica, replog.Item{Kind: replog.ItemMessage, Room: "r", Text: make([]byte, maxWaiting+1)})
		p.enter(stopped) // the entry is only there to be held up
		p.tasks.Go(func() { p.process(make([]logEntry, 1)) })
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r, err := p.memory.affordLoad(ctx, "r", 2<<20)
		if r.free(); err != nil {
			t.Error("the load is still waiting")
		}
	})
}

func TestLoadThatHoldsUpAHandOverGoesNext(t *testing.T) {
	idlePartition(t, func(t *testing.T, p *partition) {
		goesNext(t, "handover", p.memory, func() { p.tasks.Go(p.finishAwaited) })
	})
}

func TestHeavyEntryWaitsForTheCPUButNotForAStuckHolder(t *testing.T) {
	virtual(t, func(t *testing.T, _ *tenure) {
		cpu, began := flow.NewCPU(1), time.Now()
		heavyTurn(t.Context(), cpu, flow.Job{})()
		stuck := heavyTurn(t.Context(), cpu, flow.Job{})
		defer heavyTurn(t.Context(), cpu, flow.Job{})()
		if waited := time.Since(began); waited != longestTurn {
			t.Errorf("waited %v, want %v", waited, longestTurn)
		}
		stuck()
		if running, _ := cpu.Jobs(); running != 1 {
			t.Error("a late end freed the next holder's turn")
		}
	})
}
