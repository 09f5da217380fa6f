package delivery

import (
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// Config holds what an [Outbox] and an [Inbox] need in addition to their incarnation.
type Config struct {
	LeaseTTL    time.Duration // how long to wait for an edge that is not reading
	MaxOutBytes int           // limit for an edge's stream
	// Written returns the format version that this node writes.
	Written func() int
	// Members returns the nodes that can be linked to.
	Members func() []gossip.Member
	Edge    Edge
	Owners  Owners
	Counts  *Counts

	// For tests: NoLinks sends everything through streams, and OnLink is called for each link.
	NoLinks bool
	OnLink  func(*peer.Link)
}

// Edge is this node's edge, which receives bundles from other nodes.
type Edge interface {
	Receive(b *replog.Bundle)
	// Missed is called when data was lost and its recipients are unknown.
	Missed()
	// IsNew reports whether epoch is later than any that the edge has seen for the partition.
	IsNew(partition int, epoch uint64) bool
}

// Owners are the partitions that this node owns, or is about to.
type Owners interface {
	// Offer is called when a partition's owner has released it to this node.
	Offer(partition int, epoch uint64, from string)
	// Taken is called when the new owner is serving a partition that this node released.
	Taken(partition int)
	// ReceiveBatch accepts a batch that an edge has appended to a partition's log, with the ids of its
	// entry and the previous one.
	ReceiveBatch(partition int, id, before string, batch []byte)
}

// Owner is an owned partition that sends outputs to edges.
type Owner interface {
	Place() (partition int, epoch uint64)
	// IsFenced reports whether another node owns the partition. If so, nothing more is sent on its
	// behalf.
	IsFenced() bool
}

// Counts holds counters since process start.
type Counts struct {
	Emitted, EmitErrors, Linked, LinkErrors, ToDead, Resent atomic.Int64
}

// New returns a node's outbox and inbox, which are inactive until started.
func New(l *nodeenv.Env, c Config) (*Outbox, *Inbox) {
	s := &secret{env: l}
	return newOutbox(l, c, s), newInbox(l, c, s)
}
