package owner

import (
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
)

// idlePartition runs a test in virtual time, with a partition that is not running.
func idlePartition(t *testing.T, test func(*testing.T, *partition)) {
	t.Helper()
	virtual(t, func(t *testing.T, x *tenure) {
		x.env.Memory, x.config.MaxDocumentBytes = budget.New(testLimit), testLimit
		p := newPartition(New(x.env, *x.config), 1, claimed{})
		p.all.owned[1] = p
		p.tasks.Go(func() { p.all.memoryQueue.run(p.ctx) })
		defer p.tasks.Wait()
		defer p.cancel()
		test(t, p)
	})
}

func TestLoadOfABlockedPartitionSkipsTheQueue(t *testing.T) {
	idlePartition(t, func(t *testing.T, p *partition) {
		chargeRooms(p.memory, usage{rooms: open(80 * percent), victims: 5 * percent})
		await(p.replica, replog.Item{Kind: replog.ItemMessage, Room: "r", Text: make([]byte, maxWaiting+1)})
		granted := enqueueLoad(p.memory, "r", percent, replog.EditWaits)
		if after(time.Second, granted) != nil {
			t.Fatal("the load does not wait")
		}
		p.enter(stopped) // the entry is only there to be held up
		p.tasks.Go(func() { p.process(make([]logEntry, 1)) })
		r := after(0, granted)
		if r.free(); r == nil {
			t.Error("the load is still waiting")
		}
	})
}

func TestHandOverLeavesRoomsWithoutMemoryToTheNextOwner(t *testing.T) {
	idlePartition(t, func(t *testing.T, p *partition) {
		chargeRooms(p.memory, usage{rooms: open(testLimit)})
		await(p.replica, join("r"))
		if p.handover.to = "next"; p.handover.settled() {
			t.Error("a room that is being loaded does not hold up the handover")
		}
		enqueueLoad(p.memory, "r", percent, replog.JoinWaits)
		if !p.handover.settled() {
			t.Error("a room that waits for memory holds up the handover")
		}
	})
}

func TestHeavyEntryWaitsForTheCPUButNotForAStuckHolder(t *testing.T) {
	virtual(t, func(t *testing.T, _ *tenure) {
		cpu, began := flow.NewCPU(1), time.Now()
		acquireCPU(t.Context(), cpu, flow.Job{})()
		stuck := acquireCPU(t.Context(), cpu, flow.Job{})
		defer acquireCPU(t.Context(), cpu, flow.Job{})()
		if waited := time.Since(began); waited != maxCPUSlotTime {
			t.Errorf("waited %v, want %v", waited, maxCPUSlotTime)
		}
		stuck()
		if running, _ := cpu.Jobs(); running != 1 {
			t.Error("a late end freed the next holder's turn")
		}
	})
}
