package weft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
)

// assemble checks the config, and translates it for package assembly. It also returns the tuned config of the API.
func (c Config) assemble(ctx context.Context) (a assembly.Config, api roomhttp.Config, err error) {
	if c.Authorize == nil {
		return a, api, fieldError("Authorize", "is not set: it decides what a page may do, and authz.Insecure{}.Authorize lets everybody in")
	}
	if v := reflect.ValueOf(c.Storage); v.Kind() == reflect.Pointer && v.IsNil() {
		return a, api, fieldError("Storage", "is a nil %T", c.Storage)
	}
	a = assembly.Defaults()
	a.Logger = cmp.Or(c.Logger, slog.Default())
	kept := storage.Describe(c.Storage)
	a.Metrics = prometheus.NewRegistry()
	a.Version = version()
	a.KeepContextValues = true
	if err := errors.Join(c.addCluster(&a), c.addStorage(&a, kept)); err != nil {
		return a, api, err
	}
	if c.NoLog {
		a.Rooms.WAL = ""
	}
	s := c.settings(a)
	if c.Tune != nil {
		c.Tune(&s)
	}
	s.applyTo(&a)
	a.Env = driver.NewEnv(a.Name(), budget.New(budget.ProcessLimit(0)))
	a.Env.Spelling = spelling
	if err := errors.Join(validate(a), c.requireLog(a, kept), c.addFiles(ctx, &a, kept), c.addWebhooks(&a, s.Webhooks)); err != nil {
		return a, api, err
	}
	if c.Rules != nil {
		for _, text := range c.Rules.Warnings() {
			a.Logger.Warn("a part of the rules has no effect", "text", text)
		}
	}
	a.LeftBehind = c.leftBehind(kept.Kind)
	return a, s.API, nil
}

// leftBehind names the data folder whose rooms this server will not serve, if there is one.
func (c Config) leftBehind(kind storage.Kind) assembly.LeftBehind {
	if kind == storage.Folder || kind == storage.Memory || kind == storage.None && c.Redis == "" {
		return assembly.LeftBehind{}
	}
	return assembly.LeftBehind{
		Dir:     cmp.Or(c.DataDir, assembly.Defaults().DataDir),
		Because: "Config.Storage or Config.Redis is set",
		Remedy:  "copy them in with `weft import FOLDER`, or remove them from the folder",
	}
}

func (c Config) addCluster(a *assembly.Config) (err error) {
	join := slices.DeleteFunc(slices.Clone(c.Join), func(address string) bool { return address == "" })
	if c.Redis == "" {
		if len(join) > 0 {
			return fieldError("Join", "is set without Redis: each node would have its own copy of a room")
		}
		return nil
	}
	if a.Cluster.Redis, err = cluster.ParseRedisURL(c.Redis); err != nil {
		return fieldError("Redis", "cannot be used: %w", err)
	}
	a.Cluster.Join, a.Cluster.GossipListen = join, c.GossipListen
	a.Cluster.RedisVolatile = c.RedisVolatile
	if c.GossipKey != "" {
		a.Cluster.GossipKeys = []string{c.GossipKey}
	}
	if _, port, _ := net.SplitHostPort(c.GossipListen); port != "" && port != "7946" { // several nodes may share this host
		a.Cluster.NodeName = a.Name() + "-" + port
	}
	return nil
}

// addStorage chooses where the rooms and the write-ahead log are.
func (c Config) addStorage(a *assembly.Config, kept *storage.Description) error {
	shared := c.Redis != ""
	if c.Storage == nil {
		if shared && c.DataDir != "" {
			return fieldError("DataDir", "cannot keep a cluster's rooms: set a Storage that all nodes reach, or leave both empty to keep them only in Redis")
		}
		a.DataDir, a.Rooms.WAL = cmp.Or(c.DataDir, a.DataDir), room.WALInStorage
		return nil
	}
	a.Storage, a.DataDir = kept, c.DataDir
	if c.DataDir != "" {
		a.Rooms.WAL = filepath.Join(c.DataDir, wal.BesideStorage)
	}
	switch kept.Kind {
	case storage.Shared:
		a.OpenArchive = func(context.Context) (*archive.Archive, error) { return storage.As[*archive.Archive](kept), nil }
		own := kept.Log().Segments
		if _, inFolder := own.(*wal.Folder); inFolder || own != nil && c.DataDir == "" {
			a.Rooms.WAL = room.WALInStorage
		}
		a.Rooms.SaveInterval = a.Cluster.ArchiveInterval
	case storage.Held:
		return fieldError("Storage", "is an *archive.Single: pass the *archive.Archive itself, and Open becomes its writer")
	case storage.Folder:
		if shared {
			return fieldError("Storage", "is a data folder, which only one node can use: a cluster needs a database or an archive")
		}
		a.Rooms.WAL = room.WALInStorage
	case storage.Memory:
		a.Rooms.WAL = ""
	default:
		if a.Rooms.WAL != "" && !c.NoLog { // as with an archive, the log's folder may be lost with its machine
			a.Rooms.SaveInterval = a.Cluster.ArchiveInterval
		}
	}
	return nil
}

