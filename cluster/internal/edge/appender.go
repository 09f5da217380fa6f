package edge

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/trace"
)

// appender appends an edge's batches to the logs. One round trip carries the ready batches of all
// partitions on a Redis server, and only one is in flight at a time. Items that arrive meanwhile go
// in the next one.
type appender struct {
	edge    *Edge
	master  string        // its address; empty without a Redis Cluster
	kicked  chan struct{} // list is not empty
	urgent  chan struct{} // it has more than presence
	pinging atomic.Bool
	script  redisx.Pipelined

	// run owns these.
	began      time.Time // the last round
	overflowed bool      // the last round could not take everything

	mu   sync.Mutex
	list []*partition // partitions with something to append
}

func newAppender(e *Edge, master string) *appender {
	return &appender{
		edge: e, master: master, kicked: make(chan struct{}, 1), urgent: make(chan struct{}, 1),
		script: redisx.Pipelined{Script: schema.AppendScript},
	}
}

// kick schedules an append for a partition. The caller holds p.sending, and does not call kick
// again until the appender has taken everything.
func (a *appender) kick(p *partition) {
	a.mu.Lock()
	a.list = append(a.list, p)
	a.mu.Unlock()
	flow.Wake(a.kicked)
}

const (
	// maxRound is roughly how many bytes one round trip carries. At 8 MB/s that delays other
	// traffic by 16 ms.
	maxRound = 128 << 10
	// shortBatch is the most bytes a partition can have pending and still go first. Partitions with more
	// share the rest of the round, but no share is smaller than this.
	shortBatch = 8 << 10
)

// run appends until the context ends.
func (a *appender) run(ctx context.Context) {
	wait := flow.Backoff{}
	for flow.Until(ctx, a.kicked) {
		a.awaitTick(ctx)
		round := a.take(ctx)
		switch {
		case len(round) == 0:
		case a.append(ctx, round):
			wait.Reset()
		case !wait.Wait(ctx):
			return
		}
	}
}

// awaitTick lets more items join the round. Presence waits for its tick or for an edit, and edits only if the node is
// behind. Ticks follow the wall clock, so all nodes append together, and the outputs for a room share their writes to links
// and sockets too. Nothing waits if the last round left items behind.
func (a *appender) awaitTick(ctx context.Context) {
	if level := a.edge.env.Load.Level(); !a.overflowed {
		sleepToTick(ctx, a.began, level.BatchPresence, a.urgent)
		sleepToTick(ctx, a.began, level.Batch, nil)
	}
	a.began = time.Now()
}

// sleepToTick waits for the first tick after last, even if the wall clock has been set meanwhile.
func sleepToTick(ctx context.Context, last time.Time, tick time.Duration, wake <-chan struct{}) {
	if d := tick - last.Sub(last.Truncate(tick)) - time.Since(last); d > 0 {
		flow.Sleep(ctx, d, wake)
	}
}

// appending is a batch in flight.
type appending struct {
	p        *partition
	b        *replog.Batch
	data     []byte
	redis    *redishealth.Server
	full     bool            // Redis is full; append anyway
	redialed redisx.Redialed // since the partition's last append
	// unreported is the partition's count if the append succeeds.
	unreported int
	cmd        *redis.Cmd
}

// take fills one round with at most one batch per partition. Partitions with little pending go
// first. The others take turns, and a quarter of the round is reserved for them. One of them may
// send a message longer than its share.
func (a *appender) take(ctx context.Context) (round []appending) {
	select {
	case <-a.urgent: // this round serves it
	default:
	}
	a.mu.Lock()
	list := a.list
	a.list = nil
	a.mu.Unlock()
	a.overflowed = false
	whole := a.edge.env.Load.Widen(maxRound)
	space := whole
	takeBatch := func(p *partition, maxBytes int, long bool) (taken bool) {
		x, later := a.takeBatch(ctx, p, maxBytes, long)
		if x.b != nil {
			round = append(round, x)
			space -= len(x.data)
		}
		return !later
	}
	list = slices.DeleteFunc(list, func(p *partition) bool {
		return space > whole/4 && p.isShort(shortBatch) && takeBatch(p, shortBatch, false)
	})
	share, long := max(shortBatch, space/max(1, len(list))), true
	list = slices.DeleteFunc(list, func(p *partition) bool {
		if len(round) > 0 && space < shortBatch {
			return false
		}
		before := space
		taken := takeBatch(p, share, long)
		long = long && before-space <= share
		return taken
	})
	if len(list) > 0 {
		a.overflowed = true
		a.mu.Lock()
		a.list = append(list, a.list...)
		a.mu.Unlock()
		flow.Wake(a.kicked)
	}
	return round
}

