package cluster

import (
	"context"
	"strings"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/owner"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// Constructors for the components of an incarnation.

func newEdge(i *incarnation) *edge.Edge {
	c := i.config
	return edge.New(&i.Env, edge.Config{
		Rules: c.Rules, FilterPatch: c.FilterPatch, Limits: c.Limits, AuthorizeTimeout: c.AuthorizeTimeout, DrainRate: c.DrainRate,
		MaxSessionBytes: c.MaxSessionBytes, MaxBufferBytes: c.MaxBufferBytes, MaxLogBytes: c.MaxLogBytes,
		Written: func() int { return i.versions.written() }, Owners: owners{i}, Counts: &i.stats.edge,
		StoredSize: func(ctx context.Context, id string) int {
			size, _ := i.store.Size(ctx, replog.PartitionOf(id), id) // the join reports an outage
			return size
		},
	})
}

func newDelivery(i *incarnation) (*delivery.Outbox, *delivery.Inbox) {
	c := i.config
	return delivery.New(&i.Env, delivery.Config{
		LeaseTTL: c.LeaseTTL, MaxOutBytes: c.MaxOutBytes, Written: func() int { return i.versions.written() }, Members: i.members,
		Edge: i.edge, Owners: owners{i}, Counts: &i.stats.delivery, NoLinks: c.noLinks, OnLink: c.onLink,
	})
}

func newArchiver(i *incarnation) *archiver.Archiver {
	c := i.config
	return archiver.New(&i.Env, archiver.Config{
		Store: c.archive, Lease: c.archiveLease, Interval: c.ArchiveInterval, ColdAfter: c.ColdAfter, Checkpoints: i.store,
		MaxDocumentBytes: c.Limits.MaxDocumentBytes, Counts: &i.stats.archive, Written: func() int { return i.versions.written() }, Recover: i.recoverRoom,
		RedisIsShort: func(partition int) bool { return i.Headroom.Of(i.Ctx, partition).Short() }, Freed: func() { i.Headroom.PollSoon() },
		EraseGone: i.eraseGone, MaxWrites: c.SavesAtOnce,
	})
}

func newOwnership(i *incarnation) *owner.Ownership {
	c := i.config
	return owner.New(&i.Env, owner.Config{
		SaveInterval: c.SaveInterval, RoomIdleTimeout: c.RoomIdleTimeout, MaxLogBytes: c.MaxLogBytes, MaxDocumentBytes: c.Limits.MaxDocumentBytes,
		OnSessionJoined: c.OnSessionJoined, OnSessionRemoved: c.OnSessionRemoved, OnDocumentPatch: c.OnDocumentPatch,
		Webhooks: c.Webhooks, NoticeInterval: c.NoticeInterval, Counts: &i.stats.owner, Store: i.store, Damaged: i.damaged,
		Written: func() int { return i.versions.written() }, Edge: i.edge, Outbox: i.outbox, Diffs: i.outbox, Peers: i.outbox, Inbox: i.inbox, Nodes: nodes{i},
		Rules: c.Rules, Archiver: i.archiver, BeforeApply: c.beforeApply, ApplyTimeoutSeconds: c.applyTimeoutSeconds, RecentFor: c.recentFor,
	})
}

func newLease(i *incarnation) *lease.Lease {
	return lease.New(lease.Config{
		ID: i.ID, TTL: i.config.LeaseTTL, Control: i.Control, Renewing: i.Renewing, Sharded: i.Sharded(), Keys: i.Keys, Logger: i.Log, Journal: i.config.env.Journal,
		Outages: i.Outages, Owner: i.ownership, Counts: &i.stats.leases, End: i.End,
		NotifyDead: func(incarnation string) { i.gossip.NotifyDead(incarnation) }, // i.gossip is set later
	})
}

func newHeadroom(i *incarnation) *redishealth.Headroom {
	return redishealth.NewHeadroom(redishealth.HeadroomConfig{
		Appending: i.Appending, Control: i.Control, Keys: i.Keys, Logger: i.Log, Journal: i.config.env.Journal, StalledAfter: i.config.stalledAfter,
		Nodes: func() int { return len(i.members()) }, FreeSpace: i.ownership.WakeAll, Restore: i.ownership.Restore, MasterReplaced: i.MasterReplaced,
		WantedAnywhere: i.wantedSpace, CanCool: i.canCool,
	})
}

// owners exposes the partition owners to the lower layers, which are built before ownership is
// known.
type owners struct{ i *incarnation }

// Alone, Owns, Scarce and Appended implement [edge.Owners].
func (o owners) Alone() bool             { return o.i.ownership.Alone() }
func (o owners) Owns(partition int) bool { return o.i.ownership.Owns(partition) }

func (o owners) Scarce(partition int) bool {
	if o.Owns(partition) {
		return o.i.isScarce()
	}
	return o.i.gossip.About(o.i.edge.OwnerOf(partition)).Scarce || o.i.gossip.About(o.i.ownership.Assigned(partition)).Scarce
}

func (o owners) Appended(partition int, owner, id string, batch []byte) {
	id, before, _ := strings.Cut(id, " ")
	o.forward(owner, partition, id, before, batch)
	// An edge knows an owner only from its outputs, so it may know none, or the previous one.
	if assigned := o.i.ownership.Assigned(partition); assigned != owner {
		o.forward(assigned, partition, id, before, batch)
	}
}

func (o owners) forward(to string, partition int, id, before string, batch []byte) {
	switch to {
	case "":
	case o.i.ID:
		o.ReceiveBatch(partition, id, before, batch)
	default:
		o.i.outbox.Appended(to, partition, id, before, batch)
	}
}

// ReceiveBatch, Offer and Taken implement [delivery.Owners].
func (o owners) ReceiveBatch(partition int, id, before string, batch []byte) {
	o.i.ownership.ReceiveBatch(partition, id, before, batch)
}
func (o owners) Offer(partition int, epoch uint64, from string) {
	o.i.ownership.Offer(partition, epoch, from)
}
func (o owners) Taken(partition int) { o.i.ownership.Taken(partition) }

// nodes is the owner's view of the other nodes; see [owner.Nodes].
type nodes struct{ i *incarnation }

func (n nodes) Gossiped() []gossip.Member          { return n.i.gossip.Members() }
func (n nodes) Members() []gossip.Member           { return n.i.members() }
func (n nodes) Changed() <-chan struct{}           { return n.i.gossip.Changed() }
func (n nodes) WatchPeers(peers map[string]string) { n.i.deathWatch.Watch(peers) }
