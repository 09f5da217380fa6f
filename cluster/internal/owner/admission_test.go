package owner

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
)

const testLimit = 100 << 20

// testAdmission returns the admission of a node's only partition, whose memory queue runs until the tenure ends.
func testAdmission(x *tenure, f *replog.Replica) *admission {
	x.env.Memory, x.config.MaxDocumentBytes = budget.New(testLimit), testLimit
	var a *admission
	l := newMemoryQueue(x.config, x.env, func() []*partitionMemory { return []*partitionMemory{&a.shared} })
	a = newAdmission(x, f, l, newResidentRooms(x, f), new(replog.NewBacklog(replog.ID{}, 100)))
	x.tasks.Go(func() { l.run(x.ctx) })
	return a
}

// budgeted runs a test in virtual time.
func budgeted(t *testing.T, test func(*testing.T, *admission)) {
	t.Helper()
	virtual(t, func(t *testing.T, x *tenure) { test(t, testAdmission(x, emptyReplica())) })
}

const percent = testLimit / 100

// chargeRooms counts rooms against the budget, as if they were loaded.
func chargeRooms(a *admission, u usage) {
	bytes := u.idle + u.victims
	for n := range u.rooms {
		u.rooms[n].partition = &a.shared
		bytes += u.rooms[n].bytes
	}
	a.weight.Set(a.env.Memory, driver.Footprint{Documents: int(bytes)})
	a.shared.usage.Store(&u)
}

// open returns one open room of the given size.
func open(bytes int64) []roomUsage { return []roomUsage{{name: "open", bytes: bytes, open: true}} }

// enqueueLoad lets a room wait for memory, and returns where its reservation arrives.
func enqueueLoad(a *admission, room string, bytes int, p replog.Priority) <-chan *reservation {
	granted := make(chan *reservation, 1)
	a.tasks.Go(func() {
		r, _ := a.memoryQueue.awaitMemory(a.ctx, &a.shared, room, bytes, p)
		granted <- r
	})
	synctest.Wait()
	return granted
}

// after returns what has been granted once some time has passed, or nil.
func after(d time.Duration, granted <-chan *reservation) *reservation {
	time.Sleep(d)
	synctest.Wait()
	if len(granted) == 0 {
		return nil
	}
	return <-granted
}

func TestReservationsExpire(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		expect := func(texts, rooms int64) {
			t.Helper()
			synctest.Wait()
			if x, y := a.env.Memory.Used(budget.Loading), a.env.Memory.Used(budget.Opening); x != texts || y != rooms {
				t.Fatalf("reserved %d for texts and %d for rooms, want %d and %d", x, y, texts, rooms)
			}
		}
		stuck, _ := a.reserveText(&replog.Item{Length: 1})
		kept, _ := a.reserveText(&replog.Item{Length: 2})
		kept.stopExpiry()
		a.admit("r", percent)
		time.Sleep(reservationTTL - time.Second)
		expect(3, percent)
		time.Sleep(time.Second)
		expect(2, 0)
		stuck.free()
		kept.free()
		a.admitted["r"].free()
		expect(0, 0)
	})
}

func TestRoomOfAnySizeIsRefusedWhenMemoryIsFull(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(80 * percent)})
		for _, bytes := range []int{1, percent, testLimit} {
			if got := a.admit("r", bytes); got != replog.MemoryFull || !a.env.Memory.Refusing() {
				t.Errorf("a room of %d bytes got %q", bytes, got)
			}
		}
		a.replica.Fetch([]string{"open"})
		arrive(a.replica, "open")
		if got := a.admit("open", percent); got != replog.Admitted {
			t.Errorf("a join to an open room got %q", got)
		}
	})
}

func TestLoadWaitsForRoomsWithoutSessionsToGo(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(70 * percent), idle: 10 * percent})
		if got := a.admit("new", percent); got != replog.MemoryBusy {
			t.Errorf("a join got %q", got)
		}
		granted := enqueueLoad(a, "r", percent, replog.EditWaits)
		if after(5*time.Second, granted) != nil || a.waiting()[0].refused.Load() || len(a.woken) == 0 {
			t.Fatal("the load does not wait for the eviction")
		}
		chargeRooms(a, usage{rooms: open(70 * percent)})
		if r := after(loadPollInterval, granted); r == nil || r.victim {
			t.Errorf("afterwards it got %+v", r)
		}
	})
}

