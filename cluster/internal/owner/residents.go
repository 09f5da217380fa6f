package owner

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// residentRooms tracks a partition's rooms in memory: when each was last used, and the oldest change that
// is not saved. It is the only part that evicts them.
type residentRooms struct {
	*tenure
	replica       *replog.Replica
	lastUse       map[string]time.Time
	underPressure func() bool   // memory is short
	oldest        atomic.Uint64 // a Unix time in milliseconds, from an entry's id; 0: none. Any goroutine may read it.
}

func newResidentRooms(t *tenure, rep *replog.Replica) *residentRooms {
	return &residentRooms{tenure: t, replica: rep, lastUse: map[string]time.Time{}, underPressure: func() bool { return false }}
}

func (r *residentRooms) use(name string, now time.Time) { r.lastUse[name] = now }

// recentFor is how long after a room's use Redis could still lose its changes.
func (r *residentRooms) recentFor() time.Duration {
	if r.config.RecentFor != nil {
		return r.config.RecentFor()
	}
	return redisx.DurableAfter
}

// idle reports whether a room could be evicted once it is saved.
func (r *residentRooms) idle(name string) bool { return r.idleAt(name, time.Now()) }

// idleAt reports whether a room was already idle at the given time.
func (r *residentRooms) idleAt(name string, at time.Time) bool {
	if len(r.replica.Rooms[name].EdgeOf) > 0 {
		return false
	}
	if r.archive.Gone(name) { // refused joins must not keep it
		return true
	}
	timeout := r.config.RoomIdleTimeout
	if r.underPressure() || r.archive.CoolsEarly(name) {
		timeout = 0
	}
	return at.Sub(r.lastUse[name]) > max(timeout, r.recentFor())
}

// evict unloads idle rooms that have no sessions and no unsaved changes. Time counts only up to the
// last successful check: a Redis that is down may come back without its last writes.
func (r *residentRooms) evict() {
	verified := *r.verified.Load()
	for name, x := range r.replica.Rooms {
		if len(x.EdgeOf) == 0 {
			r.archive.Idle(name)
		}
		if r.idleAt(name, verified) && (!r.archive.HasUnarchived(name) || r.underPressure()) {
			r.replica.Evict(name) // unless it has unsaved changes
		}
	}
	stays := func(name string) bool { return r.replica.Rooms[name] != nil || r.replica.Awaited[name] != nil }
	r.archive.Evicted(stays) // it notes the others
	maps.DeleteFunc(r.lastUse, func(name string, _ time.Time) bool { return r.replica.Rooms[name] == nil })
	r.config.Counts.Rooms.Set(r.number, len(r.replica.Rooms))
}

// discardGone unloads the rooms that are gone from an application's storage, however often clients try to join them. The
// next load then asks the storage. No save may be in progress.
func (r *residentRooms) discardGone() {
	for name := range r.replica.Rooms {
		if r.archive.Gone(name) && !r.archive.HasUnarchived(name) {
			r.replica.Discard(name)
		}
	}
}

// inUse returns the rooms that the next owner should load at once. First come those with changes that Redis could still
// lose: if their entries have been trimmed, it could not restore them otherwise. Then come those with sessions, which it
// would otherwise load all together when this node's clients move, and those that wait for memory here.
func (r *residentRooms) inUse() (names []byte) {
	var recent []string
	var open []string
	for name, at := range r.lastUse {
		if time.Since(at) < r.recentFor() {
			recent = append(recent, name)
		} else if x := r.replica.Rooms[name]; x != nil && len(x.EdgeOf) > 0 {
			open = append(open, name)
		}
	}
	for _, name := range slices.Concat(recent, open, slices.Collect(maps.Keys(r.replica.Awaited))) {
		if len(names) < maxInUse {
			names = replog.AppendText(names, name)
		}
	}
	return names
}

// maxInUse is the approximate limit on the room names in a release, in bytes.
const maxInUse = 64 << 10

// noteChange updates oldest after a room may have changed.
func (r *residentRooms) noteChange(name string) {
	x := r.replica.Rooms[name]
	oldest := r.oldest.Load()
	if x != nil && earlier(oldest, x.Oldest) != oldest {
		r.oldest.Store(x.Oldest)
	}
}

// noteOldest recomputes oldest from all rooms.
func (r *residentRooms) noteOldest() {
	oldest := uint64(0)
	for _, x := range r.replica.Rooms {
		oldest = earlier(oldest, x.Oldest)
	}
	r.oldest.Store(oldest)
}

// earlier returns the earlier of two times, where 0 is none.
func earlier(a, b uint64) uint64 { return cmp.Or(min(a, b), a, b) }

// Oldest returns the time of the oldest change to this node's rooms that is not in a checkpoint, in
// log milliseconds, or 0 if there is none.
func (o *Ownership) Oldest() (oldest uint64) {
	for _, p := range o.list() {
		oldest = earlier(oldest, p.rooms.oldest.Load())
	}
	return oldest
}
