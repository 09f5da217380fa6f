package edge

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
)

// Edge is the edge of one incarnation. It is safe for concurrent use.
type Edge struct {
	env         *nodeenv.Env
	config      Config
	appender    *appender // the only one, except with Redis Cluster
	partitions  [replog.Partitions]partition
	inbound     *driver.Inbound
	sending     driver.Sending
	closed      atomic.Bool
	lastClaimID atomic.Uint64 // see [Edge.ClaimWork]
	leaving     atomic.Bool   // serves only its existing clients, and backends
	refusing    atomic.Bool   // refuses new sockets but keeps running

	masters   sync.Mutex
	appenders map[string]*appender // for Redis Cluster, by master address

	space    sync.Cond    // sessions wait here for buffer space
	waiters  int          // goroutines waiting on space
	buffered buffered     // total for all sessions
	count    atomic.Int64 // sessions

	lastLargeID atomic.Uint64 // large messages

	queriesMu   sync.Mutex
	lastQueryID uint64
	queries     map[uint64]query
}

// query is a pending query that this edge has sent through a log.
type query struct {
	partition int
	answer    chan *replog.Reply
	reads     bool // reads a document, which a later owner will not resend
}

// partition is a partition as an edge sees it.
type partition struct {
	number   int
	keys     [2]string // of its log and the log's metadata
	buffered buffered  // this partition's share of Edge.buffered
	// roomCount is the number of rooms.
	roomCount           atomic.Int64
	bytesSinceAdmission atomic.Int64 // bytes of long messages since the owner last had memory

	// fanoutQueue queues bundles for a dedicated goroutine if the partition has, or had, a room with many
	// local sockets, so that its broadcasts do not delay other rooms. Otherwise it is nil.
	fanoutQueue atomic.Pointer[chan *replog.Bundle]
	receiving   sync.Mutex // serializes bundles

	mu       sync.Mutex
	receiver replog.Receiver
	rooms    map[string]*localRoom

	sending    sync.Mutex // held only briefly
	sender     *replog.Sender
	owner      string // the node that sent the latest bundle
	needsProbe bool   // probe the next owner for what it knows of this edge
	dirty      bool   // the appender knows that there is something to append
	full       bool   // the log or Redis was full at the last attempt
	dials      uint64 // [redisx.Redialed.Dials] of the last append
	// unreported is the bytes appended but not yet added to the log's size; see sizeSteps.
	unreported int
	// These determine when unconfirmed batches are retransmitted.
	progress    time.Time
	retransmits int
}

// localRoom holds a room's sessions at this edge.
type localRoom struct {
	subscribers []*subscriber // in join order
	byID        map[string]*subscriber
	counts      driver.Counts
	cursors     driver.Cursors
}

// New returns an edge, which is inactive until [Edge.Start].
func New(l *nodeenv.Env, c Config) *Edge {
	e := &Edge{env: l, config: c, queries: map[uint64]query{}, appenders: map[string]*appender{}}
	e.appender = newAppender(e, "")
	e.space.L = new(sync.Mutex)
	e.sending = driver.Sending{Tracer: &l.Tracer, Traffic: &c.Counts.Traffic, Budget: l.Memory, MaxWaitingBytes: driver.DefaultMaxWaitingBytes}
	e.inbound = driver.NewInbound(l.Ctx, driver.InboundConfig{
		Rules: c.Rules, Journal: l.Journal,
		FilterPatch: c.FilterPatch, Limits: c.Limits.Limits, AuthorizeTimeout: c.AuthorizeTimeout, Logger: l.Log, Violations: &c.Counts.Violations,
		CPU: l.CPU,
	})
	for n := range e.partitions {
		e.partitions[n] = partition{number: n, keys: [2]string{l.Keys.Log(n), l.Keys.Meta(n)}, sender: replog.NewSender(l.ID, c.Limits)}
	}
	return e
}

// Start runs the edge in the background until its incarnation ends.
func (e *Edge) Start() {
	e.env.Tasks.Go(func() { e.appender.run(e.env.Ctx) })
	e.env.Tasks.Go(func() { e.retransmitLoop(e.env.Ctx) })
}

// Sessions returns the number of sessions, without hidden ones such as streams of changes.
func (e *Edge) Sessions() int64 { return e.count.Load() }

// countSession adds a change to [Edge.Sessions], unless the session is hidden.
func (e *Edge) countSession(s *subscriber, change int64) {
	if !engine.IsHidden(s.Session) {
		e.count.Add(change)
	}
}

// Buffered returns the number of bytes in flight to the owners.
func (e *Edge) Buffered() int64 { return e.buffered.sum() }

// OwnerOf returns the incarnation that sent the latest bundle for a partition.
func (e *Edge) OwnerOf(partition int) string {
	p := &e.partitions[partition]
	p.sending.Lock()
	defer p.sending.Unlock()
	return p.owner
}

// Idle reports whether everything for a partition has been confirmed by its owner.
func (e *Edge) Idle(partition int) bool {
	p := &e.partitions[partition]
	p.sending.Lock()
	defer p.sending.Unlock()
	return p.sender.Idle()
}

// send queues an item for the log. s may be nil.
func (e *Edge) send(p *partition, s *subscriber, it replog.Item) {
	n := it.Size()
	e.forceReserve(p, &it, n)
	if s != nil {
		s.waiting.Add(int64(n))
	}
	e.queue(p, it)
}

// queue queues an item whose bytes are already counted.
func (e *Edge) queue(p *partition, it replog.Item) {
	p.sending.Lock()
	defer p.sending.Unlock()
	if p.sender.Idle() {
		p.progress, p.retransmits = time.Now(), 0
	}
	p.sender.Add(it)
	e.kickLocked(p)
}

// Send queues an item that belongs to no session.
func (e *Edge) Send(n int, it replog.Item) { e.send(&e.partitions[n], nil, it) }

// kickLocked schedules an append of a partition's pending items. The caller holds p.sending.
func (e *Edge) kickLocked(p *partition) {
	a := e.appenderOf(p)
	if !p.dirty {
		p.dirty = true
		a.kick(p)
	}
	if !p.sender.OnlyPresence() {
		flow.Wake(a.urgent)
	}
}

// appenderOf returns the appender for a partition. In a Redis Cluster each master has its own, so
// that a slow or unavailable master does not block the others.
func (e *Edge) appenderOf(p *partition) *appender {
	if _, several := e.env.Appending.(*redis.ClusterClient); !several || e.env.Ctx.Err() != nil {
		return e.appender
	}
	address := e.env.Headroom.Of(e.env.Ctx, p.number).Address
	e.masters.Lock()
	defer e.masters.Unlock()
	a := e.appenders[address]
	if a == nil {
		a = newAppender(e, address)
		e.appenders[address] = a
		e.env.Tasks.Go(func() { a.run(e.env.Ctx) })
	}
	return a
}
