package assembly

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// Config is what a node is made from.
type Config struct {
	// Rooms is for a single node, and Cluster for a node whose Cluster.Redis is set. The node fills in their storage, and
	// gives them and Sockets the Env, Logger and Metrics.
	Rooms   room.Config
	Cluster cluster.Config
	Sockets wsconn.Config
	// KeepContextValues says that the authorizer may read values of a request's context.
	KeepContextValues bool
	// Files is nil while files are off, and Webhooks without webhooks.
	Files    *files.Config
	Webhooks *Webhooks

	// OpenArchive, if set, opens the archive that keeps the rooms. A single node then calls TakeArchive.
	OpenArchive func(context.Context) (*archive.Archive, error)
	TakeArchive func(context.Context, *archive.Archive, archive.SingleConfig) (*archive.Single, error)
	// Storage keeps the rooms if there is no archive. The caller closes it.
	Storage *storage.Description
	// DataDir has a single node's webhook queue, and its rooms if there is neither an archive nor a Storage. If it is
	// empty, the queue is temporary.
	DataDir string
	// LeftBehind is the data folder that would have the rooms without a cluster or a Storage.
	LeftBehind LeftBehind

	// StartTimeout bounds the wait for Redis and the archive. DrainTimeout and ShutdownTimeout bound a handover and the
	// saves that do not come from [Node.End].
	StartTimeout, DrainTimeout, ShutdownTimeout time.Duration

	// The Invalid of Env's Spelling is required.
	Env             *driver.Env
	Logger          *slog.Logger
	Metrics         *prometheus.Registry
	Version, Commit string
}

// Webhooks says where room events go.
type Webhooks struct {
	Endpoints    []webhook.Endpoint
	AllowPrivate bool
	Timeout      time.Duration // of one attempt; 0 selects the sender's default
}

// share passes the environment, logger and metrics to the parts.
func (c *Config) share() {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Rooms, c.Cluster = driver.Within(c.Env, c.Rooms), driver.Within(c.Env, c.Cluster)
	c.Rooms.Logger, c.Cluster.Logger, c.Sockets.Logger = c.Logger, c.Logger, c.Logger
	c.Cluster.Registerer, c.Sockets.Registerer = c.Metrics, c.Metrics
	c.Cluster.Version = c.Version
	c.Rooms.DrainRate = c.Cluster.DrainRate
}

// Name returns the node's name, even outside a cluster.
func (c *Config) Name() string {
	host, _ := os.Hostname() // the host may have no name
	return cmp.Or(c.Cluster.NodeName, host, "weft")
}

// errStartTimeout says that StartTimeout has passed.
func (c *Config) errStartTimeout() error {
	return errors.New(c.Env.Spelling.Of(setting.StartTimeoutExceeded))
}

func (c *Config) archived() bool { return c.OpenArchive != nil }

func (c *Config) hasAppStorage() bool { return c.Storage.Kind == storage.App }

// Defaults returns those defaults of `weft serve` that differ from the zero values of the parts, or that a node reads itself.
func Defaults() Config {
	return Config{
		Cluster: cluster.Config{ArchiveInterval: 10 * time.Second},
		Sockets: wsconn.Config{
			Compression: true, HandshakeTimeout: 10 * time.Second,
			MaxSessionsPerClient: 20, MaxJoinsPerSecond: 100, MaxFramesPerSecond: 1000, MaxBytesPerSecond: 16 << 20,
		},
		Storage: storage.Describe(nil), DataDir: "./data",
		StartTimeout: time.Minute, DrainTimeout: 45 * time.Second, ShutdownTimeout: 30 * time.Second,
	}
}
