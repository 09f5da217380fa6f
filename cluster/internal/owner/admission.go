package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// A large room has its memory reserved until it is loaded, so that simultaneous loads cannot all
// count on the same free memory. A join or a request asks first and may be refused (admit). A load
// that the log already calls for, as after a takeover, can only be delayed (affordLoad).

// loadingShare limits the large rooms that are being loaded to 1/loadingShare of the budget, or to
// one room.
const loadingShare = 4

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
		l.wake()
	}), replog.Admitted
}

// admit answers a [replog.MemoryQuestion].
func (p *partition) admit(room string, bytes int) replog.Admission {
	b := p.config.Budget
	switch {
	case bytes <= 0 && b.Full(), p.victim(room) != nil:
		return replog.MemoryFull
	case bytes <= 0 || b == nil || p.replica.Rooms[room] != nil || p.replica.Awaited[room] != nil || p.admitted[room] != nil:
		p.lastUse[room] = time.Now() // keep it for the item that follows
		return replog.Admitted
	case len(p.all.loads.waiting()) > 0 && b.Fits(bytes): // the loads in line go first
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
