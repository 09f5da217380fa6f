package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/owner"
	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room/protocol"
)

// incarnation is one life of a node: its id in Redis and in the gossip, the sockets it serves, and
// the partitions it owns. A node that is declared dead starts a new incarnation.
//
// Its components are packages under internal, built in wiring.go. Each depends only on those below
// it (see the package comment) and documents its own lock order. The lock order across packages is
// delivery.Inbox, owner, edge, delivery.Outbox, lease. No lock is held while waiting for Redis or
// another node, except locks meant for that purpose.
type incarnation struct {
	leaveTimeout time.Duration // replaces leaveRedisTimeout in tests

	nodeenv.Env
	config     *Config
	stats      *stats
	store      *checkpoint.Store
	damaged    *checkpoint.Damaged
	deathWatch *peer.DeathWatch
	gossip     *gossip.Membership
	versions   *versions
	audit      *gossip.Audit

	edge      *edge.Edge
	outbox    *delivery.Outbox
	inbox     *delivery.Inbox
	ownership *owner.Ownership
	archiver  *archiver.Archiver // nil if there is no archive

	cancel context.CancelFunc
}

// newIncarnationID returns the node's name with a unique suffix.
func newIncarnationID(name string) string {
	return name + "." + strconv.FormatInt(time.Now().UnixMicro(), 36) + strings.ToLower(rand.Text()[:6])
}

// startIncarnation starts an incarnation. On return it holds a lease, has joined the gossip and, if the
// requested state is active, contends for partitions. A node's first incarnation must also verify
// that it belongs to this cluster, and reports to onWait until it has.
func startIncarnation(ctx context.Context, c *Config, clients redisx.Clients, s *stats, requested driver.NodeState, onWait func(error)) (_ *incarnation, err error) {
	i := &incarnation{
		Env:    nodeenv.Env{Env: c.env, ID: newIncarnationID(c.NodeName), Start: time.Now(), Keys: schema.Keys{Prefix: c.Prefix}, Clients: clients, Ended: make(chan error, 1)},
		config: c, stats: s,
	}
	i.Log = c.Logger.With("node", i.ID)
	i.Ctx, i.cancel = context.WithCancel(context.Background())
	i.Outages = redishealth.NewOutageLog(i.Log)
	i.store = checkpoint.New(checkpoint.Config{Client: i.Storing, Prefix: c.Prefix, Escaped: c.escaped, CPU: i.CPU})
	i.damaged = checkpoint.NewDamaged(i.store, replog.PartitionOf)
	i.edge = newEdge(i)
	i.outbox, i.inbox = newDelivery(i)
	i.archiver = newArchiver(i)
	i.ownership = newOwnership(i)
	i.Lease = newLease(i)
	i.Headroom, i.versions, i.audit = newHeadroom(i), newVersions(i), gossip.NewAudit(i.ID, i.Log, i.Spelling)
	i.restrictTo(requested)
	defer func() {
		if err != nil {
			i.abandon()
		}
	}()
	if err := i.versions.prepare(ctx); err != nil {
		return nil, redishealth.ExplainAt(ctx, c.Redis, err)
	}
	if err := archiver.Announce(ctx, &i.Env, c.archive); err != nil {
		return nil, redishealth.ExplainAt(ctx, c.Redis, err)
	}
	listen := func(address string) (*peer.DeathWatch, error) {
		return peer.Listen(address, i.ID, i.Log, i.inbox.Serve)
	}
	if i.deathWatch, err = c.listenForPeers(listen); err != nil {
		return nil, &localError{err}
	}
	i.gossip, err = gossip.Join(ctx, gossip.Config{
		Name: c.NodeName, Incarnation: i.ID, Listen: c.GossipListen, Advertise: c.GossipAdvertise, Keyring: c.keyring,
		Join: c.Join, PeerPort: i.deathWatch.Port(), PeerAdvertise: c.PeerAdvertise, Logger: i.Log,
		Newest: format.Newest, Version: i.versions.written, About: i.about, DeclaredDead: i.Lease.DeclaredDead, Load: i.Load,
	})
	if err != nil {
		return nil, &localError{err}
	}
	if onWait != nil {
		if err := i.awaitMembership(ctx, onWait); err != nil {
			return nil, err
		}
	}
	if onWait != nil && i.archiver != nil && c.storage.Kind != storage.Unreadable { // Redis may have rolled back while no node ran
		if err := i.archiver.MergeMemos(ctx); err != nil {
			return nil, fmt.Errorf("read the revocations from the archive: %w", err)
		}
	}
	if err := cmp.Or(i.inbox.Open(ctx), i.Lease.Renew(ctx)); err != nil {
		return nil, fmt.Errorf("take a lease: %w", redishealth.ExplainAt(ctx, c.Redis, err))
	}
	i.Tasks.Go(func() { i.Lease.Run(i.Ctx) })
	if err = archiver.Admit(ctx, &i.Env, c.archive); err == nil && i.archiver != nil {
		err = i.archiver.Register(ctx)
	}
	if err != nil {
		i.removeFromRedis(ctx)
		return nil, redishealth.ExplainAt(ctx, c.Redis, err)
	}
	if err := i.gossip.AnnounceState(requested); err != nil {
		return nil, fmt.Errorf("announce this node: %w", err)
	}
	if err := i.Lease.Others.LoadHolders(ctx); err != nil {
		return nil, fmt.Errorf("list the other nodes' leases: %w", redishealth.ExplainAt(ctx, c.Redis, err))
	}
	i.Tasks.Go(func() { i.Lease.Others.Run(i.Ctx, i.deathWatch.Dead()) })
	i.Tasks.Go(func() { i.audit.Run(i.Ctx, i.Lease.Others.Living, i.gossip.Members) })
	i.Tasks.Go(func() { i.Headroom.Run(i.Ctx) })
	i.Tasks.Go(func() { i.Headroom.MeasureUsage(i.Ctx, i.measureUsage) })
	i.Tasks.Go(func() { i.KeepAlive(i.Ctx, cmp.Or(c.keepAliveInterval, redisx.KeepAliveInterval)) })
	i.Tasks.Go(func() { i.damaged.Run(i.Ctx) })
	i.Tasks.Go(func() { i.versions.run(i.Ctx) })
	if i.archiver != nil {
		i.Tasks.Go(func() { i.archiver.Run(i.Ctx, func() bool { return i.ownership.Owns(0) }) })
	} else {
		i.Tasks.Go(func() { archiver.Watch(i.Ctx, &i.Env) })
	}
	i.inbox.Start()
	i.outbox.Start()
	i.edge.Start()
	i.Tasks.Go(func() { newBalancer(i).run(i.Ctx) })
	i.Tasks.Go(func() { i.recheckDamaged(i.Ctx, cmp.Or(c.recheckInterval, recheckInterval)) })
	i.ownership.Start(ctx)
	return i, nil
}

