package owner

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

const testLimit = 100 << 20

// budgeted runs a test in virtual time, with a partition that is not running.
func budgeted(t *testing.T, test func(*testing.T, *partition)) {
	t.Helper()
	base := offline(t)
	base.config.Budget, base.config.MaxDocumentBytes = budget.New(testLimit), testLimit
	synctest.Test(t, func(t *testing.T) {
		o := New(&nodeenv.Env{Ctx: t.Context()}, base.config)
		o.owned[1] = newPartition(o, 1, claimed{})
		defer o.owned[1].cancel()
		test(t, o.owned[1])
	})
}

func TestReservationsLapse(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		expect := func(texts, rooms int64) {
			t.Helper()
			synctest.Wait()
			if a, b := p.config.Budget.Used(budget.Loading), p.all.loads.reserved.Load(); a != texts || b != rooms {
				t.Fatalf("reserved %d for texts and %d for rooms, want %d and %d", a, b, texts, rooms)
			}
		}
		stuck, _ := p.affordText(&replog.Item{Length: 1})
		kept, _ := p.affordText(&replog.Item{Length: 2})
		kept.keep()
		p.admit("r", 4)
		time.Sleep(memoryLapse - time.Second)
		expect(3, 4)
		time.Sleep(time.Second)
		expect(2, 0)
		stuck.free()
		kept.free()
		p.admitted["r"].free()
		expect(0, 0)
	})
}

func TestLoadsProceedWhenNoMemoryCanBeFreed(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		p.config.Budget.Keep(budget.Documents, testLimit)
		load := func(what string, stored int, want time.Duration) {
			began := time.Now()
			r, err := p.affordLoad(t.Context(), "r", stored)
			r.free()
			if took := time.Since(began); err != nil || took < want || took > want+loadPoll {
				t.Errorf("%s: waited %v, want %v: %v", what, took, want, err)
			}
		}
		load("a small room", budget.SmallRoom, 0)
		load("no victim", 2<<20, budget.Patience)
		p.largeRooms.Store(&[]largeRoom{{p, "stuck", testLimit, 0}})
		load("a victim that stays", 2<<20, loadPatience)
		if v := p.victims(); v != nil {
			t.Errorf("%v still refuse joins", v)
		}
	})
}
