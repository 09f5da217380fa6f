package budget

import (
	"cmp"
	"errors"
	"time"
)

const (
	// SmallRoom is the largest stored size, in bytes, of a room that is loaded without queuing behind large rooms. Like
	// any room, it is refused if there is no memory for it.
	SmallRoom = 1 << 20
	// perStored is the maximum memory used per stored byte, reached by documents with many small components.
	perStored = 4
	// roomShare is the divisor of the memory limit that rooms may take once memory is scarce. So they fill 80 % of the
	// limit, and what is left before the budget is full keeps the open rooms working. A room that may be larger than this
	// share is loaded only while memory is not scarce.
	roomShare = 5
	// minRoomBytes is what a room takes besides its document.
	minRoomBytes = 32 << 10
	// evictionTimeout is how long loads wait for the eviction of rooms without sessions, unless one gets memory.
	evictionTimeout = 8 * time.Second
	// refusalWindow is how long a node counts as full after it has refused a room. It spans a client's backoff.
	refusalWindow   = 30 * time.Second
	refusalLogEvery = time.Minute
)

// IsLarge reports whether some work takes more memory than any small room.
func IsLarge(bytes int) bool { return bytes > perStored*SmallRoom }

// LoadedSize returns the maximum memory that a room of the given stored size takes once it is loaded.
func LoadedSize(stored, maxDocument int) int { return min(perStored*stored, maxDocument) }

// ErrBusy means that a room may fit soon: other work is in progress, or rooms without sessions are about to be evicted.
var ErrBusy = errors.New("the node's memory is taken for now")

// shortage is when rooms have lacked memory.
type shortage struct {
	since, last         time.Time // of the first room that did not fit in the current shortage, and of the last
	refusedAt, loggedAt time.Time
	givesWaySince       time.Time // since when large loads let other work go first
}

func (s *shortage) note() {
	if time.Since(s.last) > refusalWindow { // the last shortage is over
		s.since = time.Time{}
	}
	s.last = time.Now()
}

// RoomShortage returns how many bytes must be freed before a room of the given size may stay in memory.
func (b *Budget) RoomShortage(bytes int) int64 {
	share := b.Limit() / roomShare
	return max(b.Excess()+min(int64(max(bytes, minRoomBytes)), share)-share, b.OverLimit(bytes))
}

// OverLimit returns by how many bytes, at most, a room of the given size would exceed the memory limit itself. Sizes are
// upper bounds, so no room is over the limit of a process that uses only about a third of it.
func (b *Budget) OverLimit(bytes int) int64 {
	aboveScarce := 2 * b.Limit() / roomShare
	rest := min(int64(bytes)-aboveScarce, b.Limit()/4)
	if b.Excess() == 0 && b.Spares(int(rest)) {
		return 0
	}
	return max(0, b.Excess()+rest)
}

// open grants the memory in which a room will stay, so that simultaneous loads cannot all count on the same free bytes.
// The grant ends once the room's actual size is kept. It returns [ErrBusy], or [ErrShort] if the room does not fit beside
// the open ones.
func (b *Budget) open(g *Grant, a Ask) error {
	b.mu.Lock()
	lacking := b.RoomShortage(a.Bytes)
	if a.Class == GoesAhead || lacking == 0 && b.fitsBesideLoadsLocked(a.Bytes) && !b.loadGivesWayLocked(g, a) {
		defer b.mu.Unlock()
		if a.Class != GoesAhead {
			b.shortage.since = time.Time{}
		}
		b.promiseLocked(g, a, min(int64(max(a.Bytes, minRoomBytes)), b.limit/roomShare))
		return nil
	}
	if lacking > 0 {
		b.shortage.note()
		b.shortage.since = cmp.Or(b.shortage.since, b.shortage.last)
	}
	waited := time.Since(b.shortage.since)
	b.mu.Unlock()
	if lacking == 0 || a.Freeing() >= lacking && waited < evictionTimeout {
		return ErrBusy
	}
	return ErrShort
}

// loadGivesWayLocked is [Budget.mustGiveWayLocked] for a load, whose caller asks again. Other loads wait behind it, and
// the other work may be waiting for it, so loads give way for a part of the time only.
func (b *Budget) loadGivesWayLocked(g *Grant, a Ask) bool {
	if !b.mustGiveWayLocked(g, a) {
		return false
	}
	if time.Since(b.shortage.givesWaySince) > stallTimeout {
		b.shortage.givesWaySince = time.Now()
	}
	return time.Since(b.shortage.givesWaySince) < stallTimeout/2
}

// fitsBesideLoadsLocked reports whether a room may be loaded at the same time as those in progress. While memory is
// plentiful, a small room does not wait for a large one.
func (b *Budget) fitsBesideLoadsLocked(bytes int) bool {
	share, opening := b.limit/roomShare, b.pools[Opening].used
	if opening == 0 || b.Excess()+opening+int64(bytes) <= share {
		return true
	}
	if IsLarge(bytes) {
		for g := range b.grants {
			if g.what == Opening && IsLarge(int(g.bytes)) {
				return false
			}
		}
	}
	return opening < 2*share && b.Spares(int(opening))
}

// shortageNow calls see with the shortage, unless there is no limit.
func (b *Budget) shortageNow(see func(*shortage)) {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		see(&b.shortage)
	}
}

// NoteShortage records that something other than a load has lacked memory.
func (b *Budget) NoteShortage() { b.shortageNow((*shortage).note) }

// IsShort reports whether rooms without sessions should leave memory now: it is scarce, or something large has just
// found too little of it.
func (b *Budget) IsShort() (is bool) {
	b.shortageNow(func(s *shortage) { is = b.Excess() > 0 || time.Since(s.last) < evictionTimeout })
	return is
}

// NoteRefusal records that a room stays closed for lack of memory, and reports whether it is time to log that.
func (b *Budget) NoteRefusal() (isDue bool) {
	b.shortageNow(func(s *shortage) {
		s.refusedAt = time.Now()
		if isDue = time.Since(s.loggedAt) >= refusalLogEvery; isDue {
			s.loggedAt = s.refusedAt
		}
	})
	return isDue
}

// Refusing reports whether a room was refused lately.
func (b *Budget) Refusing() (is bool) {
	b.shortageNow(func(s *shortage) { is = time.Since(s.refusedAt) < refusalWindow })
	return is
}
