package room

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
)

// updateFootprint reports changes in the room's size to the budget. The caller holds the room's lock.
func (r *Room) updateFootprint() { r.weight.Set(r.config.env.Memory, driver.FootprintOf(r.state)) }

// grewLocked closes a session whose messages keep adding to a process that has no memory left.
func (r *Room) grewLocked(s *subscriber, bytes int) {
	if bytes != 0 && r.config.env.Memory.Grew(&s.growth, bytes) && !s.closed {
		r.closeLocked(s, wire.CloseNoMemory)
		r.leaveLocked(s, engine.CauseLimit)
	}
}

// shortIdleTimeout is how long a room without sessions stays in memory while memory is scarce.
const shortIdleTimeout = time.Second

// idleTimeout returns how long the room stays in memory after its last session leaves. The time is short
// if memory is scarce and the room has storage, or if the room is gone.
func (r *Room) idleTimeout() time.Duration {
	if gone := r.gone.Load(); gone != nil {
		return min(r.config.IdleTimeout, max(time.Until(gone.until), time.Second))
	}
	if r.config.Storage != nil && r.config.env.Memory.Excess() > 0 {
		return min(r.config.IdleTimeout, shortIdleTimeout)
	}
	return r.config.IdleTimeout
}

// Sizer is a [Storage] that can report a room's size without reading it. With any other storage
// but an [Archive], a room has to be read before it is known whether it fits in memory.
type Sizer interface {
	// StoredSize estimates how many bytes Load reads for a room.
	StoredSize(room string) int64
}

// purpose is why a room is read, which decides what memory it needs.
type purpose int

const (
	toRead     purpose = iota // it does not stay in memory
	toOpen                    // it must fit beside the other rooms
	toModerate                // only a large room must fit: an operator may be removing what has filled the memory
	toDelete                  // like toModerate, and its deletion will take as much again
)

// unknownSize is the stored size that is assumed until a room is read, if its storage cannot tell.
const unknownSize = 256 << 10

// loadMemory is the memory that is reserved for a room while it is read. It must be freed, even after an error.
type loadMemory struct {
	manager *Manager
	room    string
	purpose purpose
	turn    int64         // its part of [Manager.deletionLoads]
	loading *budget.Grant // for a large room's text and its parsed document
	opening *budget.Grant // for the memory in which the room will stay
	guessed bool          // the room's size was not known
}

func (l *loadMemory) free() {
	l.opening.Release()
	l.loading.Release() // only now: it wakes the next large load, which would back off from the other grant
	l.manager.deletionLoads.Release(l.turn)
	l.turn = 0
}

// reserveStored is like reserve, for a room in any storage but an archive.
func (l *loadMemory) reserveStored(ctx context.Context, c *Config) error {
	if c.env.Memory == nil {
		return nil
	}
	if c.Storage == nil {
		return l.reserve(ctx, c, 0)
	}
	if sizeOf := c.storage.StoredSize; sizeOf != nil {
		return l.reserve(ctx, c, int(sizeOf(l.room)))
	}
	l.guessed = true
	return l.reserve(ctx, c, unknownSize)
}

// reserve waits until there is memory to read a room of the given stored size. Large rooms are queued. It returns
// [ErrNoMemory] if the room would stay and does not fit.
func (l *loadMemory) reserve(ctx context.Context, c *Config, size int) (err error) {
	l.free() // of an earlier try
	b, becomes := c.env.Memory, budget.LoadedSize(size, c.Limits.MaxDocumentBytes)
	ctx = b.WithTask(ctx)
	if size > budget.SmallRoom {
		if err := l.awaitTurnToDelete(ctx, becomes); err != nil {
			return err
		}
		if l.loading, err = b.Acquire(ctx, budget.Ask{For: budget.Loading, Bytes: size + becomes, Key: l.room}); err != nil {
			return err
		}
	}
	if !l.mustFit(size) {
		return nil
	}
	defer budget.Rest(ctx)() // the rooms that leave for this one need memory to be read back
	for wait := (flow.Backoff{}); ; {
		// A large room has given way to other work above.
		l.opening, err = b.Acquire(ctx, budget.Ask{Class: budget.Optional, For: budget.Opening, Bytes: becomes, Awaited: true, Freeing: l.manager.expediteEvictions})
		isShort := errors.Is(err, budget.ErrShort)
		switch {
		case err == nil:
			return nil
		case isShort && b.Recheck(): // it may only be garbage
		case isShort:
			return l.refuse(c)
		case !wait.Wait(ctx):
			return ctx.Err()
		}
	}
}

func (l *loadMemory) mustFit(size int) bool {
	return l.purpose == toOpen || l.purpose != toRead && size > budget.SmallRoom
}

// confirm checks a room that has turned out to be larger than was assumed.
func (l *loadMemory) confirm(c *Config, s *Snapshot) error {
	if !l.guessed || s == nil || s.Size() <= unknownSize || !l.mustFit(s.Size()) {
		return nil
	}
	if c.env.Memory.RoomShortage(document.MemoryOf(s)) == 0 {
		return nil
	}
	l.manager.expediteEvictions()
	return l.refuse(c)
}

func (l *loadMemory) refuse(c *Config) error {
	c.env.NoteRefusal(c.Logger, l.room)
	return ErrNoMemory
}

// reserveWork implements [driver.Host.Reserve]. The reservation is the request's current step, and ends with that.
func reserveWork(ctx context.Context, _ string, q *request.Request, work int) (release func(bool), err error) {
	return func(bool) {}, cost.Reserve(ctx, cap(q.Text), work)
}

// resident implements [driver.Host.Resident].
func (m *Manager) resident(id string) int {
	r, ok := m.Existing(id)
	if !ok {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.weight.Total()
}

// idleRooms is the result of the latest search for rooms without sessions.
type idleRooms struct {
	mu    sync.Mutex
	at    time.Time
	bytes int64
}

// expediteEvictions shortens the idle timeout of the rooms without sessions, which may have started before memory
// became scarce. It returns their bytes.
func (m *Manager) expediteEvictions() int64 {
	m.idle.mu.Lock()
	defer m.idle.mu.Unlock()
	if time.Since(m.idle.at) < 2*shortIdleTimeout { // another search would postpone the evictions
		return m.idle.bytes
	}
	m.idle.at, m.idle.bytes = time.Now(), 0
	for _, r := range m.live() {
		if r.config.Storage == nil || !r.mu.TryLock() { // a busy room must not hold up the loads
			continue
		}
		if !r.closed && len(r.order) == 0 {
			r.idle = m.rearm(r.idle, min(r.config.IdleTimeout, shortIdleTimeout), r.onIdle)
			if r.used { // otherwise it was probably just loaded for a join
				m.idle.bytes += int64(r.weight.Total())
			}
		}
		r.mu.Unlock()
	}
	return m.idle.bytes
}

// ErrNoMemory means that a room does not fit in memory alongside the others. Nothing has changed,
// and the join or request may be retried later.
var ErrNoMemory = driver.ErrNoMemory
