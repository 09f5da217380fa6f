package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/migrate"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/text/setting"
)

// Join checks Redis, joins the cluster, and returns once the node is a member. ctx applies only to
// joining.
//
// Join waits out transient conditions until ctx ends: Redis is unreachable, unresolvable, loading,
// full, out of connections, or currently a replica; the Sentinels know no master; the live nodes in that Redis are not
// in the gossip; the first lease is pending. It reports these to [Config.OnWait]. If ctx ends, the
// error names the last condition and wraps the context's error. Problems that need an operator fail
// immediately: the error wraps [ErrUnfit] or names the address the node cannot listen on. Error
// messages say what to do.
//
// If release 0.1 wrote the Redis, Join migrates it first, or waits for the node that does; see
// [ErrMigrating]. It fails with [ErrUnfit] while nodes of that release are running.
func Join(ctx context.Context, c Config) (*Node, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	if c.keyring, err = gossip.Keyring(c.GossipKeys); err != nil {
		return nil, err
	}
	if c.keyring == nil && !c.GossipInsecure && !c.gossipIsLocal() {
		c.Logger.Warn(c.env.Spelling.Sprintf("THE GOSSIP HAS NO KEY: anyone who can reach its port can disrupt this cluster; set the same %s on all nodes, or %s if nobody else can reach it%s",
			setting.GossipKey, setting.GossipInsecure, setting.GossipFieldsHint), "listen", c.GossipListen)
	}
	w := joinRetrier{onWait: c.OnWait, log: c.Logger}
	clients, err := connect(ctx, &c, &w)
	if err != nil {
		return nil, err
	}
	n := &Node{config: c, clients: clients, outlines: newOutlines(), stateRequests: make(chan struct{}, 1)}
	n.plain, n.history = n.Driver(), n.newHistory()
	if c.Registerer != nil {
		n.initHistograms()
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	err = w.until(ctx, func() error { return redishealth.ExplainAt(ctx, c.Redis, n.clients.Connect(ctx)) })
	if err == nil {
		err = w.until(ctx, func() error { return n.prepareRedis(ctx, w.note) })
	}
	if err == nil && c.archive != nil {
		err = w.until(ctx, func() error { return n.attach(ctx) })
	}
	var i *incarnation
	if err == nil {
		err = w.until(ctx, func() (err error) {
			// Clear any state requested for an earlier process.
			if err := n.clients.Control.Del(ctx, schema.Keys{Prefix: c.Prefix}.RequestedState(c.NodeName)).Err(); err != nil {
				return redishealth.ExplainAt(ctx, c.Redis, err)
			}
			if err := n.reconcileArchive(ctx, w.report); err != nil {
				return err
			}
			i, err = startIncarnation(ctx, &n.config, n.clients, &n.stats, driver.NodeActive, w.report)
			return err
		})
	}
	if err != nil {
		n.cancel()
		return nil, errors.Join(err, n.close(ctx, false))
	}
	n.current.Store(i)
	if err := n.register(c.Registerer); err != nil {
		n.cancel()
		i.abandon()
		return nil, errors.Join(err, n.close(ctx, false))
	}
	n.tasks.Go(n.incarnationLoop)
	n.tasks.Go(n.stateLoop)
	n.publishTraces(n.ctx, nil) // before any frame arrives
	n.report(n.ctx, &n.tasks)
	c.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "joined", Subject: i.ID})
	return n, nil
}

// report publishes the node's events, findings, traces and refusals until ctx ends.
func (n *Node) report(ctx context.Context, tasks *sync.WaitGroup) {
	tasks.Go(func() { n.journalLoop(ctx) })
	tasks.Go(func() { n.findingsLoop(ctx) })
	tasks.Go(func() { n.traceLoop(ctx) })
	tasks.Go(func() { n.webhookQueueLoop(ctx) })
}

// connect waits for a usable Redis, and returns clients that are configured for it.
func connect(ctx context.Context, c *Config, w *joinRetrier) (redisx.Clients, error) {
	first := redisx.NewClient(c.Redis, redisx.ClientControl, &redisx.OpenConns{})
	defer first.Close() //nolint:errcheck // nothing is pending
	var traits redishealth.Traits
	err := w.until(ctx, func() (err error) {
		if err = redishealth.Check(ctx, first, c.Prefix, c.Logger); err == nil {
			traits, err = redishealth.Survey(ctx, first, c.Prefix)
		}
		return redishealth.ExplainAt(ctx, c.Redis, err)
	})
	if err != nil {
		return redisx.Clients{}, err
	}
	clients := redisx.NewClients(c.Redis, cmp.Or(c.MaxRedisConnections, redisx.ConnsFor(traits.MaxClients)))
	if traits.Sharded {
		c.Logger.Info("Redis is sharded; reading each log with a separate command")
		clients.SetSharded()
	}
	return clients, nil
}