// requireLog refuses a single node whose storage has no place for the write-ahead log, unless the config names one.
func (c Config) requireLog(a assembly.Config, kept *storage.Description) error {
	hasPlace := c.Storage == nil || c.DataDir != "" || a.Rooms.WAL != "" || kept.Log().Segments != nil
	if hasPlace || c.NoLog || kept.Kind == storage.Memory || a.Cluster.Redis != nil {
		return nil
	}
	return fieldError("DataDir", "is not set, and this Storage cannot keep the write-ahead log: "+
		"set it to a folder that outlasts the process, or set Config.NoLog, with which a crash loses the latest edits")
}

// settings returns what Tune may change.
func (c Config) settings(a assembly.Config) Settings {
	s := Settings{Rooms: a.Rooms, Cluster: a.Cluster, Sockets: a.Sockets}
	s.Rooms.Rules, s.Cluster.Rules = c.Rules, c.Rules
	s.Rooms.FilterPatch, s.Cluster.FilterPatch = c.FilterPatch, c.FilterPatch
	s.Rooms.OnSessionJoined, s.Cluster.OnSessionJoined = c.OnSessionJoined, c.OnSessionJoined
	s.Rooms.OnSessionRemoved, s.Cluster.OnSessionRemoved = c.OnSessionRemoved, c.OnSessionRemoved
	s.Rooms.OnDocumentPatch, s.Cluster.OnDocumentPatch = c.OnDocumentPatch, c.OnDocumentPatch
	if len(c.AllowedOrigins) > 0 {
		s.Sockets.AllowedOrigins = c.AllowedOrigins
	}
	const useKeys = "set Settings.API.Access in weft.Config.Tune"
	s.API.Access = assembly.OnThisMachine{
		Known: assembly.HostsOf("", nil), UseKeys: useKeys,
		UnknownHost: func(string) string { return "unknown host name: use the IP address, or " + useKeys },
	}
	return s
}

// applyTo copies the settings into a. A setting that several building blocks have is copied to all of them.
func (s Settings) applyTo(a *assembly.Config) {
	a.Rooms, a.Cluster, a.Sockets = s.Rooms, s.Cluster, s.Sockets
	a.Cluster.Limits = limitsOr(s.Cluster.Limits, s.Rooms.Limits)
	if a.Cluster.Redis != nil {
		a.Rooms.Limits = a.Cluster.Limits
	}
	a.Cluster.RoomIdleTimeout = cmp.Or(s.Cluster.RoomIdleTimeout, s.Rooms.IdleTimeout)
	a.Rooms.MaxSaves = cmp.Or(s.Rooms.MaxSaves, s.Rooms.SavesAtOnce)
	a.Cluster.SavesAtOnce = cmp.Or(s.Cluster.SavesAtOnce, a.Rooms.MaxSaves)
	a.Cluster.NoticeInterval = cmp.Or(s.Cluster.NoticeInterval, s.Rooms.NoticeInterval)
	a.Sockets.MaxMessageBytes = cmp.Or(s.Sockets.MaxMessageBytes, a.Rooms.Limits.MaxMessageBytes)
	a.Rooms.MaxWaitingBytes = cmp.Or(s.Rooms.MaxWaitingBytes, s.Sockets.MaxQueueBytes)
	a.Rooms.AuthorizeTimeout = cmp.Or(s.Rooms.AuthorizeTimeout, s.Sockets.HandshakeTimeout)
	a.Cluster.AuthorizeTimeout = cmp.Or(s.Cluster.AuthorizeTimeout, s.Sockets.HandshakeTimeout)
}

