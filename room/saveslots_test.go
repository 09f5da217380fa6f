package room

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Empty rooms are created faster than they can be saved. A slightly larger room is still saved in
// roughly first-come, first-served order.
func TestEmptyRoomsDoNotStarveSaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slots := saveSlots(4)
		var rooms atomic.Int64
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		save := func(size int) {
			if job := saveJob(fmt.Sprint(rooms.Add(1)), size); slots.Acquire(ctx, job) == nil {
				time.Sleep(time.Millisecond)
				slots.Release(job)
			}
		}
		var makers sync.WaitGroup
		makers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
				for range 5 { // one more than can be saved
					makers.Go(func() { save(100) })
				}
			}
		})
		time.Sleep(2 * time.Second) // 2000 are waiting
		began := time.Now()
		save(10 << 10)
		took := time.Since(began)
		cancel()
		makers.Wait()
		if took > time.Second {
			t.Errorf("a room of 10 KB was saved after %v", took)
		}
	})
}