// prepareRedis brings Redis to the current layout, and makes sure that this node belongs there.
func (n *Node) prepareRedis(ctx context.Context, progress func(error)) (err error) {
	c := &n.config
	if err := n.checkDurability(ctx); err != nil {
		return redishealth.ExplainAt(ctx, c.Redis, err)
	}
	if c.escaped, err = migrate.Escape(ctx, n.clients.Storing, c.Prefix); err != nil {
		return redishealth.ExplainAt(ctx, c.Redis, err)
	}
	err = migrate.Run(ctx, migrate.Config{Client: n.clients.Storing, Prefix: c.Prefix, Escaped: c.escaped, Limits: c.Limits, Log: c.Logger, OnProgress: progress})
	if errors.Is(err, ErrMigrating) {
		return err
	}
	if err == nil {
		err = redishealth.Agree(ctx, n.clients.Control, c.Prefix, ring.Parameters(format.Newest))
	}
	if err == nil {
		err = redishealth.Identify(ctx, n.clients.Control, c.Prefix, c.ClusterID, c.env.Spelling)
	}
	return redishealth.ExplainAt(ctx, c.Redis, err)
}

// checkDurability refuses to create a cluster whose rooms a power cut would lose. It writes nothing.
func (n *Node) checkDurability(ctx context.Context) error {
	c := &n.config
	if c.archive != nil || c.RedisVolatile {
		return nil
	}
	isNew, err := migrate.IsEmpty(ctx, n.clients.Storing, c.Prefix)
	if err != nil || !isNew {
		return err
	}
	return redishealth.RefuseVolatile(ctx, n.clients.Control, c.env.Spelling)
}

// localError is a local error, such as a port in use, that retrying will not fix.
type localError struct{ err error }

func (e *localError) Error() string { return e.err.Error() }
func (e *localError) Unwrap() error { return e.err }

// joinRetrier retries after transient failures.
type joinRetrier struct {
	onWait func(error) // may be nil
	log    *slog.Logger

	last       error  // the current reason for waiting
	reported   string // the last message logged
	reportedAt time.Time
}

const waitLogInterval = 10 * time.Second // before the same message is logged again

// until calls attempt until it succeeds, fails for good, or the context ends.
func (w *joinRetrier) until(ctx context.Context, attempt func() error) error {
	w.last = nil
	// The jitter spreads out nodes that started together.
	wait := flow.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second, Early: 0.5, Late: 0.5}
	for {
		err := attempt()
		if err == nil || errors.Is(err, ErrUnfit) || errors.As(err, new(*localError)) {
			return err
		}
		w.last = cmp.Or(w.last, err)
		if ctx.Err() == nil { // otherwise err may just be the context's error
			w.report(err)
			wait.Wait(ctx)
		}
		if ctx.Err() != nil {
			return &waitError{w.last, ctx.Err(), context.Cause(ctx)}
		}
	}
}

// waitError reports what the node was waiting for when the context ended.
type waitError struct{ last, ended, cause error }

func (e *waitError) Error() string {
	return fmt.Sprintf("%v; stopped waiting: %v", e.last, e.cause)
}
func (e *waitError) Unwrap() []error { return []error{e.last, e.ended, e.cause} }

// ownPort matches the local port in a connection error, which differs on each attempt.
var ownPort = regexp.MustCompile(`:\d+->`)

// note records the reason for waiting without logging it.
func (w *joinRetrier) note(err error) {
	w.last = err
	if w.onWait != nil {
		w.onWait(err)
	}
}

func (w *joinRetrier) report(err error) {
	w.note(err)
	what := ownPort.ReplaceAllString(err.Error(), "->")
	if what != w.reported || time.Since(w.reportedAt) >= waitLogInterval {
		w.reported, w.reportedAt = what, time.Now()
		w.log.Warn("this node cannot join the cluster yet; retrying", "error", err)
	}
}
