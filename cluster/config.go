package cluster

import (
	"cmp"
	"log/slog"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// MinRedisConnections is the least that [Config.MaxRedisConnections] can be.
const MinRedisConnections = redisx.MinConns

// Config configures a node of a cluster. Only Redis is required. All nodes of a cluster must agree
// on Redis, Prefix, LeaseTTL and the first of GossipKeys. The node keeps to GOMEMLIMIT, or else to three
// quarters of the container's or the machine's memory.
type Config struct {
	// Redis is where rooms are stored; see [ParseRedisURL]. Only the options for locating Redis and
	// authenticating are used. Its CredentialsProvider, if set, supplies the user and password for
	// each new connection, so they can change while the node runs; see [Credentials].
	Redis *redis.UniversalOptions
	// Prefix is prepended to all Redis keys. Default "weft:".
	Prefix string
	// RedisVolatile lets the node create a cluster without a Storage in a Redis that has neither an append-only file nor a
	// replica. A power cut then loses the rooms. A node of an existing cluster does not need it.
	RedisVolatile bool
	// MaxRedisConnections limits the connections that the node keeps to each Redis server. It is at
	// least 9, one of which serves only the lease. Default 14, or 9 if Redis reports a maxclients of
	// 100 or less.
	MaxRedisConnections int
	// ClusterID identifies the cluster. The first node that has an id writes it to Redis. From then
	// on, a node with a different id or none cannot join under the same Prefix. Default: none, in
	// which case [Join] waits until one of the live nodes under Prefix, if there are any, appears
	// in the gossip.
	ClusterID string

	// NodeName identifies the node. A node restarted in place should keep its name, and with it its
	// share of the rooms. A node that replaces another, like a pod of a Deployment, has its own
	// name. Default: the host name.
	NodeName string
	// Version is the version the node reports in [Node.Nodes]. It is truncated to 24 bytes if the
	// node's name is long.
	Version string
	// GossipListen is where the nodes find each other, host:port for TCP and
	// UDP. Default ":7946".
	GossipListen string
	// GossipAdvertise is the address at which other nodes reach GossipListen. Default: the
	// machine's private address.
	GossipAdvertise string
	// PeerListen is the TCP host:port of this node's death watch. Every node keeps a connection to
	// every other node's death watch, because a closed connection proves a death sooner than a
	// lease expires. Port 0 picks a free port. Default ":7947", or, with a warning, a free port if
	// that one is taken.
	PeerListen string
	// PeerAdvertise is the address, IP or IP:port, at which other nodes reach PeerListen. It must
	// route to this node only. The IP defaults to the advertised gossip address, and the port to
	// that of PeerListen. An IP different from the gossip's requires GossipKeys.
	PeerAdvertise string
	// GossipKeys encrypt the gossip. Each is 16, 24 or 32 bytes, base64-encoded. The first key
	// encrypts and any of them decrypts. [Node.SetGossipKeys] changes them. Default: no encryption.
	GossipKeys []string
	// GossipInsecure confirms that GossipKeys is empty on purpose. Without it, unencrypted gossip
	// on a non-loopback address logs a warning.
	GossipInsecure bool
	// Join lists host:port addresses of nodes in the cluster, at least one of which should be
	// running. A DNS name stands for all its addresses and is re-resolved periodically. A node that
	// has no addresses, or finds no other node, starts alone.
	Join []string

	// Storage, if set, keeps the rooms outside Redis, which then holds only those in use and may be
	// lost. All nodes must use the same one. With an [archive.Archive], a replaced owner can never
	// overwrite a newer document. Any other storage is written just after the owner has confirmed that
	// it still is one, so a node that is paused in between can. Such a storage also keeps no history and
	// no memos, and [Node.List] needs it to be a [room.Lister].
	//
	// [archive.Archive]: https://pkg.go.dev/github.com/weftsync/weft/store/archive#Archive
	Storage room.Storage
	// ArchiveInterval is how soon after a change a room is in Storage. Default 10s.
	ArchiveInterval time.Duration
	// SavesAtOnce limits a node's concurrent saves to Storage. Default 64.
	SavesAtOnce int
	// ColdAfter is how long after its last use a room leaves Redis, if there is a Storage. Default 10m.
	ColdAfter time.Duration

	// LeaseTTL is how long a silent node keeps ownership of its rooms. Default 2s.
	LeaseTTL time.Duration
	// SaveInterval is how often changed rooms are considered for a checkpoint. A checkpoint is
	// postponed while it would be large compared to the log that holds the changes, and for up to
	// two more intervals while a short log is still growing. Default 2s.
	SaveInterval time.Duration
	// RoomIdleTimeout is how long a room without sessions stays in the memory of
	// its owner. Default 60s.
	RoomIdleTimeout time.Duration
	// AuthorizeTimeout bounds one token refresh. Default 10s.
	AuthorizeTimeout time.Duration
	// DrainRate is how many sockets are closed per second when the node leaves. The rate is raised
	// if needed to finish in time. By default it is 25, or what it takes to finish in a quarter of the
	// time that is left. An idle node and the last node close 1000 per second.
	DrainRate int
	// Rebalance lets a node with more than 1.25 times the mean socket count close up to 1% of its
	// sockets per minute (code 1012), so that those clients reconnect to other nodes. It pauses
	// while a node joins or leaves. The load balancer must either prefer nodes with few sockets or
	// have no preference.
	Rebalance bool
	// Limits bounds what a room holds.
	Limits room.Limits

	// MaxSessionBytes is how much data from one session may be waiting for Redis and the room's
	// owner before the node stops reading its socket. Default 1 MiB.
	MaxSessionBytes int
	// MaxBufferBytes is the same limit for all sessions of a node together. Messages over 128 KiB
	// have a separate allowance of the same size. Default 64 MiB.
	MaxBufferBytes int
	// MaxLogBytes limits the log of each of the 271 partitions in Redis. If an owner stalls until
	// the log is full, sessions wait. Messages over 128 KiB are stored outside the log and may use
	// the same amount again, plus a few messages. Default 32 MiB.
	MaxLogBytes int
	// MaxOutBytes limits the unread output kept in Redis for a node, not counting one entry of up
	// to 1 MiB. Beyond the limit, output is dropped and the node's affected sockets close. Default
	// 64 MiB.
	MaxOutBytes int

	// OnTokenRefresh reauthorizes sessions that were connected without a refresh function of their
	// own; see [room.Config].
	OnTokenRefresh func(room.TokenRefresh) (room.Grant, error)

	// OnSessionJoined, OnSessionRemoved and OnDocumentPatch, if set, are called as in
	// [room.Config], on the node that owns the room. Set them on all nodes. When a node dies, its
	// successor may repeat the last calls; a repeated change has the same timestamp. No call is
	// skipped.
	OnSessionJoined  func(room.SessionAdded)
	OnSessionRemoved func(room.SessionRemoved)
	OnDocumentPatch  func(room.DocumentPatch)
	// Webhooks, if set, sends the events of the rooms this node owns. All nodes must set it, with
	// the same endpoints. See also [Node.Refused].
	Webhooks *webhook.Sender
	// NoticeInterval is the minimum time between a room's notices that its document changed.
	// Default 5s.
	NoticeInterval time.Duration
	// Rules, if set, says what documents and presence may hold. It holds for all that is written through
	// this node, whichever node owns the room.
	Rules *room.Rules
	// FilterPatch, if set, vets every document change made by a session of this node before it is
	// appended to the log.
	FilterPatch room.PatchFilter

	// OnWait, if set, is called with a readable reason after each failed attempt while [Join]
	// waits. Calls are made one at a time, from Join's goroutine.
	OnWait func(error)

	// Logger receives messages for operators. Nil disables logging.
	Logger *slog.Logger
	// Registerer registers the weft_cluster_… metrics. Nil disables metrics.
	Registerer prometheus.Registerer

	given
	env          *driver.Env
	storage      *storage.Description
	archive      archiver.Store      // for Storage
	archiveLease archiver.Lease      // set once the node has attached
	keyring      *memberlist.Keyring // built from GossipKeys; nil if the gossip is unencrypted
	escaped      bool                // room ids with braces are escaped in keys; found out when joining
	// noLinks makes nodes communicate through streams only, for tests.
	noLinks bool
	// onLink is called for each link used to send to another node, for tests.
	onLink func(*peer.Link)
	// beforeApply breaks the engine, for tests.
	beforeApply func(engine.Event)
	// stalledAfter is passed to [redishealth.HeadroomConfig]; tests change it.
	stalledAfter time.Duration
	// keepAliveInterval replaces [redisx.KeepAliveInterval] in tests.
	keepAliveInterval time.Duration
	// recheckInterval and spaceTimeout replace the constants of those names in tests.
	recheckInterval, spaceTimeout time.Duration
	// recentFor is passed to [owner.Config]; tests change it.
	recentFor func() time.Duration
	// applyTimeoutSeconds is the time limit for applying one item, in seconds; tests change it.
	applyTimeoutSeconds int
}

type (
	given = driver.Given
	plain = driver.Plain
)

func (c Config) withDefaults() (Config, error) {
	if c.NodeName == "" {
		name, err := os.Hostname()
		if err != nil {
			return c, badField("NodeName", "is not set, and the host has no name: %w", err)
		}
		c.NodeName = name
	}
	if err := c.Validate(); err != nil {
		return c, err
	}
	c.Prefix = cmp.Or(c.Prefix, schema.DefaultPrefix)
	c.applyTimeoutSeconds = cmp.Or(c.applyTimeoutSeconds, 30)
	c.GossipListen = cmp.Or(c.GossipListen, ":7946")
	c.LeaseTTL = cmp.Or(c.LeaseTTL, 2*time.Second)
	c.SaveInterval = cmp.Or(c.SaveInterval, 2*time.Second)
	c.RoomIdleTimeout = cmp.Or(c.RoomIdleTimeout, time.Minute)
	c.ArchiveInterval = cmp.Or(c.ArchiveInterval, 10*time.Second)
	c.ColdAfter = cmp.Or(c.ColdAfter, 10*time.Minute)
	c.NoticeInterval = cmp.Or(c.NoticeInterval, 5*time.Second)
	c.AuthorizeTimeout = cmp.Or(c.AuthorizeTimeout, 10*time.Second)
	c.MaxSessionBytes = cmp.Or(c.MaxSessionBytes, 1<<20)
	c.MaxBufferBytes = cmp.Or(c.MaxBufferBytes, 64<<20)
	c.MaxLogBytes = cmp.Or(c.MaxLogBytes, 32<<20)
	c.MaxOutBytes = cmp.Or(c.MaxOutBytes, 64<<20)
	c.Limits = c.Limits.WithDefaults()
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.env, c.storage = driver.EnvOf(c.given, c.NodeName), storage.Describe(c.Storage)
	if c.archive = archiver.StoreOf(c.storage, c.Logger); c.archive != nil {
		c.RoomIdleTimeout = min(c.RoomIdleTimeout, c.ColdAfter)
	}
	return c, nil
}
