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
	OnePort             bool // Listen also serves the API, the admin page and the metrics

	APIListen      string // empty: at AdminListen
	DeletedRoomTTL time.Duration

	Store, DataDir string
	Archive        Archive
	// HistoryRetention is 0 to keep only the present.
	HistoryRetention time.Duration
	Rooms            room.Config    // for a single node
	Cluster          cluster.Config // Redis is nil on a single node
	Sockets          wsconn.Config
	Auth             Auth
	Webhooks         Webhooks
	Files            RoomFiles

	MemoryLimit int // bytes; 0 derives it from the machine

	StartTimeout, DrainTimeout, ShutdownTimeout time.Duration
	LogLevel, LogFormat                         string

	// Files that are read again when they change; nil if they are not set.
	SecretFile, GossipKeyFile, RedisURLFile *File
	// APIKeys is from api-keys-file or api-keys; nil if neither is set.
	APIKeys *File
	// RulesFile is from rules-file or rules; nil if neither is set. Rooms and Cluster have its rules.
	RulesFile *File
	// RulesSchema is the result of [Server.ReadRulesSchema] when the settings were read.
	RulesSchema []byte

	files     struct{ gossipKeys, redisURL, redisCA, apiKeys, rules string }
	wal       string
	redisCert RedisCert
	redis     string // name of the setting that specifies Redis
}

// RedisSetting returns the name of the setting that specifies Redis. Call it after reading the
// settings.
func (o *Server) RedisSetting() string { return o.redis }

// The kinds of storage.
const (
	StoreFile   = "file"
	StoreMemory = "memory"
)

// devListen is the default of listen with dev.
const devListen = "127.0.0.1:8080"

// Common names the settings that most teams set, which are the only ones in the help.
var Common = []string{
	"listen", "one-port", "admin-listen", "api-keys-file", "allowed-origins", "dev", "rules-file", "data-dir", "archive-url", "files",
	"redis-url", "cluster-id", "join", "gossip-key-file", "memory-limit", "trusted-proxies", "log-format",
	secretName, secretFileName, "auth-jwks-url", "auth-webhook-url",
}

