package budget

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

const memoryLimit = 1 << 30

func noIdleRooms() int64 { return 0 }

func openRoom(t *testing.T, b *Budget, bytes int, idle func() int64) (*Grant, error) {
	return b.Acquire(t.Context(), Ask{Class: Optional, For: Opening, Bytes: bytes, Freeing: idle})
}

func TestSmallRoomsDoNotWaitForALargeOneWhileMemoryIsPlentiful(t *testing.T) {
	b := New(memoryLimit)
	first, _ := openRoom(t, b, memoryLimit, noIdleRooms)
	if _, v := openRoom(t, b, memoryLimit, noIdleRooms); !errors.Is(v, ErrBusy) {
		t.Errorf("a second large room got %v", v)
	}
	for n := range 100 {
		if _, v := openRoom(t, b, 2<<20, noIdleRooms); v != nil {
			t.Fatalf("small room %d got %v", n, v)
		}
	}
	first.Release()
	if _, v := openRoom(t, b, memoryLimit, noIdleRooms); v != nil {
		t.Errorf("a large room beside small ones got %v", v)
	}
}

func TestSimultaneousLoadsDoNotCountOnTheSameMemory(t *testing.T) {
	for used := 0; used < 80; used += 5 {
		b := New(memoryLimit)
		b.Keep(Documents, memoryLimit/100*used)
		for v := error(nil); v == nil; {
			_, v = openRoom(t, b, 1<<20, noIdleRooms)
		}
		if all := b.Used(Documents) + b.Used(Opening); b.Used(Opening) == 0 || all > memoryLimit/100*81 {
			t.Errorf("with %d %% in use, %d bytes are reserved", used, b.Used(Opening))
		}
	}
}

func TestLoadsDoNotWaitForeverForAnEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(memoryLimit)
		b.Keep(Documents, memoryLimit)
		for range 2 { // a shortage of an hour ago does not shorten the wait
			for _, want := range []error{ErrBusy, ErrShort} {
				if _, v := openRoom(t, b, 1, func() int64 { return memoryLimit }); !errors.Is(v, want) {
					t.Errorf("got %v, want %v", v, want)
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
		b := New(memoryLimit)
		b.Keep(Documents, memoryLimit/100*c.used)
		if shortage := b.RoomShortage(memoryLimit / 100 * c.size); (shortage == 0) != c.fits {
			t.Errorf("%+v: %d bytes are lacking", c, shortage)
		}
	}
}
