package edge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// An owner has to apply whatever is in its log, so the edge requests admission before it appends an item that the
// owner may have no memory for; see [replog.MemoryQuery].

const (
	// shortMessage is the size up to which a message is forwarded even to an owner without memory.
	shortMessage = 1 << 10
	// admissionIntervalBytes is how many bytes of longer messages a partition gets between two queries.
	admissionIntervalBytes = 256 << 10
	// admissionTimeout is how long a check may delay a client. Without an answer the client goes ahead:
	// an outage must not close sockets.
	admissionTimeout = time.Second
)

// needsAdmission reports whether a query may be refused for lack of memory. Moderation may not:
// it is how an operator gets rid of whatever has filled the memory.
func needsAdmission(it *replog.Item) bool {
	switch it.Kind {
	case replog.ItemPeek: // loads no room
		return false
	case replog.ItemRequest:
		return !it.Moderates()
	}
	return it.Kind != replog.ItemDisconnect && it.Kind != replog.ItemRegrant
}

// admitJoin waits until the owner has memory to load a room, or returns why the join is refused.
func (e *Edge) admitJoin(ctx context.Context, roomID string) error {
	switch err := e.admitLoad(ctx, roomID, 0, false); {
	case err == nil:
		return nil
	case e.env.Ctx.Err() != nil:
		return &notJoinedError{wire.CloseRestart}
	default:
		return fmt.Errorf("join room %q: %w", roomID, err)
	}
}

// admitLoad waits until the owner has a room in memory or has reserved memory for it. It returns
// [room.ErrNoMemory] if the owner refuses. It queries the owner only for a large room, or if the owner's memory is
// scarce. adds is how many bytes the caller brings to the room, and urgent is as in [replog.Item].
func (e *Edge) admitLoad(ctx context.Context, roomID string, adds int, urgent bool) error {
	n := replog.PartitionOf(roomID)
	if e.env.Memory == nil || e.partitions[n].hasJoined(roomID) {
		return nil
	}
	reading, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	stored := e.config.StoredSize(reading, roomID)
	if stored <= budget.SmallRoom && !e.config.Owners.Scarce(n) {
		return nil
	}
	query := replog.MemoryQuery(roomID, max(1, budget.LoadedSize(stored+adds, e.config.Limits.MaxDocumentBytes)))
	query.Urgent = urgent
	for wait := (flow.Backoff{}); ctx.Err() == nil; wait.Wait(ctx) {
		r, err := e.roundTrip(ctx, query, false)
		switch {
		case e.env.Ctx.Err() != nil:
			return ErrLeft
		case errors.Is(err, ErrNoAnswer): // retry
		case err != nil:
			return err
		case replog.Admission(r.Answer) == replog.MemoryFull:
			return room.ErrNoMemory
		case replog.Admission(r.Answer) != replog.MemoryBusy:
			return nil
		}
	}
	return ctx.Err()
}

// hasJoined reports whether a room has a session at this edge, and so is in its owner's memory.
func (p *partition) hasJoined(roomID string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.rooms[roomID]
	return r != nil && slices.ContainsFunc(r.subscribers, func(s *subscriber) bool { return s.joined })
}

// admitMessage reports whether a message of the given size may be forwarded. After a refusal, it queries the owner
// for every long message until the owner has memory again.
func (s *subscriber) admitMessage(size int) bool {
	e, p := s.edge, s.partition
	if size <= shortMessage || e.env.Memory == nil || p.bytesSinceAdmission.Add(int64(size)) < admissionIntervalBytes {
		return true
	}
	r, err := s.queryWithTimeout(e.env.Ctx, replog.MemoryQuery(s.Room, 0))
	if err == nil && replog.Admission(r.Answer) == replog.MemoryFull {
		return false
	}
	p.bytesSinceAdmission.Store(0)
	return true
}

// queryWithTimeout sends a query that blocks the session's socket. It waits at most admissionTimeout, and
// not at all if the partition has already been stalled for that long.
func (s *subscriber) queryWithTimeout(ctx context.Context, it replog.Item) (*replog.Reply, error) {
	p := s.partition
	p.sending.Lock()
	stalled := !p.sender.Idle() && time.Since(p.progress) >= admissionTimeout
	p.sending.Unlock()
	if stalled {
		return nil, ErrNoAnswer
	}
	ctx, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	return s.edge.roundTrip(ctx, it, false)
}
