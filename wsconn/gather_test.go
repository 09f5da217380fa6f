package wsconn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/overload"
)

// A goroutine broadcasting to a large room does not write to each socket while other rooms wait
// behind it.
func TestUnderLoadTheSenderDoesNotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{config: Config{env: &driver.Env{Load: new(overload.Gauge)}}, began: time.Now().Add(-time.Hour)}
		s.gatherer = newGatherer(s, 4*time.Millisecond)
		sends := func(c *conn) (writes bool) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.gatherLocked(false)
		}
		if !sends(&conn{server: s}) {
			t.Error("a goroutine wrote under light load")
		}
		s.gatherer.delay.Store(int64(time.Millisecond))
		c := &conn{server: s}
		if sends(c) {
			t.Error("the sender wrote under heavy load")
		}
		s.tasks.Wait()
		if c.slot != 0 || c.writing {
			t.Errorf("nothing was written: slot %d, writing %v", c.slot, c.writing)
		}
	})
}

func TestSocketsOfARoomFlushTogether(t *testing.T) {
	const ms = int64(time.Millisecond)
	g := newGatherer(&Server{config: Config{env: &driver.Env{Load: new(overload.Gauge)}}}, 4*time.Millisecond)
	g.delay.Store(4 * ms)
	for phase := range uint8(10) {
		for began := 100 * ms; began < 110*ms; began += ms / 3 {
			rest := int64(g.remainingDelay(&conn{outbox: outbox{began: began, phase: phase}}, began, false))
			if rest <= 0 || rest > 5*ms || (began+rest+int64(phase)*ms)%(5*ms) != 0 {
				t.Errorf("phase %d: a socket written at %v waits %v", phase, time.Duration(began), time.Duration(rest))
			}
		}
	}
}

func TestQuietSocketDoesNotWaitForASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{config: Config{env: &driver.Env{Load: new(overload.Gauge)}}, began: time.Now().Add(-time.Hour - time.Microsecond)}
		s.gatherer = newGatherer(s, 4*time.Millisecond)
		s.gatherer.delay.Store(int64(4 * time.Millisecond))
		c, began := &conn{server: s}, time.Now()
		c.mu.Lock()
		c.gatherLocked(false)
		c.mu.Unlock()
		if s.tasks.Wait(); c.slot != 0 || time.Since(began) != 0 {
			t.Errorf("slot %d after %v", c.slot, time.Since(began))
		}
	})
}

// A socket does not wait for the whole of a slow round over another room's sockets.
func TestCrowdedRoomDoesNotDelayOtherWrites(t *testing.T) {
	s := &Server{config: Config{env: &driver.Env{Load: new(overload.Gauge)}}, began: time.Now().Add(-time.Hour)}
	g := newGatherer(s, 4*time.Millisecond)
	s.gatherer, g.spareWriters = g, 0
	g.delay.Store(int64(time.Millisecond))
	due := func(room string) *conn {
		c := &conn{server: s}
		c.client.target.room = room
		c.mu.Lock()
		defer c.mu.Unlock()
		c.gatherLocked(false)
		return c
	}
	var crowd []*conn
	for range 200 {
		c := due("crowded")
		c.mu.Lock() // stands in for a write that takes long
		crowd = append(crowd, c)
	}
	other := due("other")
	waits := func() bool {
		other.mu.Lock()
		defer other.mu.Unlock()
		return other.slot != 0
	}
	s.tasks.Go(g.write)
	ahead := 0
	for _, c := range crowd {
		if waits() {
			ahead++
			time.Sleep(10 * time.Millisecond)
		}
		c.mu.Unlock()
	}
	s.tasks.Wait()
	if ahead == len(crowd) {
		t.Error("the other room waited for all sockets of the crowded one")
	}
	for _, c := range crowd {
		if c.slot != 0 {
			t.Fatal("a socket of the crowded room was not flushed")
		}
	}
}
