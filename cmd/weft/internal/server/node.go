package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store"
)

// nodeConfig translates the settings for package assembly.
func (s *server) nodeConfig(memory *budget.Budget) assembly.Config {
	o := s.settings
	c := assembly.Config{
		Rooms: o.Rooms, Cluster: o.Cluster, Sockets: o.Sockets, DataDir: o.DataDir,
		StartTimeout: o.StartTimeout, DrainTimeout: o.DrainTimeout, ShutdownTimeout: o.ShutdownTimeout,
		Storage: storage.Describe(nil), Logger: s.log, Metrics: s.metrics, Version: s.build.Version, Commit: s.build.Commit,
	}
	c.Env = driver.NewEnv(c.Name(), memory)
	c.Env.Spelling = setting.Spelling{
		Terms:   map[setting.Term]string{setting.StartTimeoutExceeded: fmt.Sprintf("start-timeout of %s exceeded", shorttext.Duration(o.StartTimeout))},
		Invalid: s.settingError,
	}
	if o.Dev {
		c.Sockets.CheckOrigin = s.isDevOrigin
	}
	if o.Archived() {
		c.OpenArchive, c.TakeArchive = s.openArchive, s.takeOverArchive
	}
	if o.Shared() {
		c.LeftBehind = s.leftBehind()
	}
	if o.Store == settings.StoreMemory && !o.Shared() {
		c.Storage, c.DataDir = storage.Describe(new(store.Memory)), ""
	}
	if f := o.Files; f.On {
		c.Files = &files.Config{
			MaxFileBytes: f.MaxFileBytes, MaxRoomBytes: f.MaxRoomBytes,
			MaxUploadsPerMinute: f.MaxUploadsPerMinute, UploadBytesPerSecond: f.UploadBytesPerSecond,
		}
	}
	if o.Webhooks.Wanted() {
		c.Webhooks = &assembly.Webhooks{Endpoints: o.Webhooks.Endpoints, AllowPrivate: o.Webhooks.AllowPrivate}
	}
	return c
}

// leftBehind describes the data folder that a cluster's node would serve as a single node.
func (s *server) leftBehind() assembly.LeftBehind {
	o := s.settings
	return assembly.LeftBehind{
		Dir: o.DataDir, Because: "it is in a cluster",
		Remedy: "copy them in with `weft import FOLDER` unless you have done so, and move the folder away; see " + toClusterSteps,
		Refuse: func(rooms int) error {
			return settings.Invalid(o.RedisSetting(), "the cluster has no rooms, but the data folder %q has %d, which would be served empty. "+
				"To start without them, move the folder away, or start weft in another directory. To bring them along, as in %s, %s",
				o.DataDir, rooms, toClusterSteps, s.table.ImportAdvice(o.DataDir))
		},
	}
}

const toClusterSteps = "docs/cluster.md#from-one-node-to-a-cluster"

// settingError attributes err to the setting that configures a part.
func (s *server) settingError(term setting.Term, err error) error {
	if term == setting.ArchiveURL {
		return s.settings.Archive.Invalid(err)
	}
	names := map[setting.Term]string{setting.DataDir: "data-dir", setting.WAL: "wal", setting.RedisURL: s.settings.RedisSetting()}
	return settings.Invalid(names[term], "%w", err)
}

// openRooms opens the node's rooms, and reloads their secrets when the files change. ctx applies only to opening them.
func (s *server) openRooms(ctx context.Context) error {
	o := s.settings
	if s.standby != nil { // a node that cannot serve must not ask a running one to hand over
		port, err := new(net.ListenConfig).Listen(ctx, "tcp", o.Listen)
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		port.Close()
	}
	if o.Shared() {
		redis.SetLogger(redisLog{s.log}) // process-wide
	}
	if o.RedisURLFile != nil {
		logins := cluster.NewCredentials(o.Cluster.Redis)
		s.files.addLogin(o.RedisURLFile, func(ctx context.Context, content []byte) error {
			return rotateRedisLogin(ctx, logins, &o.Cluster, content)
		})
	}
	if err := s.node.Open(ctx); err != nil {
		return err
	}
	if node, ok := s.node.Host().(*cluster.Node); ok {
		s.files.add(o.GossipKeyFile, func(content []byte) error { return node.SetGossipKeys(settings.Lines(content)) })
	}
	if sender := s.node.Sender(); sender != nil {
		s.followEndpoints(sender)
	}
	return nil
}

// followEndpoints gives the sender the endpoints whenever their file changes.
func (s *server) followEndpoints(sender *webhook.Sender) {
	o := s.settings
	use := func(parse func([]byte) ([]webhook.Endpoint, error)) func([]byte) error {
		return func(content []byte) error {
			list, err := parse(content)
			if err == nil {
				sender.SetEndpoints(list)
			}
			return err
		}
	}
	s.files.add(o.Webhooks.File, use(webhook.ParseEndpoints))
	s.files.add(o.Webhooks.SecretFile, use(o.Webhooks.WithSecret))
}

// rotateRedisLogin takes the user and password from a new URL for the Redis in use, if they work.
func rotateRedisLogin(ctx context.Context, logins *cluster.Credentials, c *cluster.Config, content []byte) error {
	inUse := c.Redis
	now, err := settings.RedisURL(content)
	if err != nil {
		return err
	}
	if !slices.Equal(now.Addrs, inUse.Addrs) || now.DB != inUse.DB || now.MasterName != inUse.MasterName {
		return errors.New("names another Redis, which requires a restart of all nodes")
	}
	if (now.TLSConfig == nil) != (inUse.TLSConfig == nil) || now.IsClusterMode != inUse.IsClusterMode ||
		now.SentinelUsername != inUse.SentinelUsername || now.SentinelPassword != inUse.SentinelPassword {
		return errors.New("changes more than the user and the password of Redis, which requires a restart of this node")
	}
	return loginFailure(logins.Rotate(ctx, c.Prefix, now.Username, now.Password))
}

// loginFailure completes the sentence "the file …" for an error, which may be nil.
func loginFailure(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("has a user and password that cannot be used: %w", err)
}

// storeName returns the name of the storage backend.
func storeName(o *settings.Server) string {
	if o.Shared() {
		return "redis"
	}
	if o.Archived() {
		return "archive"
	}
	return o.Store
}
