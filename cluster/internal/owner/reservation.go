package owner

import (
	"sync"
	"time"
)

// memoryLapse is how long memory stays reserved for a text or a room that has not arrived. A
// partition that is stuck, on its Redis master or in a callback, must not block the others forever.
const memoryLapse = 30 * time.Second

// reservation is memory set aside for a large text or room. Its methods accept nil.
type reservation struct {
	release func()
	lapse   *time.Timer
}

// newReservation returns a reservation that calls release once, when it is freed or lapses.
func newReservation(release func()) *reservation {
	release = sync.OnceFunc(release)
	return &reservation{release, time.AfterFunc(memoryLapse, release)}
}

// keep stops the reservation from lapsing.
func (r *reservation) keep() {
	if r != nil {
		r.lapse.Stop()
	}
}

func (r *reservation) free() {
	if r != nil {
		r.lapse.Stop()
		r.release()
	}
}