func TestLargeRoomEvictsIdleOnesBeforeMemoryIsScarce(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{idle: 45 * percent})
		if a.underPressure() {
			t.Fatal("rooms are evicted although nothing lacks memory")
		}
		if got := a.admit("large", 70*percent); got != replog.MemoryBusy || !a.underPressure() {
			t.Errorf("a join got %q; idle rooms are evicted: %v", got, a.underPressure())
		}
		if time.Sleep(time.Minute); a.underPressure() {
			t.Error("rooms are still evicted a minute later")
		}
	})
}

func TestRoomsWithWaitingEditsGetMemoryFirst(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(70 * percent), idle: 10 * percent})
		quiet, edited := enqueueLoad(a, "quiet", 6*percent, replog.NobodyWaits), enqueueLoad(a, "edited", 6*percent, replog.EditWaits)
		chargeRooms(a, usage{rooms: open(70 * percent)})
		if after(loadPollInterval, edited) == nil || after(0, quiet) != nil {
			t.Error("the room without edits went first")
		}
		if got := a.admit("new", 1); got != replog.MemoryBusy {
			t.Errorf("a new room overtook the line: %q", got)
		}
	})
}

func TestRoomThatDoesNotFitIsLoadedOnlyAsAVictim(t *testing.T) {
	for name, c := range map[string]struct {
		open, victims, bytes int64
		loaded               bool
	}{
		"below the full budget":       {80, 2, 2, true},
		"alone below the limit":       {80, 0, 15, true},
		"beside another victim":       {80, 4, 2, false},
		"beyond the limit":            {80, 0, 25, false},
		"small, but beyond the limit": {100, 0, 1, false},
	} {
		budgeted(t, func(t *testing.T, a *admission) {
			chargeRooms(a, usage{rooms: open(c.open * percent), victims: c.victims * percent})
			r := after(time.Hour, enqueueLoad(a, "r", int(c.bytes*percent), replog.EditWaits))
			if (r != nil) != c.loaded || r != nil && !r.victim {
				t.Errorf("%s: it got %+v", name, r)
			}
			if chosen := a.memoryQueue.takeChosen(&a.shared); chosen != nil {
				t.Errorf("%s: %q are closed for it", name, chosen)
			}
			if !c.loaded && (a.admit("r", 1) != replog.MemoryFull || !a.env.Memory.Refusing()) {
				t.Errorf("%s: its joins are not refused", name)
			}
		})
	}
}

// A join that the load applied would be synced, and then closed with its room.
func TestJoinsAreRefusedBeforeAVictimIsLoaded(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(80 * percent)})
		await(a.replica, join("r"))
		granted := enqueueLoad(a, "r", percent, replog.JoinWaits)
		if len(granted) > 0 || len(a.woken) == 0 || len(a.dismiss()) != 1 {
			t.Fatal("the room is loaded before its partition has refused the join")
		}
		r := after(victimDelay, granted)
		if r == nil || !r.victim {
			t.Fatalf("the load got %+v", r)
		}
		if got := a.admit("r", percent); got != replog.MemoryFull {
			t.Errorf("a join that asks during the load got %q", got)
		}
		late := join("r")
		late.Session = "late"
		await(a.replica, late)
		if out := a.dismiss(); len(out) != 1 || out[0].To != "late" {
			t.Errorf("a join that is appended during the load got %+v", out)
		}
		r.free()
		if a.refusedLoad("r") != nil {
			t.Error("the load counts as refused after its end")
		}
	})
}

func TestNoLaterLoadOvertakesOneThatWaitsForMemory(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(60 * percent), idle: 10 * percent})
		large := enqueueLoad(a, "large", 15*percent, replog.JoinWaits)
		small := enqueueLoad(a, "small", percent, replog.JoinWaits) // it would fit
		if after(time.Second, large) != nil || after(0, small) != nil {
			t.Fatal("a load has begun while the first waits for an eviction")
		}
		if got := a.admit("new", percent); got != replog.MemoryBusy {
			t.Errorf("a new room overtook both: %q", got)
		}
		chargeRooms(a, usage{rooms: open(60 * percent)})
		if after(loadPollInterval, large) == nil || after(0, small) == nil {
			t.Error("the loads do not go on after the eviction")
		}
	})
}

