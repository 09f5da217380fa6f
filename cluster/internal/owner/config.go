package owner

import (
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// Config holds what an [Ownership] needs in addition to its incarnation.
type Config struct {
	SaveInterval     time.Duration // between checks whether a save is due
	RoomIdleTimeout  time.Duration // after which a room without sessions is evicted
	MaxLogBytes      int           // of one partition
	MaxDocumentBytes int           // of one room
	// These come from the node's configuration and may be nil.
	OnSessionJoined  func(room.SessionAdded)
	OnSessionRemoved func(room.SessionRemoved)
	OnDocumentPatch  func(room.DocumentPatch)
	Webhooks         *webhook.Sender
	NoticeInterval   time.Duration
	Rules            *room.Rules // may be nil
	Counts           *Counts

	// Written returns the format version that this node writes.
	Written func() int
	Edge    Edge
	Store   Store
	Damaged *checkpoint.Damaged
	Outbox  Outbox
	Diffs   Diffs
	Peers   Peers
	Inbox   Inbox
	Nodes   Nodes
	// Archiver is nil if there is no archive.
	Archiver *archiver.Archiver

	BeforeApply         func(engine.Event)   // breaks the engine, for tests
	RecentFor           func() time.Duration // replaces redisx.DurableAfter as the time for which a used room is kept, for tests
	ApplyTimeoutSeconds int                  // time limit for applying one item, in seconds
}

// Edge is this node's edge.
type Edge interface {
	// Send appends an item without a session to a partition's log.
	Send(partition int, it replog.Item)
	Receive(b *replog.Bundle)
}

// Store holds the rooms' checkpoints; see [checkpoint.Store].
type Store interface {
	Live(ctx context.Context, partition int) ([]string, error)
	LoadAfter(ctx context.Context, partition int, room string, reserve func(stored int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error)
	Save(ctx context.Context, f checkpoint.Fence, room string, c *checkpoint.Checkpoint, last *checkpoint.Stored) (*checkpoint.Stored, error)
}

// Outbox carries bundles to other nodes' edges; see [delivery.Outbox].
type Outbox interface {
	Send(edge string, from delivery.Owner, bundle []byte)
	TooLarge(edge string, size int) bool
	AwaitSpace(ctx context.Context)
	// Flushed covers the [Diffs] too.
	Flushed() <-chan struct{}
}

// Diffs carries large diffs to other nodes' edges; see [delivery.Outbox].
type Diffs interface {
	PutDiff(edge string, from delivery.Owner, room string, sessions []string, frame wire.Frame)
	DiffsBehind(edge string) bool
	AwaitDiffs(ctx context.Context, edge string)
}

// Peers carries the two messages of a handover; see [delivery.Outbox].
type Peers interface {
	Release(to string, partition int, epoch uint64)
	Taken(from string, partition int)
}

// Inbox receives what other nodes send to this one; see [delivery.Inbox].
type Inbox interface {
	CaughtUp(ctx context.Context) error
	LinkedFrom(node string) bool
}

// Nodes is the set of nodes that may own partitions.
type Nodes interface {
	// Gossiped returns all nodes known through gossip. Members returns those that Redis also knows.
	Gossiped() []gossip.Member
	Members() []gossip.Member
	// Changed returns a channel that signals changes in the gossip.
	Changed() <-chan struct{}
	// WatchPeers monitors nodes for failure. peers maps incarnations to peer addresses.
	WatchPeers(peers map[string]string)
}
