package driver

import (
	"cmp"
	"log/slog"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/budget"
	"github.com/weftsync/weft/internal/setting"
)

const (
	// roomShare is the divisor of the memory limit that rooms may take once memory is scarce. So they fill 80 % of the
	// limit, and what is left before the budget is full keeps the open rooms working. A room that may be larger than this
	// share is loaded only while memory is not scarce.
	roomShare = 5
	// minRoomBytes is what a room takes besides its document.
	minRoomBytes = 32 << 10
	// maxSmallBytes is the most that a room of [budget.SmallRoom] takes.
	maxSmallBytes = 4 * budget.SmallRoom
	// evictionTimeout is how long loads wait for the eviction of rooms without sessions, unless one gets memory.
	evictionTimeout = 8 * time.Second
	// refusalWindow is how long a node counts as full after it has refused a room. It spans a client's backoff.
	refusalWindow   = 30 * time.Second
	refusalLogEvery = time.Minute
)

// Verdict says whether a room may be loaded.
type Verdict int

const (
	// Granted means that its memory is reserved.
	Granted Verdict = iota
	// Busy means that the caller should ask again soon: other loads are in progress, or rooms without sessions are
	// about to be evicted.
	Busy
	// Full means that the room does not fit beside the open ones.
	Full
)

// RoomMemory decides which rooms a node has memory for, whatever their size. It reserves a room's memory until the
// room is loaded, so that simultaneous loads cannot all count on the same free bytes. The zero value is ready, and it
// is safe for concurrent use. Without a budget, everything is granted.
type RoomMemory struct {
	mu         sync.Mutex
	reserved   int64
	largeLoads int
	shortSince time.Time // of the first room that did not fit in the current shortage
	shortAt    time.Time // of the last one
	refusedAt  time.Time
	loggedAt   time.Time
}

// RoomShortage returns how many bytes must be freed before a room of the given size may stay in memory.
func RoomShortage(b *budget.Budget, bytes int) int64 {
	share := b.Limit() / roomShare
	return max(b.Excess()+min(int64(max(bytes, minRoomBytes)), share)-share, OverLimit(b, bytes))
}

// OverLimit returns by how many bytes, at most, a room of the given size would exceed the memory limit itself. Sizes are
// upper bounds, so no room is over the limit of a process that uses only about a third of it.
func OverLimit(b *budget.Budget, bytes int) int64 {
	aboveScarce := 2 * b.Limit() / roomShare
	rest := min(int64(bytes)-aboveScarce, b.Limit()/4)
	if b.Excess() == 0 && b.Spares(int(rest)) {
		return 0
	}
	return max(0, b.Excess()+rest)
}

// Reserve asks for the memory of a room that will take the given bytes. If that is granted, the caller must call
// release once, after the room's actual size is in the budget. If memory is short, Reserve calls idle, which returns
// the bytes of the rooms that are about to be evicted.
func (m *RoomMemory) Reserve(b *budget.Budget, bytes int, idle func() int64) (release func(), v Verdict) {
	if b == nil {
		return func() {}, Granted
	}
	m.mu.Lock()
	shortage := RoomShortage(b, bytes)
	if shortage == 0 && m.fitsBesideLoadsLocked(b, bytes) {
		defer m.mu.Unlock()
		m.shortSince = time.Time{}
		return m.takeLocked(b, bytes), Granted
	}
	if shortage > 0 {
		m.noteShortageLocked()
		m.shortSince = cmp.Or(m.shortSince, m.shortAt)
	}
	waited := time.Since(m.shortSince)
	m.mu.Unlock()
	if shortage == 0 || idle() >= shortage && waited < evictionTimeout {
		return nil, Busy
	}
	return nil, Full
}

// fitsBesideLoadsLocked reports whether a room may be loaded at the same time as those in progress. While memory is
// plentiful, a small room does not wait for a large one.
func (m *RoomMemory) fitsBesideLoadsLocked(b *budget.Budget, bytes int) bool {
	share := b.Limit() / roomShare
	if m.reserved == 0 || b.Excess()+m.reserved+int64(bytes) <= share {
		return true
	}
	plentiful := m.reserved < 2*share && b.Spares(int(m.reserved))
	return plentiful && (bytes <= maxSmallBytes || m.largeLoads == 0)
}

// NoteShortage records that something other than a load has lacked memory.
func (m *RoomMemory) NoteShortage() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noteShortageLocked()
}

func (m *RoomMemory) noteShortageLocked() {
	if time.Since(m.shortAt) > refusalWindow { // the last shortage is over
		m.shortSince = time.Time{}
	}
	m.shortAt = time.Now()
}

// IsShort reports whether rooms without sessions should leave memory now: it is scarce, or something large has just
// found too little of it.
func (m *RoomMemory) IsShort(b *budget.Budget) bool {
	if b == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return b.Excess() > 0 || time.Since(m.shortAt) < evictionTimeout
}

// Force reserves memory for a room that does not fit.
func (m *RoomMemory) Force(b *budget.Budget, bytes int) (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.takeLocked(b, bytes)
}

func (m *RoomMemory) takeLocked(b *budget.Budget, bytes int) (release func()) {
	counted := min(int64(max(bytes, minRoomBytes)), b.Limit()/roomShare)
	large := 0
	if bytes > maxSmallBytes {
		large = 1
	}
	m.reserved += counted
	m.largeLoads += large
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.reserved -= counted
		m.largeLoads -= large
	}
}

// Reserved returns the bytes that are reserved for loads in progress.
func (m *RoomMemory) Reserved() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reserved
}

// NoteRefusal records that a room stays closed for lack of memory, and logs that now and then.
func (m *RoomMemory) NoteRefusal(log *slog.Logger, spelling setting.Spelling, room string) {
	m.mu.Lock()
	m.refusedAt = time.Now()
	due := time.Since(m.loggedAt) >= refusalLogEvery
	if due {
		m.loggedAt = m.refusedAt
	}
	m.mu.Unlock()
	if due {
		log.Warn(spelling.Sprintf("no memory left for more rooms, so their clients are refused; add nodes, or give this node more memory and raise %s", setting.MemoryLimit), "room", room)
	}
}

// Refusing reports whether a room was refused lately. m may be nil.
func (m *RoomMemory) Refusing() bool {
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.refusedAt) < refusalWindow
}
