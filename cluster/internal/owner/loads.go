package owner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room/budget"
)

const (
	// loadPatience is how long the line may stand still before its loads go ahead regardless. Rooms
	// cannot be evicted while their saves fail.
	loadPatience = 30 * time.Second
	// loadPoll is how often a waiting load checks whether it may start.
	loadPoll = 250 * time.Millisecond
)

var errLoadCanceled = errors.New("the load is no longer needed")

// loads is the state of a node's loads of large rooms.
type loads struct {
	reserved atomic.Int64 // bytes of memory for the loads in progress
	short    time.Time    // since when memory has been short; only the first in line uses it

	mu   sync.Mutex
	line []*waitingLoad // one per awaited room at most; copied on removal
}

type waitingLoad struct {
	partition *partition
	room      string
	stored    int
	woken     chan struct{}
}

func (l *loads) waiting() []*waitingLoad {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.line
}

// next returns the load whose turn it is: the first urgent one, or else the first. It returns nil
// if none is waiting.
func (l *loads) next() (w *waitingLoad, urgent bool) {
	line := l.waiting()
	if len(line) == 0 {
		return nil, false
	}
	n := slices.IndexFunc(line, func(w *waitingLoad) bool { return w.partition.urgent.Load() })
	return line[max(n, 0)], n >= 0
}

// wake wakes the load whose turn it is.
func (l *loads) wake() {
	if w, _ := l.next(); w != nil {
		flow.Wake(w.woken)
	}
}

// noteUrgency publishes whether the partition's loads must not wait for memory, because its other
// rooms would suffer: it is blocked until they finish, it cannot restore without them, or they keep
// a log that is filling up from being trimmed.
func (p *partition) noteUrgency(blocked bool) {
	urgent := blocked || len(p.replica.Awaited) > 0 && (p.restoring() || p.logHalfFull())
	if was := p.urgent.Swap(urgent); urgent && !was {
		p.all.loads.wake()
	}
}

// logHalfFull leaves out large messages, as the log's limit does.
func (p *partition) logHalfFull() bool {
	bytes := 0
	for _, e := range p.log.entries {
		bytes += e.size
	}
	return bytes > p.config.MaxLogBytes/2
}

// enqueueLoad puts a load in line and returns a function that removes it.
func (o *Ownership) enqueueLoad(w *waitingLoad) (remove func()) {
	l := &o.loads
	l.mu.Lock()
	defer l.mu.Unlock()
	l.line = append(l.line, w)
	return func() {
		l.mu.Lock()
		l.line = slices.DeleteFunc(slices.Clone(l.line), func(x *waitingLoad) bool { return x == w })
		if len(l.line) == 0 {
			l.short = time.Time{}
			o.victims.Store(nil)
		}
		l.mu.Unlock()
		l.wake()
	}
}

// affordLoad waits in line for memory to load a room of the given stored size, and has other rooms
// evicted if necessary. It fails only if the context ends.
func (p *partition) affordLoad(ctx context.Context, room string, stored int) (*reservation, error) {
	if p.config.Budget == nil || stored <= budget.SmallRoom {
		return nil, nil
	}
	o, w := p.all, &waitingLoad{p, room, stored, make(chan struct{}, 1)}
	defer o.enqueueLoad(w)()
	bytes := budget.LoadedSize(stored, p.config.MaxDocumentBytes)
	for ; ctx.Err() == nil; flow.Sleep(ctx, loadPoll, w.woken) {
		var r *reservation
		switch next, urgent := o.loads.next(); {
		case next != w:
		case urgent:
			r, _ = o.reserve(bytes, true)
		default:
			r = o.tryFirstLoad(bytes)
		}
		if r != nil {
			return r, nil
		}
	}
	return nil, errLoadCanceled
}

// tryFirstLoad reserves memory for the first in line, or returns nil if it has to keep waiting.
func (o *Ownership) tryFirstLoad(bytes int) *reservation {
	l := &o.loads
	r, answer := o.reserve(bytes, false)
	switch {
	case r != nil:
		o.mu.Lock()
		if !o.leaving { // a drain has a deadline, so it cannot wait even for a line that moves
			l.short = time.Time{}
		}
		o.mu.Unlock()
	case answer == replog.MemoryBusy || l.reserved.Load() > 0: // their real size is not known yet
	case l.short.IsZero():
		o.config.Budget.Collect() // it may only be garbage
		l.short = time.Now()
	case time.Since(l.short) < budget.Patience:
	case !o.makeSpace(bytes) || time.Since(l.short) >= loadPatience:
		r, _ = o.reserve(bytes, true)
	}
	return r
}

// behindFirst returns the stored bytes of the other loads in line, and the part of them that
// clients are waiting for.
func (l *loads) behindFirst() (all, demanded int64) {
	for _, w := range l.waiting()[1:] {
		all += int64(w.stored)
		if names := w.partition.demanded.Load(); names != nil && slices.Contains(*names, w.room) {
			demanded += int64(w.stored)
		}
	}
	return all, demanded
}
