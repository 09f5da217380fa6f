package owner

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

const testLimit = 100 << 20

func testAdmission(x *tenure, f *replog.Replica) *admission {
	x.config.Budget, x.config.MaxDocumentBytes = budget.New(testLimit), testLimit
	a := newAdmission(x, f, &loads{config: x.config}, newResidents(x, f), new(replog.NewBacklog(replog.ID{}, 100)))
	a.loads.demands = func() []*demand { return []*demand{&a.demand} }
	return a
}

// budgeted runs a test in virtual time.
func budgeted(t *testing.T, test func(*testing.T, *admission)) {
	t.Helper()
	virtual(t, func(t *testing.T, x *tenure) { test(t, testAdmission(x, emptyReplica())) })
}

// fill uses up the memory with a room that is never evicted.
func fill(a *admission) {
	a.config.Budget.Keep(budget.Documents, testLimit)
	a.demand.large.Store(&[]largeRoom{{&a.demand, "stuck", testLimit, 0}})
}

func TestReservationsLapse(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		expect := func(texts, rooms int64) {
			t.Helper()
			synctest.Wait()
			if x, y := a.config.Budget.Used(budget.Loading), a.loads.reserved.Load(); x != texts || y != rooms {
				t.Fatalf("reserved %d for texts and %d for rooms, want %d and %d", x, y, texts, rooms)
			}
		}
		stuck, _ := a.affordText(&replog.Item{Length: 1})
		kept, _ := a.affordText(&replog.Item{Length: 2})
		kept.keep()
		a.admit("r", 4)
		time.Sleep(memoryLapse - time.Second)
		expect(3, 4)
		time.Sleep(time.Second)
		expect(2, 0)
		stuck.free()
		kept.free()
		a.admitted["r"].free()
		expect(0, 0)
	})
}

func TestLoadsProceedWhenNoMemoryCanBeFreed(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		a.config.Budget.Keep(budget.Documents, testLimit)
		load := func(what string, stored int, want time.Duration) {
			began := time.Now()
			r, err := a.affordLoad(t.Context(), "r", stored)
			r.free()
			if took := time.Since(began); err != nil || took < want || took > want+loadPoll {
				t.Errorf("%s: waited %v, want %v: %v", what, took, want, err)
			}
		}
		load("a small room", budget.SmallRoom, 0)
		load("no victim", 2<<20, budget.Patience)
		a.demand.large.Store(&[]largeRoom{{&a.demand, "stuck", testLimit, 0}})
		load("a victim that stays", 2<<20, loadPatience)
		if v := a.loads.victimsOf(&a.demand); v != nil {
			t.Errorf("%v still refuse joins", v)
		}
	})
}

func TestTheLineSharesItsPatience(t *testing.T) {
	const evictedAt = 20 * time.Second
	for leaving, want := range map[bool]time.Duration{false: evictedAt + loadPatience, true: loadPatience} {
		budgeted(t, func(t *testing.T, a *admission) {
			fill(a)
			a.loads.draining.Store(leaving)
			began := time.Now()
			var all sync.WaitGroup
			for range 5 {
				all.Go(func() {
					r, _ := a.affordLoad(t.Context(), "r", testLimit)
					a.config.Budget.Keep(budget.Documents, testLimit)
					r.free()
				})
			}
			time.Sleep(evictedAt)
			a.config.Budget.Keep(budget.Documents, -testLimit) // enough for one
			all.Wait()
			if took := time.Since(began); took < want || took > want+time.Second {
				t.Errorf("leaving %v: waited %v, want %v", leaving, took, want)
			}
		})
	}
}

func TestVictimsAreEmptyRoomsAndThenTheLargest(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		a.config.Budget.Keep(budget.Documents, testLimit/100*85) // exactly full
		expect := func(what string, bytes int, want ...string) {
			a.listLarge()
			a.demand.large.Store(&[]largeRoom{{&a.demand, "medium", 20, 1}, {&a.demand, "largest", 30, 5}, {&a.demand, "empty", 10, 0}, {&a.demand, "tiny", 1, 0}})
			a.loads.makeSpace(bytes)
			if !slices.EqualFunc(a.loads.victimsOf(&a.demand), want, func(v largeRoom, name string) bool { return v.name == name }) {
				t.Errorf("%s: %v, want %q", what, a.loads.victimsOf(&a.demand), want)
			}
		}
		a.loads.enqueue(&waitingLoad{partition: &a.demand})
		expect("a small load", 10, "empty")
		expect("a large load", 40, "empty", "tiny", "largest")
		a.loads.enqueue(&waitingLoad{partition: &a.demand, room: "next", stored: 20})
		a.replica.Fetch([]string{"next"})
		expect("a background load follows", 10, "empty", "tiny")
		await(a.replica, replog.Item{Kind: replog.ItemMessage, Room: "next"})
		expect("a client waits for that load", 10, "empty", "tiny", "largest")
		if got := a.admit("empty", 1); got != replog.MemoryFull {
			t.Errorf("a join to a victim got %q", got)
		}
	})
}