// Table returns the settings, bound to the fields of o.
func (o *Server) Table() Table {
	const mib = 1 << 20
	limits, shared, sockets := &o.Rooms.Limits, &o.Cluster, &o.Sockets
	return Table{
		{"Listening", []*Setting{
			{Name: "listen", Kind: Address(&o.Listen), Default: ":8080",
				Usage: "address that browsers connect to, which also answers /livez and /readyz; port 0 picks a free port and logs it. With dev, the default is " + devListen},
			{Name: "one-port", Kind: Switch(&o.OnePort), Default: "false",
				Usage: "also serve the HTTP API, the admin page and /metrics to holders of an API key at the listen address, which then defaults to the port in the variable PORT; admin-listen then defaults to none. It needs an archive, a Redis, or an explicit data-dir or store"},
			{Name: "admin-listen", Kind: AddressOrNone(&o.AdminListen), CanEmpty: true, Default: "127.0.0.1:9090",
				Usage: "address of the admin page, /livez, /readyz and /metrics; empty disables them"},
			{Name: "admin-known-hosts", Kind: List(&o.AdminHosts, "NAME,…"),
				Usage: "additional host names accepted at the admin address (from a monitor, for example) and in API requests without a key; IP addresses, localhost, the machine's name and the host in admin-listen are always accepted"},
			{Name: "pprof", Kind: Switch(&o.Pprof), Default: "false",
				Usage: "serve /debug/pprof at the admin address"},
			{Name: "api-listen", Kind: AddressOrNone(&o.APIListen),
				Usage: "address of the HTTP API, /v1/…; defaults to the admin address"},
			{Name: "api-keys-file", Kind: Text(&o.files.apiKeys, "FILE"),
				Usage: "YAML list of HTTP API keys, each with id, sha256, scopes, and optionally rooms and expires; `weft keys new` creates one. Reloaded when it changes. If unset, the API answers only programs on this machine"},
			{Name: "api-keys", Kind: FileContent("YAML"), Secret: true,
				Usage: "the content of an api-keys-file, for platforms that cannot mount files: [{id: ops, sha256: …, scopes: [rooms:read]}]"},
			{Name: "allowed-origins", Kind: List(&sockets.AllowedOrigins, "ORIGIN,…"), Field: "wsconn.Config.AllowedOrigins",
				Usage: "origins of the pages that may connect, such as https://app.example.com, or https://*.example.com for all subdomains; empty allows any, or with dev only local ones"},
			{Name: "dev", Kind: Switch(&o.Dev), Default: "false",
				Usage: "for development only: any token may read and write every room, and / is the playground. It admits only this machine unless listen or one-port is set"},
		}},
		{"Rules", []*Setting{
			{Name: "rules-file", Kind: Text(&o.files.rules, "FILE"),
				Usage: "YAML file that says what a document may hold, such as `extends: woven-canvas`. Reloaded when it or its schema changes. If unset, nothing is checked"},
			{Name: "rules", Kind: FileContent("YAML"),
				Usage: "the content of a rules-file, for platforms that cannot mount files"},
		}},
		{"Storage", []*Setting{
			{Name: "store", Kind: Choice(&o.Store, StoreFile, StoreMemory), Default: StoreFile, Only: OneNode,
				Usage: "where rooms are stored; memory loses them when weft exits"},
			{Name: "data-dir", Kind: NonEmpty(&o.DataDir, "FOLDER"), Default: "./data", Only: OneNode,
				Usage: "folder of the file store, and of the write-ahead log if the archive is a bucket; created if missing"},
			{Name: "wal", Kind: trimmed(&o.wal, "PLACE", parseWAL), Default: walAuto, Only: OneNode,
				Usage: "where one node keeps its write-ahead log, with which a crash loses no acknowledged edit: auto (in a folder archive or a Postgres archive, and otherwise in the data folder), a folder's path, postgres (a table in the archive's database), or off"},
			{Name: "save-interval", Kind: Duration(&o.Rooms.SaveInterval, minDuration), Default: "2s",
				Usage: "how long after a change a room is saved. If it is not set, a node with a write-ahead log waits a minute. In a cluster, where an edit is in Redis before it is acknowledged, how often changed rooms are considered for a checkpoint"},
			{Name: "deleted-room-ttl", Kind: Duration(&o.DeletedRoomTTL, minDuration), Default: "24h",
				Usage: "how long a room deleted through the HTTP API cannot be joined, so that a returning client does not bring it back; creating the room again lifts the block"},
			{Name: "room-idle-timeout", Kind: Duration(&o.Rooms.IdleTimeout, minDuration), Default: "1m",
				Usage: "how long a room without clients stays in memory"},
		}},
		{"Archive", append(o.Archive.Settings("archive-url", "keep rooms in this archive, which `weft archive init` creates: "+ArchiveURLs+
			". One node then keeps only the log of a bucket in its data folder, and a cluster keeps in Redis only the rooms in use"),
			&Setting{Name: "archive-interval", Kind: Duration(&shared.ArchiveInterval, minDuration), Default: "10s", Only: WithArchive,
				Usage: "how soon after a change a room is written to the archive; on one node, it replaces save-interval"},
			&Setting{Name: "history-retention", Kind: Retention(&o.HistoryRetention), Default: "30d", Only: WithArchive,
				Usage: "how long every change of a room is kept, such as 90d or 3y; older history keeps one document for each day, and after a year one for each month. 0 keeps only the current document and named versions"},
			&Setting{Name: "cold-after", Kind: Duration(&shared.ColdAfter, minDuration), Default: "10m", Only: InClusterWithArchive,
				Usage: "how long an unused room stays in Redis; after that it is only in the archive"},
		)},
		{"Files", o.Files.settings()},
		{"Cluster", []*Setting{
			{Name: "redis-url", Kind: Redis(&shared.Redis), Secret: true, Field: "cluster.Config.Redis",
				Usage: "share rooms with other nodes through this Redis, which also stores them: redis://user:password@host:6379/0, rediss:// with TLS (valkey:// and valkeys:// are the same), redis://host1,host2,host3 for a Redis Cluster (one host is enough with ?cluster=true), redis+sentinel://host1,host2/mymaster through Sentinels, unix:///run/redis.sock"},
			{Name: "redis-url-file", Kind: Text(&o.files.redisURL, "FILE"), Field: "cluster.Config.Redis",
				Usage: "file with the redis-url. Reloaded when it changes: a new user and password are used once they work; nothing else in the URL may change"},
			{Name: "redis-ca-file", Kind: Text(&o.files.redisCA, "FILE"), Only: InCluster,
				Usage: "CA certificates (PEM) for verifying Redis, instead of the system's; for rediss://. Read only at startup"},
			{Name: "redis-cert-file", Kind: Text(&o.redisCert.CertFile, "FILE"), Only: InCluster, Usage: RedisCertUsage},
			{Name: "redis-key-file", Kind: Text(&o.redisCert.KeyFile, "FILE"), Only: InCluster, Usage: RedisKeyUsage},
			{Name: "redis-tls-skip-verify", Kind: Switch(&o.redisCert.SkipVerify), Default: "false", Only: InCluster, Usage: RedisSkipVerifyUsage},
			{Name: "redis-max-connections", Kind: Count(&shared.MaxRedisConnections, 0), Default: "0", Only: InCluster, Field: "cluster.Config.MaxRedisConnections",
				Usage: "maximum connections from this node to each Redis server, at least 9; 0 means 14, or 9 if Redis allows at most 100 clients"},
			{Name: "redis-volatile", Kind: Switch(&shared.RedisVolatile), Default: "false", Only: InCluster,
				Usage: "allow a new cluster without an archive in a Redis that has appendonly no and no replica; a power cut then loses the rooms"},
			{Name: "redis-prefix", Kind: NonEmpty(&shared.Prefix, "TEXT"), Default: "weft:", Only: InCluster, Field: "cluster.Config.Prefix",
				Usage: "prefix of all keys in Redis; clusters with different prefixes can share a Redis"},
			{Name: "cluster-id", Kind: Text(&shared.ClusterID, "TEXT"), Only: InCluster, Field: "cluster.Config.ClusterID",
				Usage: "id shared by all nodes of this cluster; once a node has set it, nodes with a different id or none cannot use the rooms under the same Redis prefix. If unset, a node takes part only after finding one of that Redis's live nodes through join"},
			{Name: "node-name", Kind: Text(&shared.NodeName, "NAME"), Field: "cluster.Config.NodeName",
				Usage: "unique name of this node; a node that restarts in place should keep its name; defaults to the host name"},
			{Name: "join", Kind: List(&shared.Join, "HOST:PORT,…"), Only: InCluster, Field: "cluster.Config.Join",
				Usage: "gossip addresses of other nodes, at least one of which should be running; a DNS name stands for all its addresses and is resolved periodically. The first node needs none"},
			{Name: "gossip-listen", Kind: Address(&shared.GossipListen), Default: ":7946", Only: InCluster, Field: "cluster.Config.GossipListen",
				Usage: "gossip address, where nodes discover each other over TCP and UDP"},
			{Name: "gossip-advertise", Kind: Trimmed(&shared.GossipAdvertise, "IP[:PORT]"), Only: InCluster, Field: "cluster.Config.GossipAdvertise",
				Usage: "gossip address advertised to other nodes; defaults to the machine's private address"},
			{Name: "peer-listen", Kind: Address(&shared.PeerListen), Default: ":7947", Only: InCluster, Field: "cluster.Config.PeerListen",
				Usage: "TCP address where nodes exchange updates and detect immediately when one dies; if this is not set and the default port is taken, the node takes a free one and warns"},
			{Name: "peer-advertise", Kind: Trimmed(&shared.PeerAdvertise, "IP[:PORT]"), Only: InCluster, Field: "cluster.Config.PeerAdvertise",
				Usage: "peer-listen address advertised to other nodes; defaults to the gossip address with the port of peer-listen. An IP address that differs from the gossip address requires a gossip key"},
			{Name: "gossip-key", Kind: trimmed(&shared.GossipKeys, "KEY", oneOrNone), Secret: true, Only: InCluster, Field: "cluster.Config.GossipKeys",
				Usage: "key that encrypts gossip, the same on all nodes: 16, 24 or 32 bytes in base64, as from `openssl rand -base64 32`; without it, anyone who can reach the port can take part. Other users of the machine can see flags, so prefer the variable or the file"},
			{Name: "gossip-key-file", Kind: Text(&o.files.gossipKeys, "FILE"), Only: InCluster, Field: "cluster.Config.GossipKeys",
				Usage: "file with gossip keys, one per line: the first encrypts and all decrypt, so keys can be rotated without a restart. Reloaded when it changes"},
			{Name: "gossip-insecure", Kind: Switch(&shared.GossipInsecure), Default: "false", Only: InCluster,
				Usage: "do not warn when gossip has no key and is reachable from other machines; for trusted networks"},
			{Name: "lease-ttl", Kind: Duration(&shared.LeaseTTL, minDuration), Default: "2s", Only: InCluster, Field: "cluster.Config.LeaseTTL",
				Usage: "how long an unresponsive node keeps its rooms before other nodes take them over; the same on all nodes"},
			{Name: "rebalance", Kind: Switch(&shared.Rebalance), Default: "false", Only: InCluster,
				Usage: "while this node has more than 1.25 times the mean number of sockets per node, close up to 1 % of them per minute; their clients reconnect through the load balancer. Paused while any node drains"},
			{Name: "max-session-buffer", Kind: Size(&shared.MaxSessionBytes, 1<<10), Default: "1MiB", Only: InCluster,
				Usage: "maximum data from one client waiting for Redis; above it, reading from the client pauses until Redis answers"},
			{Name: "max-node-buffer", Kind: Size(&shared.MaxBufferBytes, mib), Default: "64MiB", Only: InCluster,
				Usage: "maximum data from all of this node's clients waiting for Redis; messages over 128 KiB have a separate limit of the same size"},
			{Name: "max-log-bytes", Kind: Size(&shared.MaxLogBytes, mib), Default: "32MiB", Only: InCluster,
				Usage: "maximum size of the Redis log of each of the 271 partitions, plus the same again for messages over 128 KiB; if the owner stalls and the log is full, clients wait"},
			{Name: "max-out-bytes", Kind: Size(&shared.MaxOutBytes, mib), Default: "64MiB", Only: InCluster,
				Usage: "maximum data that Redis holds for a node that is not fetching it; above it, the affected clients are disconnected, reconnect and catch up"},
		}},
		{"Webhooks", o.Webhooks.settings(&o.Rooms.NoticeInterval)},
		{"Limits", []*Setting{
			{Name: "memory-limit", Kind: SizeOrNone(&o.MemoryLimit, mib),
				Usage: "memory that weft may use, such as 1GiB; above it, large operations wait, clients that use too much are disconnected and reconnect, and new clients get 503. Defaults to GOMEMLIMIT, or else three quarters of the container's or machine's memory"},
			{Name: "max-message-bytes", Kind: Size(&limits.MaxMessageBytes, 1<<10), Default: "32MiB",
				Usage: "maximum size of a client message; one message may hold a whole document"},
			{Name: "max-buffer-length", Kind: Count(&limits.MaxBufferLength, 1), Default: "1000000",
				Usage: "maximum number of elements in an array changed by a delta"},
			{Name: "max-document-bytes", Kind: Size(&limits.MaxDocumentBytes, 1<<10), Default: "256MiB",
				Usage: "maximum in-memory size of a room's document"},
			{Name: "max-presence-bytes", Kind: Size(&limits.MaxPresenceBytes, 1<<10), Default: "4MiB",
				Usage: "maximum in-memory size of a client's presence"},
			{Name: "max-sessions-per-room", Kind: Count(&limits.MaxSessions, 1), Default: "10000",
				Usage: "maximum sockets per room"},
			{Name: "tombstone-ttl", Kind: Duration(&limits.TombstoneTTL, 0), Default: "0s",
				Usage: "how long deletions are still sent to clients that are new to a room; 0 means forever. Returning clients always receive them. Set it only if no client uses initialState, or new visitors see deleted parts of that state again"},
			{Name: "max-connections", Kind: Count(&sockets.MaxConnections, 1), Default: "100000",
				Usage: "maximum total sockets"},
			{Name: "max-sessions-per-client", Kind: Count(&sockets.MaxSessionsPerClient, 0), Default: "20",
				Usage: "maximum sockets per client in a room, on one node; further sockets get 429; for this limit and the following limits, 0 means unlimited"},
			{Name: "max-frames-per-second", Kind: Count(&sockets.MaxFramesPerSecond, 0), Default: "1000",
				Usage: "messages per second that a client may send to a room, with bursts of up to ten seconds' worth; the published client sends 30. A client over the limit is disconnected and reconnects"},
			{Name: "max-bytes-per-second", Kind: SizeOrNone(&sockets.MaxBytesPerSecond, 0), Default: "16MiB",
				Usage: "like max-frames-per-second, but in bytes; one message of max-message-bytes always fits"},
			{Name: "max-joins-per-second", Kind: Count(&sockets.MaxJoinsPerSecond, 0), Default: "100",
				Usage: "times per second that a client may join a room, with bursts of up to ten seconds' worth; further joins get 429"},
			{Name: "max-connections-per-address", Kind: Count(&sockets.MaxConnectionsPerAddress, 0), Default: "0",
				Usage: "maximum sockets per address (or IPv6 /64), and per token subject; further ones get 429. Behind a load balancer, this and the next three settings need trusted-proxies"},
			{Name: "max-joins-per-address", Kind: Count(&sockets.MaxJoinsPerAddress, 0), Default: "0",
				Usage: "joins per second allowed per address, and per token subject, regardless of client id"},
			{Name: "max-frames-per-address", Kind: Count(&sockets.MaxFramesPerAddress, 0), Default: "0",
				Usage: "messages per second allowed per address, and per token subject. A whole office or school may share one address"},
			{Name: "max-bytes-per-address", Kind: SizeOrNone(&sockets.MaxBytesPerAddress, 0), Default: "0",
				Usage: "like max-frames-per-address, but in bytes"},
			{Name: "trusted-proxies", Kind: List(&sockets.TrustedProxies, "ADDRESS,…"), Field: "wsconn.Config.TrustedProxies",
				Usage: "load balancers, such as 10.0.0.0/8, whose X-Forwarded-For header is trusted for the client's address"},
			{Name: "accept-rate", Kind: Count(&sockets.AcceptRate, 0), Default: "0",
				Usage: "maximum clients authorized per second; the rest get 503; 0 means unlimited"},
			{Name: "compression", Kind: Switch(&sockets.Compression), Default: "true",
				Usage: "compress messages over 64KiB, such as a join's document, for clients that offer permessage-deflate; browsers then compress all that they send, which costs the server CPU"},
			{Name: "max-queue-bytes", Kind: Size(&sockets.MaxQueueBytes, 1<<10), Default: "8MiB",
				Usage: "maximum data queued for a slow client; above it, the client is disconnected, reconnects and catches up"},
		}},
		{"Timing", []*Setting{
			{Name: "gather", Kind: Duration(&sockets.GatherDelay, 0), Default: "4ms",
				Usage: "how long a node that keeps up may delay messages for a client, to batch them into one write. The delay starts when the node sends 20,000 messages per second, and reaches this value at 40,000. A node that is short of CPU batches at any message rate, and for longer; 0 turns both off"},
			{Name: "ping-interval", Kind: Duration(&sockets.PingInterval, minDuration), Default: "25s",
				Usage: "time between two pings"},
			{Name: "pong-timeout", Kind: Duration(&sockets.PongTimeout, minDuration), Default: "10s",
				Usage: "how long a client may take to answer a ping"},
			{Name: "handshake-timeout", Kind: Duration(&sockets.HandshakeTimeout, minDuration), Default: "10s",
				Usage: "how long a client may take to send its request, and an authorizer to decide"},
			{Name: "write-timeout", Kind: Duration(&sockets.WriteTimeout, minDuration), Default: "10s",
				Usage: "how long a write to a client may make no progress"},
			{Name: "token-grace", Kind: Duration(&sockets.TokenGrace, minDuration), Default: "25s",
				Usage: "how long a client may stay without a new token after its token has expired"},
			{Name: "max-connection-age", Kind: Duration(&sockets.MaxConnectionAge, 0), Default: "0s",
				Usage: "maximum age of a socket, give or take a tenth; it is then closed and its client reconnects through the load balancer; 0 means unlimited"},
		}},
		{"Startup and shutdown", []*Setting{
			{Name: "start-timeout", Kind: Duration(&o.StartTimeout, minDuration), Default: "1m", Only: InClusterOrWithArchive,
				Usage: "how long a starting node waits for Redis and the archive before it gives up"},
			{Name: "drain-timeout", Kind: Duration(&o.DrainTimeout, minDuration), Default: "45s",
				Usage: "time allowed at shutdown to hand rooms over to other nodes, close sockets gradually, and finish uploads and API calls; --shutdown-timeout is added to it"},
			{Name: "drain-rate", Kind: Count(&o.Cluster.DrainRate, 0), Default: "0",
				Usage: "sockets closed per second at shutdown; raised if needed to finish within drain-timeout. 0 means 25, or enough to finish in a quarter of drain-timeout, and at least 1000 on a single, idle or last node"},
			{Name: "shutdown-timeout", Kind: Duration(&o.ShutdownTimeout, minDuration), Default: "30s",
				Usage: "time allowed to save rooms after the drain"},
		}},
		{"Logging", []*Setting{
			{Name: "log-level", Kind: Choice(&o.LogLevel, "debug", "info", "warn", "error"), Default: "info",
				Usage: "lowest level that is logged"},
			{Name: "log-format", Kind: Choice(&o.LogFormat, "text", "json"), Default: "text",
				Usage: "format of the log, which goes to standard error"},
		}},
		{"Authorization (choose one secret, source of keys or webhook)", o.Auth.settings()},
	}
}

