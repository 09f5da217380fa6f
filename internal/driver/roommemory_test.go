package driver

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/budget"
)

const memoryLimit = 1 << 30

func noIdleRooms() int64 { return 0 }

func TestSmallRoomsDoNotWaitForALargeOneWhileMemoryIsPlentiful(t *testing.T) {
	var m RoomMemory
	b := budget.New(memoryLimit)
	release, _ := m.Reserve(b, memoryLimit, noIdleRooms)
	if _, v := m.Reserve(b, memoryLimit, noIdleRooms); v != Busy {
		t.Errorf("a second large room got %d", v)
	}
	for n := range 100 {
		if _, v := m.Reserve(b, 2<<20, noIdleRooms); v != Granted {
			t.Fatalf("small room %d got %d", n, v)
		}
	}
	release()
	if _, v := m.Reserve(b, memoryLimit, noIdleRooms); v != Granted {
		t.Errorf("a large room beside small ones got %d", v)
	}
}

func TestSimultaneousLoadsDoNotCountOnTheSameMemory(t *testing.T) {
	for used := 0; used < 80; used += 5 {
		var m RoomMemory
		b := budget.New(memoryLimit)
		b.Keep(budget.Documents, memoryLimit/100*used)
		for v := Granted; v == Granted; {
			_, v = m.Reserve(b, 1<<20, noIdleRooms)
		}
		if all := b.Used(budget.Documents) + m.Reserved(); m.Reserved() == 0 || all > memoryLimit/100*81 {
			t.Errorf("with %d %% in use, %d bytes are reserved", used, m.Reserved())
		}
	}
}

func TestLoadsDoNotWaitForeverForAnEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m RoomMemory
		b := budget.New(memoryLimit)
		b.Keep(budget.Documents, memoryLimit)
		for range 2 { // a shortage of an hour ago does not shorten the wait
			for _, want := range []Verdict{Busy, Full} {
				if _, v := m.Reserve(b, 1, func() int64 { return memoryLimit }); v != want {
					t.Errorf("got %d, want %d", v, want)
				}
				time.Sleep(evictionTimeout)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestVeryLargeRoomNeedsItsWholeSize(t *testing.T) {
	for _, c := range []struct {
		used, size int // percent of the limit
		fits       bool
	}{{59, 39, true}, {61, 39, false}, {45, 50, true}, {55, 50, false}, {30, 190, true}, {40, 190, false}} {
		b := budget.New(memoryLimit)
		b.Keep(budget.Documents, memoryLimit/100*c.used)
		if shortage := RoomShortage(b, memoryLimit/100*c.size); (shortage == 0) != c.fits {
			t.Errorf("%+v: %d bytes are lacking", c, shortage)
		}
	}
}
