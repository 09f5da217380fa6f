package owner

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// loadingShare limits the admitted rooms that are still being loaded to 1/loadingShare of the
// budget, or to one room.
const loadingShare = 4

// admit answers a [replog.MemoryQuestion]. A room that is admitted has its memory reserved until it
// is loaded, so that simultaneous joins cannot all count on the same free memory.
func (p *partition) admit(room string, bytes int) replog.Admission {
	b := p.config.Budget
	switch {
	case bytes <= 0 && b.Full():
		return replog.MemoryFull
	case bytes <= 0 || b == nil || p.replica.Rooms[room] != nil || p.replica.Awaited[room] != nil || p.admitted[room] != nil:
		return replog.Admitted
	case !b.Fits(bytes):
		return replog.MemoryFull
	}
	if all := p.all.reserved.Add(int64(bytes)); all > int64(bytes) && (all > b.Limit()/loadingShare || !b.Fits(int(all))) {
		p.all.reserved.Add(-int64(bytes))
		return replog.MemoryBusy
	}
	release := sync.OnceFunc(func() { p.all.reserved.Add(-int64(bytes)) })
	lapse := time.AfterFunc(memoryLapse, release)
	p.admitted[room] = func() {
		lapse.Stop()
		release()
	}
	return replog.Admitted
}

// loadAdmitted starts loading the admitted rooms. It does not wait for the joins, which may never
// come.
func (p *partition) loadAdmitted() {
	if len(p.admitted) > 0 {
		p.fetch(slices.Collect(maps.Keys(p.admitted)))
	}
}

// endAdmission replaces a room's reservation, if it has one, with its actual size.
func (p *partition) endAdmission(room string) {
	if release := p.admitted[room]; release != nil {
		p.weigh()
		release()
		delete(p.admitted, room)
	}
}

// releaseMemory returns all that the partition has reserved or counted, when it ends.
func (p *partition) releaseMemory() {
	for _, release := range p.admitted {
		release()
	}
	p.keep(weighed{})
}