// Redis is the URL of a Redis, or nil if the text is empty.
func Redis(p **redis.UniversalOptions) Kind {
	return orNone(p, trimmed(p, "URL", cluster.ParseRedisURL))
}

func oneOrNone(text string) ([]string, error) {
	if text == "" {
		return nil, nil
	}
	return []string{text}, nil
}

// Shared reports whether rooms are shared with other nodes.
func (o *Server) Shared() bool { return o.Cluster.Redis != nil }

// Archived reports whether rooms are kept in an archive.
func (o *Server) Archived() bool { return o.Archive.URL != "" }

// finish copies settings that several configs need.
func (o *Server) finish() {
	o.Auth.finish()
	o.Rooms.AuthorizeTimeout = o.Sockets.HandshakeTimeout
	o.Rooms.MaxWaitingBytes = o.Sockets.MaxQueueBytes
	o.Cluster.AuthorizeTimeout = o.Sockets.HandshakeTimeout
	o.Cluster.SaveInterval = o.Rooms.SaveInterval
	if o.Archived() {
		o.Rooms.SaveInterval = o.Cluster.ArchiveInterval
	}
	o.Cluster.RedisVolatile = o.Cluster.RedisVolatile || o.Dev
	o.Cluster.RoomIdleTimeout = o.Rooms.IdleTimeout
	o.Cluster.Limits = o.Rooms.Limits
	o.Cluster.NoticeInterval = o.Rooms.NoticeInterval
	o.Sockets.MaxMessageBytes = o.Rooms.Limits.MaxMessageBytes
	if o.Sockets.GatherDelay == 0 {
		o.Sockets.GatherDelay = -1 // in wsconn, 0 selects the default
	}
}
