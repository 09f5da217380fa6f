package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// sharedRooms are rooms that this node shares with others.
type sharedRooms struct {
	clusterNode
	within time.Duration // timeout for drop
	hooks  *webhooks     // nil without webhooks
	ended  func()        // stops the tasks that run alongside the node
}

// clusterNode is the subset of [cluster.Node] used here.
type clusterNode interface {
	room.Host
	Leave(ctx context.Context, c protocol.Close) error
}

// joinCluster joins the configured cluster. It returns a settings error if Redis responds but needs
// an operator's attention. It waits out transient problems until the start timeout, and /readyz
// reports them meanwhile.
func (s *server) joinCluster(ctx context.Context) (_ *sharedRooms, err error) {
	o := s.settings
	redis.SetLogger(redisLog{s.log}) // process-wide
	ctx, onWait, cancel := JoinTimeout(ctx, o.StartTimeout, s.health.wait, s.startedTooLate())
	defer cancel()
	config := o.Cluster
	config.Logger, config.Registerer, config.OnWait = s.log, s.metrics, onWait
	config.Version = s.build.Version
	if o.Archived() {
		if config.Storage, err = s.openArchive(ctx); err != nil {
			return nil, err
		}
	}
	var logins *cluster.Credentials
	if o.RedisURLFile != nil {
		logins = cluster.NewCredentials(config.Redis)
	}
	if o.Webhooks.Wanted() {
		if config.Webhooks, err = s.newSender(); err != nil {
			return nil, err
		}
	}
	node, err := cluster.Join(ctx, config)
	if errors.Is(err, archive.ErrUnfit) {
		return nil, o.Archive.Wrong(err)
	}
	if errors.Is(err, cluster.ErrUnfit) {
		return nil, settings.Wrong(o.RedisSetting(), "%w", err)
	}
	if err != nil {
		return nil, err
	}
	s.files.add(o.GossipKeyFile, func(content []byte) error { return node.SetGossipKeys(settings.Lines(content)) })
	s.files.add(o.RedisURLFile, func(content []byte) error { return setLogin(logins, config.Redis, content) })
	s.health.watch(func() []string {
		if node.Ready() {
			return node.Stalled()
		}
		if held := heldLines(node.State()); held != nil {
			return held
		}
		if err := node.RedisTrouble(); err != nil {
			return []string{"the lease is not valid: " + cli.OneLine(err)}
		}
		return []string{"the lease is not valid: Redis does not answer in time"}
	})
	s.health.mention("cluster", node.Troubles)
	if err := wsconn.RegisterRooms(s.metrics, func() room.Stats { return node.Stats().Stats }); err != nil {
		return nil, errors.Join(err, node.Leave(ctx, protocol.CloseRestart))
	}
	shared := &sharedRooms{clusterNode: node, within: o.DrainTimeout, ended: func() {}}
	if config.Webhooks != nil {
		shared.hooks, shared.ended = sharedWebhooks(config.Webhooks, node)
	}
	return shared, nil
}

func (s *server) startedTooLate() error {
	return fmt.Errorf("start-timeout of %s exceeded", settings.ShortDuration(s.settings.StartTimeout))
}

// JoinTimeout returns a context for [cluster.Join] that ends with cause after the timeout, and the
// function for [cluster.Config.OnWait], which calls report. A migration takes as long as the rooms
// need, so the timeout starts again whenever one is under way.
func JoinTimeout(ctx context.Context, timeout time.Duration, report func(error), cause error) (_ context.Context, onWait func(error), cancel func()) {
	ctx, end := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { end(cause) })
	onWait = func(why error) {
		if errors.Is(why, cluster.ErrMigrating) {
			timer.Reset(max(timeout, migrationSilence))
		}
		report(why)
	}
	return ctx, onWait, func() {
		timer.Stop()
		end(nil)
	}
}

// migrationSilence is longer than the time between two reports of a migration.
const migrationSilence = 10 * time.Second

func (s *sharedRooms) webhooks() *webhooks { return s.hooks }

func (s *sharedRooms) host() room.Host { return s.clusterNode }

func (s *sharedRooms) finish(err error) error {
	s.ended()
	return err
}

func (s *sharedRooms) unsaved() string {
	return "all acknowledged edits are in Redis; within seconds, other nodes take over any rooms that were not handed over"
}

func (s *sharedRooms) drop() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.within)
	defer cancel()
	defer s.ended()
	return s.Leave(ctx, protocol.CloseRestart)
}

// setLogin updates the user and password from a new URL for the Redis in use.
func setLogin(logins *cluster.Credentials, inUse *redis.UniversalOptions, content []byte) error {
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
	logins.Set(now.Username, now.Password)
	return nil
}
