package wsconn

import (
	"testing"
	"testing/synctest"
	"time"
)

// A goroutine broadcasting to a large room does not write to each socket while other rooms wait
// behind it.
func TestUnderLoadTheSenderDoesNotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{began: time.Now().Add(-time.Hour)}
		s.gatherer = newGatherer(s, 4*time.Millisecond)
		sends := func(c *conn) (writes bool) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.gatherLocked(normal)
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

func TestSocketsOfARoomShareTheirTurn(t *testing.T) {
	const ms = int64(time.Millisecond)
	g := newGatherer(&Server{}, 4*time.Millisecond)
	g.delay.Store(4 * ms)
	for phase := range uint8(10) {
		for began := 100 * ms; began < 110*ms; began += ms / 3 {
			rest := int64(g.rest(&conn{outbox: outbox{began: began, phase: phase}}, began, normal))
			if rest <= 0 || rest > 5*ms || (began+rest+int64(phase)*ms)%(5*ms) != 0 {
				t.Errorf("phase %d: a socket written at %v waits %v", phase, time.Duration(began), time.Duration(rest))
			}
		}
	}
}

func TestQuietSocketDoesNotWaitForASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{began: time.Now().Add(-time.Hour - time.Microsecond)}
		s.gatherer = newGatherer(s, 4*time.Millisecond)
		s.gatherer.delay.Store(int64(4 * time.Millisecond))
		c, began := &conn{server: s}, time.Now()
		c.mu.Lock()
		c.gatherLocked(normal)
		c.mu.Unlock()
		if s.tasks.Wait(); c.slot != 0 || time.Since(began) != 0 {
			t.Errorf("slot %d after %v", c.slot, time.Since(began))
		}
	})
}
