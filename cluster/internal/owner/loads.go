package owner

import (
	"cmp"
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
	// loadingShare limits the large rooms that are being loaded to 1/loadingShare of the budget, or
	// to one room.
	loadingShare = 4
	// loadPatience is how long the line may stand still before its loads go ahead regardless. Rooms
	// cannot be evicted while their saves fail.
	loadPatience = 30 * time.Second
	// loadPoll is how often a waiting load checks whether it may start.
	loadPoll = 250 * time.Millisecond
)

var errLoadCanceled = errors.New("the load is no longer needed")

// loads is the line in which a node's large rooms wait for memory, and chooses the victims that make
// space for them; see admission. It is safe for concurrent use.
type loads struct {
	config   *Config
	demands  func() []*demand // of all partitions
	draining atomic.Bool      // a drain has a deadline, so it cannot wait even for a line that moves
	reserved atomic.Int64     // bytes of memory for the loads in progress
	victims  atomic.Pointer[map[*demand][]largeRoom]
	short    time.Time // since when memory has been short; only the first in line uses it

	mu   sync.Mutex
	line []*waitingLoad // one per awaited room at most; copied on removal
}

// demand is what a partition publishes to the line.
type demand struct {
	woken   chan<- struct{} // it has victims
	large   atomic.Pointer[[]largeRoom]
	awaited atomic.Pointer[[]string] // the rooms that clients are waiting for
	urgent  atomic.Bool              // see noteUrgency
}

// largeRoom is a room that could be evicted to make space.
type largeRoom struct {
	partition       *demand
	name            string
	bytes, sessions int
}

type waitingLoad struct {
	partition *demand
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

// reserve reserves memory for a load, or says why not. With force, it needs no free memory, but
// still takes turns with other loads.
func (l *loads) reserve(bytes int, force bool) (*reservation, replog.Admission) {
	b, n := l.config.Budget, int64(bytes)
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

// enqueue puts a load in line and returns a function that removes it.
func (l *loads) enqueue(w *waitingLoad) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.line = append(l.line, w)
	return func() {
		l.mu.Lock()
		l.line = slices.DeleteFunc(slices.Clone(l.line), func(x *waitingLoad) bool { return x == w })
		if len(l.line) == 0 {
			l.short = time.Time{}
			l.victims.Store(nil)
		}
		l.mu.Unlock()
		l.wake()
	}
}

// afford waits in line for memory to load a room of the given stored size, and has other rooms
// evicted if necessary. It fails only if the context ends.
func (l *loads) afford(ctx context.Context, d *demand, room string, stored int) (*reservation, error) {
	if l.config.Budget == nil || stored <= budget.SmallRoom {
		return nil, nil
	}
	w := &waitingLoad{d, room, stored, make(chan struct{}, 1)}
	defer l.enqueue(w)()
	bytes := budget.LoadedSize(stored, l.config.MaxDocumentBytes)
	for ; ctx.Err() == nil; flow.Sleep(ctx, loadPoll, w.woken) {
		var r *reservation
		switch next, urgent := l.next(); {
		case next != w:
		case urgent:
			r, _ = l.reserve(bytes, true)
		default:
			r = l.tryFirst(bytes)
		}
		if r != nil {
			return r, nil
		}
	}
	return nil, errLoadCanceled
}

// tryFirst reserves memory for the first in line, or returns nil if it has to keep waiting.
func (l *loads) tryFirst(bytes int) *reservation {
	r, answer := l.reserve(bytes, false)
	switch {
	case r != nil:
		if !l.draining.Load() {
			l.short = time.Time{}
		}
	case answer == replog.MemoryBusy || l.reserved.Load() > 0: // their real size is not known yet
	case l.short.IsZero():
		l.config.Budget.Collect() // it may only be garbage
		l.short = time.Now()
	case time.Since(l.short) < budget.Patience:
	case !l.makeSpace(bytes) || time.Since(l.short) >= loadPatience:
		r, _ = l.reserve(bytes, true)
	}
	return r
}

// behindFirst returns the stored bytes of the other loads in line, and the part of them that
// clients are waiting for.
func (l *loads) behindFirst() (all, demanded int64) {
	for _, w := range l.waiting()[1:] {
		all += int64(w.stored)
		if names := w.partition.awaited.Load(); names != nil && slices.Contains(*names, w.room) {
			demanded += int64(w.stored)
		}
	}
	return all, demanded
}

// candidates lists the possible victims: first those without sessions, then the largest.
func (l *loads) candidates() (rooms []largeRoom) {
	for _, d := range l.demands() {
		if list := d.large.Load(); list != nil {
			rooms = append(rooms, *list...)
		}
	}
	slices.SortFunc(rooms, func(a, b largeRoom) int {
		return cmp.Or(min(a.sessions, 1)-min(b.sessions, 1), b.bytes-a.bytes, cmp.Compare(a.name, b.name))
	})
	return rooms
}

// chooseVictims picks from rooms for the first load in line, which takes the given bytes. An
// eviction takes seconds, so it provides for the rest of the line too. But it closes no sessions
// for background loads, which can take turns in the same memory.
func (l *loads) chooseVictims(rooms []largeRoom, bytes int) []largeRoom {
	lacks := l.config.Budget.Lacks(bytes)
	if lacks == 0 {
		return nil
	}
	all, demanded := l.behindFirst()
	for n, r := range rooms {
		if lacks+all <= 0 || r.sessions > 0 && lacks+demanded <= 0 {
			return rooms[:n]
		}
		lacks -= int64(r.bytes)
	}
	return rooms
}

// makeSpace updates the victims. It reports false if there is no room to pick from.
func (l *loads) makeSpace(bytes int) bool {
	rooms := l.candidates() // before the budget is read, or an eviction could be missing from both
	chosen := l.chooseVictims(rooms, bytes)
	closes := func(r largeRoom) bool {
		was := l.victim(r.partition, r.name)
		return r.sessions > 0 && (was == nil || was.sessions == 0)
	}
	if slices.ContainsFunc(chosen, closes) {
		l.config.Budget.Collect() // the last measurement may include rooms that are gone
		chosen = l.chooseVictims(rooms, bytes)
	}
	victims := map[*demand][]largeRoom{}
	for _, r := range chosen {
		victims[r.partition] = append(victims[r.partition], r)
	}
	l.victims.Store(&victims)
	for d := range victims {
		flow.Wake(d.woken)
	}
	return len(rooms) > 0
}

func (l *loads) victimsOf(d *demand) []largeRoom {
	if all := l.victims.Load(); all != nil {
		return (*all)[d]
	}
	return nil
}

// victim returns a room as it was when it was chosen, or nil if it is not a victim.
func (l *loads) victim(d *demand, name string) *largeRoom {
	for _, v := range l.victimsOf(d) {
		if v.name == name {
			return &v
		}
	}
	return nil
}