func (p *partition) isShort(maxBytes int) bool {
	p.sending.Lock()
	defer p.sending.Unlock()
	return p.sender.Short(maxBytes)
}

// takeBatch takes a partition's next batch if its Redis has space; later reports that the batch is too
// long for this round. While Redis is full, urgent items still go through: deleting a room, which
// frees space, and the other operations needed to repair a cluster.
func (a *appender) takeBatch(ctx context.Context, p *partition, maxBytes int, long bool) (x appending, later bool) {
	server := a.edge.env.Headroom.Of(ctx, p.number)
	full := server.Full()
	p.sending.Lock()
	defer p.sending.Unlock()
	var b *replog.Batch
	if full {
		b = p.sender.TakeUrgent()
	} else if b = p.sender.Take(maxBytes, long); b == nil && !long && p.sender.Pending() {
		return x, true
	}
	if p.dirty, p.full = b != nil, full && b == nil; b == nil {
		return x, false
	}
	a.overflowed = a.overflowed || p.sender.HasMore()
	b.Rules = rules.LoggedOf(a.edge.config.Rules)
	data := replog.EncodeBatch(b, a.edge.config.Written())
	return appending{p: p, b: b, data: data, redis: server, full: full, redialed: a.edge.env.Redialed(p.dials), unreported: p.unreported + len(data)}, false
}

// append appends a round. It reports false if Redis is failing and everything should be retried
// later.
func (a *appender) append(ctx context.Context, round []appending) bool {
	pipe := a.edge.env.Appending.Pipeline()
	for n := range round {
		x := &round[n]
		if begun := newRoomsOf(x.b); len(begun) > 0 { // a separate command, in case the slot is migrating; see schema.Keys
			a.registerRooms(ctx, pipe, x, begun)
		}
		x.cmd = a.eval(ctx, pipe, x)
	}
	began := time.Now()
	if _, err := pipe.Exec(ctx); err == nil { // each command has its own error
		a.measure(ctx, time.Since(began), round[0].p)
	}
	var failure error
	for n := range round {
		x := &round[n]
		id, err := x.cmd.Text()
		owner := ""
		full := errors.Is(err, redis.Nil)
		a.script.Observe(x.cmd.Err())
		again := false // the large text must be uploaded again
		moving := redisx.IsMoving(err)
		x.p.sending.Lock()
		switch {
		case err == nil:
			x.p.sender.Appended(x.b)
			x.p.progress, x.p.dials, x.p.unreported, owner = time.Now(), x.redialed.Dials, x.unreported, x.p.owner
			a.edge.config.Counts.Appended.Add(1)
			for k := range x.b.Items {
				if it := &x.b.Items[k]; len(it.Text) > 0 {
					a.edge.env.Tracer.Note(it.Room, it.Session, trace.Log, it.Text)
				}
			}
			x.redis.Appended(len(x.data))
		case redisx.IsFull(err):
			x.p.sender.Unknown()
			x.redis.Refused(x.p.number)
			x.p.full, x.p.dirty = true, false
		case isTextMissing(err):
			x.p.sender.Unknown()
			again = true
		case full:
			x.p.sender.Unknown()
			a.edge.config.Counts.LogFull.Add(1)
			x.p.full, x.p.dirty = true, false // do not hold up other partitions
		case moving:
			x.p.sender.Unknown()
		default:
			x.p.sender.Unknown()
			a.edge.config.Counts.AppendErrors.Add(1)
			if !strings.HasPrefix(err.Error(), "NOSCRIPT") {
				x.redis.Failed(err)
				failure = err
			}
		}
		switch {
		case again:
			a.edge.reuploadText(x.p, x.b)
		case moving: // do not hold up other partitions
			a.edge.env.Tasks.Go(func() { a.kickMoved(ctx, x.p) })
		case !x.p.full:
			if x.p.dirty = false; x.p.sender.Pending() {
				a.edge.kickLocked(x.p)
			}
		}
		x.p.sending.Unlock()
		if err == nil {
			a.edge.config.Owners.Appended(x.p.number, owner, id, x.data)
		}
	}
	if failure != nil {
		a.edge.env.Outages.Failed("cannot append to the log in Redis", failure)
	}
	return failure == nil
}

