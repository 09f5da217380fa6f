package edge

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// Config holds what an [Edge] needs in addition to its incarnation.
type Config struct {
	// StoredSize returns the bytes in a room's checkpoint, or 0 if that is not known.
	StoredSize func(ctx context.Context, room string) int

	FilterPatch      room.PatchFilter // may be nil
	Rules            *room.Rules      // may be nil
	Limits           room.Limits
	AuthorizeTimeout time.Duration
	MaxSessionBytes  int // in flight per session
	MaxBufferBytes   int // in flight for all sessions
	MaxLogBytes      int // per partition log; as much again for large messages
	DrainRate        int // sockets per second; 0: see [Edge.drainRate]

	// Written returns the format version that this node writes.
	Written func() int
	Owners  Owners
	Counts  *Counts
}

// Owners is this node's view of partition ownership.
type Owners interface {
	// Alone reports whether there is no other node that could own a partition.
	Alone() bool
	// Owns reports whether this node owns a partition.
	Owns(partition int) bool
	// Scarce reports whether a partition's owner was last known to be short of memory.
	Scarce(partition int) bool
	// Appended notifies a partition's owner that a batch is in its log. id is the entry's id
	// followed by its reference to the previous entry. owner is the last one heard from, if any.
	// Delivery is best effort.
	Appended(partition int, owner, id string, batch []byte)
}

// Counts holds counters since process start.
type Counts struct {
	driver.Traffic
	Appended, AppendErrors, LogFull, Retransmits atomic.Int64
	Throttled, StaleBundles, Gaps, Rebalanced    atomic.Int64
	AcksLocal, AcksForwarded, Broadcasts         room.Observer // nil: not measured
}