// members returns the gossip members that hold or once held a lease in Redis. All others are
// ignored and never dialed.
func (i *incarnation) members() []gossip.Member {
	return slices.DeleteFunc(i.gossip.Members(), func(m gossip.Member) bool {
		return m.Incarnation != i.ID && !i.Lease.Others.Leased(m.Incarnation)
	})
}

// abandon stops everything at once, like a crash, except that it closes the sockets.
func (i *incarnation) abandon() {
	i.edge.CloseAll(protocol.CloseRestart)
	i.stop()
}

// handOver closes the sockets and hands over the partitions before the incarnation is abandoned.
// Redis has lost data, and for these partitions this node may have the only copy.
func (i *incarnation) handOver(ctx context.Context) {
	i.edge.CloseAll(protocol.CloseRestart)
	if err := i.gossip.Retire(); err != nil {
		i.Log.Warn("other nodes do not know yet that this node is rejoining", "error", err)
	}
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if err := i.ownership.Drain(ctx); err != nil {
		i.Log.Warn("not all partitions were handed over before rejoining; the rest will be taken over", "error", err)
	}
}

// handOverTimeout limits handOver, which has to restore the lost data to Redis.
const handOverTimeout = 10 * time.Second

// stop ends all goroutines, then the gossip.
func (i *incarnation) stop() {
	i.cancel()
	i.ownership.Stop()
	i.inbox.Stop()
	i.Tasks.Wait()
	i.ownership.Remove()
	i.inbox.Remove()
	if i.gossip != nil {
		if err := i.gossip.Close(); err != nil {
			i.Log.Warn("the gossip did not close cleanly", "error", err)
		}
	}
	if i.deathWatch != nil {
		i.deathWatch.Close()
	}
}

// removeFromRedis deletes this incarnation's records from Redis.
func (i *incarnation) removeFromRedis(ctx context.Context) {
	if err := i.Lease.Release(ctx); err != nil {
		i.Log.Warn("this node's data stays in Redis until other nodes remove it", "error", err)
	}
}