func TestRoomInWorkStaysACandidate(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		a.demand.large.Store(&[]largeRoom{{&a.demand, "busy", 20, 1}, {&a.demand, "evicted", 30, 0}})
		await(a.replica, replog.Item{Kind: replog.ItemMessage, Room: "busy", Text: make([]byte, 1<<20)})
		a.replica.Arrived("busy", a.replica.NewRoom("busy", nil), nil)
		if _, step := a.replica.Proceed("busy"); step == nil || step.Work == nil {
			t.Fatal("the message is not work")
		}
		a.listLarge()
		if got := a.loads.candidates(); len(got) != 1 || got[0].name != "busy" {
			t.Errorf("the candidates are %v", got)
		}
	})
}

func TestEvictionJustAfterACollectionClosesNoOtherRoom(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		b, document := a.config.Budget, make([]byte, testLimit)
		b.Keep(budget.Documents, testLimit)
		runtime.GC()
		runtime.KeepAlive(document)
		b.Keep(budget.Documents, -testLimit)
		b.Look()
		a.demand.large.Store(&[]largeRoom{{&a.demand, "live", 20, 1}})
		a.loads.enqueue(&waitingLoad{partition: &a.demand})
		if a.loads.makeSpace(1); a.loads.victimsOf(&a.demand) != nil {
			t.Errorf("%v would be closed", a.loads.victimsOf(&a.demand))
		}
	})
}

func TestRoomChosenAsEmptyKeepsItsNewSessions(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		fill(a)
		a.loads.enqueue(&waitingLoad{partition: &a.demand})
		if a.loads.makeSpace(1); a.loads.victim(&a.demand, "stuck") == nil {
			t.Fatal("the room is not a victim")
		}
		a.replica.Rooms["stuck"] = &replog.RoomReplica{EdgeOf: map[string]string{"session": "e"}}
		if a.closeVictims(); !a.shedAt.IsZero() {
			t.Error("its sessions were closed")
		}
	})
}

func TestUrgentLoadGoesNext(t *testing.T) {
	for name, urge := range map[string]func(*admission){
		"restore":  func(a *admission) { a.replica.Adopt(replog.PartitionCheckpoint{}) },
		"long log": func(a *admission) { a.log.Add(&logEntry{Data: make([]byte, 51)}, &replog.Batch{}, time.Now()) },
	} {
		virtual(t, func(t *testing.T, x *tenure) {
			a := testAdmission(x, replog.NewReplica(replog.PartitionCheckpoint{Position: replog.ID{MS: 1}}, noHistory{}, replog.ReplicaConfig{}))
			goesNext(t, name, a, func() {
				urge(a)
				a.noteUrgency(false)
			})
		})
	}
}

// noHistory is a source with an empty log.
type noHistory struct{ *source }

func (noHistory) History(_, _ replog.ID, _ func(replog.ID, *replog.Batch)) {}

// goesNext checks that urge lets a load overtake that of another partition.
func goesNext(t *testing.T, name string, a *admission, urge func()) {
	running, _ := a.loads.reserve(testLimit/2, false)
	started := make(chan *demand, 2)
	var all sync.WaitGroup
	for _, d := range []*demand{{}, &a.demand} {
		all.Go(func() {
			r, _ := a.loads.afford(t.Context(), d, "r", testLimit/8)
			started <- d
			r.free()
		})
		synctest.Wait()
	}
	a.replica.Fetch([]string{"r"})
	urge()
	synctest.Wait()
	running.free()
	if all.Wait(); <-started != &a.demand {
		t.Errorf("%s: the load waited behind another", name)
	}
}