func TestRefusedRoomClosesItsSessionsAndKeepsItsItems(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: open(testLimit)})
		await(a.replica, join("r"))
		await(a.replica, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", Text: []byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true}}]}`)})
		await(a.replica, replog.Item{Kind: replog.ItemPeek, Room: "r", QueryID: 7})
		enqueueLoad(a, "r", percent, replog.EditWaits)
		out := a.dismiss()
		if len(out) != 2 || out[0].To != "s" || *out[0].Close != wire.CloseNoMemory || out[1].Reply.QueryID != 7 {
			t.Errorf("the outputs are %+v", out)
		}
		if again := a.dismiss(); again != nil || a.waiting()[0].required() {
			t.Errorf("the next outputs are %+v", again)
		}
		await(a.replica, replog.Item{Kind: replog.ItemDisconnect, Room: "r", Session: "other", QueryID: 8, Close: wire.CloseRestart})
		if a.dismiss(); !a.waiting()[0].required() {
			t.Error("a kick does not require the load")
		}
		if arrive(a.replica, "r"); a.replica.Rooms["r"].State.Document().Len() != 1 {
			t.Error("the edit is lost")
		}
	})
}

func TestRequiredLoadClosesTheLargestRoomsAndStaysWithinTheLimit(t *testing.T) {
	for name, urge := range map[string]func(*admission){
		"long log": func(a *admission) { a.log.Add(&logEntry{Data: make([]byte, 51)}, &replog.Batch{}, time.Now()) },
		"rollback": func(a *admission) { a.rewriting = func() bool { return true } },
		"erasure":  func(a *admission) { a.erasing = func() bool { return true } },
	} {
		budgeted(t, func(t *testing.T, a *admission) {
			rooms := []roomUsage{{name: "medium", bytes: 30 * percent, open: true}, {name: "largest", bytes: 50 * percent, open: true}}
			chargeRooms(a, usage{rooms: rooms})
			a.replica.Fetch([]string{"r"})
			granted := enqueueLoad(a, "r", 25*percent, replog.NobodyWaits)
			urge(a)
			a.publishUrgency(false)
			if after(evictionTimeout/2, granted) != nil || !slices.Equal(a.memoryQueue.takeChosen(&a.shared), []string{"largest"}) {
				t.Errorf("%s: the load does not wait for the largest room to go", name)
			}
			chargeRooms(a, usage{rooms: rooms[:1]})
			if after(loadPollInterval, granted) == nil {
				t.Errorf("%s: the load does not get the memory", name)
			}
		})
	}
}

// enqueueDeletion is enqueueLoad for a room that only an operator's request waits for.
func enqueueDeletion(a *admission, room string, bytes int) <-chan *reservation {
	granted := enqueueLoad(a, room, bytes, replog.NobodyWaits)
	for _, w := range a.waiting() {
		w.moderated.Store(true)
	}
	return granted
}

func TestDeletionOfALargeRoomLetsOtherLargeOnesLeaveFirst(t *testing.T) {
	large, small := roomUsage{bytes: 5 * percent}, roomUsage{bytes: percent}
	for name, c := range map[string]struct {
		others        []roomUsage
		urgent, waits bool
	}{
		"beside an idle room":       {[]roomUsage{large}, false, true},
		"beside a deletion":         {[]roomUsage{{bytes: 5 * percent, open: true, away: true}}, false, true},
		"beside an open room":       {open(5 * percent), false, false},
		"beside small idle rooms":   {slices.Repeat([]roomUsage{small}, 5), false, false},
		"while its partition waits": {[]roomUsage{large}, true, false},
	} {
		budgeted(t, func(t *testing.T, a *admission) {
			chargeRooms(a, usage{rooms: append(open(73*percent), c.others...)})
			a.shared.urgent.Store(c.urgent)
			granted := enqueueDeletion(a, "r", 15*percent)
			if waits := after(loadPollInterval, granted) == nil; waits != c.waits || waits && after(givingWayTimeout, granted) == nil {
				t.Errorf("%s: it waits: %t, or it never ends", name, waits)
			}
		})
	}
}

func TestDeletionOfASmallRoomOvertakesOneThatGivesWay(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: append(open(76*percent), roomUsage{bytes: 5 * percent})})
		large, small := enqueueDeletion(a, "large", 15*percent), enqueueDeletion(a, "small", percent)
		if after(loadPollInterval, small) == nil || after(0, large) != nil {
			t.Error("the small room waits, or the large one does not")
		}
	})
}

func TestRoomThatFitsOpensWhileADeletionGivesWay(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		chargeRooms(a, usage{rooms: append(open(65*percent), roomUsage{bytes: 5 * percent})})
		if after(loadPollInterval, enqueueDeletion(a, "large", 15*percent)) != nil {
			t.Fatal("the deletion does not give way")
		}
		if got := a.admit("other", 2*percent); got != replog.Admitted {
			t.Errorf("another room gets %v", got)
		}
	})
}