// pingDelay spaces out pings, so that the connection is free for other commands.
const pingDelay = 100 * time.Millisecond

// measure reports a round trip to the node's load gauge, and pings the partition's master if the gauge needs a new
// sample.
func (a *appender) measure(ctx context.Context, took time.Duration, p *partition) {
	env := a.edge.env
	if !env.Load.AppendedTo(a.master, took) || a.pinging.Swap(true) {
		return
	}
	env.Tasks.Go(func() {
		defer a.pinging.Store(false)
		flow.Sleep(ctx, rand.N(took), nil)
		began := time.Now()
		if env.Emitting.Exists(ctx, p.keys[0]).Err() == nil {
			env.Load.Pinged(a.master, time.Since(began))
		}
		flow.Sleep(ctx, pingDelay, nil)
	})
}

// sizeSteps divides a log's limit into the steps in which an edge adds to the log's size: 4 KiB by
// default. Counting every short batch would cost Redis 5 % more for each edit. The size is therefore
// off by up to one step per edge. It is corrected whenever a trim empties the log.
const sizeSteps = 8192

// eval queues the script that appends x.
func (a *appender) eval(ctx context.Context, pipe redis.Pipeliner, x *appending) *redis.Cmd {
	limit, keys, args := a.edge.config.MaxLogBytes, x.p.keys[:], []any{x.data, &x.redialed}
	large := len(x.b.Items) == 1 && x.b.Items[0].Large != 0
	if large || x.full || x.unreported >= limit/sizeSteps {
		args, x.unreported = append(args, x.unreported, limit, x.full), 0
	}
	if large {
		keys = append(keys, a.edge.env.Keys.Large(x.p.number, a.edge.env.ID, x.b.Items[0].Large))
		args = append(args, schema.LargeParts(x.b.Items[0].Length))
	}
	return a.script.Eval(ctx, pipe, keys, args...)
}

// registerRooms adds rooms to the set of all rooms.
func (a *appender) registerRooms(ctx context.Context, pipe redis.Pipeliner, x *appending, rooms []redis.Z) {
	key := a.edge.env.Keys.Rooms(x.p.number)
	if !x.full {
		pipe.ZAdd(ctx, key, rooms...)
		return
	}
	add := redisx.Write{"ZADD", key}
	for _, r := range rooms {
		add = append(add, r.Score, r.Member)
	}
	redisx.ForceWrite(ctx, pipe, add)
}

// newRoomsOf lists the rooms that may be new in a batch, as members of the set of all rooms.
func newRoomsOf(b *replog.Batch) (rooms []redis.Z) {
	for n := range b.Items {
		if b.Items[n].MayCreateRoom {
			rooms = append(rooms, redis.Z{Member: b.Items[n].Room})
		}
	}
	return rooms
}

// kickMoved retries a partition whose Redis Cluster slot is migrating. The partition stays dirty
// until then, so nothing else kicks it.
func (a *appender) kickMoved(ctx context.Context, p *partition) {
	if flow.Sleep(ctx, slotMigrationDelay, nil) {
		p.sending.Lock()
		defer p.sending.Unlock()
		a.kick(p)
	}
}

// slotMigrationDelay is roughly how long it takes to migrate a few keys.
const slotMigrationDelay = 5 * time.Millisecond
