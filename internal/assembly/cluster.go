package assembly

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// sharedRooms are rooms that this node shares with others.
type sharedRooms struct {
	clusterNode
	timeout time.Duration // timeout for drop
	hooks   *webhooks     // nil without webhooks
	ended   func()        // stops the tasks that run alongside the node
}

// clusterNode is the subset of [cluster.Node] used here.
type clusterNode interface {
	room.Host
	storage.Memos
	Leave(ctx context.Context, c wire.Close) error
}

// joinCluster joins the configured cluster. It returns an error of the config if Redis responds but needs
// an operator's attention. It waits out transient problems until the start timeout, and /readyz
// reports them meanwhile.
func (n *Node) joinCluster(ctx context.Context) (_ *sharedRooms, err error) {
	ctx, onWait, cancel := JoinTimeout(ctx, n.StartTimeout, n.Health.Wait, n.errStartTimeout())
	defer cancel()
	config := n.Cluster
	config.OnWait = onWait
	config.Storage = n.Storage.Storage
	if n.archived() {
		if n.archive, err = n.OpenArchive(ctx); err != nil {
			return nil, err
		}
		config.Storage = n.archive
	}
	if n.Webhooks != nil {
		if config.Webhooks, err = n.newSender(); err != nil {
			return nil, err
		}
	}
	node, err := cluster.Join(ctx, config)
	if errors.Is(err, archive.ErrUnfit) {
		return nil, n.Env.Spelling.Invalid(setting.ArchiveURL, err)
	}
	if errors.Is(err, cluster.ErrUnfit) {
		return nil, n.Env.Spelling.Invalid(setting.RedisURL, err)
	}
	if err != nil {
		return nil, err
	}
	n.Health.setReadinessCheck(func() []string {
		if node.Ready() {
			return node.Stalled()
		}
		if held := cordonLines(node.State()); held != nil {
			return held
		}
		if err := node.RedisTrouble(); err != nil {
			return []string{"the lease is not valid: " + shorttext.OneLine(err)}
		}
		return []string{"the lease is not valid: Redis does not answer in time"}
	})
	n.Health.AddCheck(clusterCheck, node.Troubles)
	n.Health.AddCheck(incidentsCheck, func() []string { return recentIncidents(node, config.Storage != nil) })
	n.watchAppStorage(func() room.Stats { return node.Stats().Stats })
	if err := wsconn.RegisterRooms(n.Metrics, func() room.Stats { return node.Stats().Stats }); err != nil {
		return nil, errors.Join(err, node.Leave(ctx, wire.CloseRestart))
	}
	shared := &sharedRooms{clusterNode: node, timeout: n.DrainTimeout, ended: func() {}}
	if config.Webhooks != nil {
		shared.hooks, shared.ended = sharedWebhooks(config.Webhooks, node)
	}
	return shared, nil
}

// JoinTimeout returns a context for [cluster.Join] that ends with cause after the timeout, and the
// function for [cluster.Config.OnWait], which calls report. A migration takes as long as the rooms
// need, so the timeout starts again whenever one is under way.
func JoinTimeout(ctx context.Context, timeout time.Duration, report func(error), cause error) (_ context.Context, onWait func(error), cancel func()) {
	ctx, end := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { end(cause) })
	onWait = func(why error) {
		if errors.Is(why, cluster.ErrMigrating) {
			timer.Reset(max(timeout, migrationReportTimeout))
		}
		report(why)
	}
	return ctx, onWait, func() {
		timer.Stop()
		end(nil)
	}
}

// migrationReportTimeout is longer than the time between two reports of a migration.
const migrationReportTimeout = 10 * time.Second

func (s *sharedRooms) webhooks() *webhooks { return s.hooks }

func (s *sharedRooms) memos() storage.Memos { return s.clusterNode }

func (s *sharedRooms) host() room.Host { return s.clusterNode }

func (s *sharedRooms) finish(err error) error {
	s.ended()
	return err
}

func (s *sharedRooms) unsaved() string {
	return "all acknowledged edits are in Redis; within seconds, other nodes take over any rooms that were not handed over"
}

func (s *sharedRooms) drop() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.timeout)
	defer cancel()
	defer s.ended()
	return s.Leave(ctx, wire.CloseRestart)
}