func TestRequiredLoadGoesAheadIfNoMemoryCanBeFreed(t *testing.T) {
	for want, rooms := range map[time.Duration][]roomUsage{budget.Patience: nil, evictionTimeout: open(1)} {
		virtual(t, func(t *testing.T, x *tenure) {
			a := testAdmission(x, replog.NewReplica(replog.PartitionCheckpoint{Position: replog.ID{MS: 1}}, noHistory{}, replog.ReplicaConfig{}))
			a.env.Memory.Keep(budget.Presence, testLimit)
			chargeRooms(a, usage{rooms: rooms})
			a.replica.Fetch([]string{"r"})
			a.replica.Adopt(replog.PartitionCheckpoint{})
			a.publishUrgency(false)
			first, second := enqueueLoad(a, "r", percent, replog.NobodyWaits), enqueueLoad(a, "s", percent, replog.NobodyWaits)
			for _, granted := range []<-chan *reservation{first, second} {
				if after(want-loadPollInterval, granted) != nil {
					t.Fatalf("a load waited less than %v", want)
				}
				r := after(loadPollInterval, granted)
				if r.free(); r == nil {
					t.Fatalf("a load waited more than %v", want)
				}
			}
		})
	}
}

// noHistory is a source with an empty log.
type noHistory struct{ *source }

func (noHistory) History(_, _ replog.ID, _ func(replog.ID, *replog.Batch)) {}

func TestBusyRoomRemainsAnEvictionCandidate(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		await(a.replica, replog.Item{Kind: replog.ItemMessage, Room: "busy", Text: make([]byte, 1<<20)})
		a.replica.Arrived("busy", a.replica.NewRoom("busy", nil), nil)
		if _, step := a.replica.Proceed("busy"); step.Work == nil {
			t.Fatal("the message is not work")
		}
		a.reportUsage()
		if got := a.shared.usage.Load().rooms; len(got) != 1 || got[0].name != "busy" || !got[0].open {
			t.Errorf("the candidates are %v", got)
		}
	})
}

// evictJustAfterCollection leaves a budget with a measure of memory that is mostly garbage.
func evictJustAfterCollection(b *budget.Budget) {
	document := make([]byte, testLimit)
	b.Keep(budget.Documents, testLimit)
	runtime.GC()
	runtime.KeepAlive(document)
	b.Keep(budget.Documents, -testLimit)
	b.Look()
}

func TestEvictionJustAfterACollectionRefusesNoOtherRoom(t *testing.T) {
	budgeted(t, func(t *testing.T, a *admission) {
		evictJustAfterCollection(a.env.Memory)
		if r := <-enqueueLoad(a, "r", 1, replog.EditWaits); r.victim {
			t.Error("the room is refused for garbage")
		}
	})
}

func TestJoinIsRefusedOnlyAfterMemoryIsMeasuredAnew(t *testing.T) {
	for rooms, want := range map[int64]replog.Admission{0: replog.Admitted, 80 * percent: replog.MemoryFull} {
		budgeted(t, func(t *testing.T, a *admission) {
			documents := make([]byte, rooms)
			defer runtime.KeepAlive(documents)
			chargeRooms(a, usage{rooms: open(rooms)})
			evictJustAfterCollection(a.env.Memory)
			if got := a.admit("r", 1); got != replog.MemoryBusy || a.env.Memory.Refusing() {
				t.Errorf("beside %d bytes of rooms, the first answer is %q", rooms, got)
			}
			synctest.Wait()
			if got := a.admit("r", 1); got != want {
				t.Errorf("beside %d bytes of rooms, the second answer is %q, want %q", rooms, got, want)
			}
		})
	}
}

func TestVictimIsClosedOnlyWhileMemoryIsScarce(t *testing.T) {
	for bytes, closed := range map[int64]int{80 * percent: 1, 0: 0} {
		budgeted(t, func(t *testing.T, a *admission) {
			edge := &fakeEdge{}
			a.config.Edge = edge
			chargeRooms(a, usage{rooms: open(bytes)})
			await(a.replica, join("r"))
			arrive(a.replica, "r")
			a.victims["r"] = time.Time{}
			a.closeVictims()
			a.closeVictims()
			if refused := a.admit("r", 1) == replog.MemoryFull; len(edge.items) != closed || refused != (closed > 0) {
				t.Errorf("with %d bytes, %d sessions are closed, and a join is refused: %v", bytes, len(edge.items), refused)
			}
		})
	}
}
