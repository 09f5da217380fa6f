package owner

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/pace"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

// A large room has its memory reserved until it is loaded, so that simultaneous loads cannot all
// count on the same free memory. A join or a request asks first and may be refused (admit). A load
// that the log already calls for, as after a takeover, can only be delayed (affordLoad).

const (
	// loadingShare limits the large rooms that are being loaded to 1/loadingShare of the budget, or
	// to one room.
	loadingShare = 4
	// loadPatience is how long the first load in line waits before it goes ahead regardless. Rooms
	// cannot be evicted while their saves fail, or while their partition waits for this very load.
	loadPatience = 30 * time.Second
	// loadPoll is how often that load checks for free memory.
	loadPoll = 250 * time.Millisecond
)

// loads is the state of a node's loads of large rooms.
type loads struct {
	reserved atomic.Int64  // bytes of memory for the loads in progress
	waiting  atomic.Int64  // stored bytes of the loads in line
	first    chan struct{} // held by the first in line
	released chan struct{} // signals that a reservation has ended
}

// reserve reserves memory for a load, or says why not. With force, it needs no free memory, but
// still takes turns with other loads.
func (o *Ownership) reserve(bytes int, force bool) (*reservation, replog.Admission) {
	b, l, n := o.config.Budget, &o.loads, int64(bytes)
	if !force && !b.Fits(bytes) {
		return nil, replog.MemoryFull
	}
	if all := l.reserved.Add(n); all > n && (all > b.Limit()/loadingShare || !b.Fits(int(all))) {
		l.reserved.Add(-n)
		return nil, replog.MemoryBusy
	}
	return newReservation(func() {
		l.reserved.Add(-n)
		pace.Wake(l.released)
	}), replog.Admitted
}

// admit answers a [replog.MemoryQuestion].
func (p *partition) admit(room string, bytes int) replog.Admission {
	b := p.config.Budget
	switch {
	case bytes <= 0 && b.Full(), slices.Contains(p.victims(), room):
		return replog.MemoryFull
	case bytes <= 0 || b == nil || p.replica.Rooms[room] != nil || p.replica.Awaited[room] != nil || p.admitted[room] != nil:
		p.lastUse[room] = time.Now() // keep it for the item that follows
		return replog.Admitted
	case p.all.loads.waiting.Load() > 0 && b.Fits(bytes): // the loads in line go first
		return replog.MemoryBusy
	}
	r, answer := p.all.reserve(bytes, false)
	if r != nil {
		p.admitted[room] = r
	}
	return answer
}

// loadAdmitted starts loading the admitted rooms. It does not wait for the joins, which may never
// come.
func (p *partition) loadAdmitted() {
	if len(p.admitted) > 0 {
		p.fetch(slices.Collect(maps.Keys(p.admitted)))
		clear(p.admitted)
	}
}

// affordLoad waits in line for memory to load a room of the given stored size, and has other rooms
// evicted if necessary. It fails only if the context ends.
func (o *Ownership) affordLoad(ctx context.Context, stored int) (*reservation, error) {
	b, l := o.config.Budget, &o.loads
	if b == nil || stored <= budget.SmallRoom {
		return nil, nil
	}
	l.waiting.Add(int64(stored))
	defer func() {
		if l.waiting.Add(-int64(stored)) == 0 {
			o.victims.Store(nil)
		}
	}()
	select {
	case l.first <- struct{}{}:
		defer func() { <-l.first }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	bytes := budget.LoadedSize(stored, o.config.MaxDocumentBytes)
	var short time.Time // when memory was first found to be short
	for force := false; ctx.Err() == nil; pace.Sleep(ctx, loadPoll, l.released) {
		r, answer := o.reserve(bytes, force)
		switch {
		case r != nil:
			return r, nil
		case answer == replog.MemoryBusy || l.reserved.Load() > 0: // their real size is not known yet
		case short.IsZero():
			runtime.GC() // no session should be closed because of garbage
			short = time.Now()
		case time.Since(short) >= budget.Patience:
			// An eviction takes seconds, so make room for the whole line at once.
			found := o.chooseVictims(b.Lacks(bytes) + l.waiting.Load() - int64(stored))
			force = !found || time.Since(short) >= loadPatience
		}
	}
	return nil, ctx.Err()
}