// limitsOr fills each limit that l leaves zero from others.
func limitsOr(l, others room.Limits) room.Limits {
	l.MaxMessageBytes = cmp.Or(l.MaxMessageBytes, others.MaxMessageBytes)
	l.MaxBufferLength = cmp.Or(l.MaxBufferLength, others.MaxBufferLength)
	l.MaxDocumentBytes = cmp.Or(l.MaxDocumentBytes, others.MaxDocumentBytes)
	l.MaxPresenceBytes = cmp.Or(l.MaxPresenceBytes, others.MaxPresenceBytes)
	l.MaxSessions = cmp.Or(l.MaxSessions, others.MaxSessions)
	l.TombstoneTTL = cmp.Or(l.TombstoneTTL, others.TombstoneTTL)
	return l
}

// validate checks the tuned settings early, because opening the rooms may displace a running node.
func validate(a assembly.Config) error {
	for field, value := range map[string]int64{
		"SaveInterval": int64(a.Rooms.SaveInterval), "SavesAtOnce": int64(a.Rooms.SavesAtOnce), "StorageTimeout": int64(a.Rooms.StorageTimeout),
		"MaxSaves": int64(a.Rooms.MaxSaves), "IdleTimeout": int64(a.Rooms.IdleTimeout), "AuthorizeTimeout": int64(a.Rooms.AuthorizeTimeout),
	} {
		if value < 0 {
			return &room.ConfigError{Field: "weft.Settings.Rooms." + field, Problem: errors.New("is negative")}
		}
	}
	a.Sockets.Rooms, a.Sockets.Authorizer = new(room.Manager), authz.Insecure{} // placeholders; the real values are set later
	return a.Sockets.Validate()
}

func (c Config) addFiles(ctx context.Context, a *assembly.Config, kept *storage.Description) error {
	if c.Files == nil && c.FileBackend == nil {
		return nil
	}
	a.Files = cmp.Or(c.Files, new(files.Config))
	shared := a.Cluster.Redis != nil
	hasPlace := kept.Kind == storage.Shared || !shared && (c.Storage == nil || kept.Files != nil)
	switch {
	case c.FileBackend == nil && !hasPlace:
		return fieldError("Files", "needs a FileBackend, or an *archive.Archive as the Storage: files are kept neither in Redis nor in an application's storage")
	case c.FileBackend == nil:
		return nil
	case hasPlace:
		return fieldError("FileBackend", "is not needed, because the rooms' storage keeps their files: set Files instead")
	}
	ctx, cancel := context.WithTimeout(ctx, a.StartTimeout)
	defer cancel()
	if _, err := c.FileBackend.List(ctx, "files/", "", 1); err != nil {
		return fieldError("FileBackend", "cannot be read: %w", err)
	}
	a.KeepFilesIn(c.FileBackend)
	return nil
}

func (c Config) addWebhooks(a *assembly.Config, sender webhook.Config) error {
	if len(c.Webhooks) == 0 {
		return nil
	}
	for i, endpoint := range c.Webhooks {
		err := cmp.Or(endpoint.Validate(), endpoint.Deliverable(sender.AllowPrivate))
		if errors.Is(err, webhook.ErrPrivate) {
			err = errors.New("its address is private: set Settings.Webhooks.AllowPrivate in Tune")
		}
		if err != nil {
			return fieldError(fmt.Sprintf("Webhooks[%d]", i), "cannot be used: %w", err)
		}
	}
	if a.Cluster.Redis == nil && a.DataDir == "" {
		a.Logger.Warn(a.TemporaryQueueWarning() + ": set weft.Config.DataDir")
	}
	a.Webhooks = &assembly.Webhooks{Endpoints: c.Webhooks, AllowPrivate: sender.AllowPrivate, Timeout: sender.Timeout}
	return nil
}

// version returns this module's version in the running program.
func version() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, module := range build.Deps {
			if module.Path == reflect.TypeFor[Config]().PkgPath() {
				return module.Version
			}
		}
	}
	return "dev"
}
