package settings

import (
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// Server holds the settings of `weft serve`. Most of them go into the configs of other packages.
type Server struct {
	Listen, AdminListen string
	AdminHosts          []string
	Pprof, Dev          bool

	APIListen      string // empty: at AdminListen
	DeletedRoomTTL time.Duration

	Store, DataDir string
	Rooms          room.Config    // for a single node
	Cluster        cluster.Config // Redis is nil on a single node
	Sockets        wsconn.Config
	Auth           Auth
	Webhooks       Webhooks

	MemoryLimit int // bytes; 0 derives it from the machine

	StartTimeout, DrainTimeout, ShutdownTimeout time.Duration
	LogLevel, LogFormat                         string

	// Files that are read again when they change; nil if they are not set.
	SecretFile, GossipKeyFile, RedisURLFile, APIKeysFile *File

	files struct{ gossipKeys, redisURL, redisCA, apiKeys string }
	redis string // name of the setting that specifies Redis
}

// RedisSetting returns the name of the setting that specifies Redis. Call it after reading the
// settings.
func (o *Server) RedisSetting() string { return o.redis }

// The kinds of storage.
const (
	StoreFile   = "file"
	StoreMemory = "memory"
)

// Table returns the settings, bound to the fields of o.
func (o *Server) Table() Table {
	const mib = 1 << 20
	limits, shared, sockets := &o.Rooms.Limits, &o.Cluster, &o.Sockets
	return Table{
		{"Listening", []*Setting{
			{Name: "listen", Kind: Address(&o.Listen), Default: ":8080",
				Usage: "where browsers connect; port 0 takes a free port, which the log names"},
			{Name: "admin-listen", Kind: AddressOrNone(&o.AdminListen), CanEmpty: true, Default: "127.0.0.1:9090",
				Usage: "where the admin page, /livez, /readyz and /metrics are; empty for nowhere"},
			{Name: "admin-known-hosts", Kind: List(&o.AdminHosts, "NAME,…"),
				Usage: "further names by which the admin address may be called, as by a monitor, and the API by those who have no key; IP addresses, localhost, the machine's name and the one in admin-listen always may"},
			{Name: "pprof", Kind: Switch(&o.Pprof), Default: "false",
				Usage: "serve /debug/pprof at the admin address"},
			{Name: "api-listen", Kind: AddressOrNone(&o.APIListen),
				Usage: "where the HTTP API is, /v1/…; without it, at the admin address"},
			{Name: "api-keys-file", Kind: Text(&o.files.apiKeys, "FILE"),
				Usage: "YAML list of the keys that may use the HTTP API, each with id, sha256, scopes, and perhaps rooms and expires; `weft keys new` makes one. It is read again when it changes. Without it the API answers only programs on this machine"},
			{Name: "allowed-origins", Kind: List(&sockets.AllowedOrigins, "ORIGIN,…"), Field: "wsconn.Config.AllowedOrigins",
				Usage: "origins of the pages that may connect, such as https://app.example.com, or https://*.example.com for all names below that; none given means any"},
			{Name: "dev", Kind: Switch(&o.Dev), Default: "false",
				Usage: "for development only: any token may read and write every room, and / is the playground"},
		}},
		{"Storage", []*Setting{
			{Name: "store", Kind: Choice(&o.Store, StoreFile, StoreMemory), Default: StoreFile, Only: OneNode,
				Usage: "where rooms are kept; memory forgets them when weft ends"},
			{Name: "data-dir", Kind: Filled(&o.DataDir, "FOLDER"), Default: "./data", Only: OneNode,
				Usage: "folder of the file store, created if need be"},
			{Name: "save-interval", Kind: Duration(&o.Rooms.SaveInterval, shortest), Default: "2s",
				Usage: "how long after a change a room is saved"},
			{Name: "deleted-room-ttl", Kind: Duration(&o.DeletedRoomTTL, shortest), Default: "24h",
				Usage: "for how long nobody can enter a room that was deleted over the HTTP API, so that no client which was away brings it back; making it anew ends that"},
			{Name: "room-idle-timeout", Kind: Duration(&o.Rooms.IdleTimeout, shortest), Default: "1m",
				Usage: "how long a room without clients stays in memory"},
		}},
		{"Cluster", []*Setting{
			{Name: "redis-url", Kind: Parsed(&shared.Redis, "URL", parseRedisURL), Secret: true, Field: "cluster.Config.Redis",
				Usage: "share rooms with other nodes through this Redis, which then keeps them: redis://user:password@host:6379/0, rediss:// with TLS, redis://host1,host2,host3 for a Redis Cluster (one host is enough with ?cluster=true), redis+sentinel://host1,host2/mymaster through Sentinels, unix:///run/redis.sock"},
			{Name: "redis-url-file", Kind: Text(&o.files.redisURL, "FILE"), Field: "cluster.Config.Redis",
				Usage: "file with the redis-url. It is read again when it changes: new connections use the new user and password; nothing else in it may change"},
			{Name: "redis-ca-file", Kind: Text(&o.files.redisCA, "FILE"), Only: InCluster,
				Usage: "certificates in PEM of the authorities that vouch for Redis, instead of the system's; for rediss://. Read at the start only"},
			{Name: "redis-prefix", Kind: Filled(&shared.Prefix, "TEXT"), Default: "weft:", Only: InCluster, Field: "cluster.Config.Prefix",
				Usage: "prefix of all keys in Redis; clusters with different prefixes can share a Redis"},
			{Name: "cluster-id", Kind: Text(&shared.ClusterID, "TEXT"), Only: InCluster, Field: "cluster.Config.ClusterID",
				Usage: "what all nodes of this cluster call it; once one has set it, Redis lets no node with another, or with none, into the rooms under the same prefix. Without it a node takes part only when it has found one of those that live there, by join"},
			{Name: "node-name", Kind: Text(&shared.NodeName, "NAME"), Field: "cluster.Config.NodeName",
				Usage: "name of this node, which no other may have; a node that restarts in place should keep its name; without it, the host's name"},
			{Name: "join", Kind: List(&shared.Join, "HOST:PORT,…"), Only: InCluster, Field: "cluster.Config.Join",
				Usage: "where the gossip of other nodes is, at least one of which should run; a DNS name stands for all its addresses, and is looked up again and again. The first node needs none"},
			{Name: "gossip-listen", Kind: Address(&shared.GossipListen), Default: ":7946", Only: InCluster, Field: "cluster.Config.GossipListen",
				Usage: "where the nodes find each other, over TCP and UDP"},
			{Name: "gossip-advertise", Kind: Text(&shared.GossipAdvertise, "IP[:PORT]"), Only: InCluster, Field: "cluster.Config.GossipAdvertise",
				Usage: "where the other nodes reach this one's gossip; without it, the machine's private address"},
			{Name: "peer-listen", Kind: Address(&shared.PeerListen), Default: ":7947", Only: InCluster, Field: "cluster.Config.PeerListen",
				Usage: "where the nodes tell each other updates over TCP, and notice at once when one dies"},
			{Name: "peer-advertise", Kind: Text(&shared.PeerAdvertise, "IP[:PORT]"), Only: InCluster, Field: "cluster.Config.PeerAdvertise",
				Usage: "where the other nodes reach this one's peer-listen; without it, the gossip's address and the port of peer-listen. Another IP address than the gossip's needs a gossip key"},
			{Name: "gossip-key", Kind: Parsed(&shared.GossipKeys, "KEY", oneOrNone), Secret: true, Only: InCluster, Field: "cluster.Config.GossipKeys",
				Usage: "encrypts the gossip, the same on all nodes: 16, 24 or 32 bytes in base64, as `openssl rand -base64 32` makes them; without it, anyone who reaches the port can take part. Other users of the machine can see flags, so prefer the variable or the file"},
			{Name: "gossip-key-file", Kind: Text(&o.files.gossipKeys, "FILE"), Only: InCluster, Field: "cluster.Config.GossipKeys",
				Usage: "file with such keys, one a line: the first encrypts, and what any of them has encrypted is understood, so that a key can be replaced while the nodes run. It is read again when it changes"},
			{Name: "gossip-insecure", Kind: Switch(&shared.GossipInsecure), Default: "false", Only: InCluster,
				Usage: "do not warn of a gossip without a key that other machines can reach: the network keeps strangers out"},
			{Name: "lease-ttl", Kind: Duration(&shared.LeaseTTL, shortest), Default: "2s", Only: InCluster, Field: "cluster.Config.LeaseTTL",
				Usage: "how long a node that has fallen silent keeps its rooms before the others take them over; the same on all nodes"},
			{Name: "rebalance", Kind: Switch(&shared.Rebalance), Default: "false", Only: InCluster,
				Usage: "while this node has more than 1.25 times the mean of all nodes' sockets, close up to 1 % of its own a minute; their clients come back on the node that the load balancer chooses. Never while a node drains"},
			{Name: "max-session-buffer", Kind: Size(&shared.MaxSessionBytes, 1<<10), Default: "1MiB", Only: InCluster,
				Usage: "most that one client may have waiting for Redis; beyond it nothing more is read from the client until Redis answers"},
			{Name: "max-node-buffer", Kind: Size(&shared.MaxBufferBytes, mib), Default: "64MiB", Only: InCluster,
				Usage: "most that all clients of this node together may have waiting for Redis; messages of more than 128 KiB have as much again to themselves"},
			{Name: "max-log-bytes", Kind: Size(&shared.MaxLogBytes, mib), Default: "32MiB", Only: InCluster,
				Usage: "largest log of one of the 271 parts of the rooms in Redis, and as much again for messages of more than 128 KiB; while it is full, because its owner stalls, the clients wait"},
			{Name: "max-out-bytes", Kind: Size(&shared.MaxOutBytes, mib), Default: "64MiB", Only: InCluster,
				Usage: "most that Redis keeps for a node that does not fetch it; beyond it the clients concerned are closed, come back, and get what they missed"},
		}},
		{"Webhooks", o.Webhooks.settings(&o.Rooms.NoticeInterval)},
		{"Limits", []*Setting{
			{Name: "memory-limit", Kind: SizeOrNone(&o.MemoryLimit, mib),
				Usage: "memory that weft may use, such as 1GiB: beyond it, what is large waits, clients that take too much are closed and come back, and new ones are told with 503 to come later; without it GOMEMLIMIT, or else three quarters of what the container or the machine has"},
			{Name: "max-message-bytes", Kind: Size(&limits.MaxMessageBytes, 1<<10), Default: "32MiB",
				Usage: "longest message from a client; a client may send a whole document in one"},
			{Name: "max-buffer-length", Kind: Count(&limits.MaxBufferLength, 1), Default: "1000000",
				Usage: "most elements that an array changed by a delta may have"},
			{Name: "max-document-bytes", Kind: Size(&limits.MaxDocumentBytes, 1<<10), Default: "256MiB",
				Usage: "largest document of a room, by the memory that it takes"},
			{Name: "max-presence-bytes", Kind: Size(&limits.MaxPresenceBytes, 1<<10), Default: "4MiB",
				Usage: "largest presence of a client, by the memory that it takes"},
			{Name: "max-sessions-per-room", Kind: Count(&limits.MaxSessions, 1), Default: "10000",
				Usage: "most sockets in a room"},
			{Name: "tombstone-ttl", Kind: Duration(&limits.TombstoneTTL, shortest), Default: "720h",
				Usage: "for how long who has never been in a room is told of what was deleted there; who was away is told of it always"},
			{Name: "max-connections", Kind: Count(&sockets.MaxConnections, 1), Default: "100000",
				Usage: "most sockets in all"},
			{Name: "max-sessions-per-client", Kind: Count(&sockets.MaxSessionsPerClient, 0), Default: "20",
				Usage: "most sockets of one client in a room, on one node; another is told with 429 to come back later; 0 for any number, here and below"},
			{Name: "max-frames-per-second", Kind: Count(&sockets.MaxFramesPerSecond, 0), Default: "1000",
				Usage: "how many messages a second a client may send to a room; the published client sends 30. Who has been quiet may send as many as ten seconds allow at once; beyond it the client is closed, and comes back"},
			{Name: "max-bytes-per-second", Kind: SizeOrNone(&sockets.MaxBytesPerSecond, 0), Default: "16MiB",
				Usage: "the same for bytes; one message as long as max-message-bytes always fits"},
			{Name: "max-joins-per-second", Kind: Count(&sockets.MaxJoinsPerSecond, 0), Default: "100",
				Usage: "how often a second a client may join a room; beyond it, after as many at once as ten seconds allow, it is told with 429 to come back later"},
			{Name: "max-connections-per-address", Kind: Count(&sockets.MaxConnectionsPerAddress, 0), Default: "0",
				Usage: "most sockets from one address, or one /64 of IPv6, and as many with the tokens of one subject; another is told with 429 to come back later. Behind a load balancer this and the next three need trusted-proxies"},
			{Name: "max-joins-per-address", Kind: Count(&sockets.MaxJoinsPerAddress, 0), Default: "0",
				Usage: "how often a second all clients of one address together may join rooms, and all with the tokens of one subject, whatever they call themselves"},
			{Name: "max-frames-per-address", Kind: Count(&sockets.MaxFramesPerAddress, 0), Default: "0",
				Usage: "how many messages a second they may send. An office or a school may be one address"},
			{Name: "max-bytes-per-address", Kind: SizeOrNone(&sockets.MaxBytesPerAddress, 0), Default: "0",
				Usage: "the same for bytes"},
			{Name: "trusted-proxies", Kind: List(&sockets.TrustedProxies, "ADDRESS,…"), Field: "wsconn.Config.TrustedProxies",
				Usage: "load balancers, such as 10.0.0.0/8, whose X-Forwarded-For header says where a client is"},
			{Name: "accept-rate", Kind: Count(&sockets.AcceptRate, 0), Default: "0",
				Usage: "how many clients a second are authorized; the others are told with 503 to come back later; 0 for any number"},
			{Name: "max-queue-bytes", Kind: Size(&sockets.MaxQueueBytes, 1<<10), Default: "8MiB",
				Usage: "most that may wait for a slow client; beyond it the client is closed, comes back, and gets what it missed"},
		}},
		{"Timing", []*Setting{
			{Name: "gather", Kind: Duration(&sockets.GatherDelay, 0), Default: "4ms",
				Usage: "how long at most messages for a client are gathered into one write, after one that went out at once: not at all up to 20,000 messages a second in all, for the whole time from 40,000; 0 turns this off"},
			{Name: "ping-interval", Kind: Duration(&sockets.PingInterval, shortest), Default: "25s",
				Usage: "time between two pings"},
			{Name: "pong-timeout", Kind: Duration(&sockets.PongTimeout, shortest), Default: "10s",
				Usage: "how long a client may take to answer a ping"},
			{Name: "handshake-timeout", Kind: Duration(&sockets.HandshakeTimeout, shortest), Default: "10s",
				Usage: "how long a client may take to send its request, and an authorizer to decide"},
			{Name: "write-timeout", Kind: Duration(&sockets.WriteTimeout, shortest), Default: "10s",
				Usage: "how long a write to a client may make no progress"},
			{Name: "token-grace", Kind: Duration(&sockets.TokenGrace, shortest), Default: "25s",
				Usage: "how long a client may stay without a new token after its token has expired"},
			{Name: "max-connection-age", Kind: Duration(&sockets.MaxConnectionAge, 0), Default: "0s",
				Usage: "how old a socket may get, give or take a tenth; then it is closed, and its client comes back on the node that the load balancer chooses; 0 for any age"},
		}},
		{"Start and end", []*Setting{
			{Name: "start-timeout", Kind: Duration(&o.StartTimeout, shortest), Default: "1m", Only: InCluster,
				Usage: "how long a starting node waits for Redis before it gives up"},
			{Name: "drain-timeout", Kind: Duration(&o.DrainTimeout, shortest), Default: "45s",
				Usage: "how long a server that is shutting down may take to hand its rooms to other nodes and to close its sockets at a pace; --shutdown-timeout comes on top"},
			{Name: "drain-rate", Kind: Count(&o.Cluster.DrainRate, 1), Default: "1000",
				Usage: "how many sockets a second a server that is shutting down closes; more if drain-timeout would be too short"},
			{Name: "shutdown-timeout", Kind: Duration(&o.ShutdownTimeout, shortest), Default: "30s",
				Usage: "how long it may take after that to save rooms"},
		}},
		{"Logging", []*Setting{
			{Name: "log-level", Kind: Choice(&o.LogLevel, "debug", "info", "warn", "error"), Default: "info",
				Usage: "lowest level that is logged"},
			{Name: "log-format", Kind: Choice(&o.LogFormat, "text", "json"), Default: "text",
				Usage: "format of the log, which goes to standard error"},
		}},
		{"Authorization (one of the first five)", o.Auth.settings()},
	}
}

func parseRedisURL(text string) (*redis.UniversalOptions, error) {
	if text == "" {
		return nil, nil
	}
	return cluster.ParseRedisURL(text)
}

func oneOrNone(text string) ([]string, error) {
	if text == "" {
		return nil, nil
	}
	return []string{text}, nil
}

// Shared reports whether rooms are shared with other nodes.
func (o *Server) Shared() bool { return o.Cluster.Redis != nil }

// finish copies settings that several configs need.
func (o *Server) finish() {
	o.Rooms.AuthorizeTimeout = o.Sockets.HandshakeTimeout
	o.Rooms.MaxWaitingBytes = o.Sockets.MaxQueueBytes
	o.Cluster.AuthorizeTimeout = o.Sockets.HandshakeTimeout
	o.Cluster.SaveInterval = o.Rooms.SaveInterval
	o.Cluster.RoomIdleTimeout = o.Rooms.IdleTimeout
	o.Cluster.Limits = o.Rooms.Limits
	o.Cluster.NoticeInterval = o.Rooms.NoticeInterval
	o.Sockets.MaxMessageBytes = o.Rooms.Limits.MaxMessageBytes
	if o.Sockets.GatherDelay == 0 {
		o.Sockets.GatherDelay = -1 // in wsconn, 0 selects the default
	}
}
