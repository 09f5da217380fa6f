package owner

import (
	"context"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/interrupt"
	"github.com/weftsync/weft/cluster/internal/life"
	"github.com/weftsync/weft/cluster/internal/pace"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// readers reads the logs of the partitions that this node owns. Edges forward their entries to the
// owner (see appended.go), so most logs are only polled for missing entries. The others share two
// blocking commands: one for active logs, which is cheaper for Redis the fewer there are, and one
// for the rest. In a Redis Cluster a command cannot span partitions, so each has its own.
type readers struct {
	all       *Ownership
	life      *life.Life
	hot, cold *logReader    // nil in a Redis Cluster
	missing   chan struct{} // a forwarded entry arrived out of order

	mu      sync.Mutex
	reading map[*partition]*reading
}

// reading is how far a log has been read.
type reading struct {
	*replog.Cursor
	own *logReader // in a Redis Cluster
}

func newReaders(o *Ownership) *readers {
	l := o.life
	r := &readers{all: o, life: l, reading: map[*partition]*reading{}, missing: make(chan struct{}, 1)}
	if _, ok := l.Reading.(*redis.Client); ok {
		r.hot, r.cold = newLogReader(r, interrupt.New(l, "hot")), newLogReader(r, interrupt.New(l, "cold"))
		r.cold.mode = replog.ReadCold
	}
	return r
}

func (r *readers) start(ctx context.Context) {
	if r.hot != nil {
		r.life.Tasks.Go(func() { r.hot.run(ctx) })
		r.life.Tasks.Go(func() { r.cold.run(ctx) })
		r.life.Tasks.Go(func() { r.poll(ctx) })
	}
}

// add starts feeding a partition the entries after a position.
func (r *readers) add(p *partition, after replog.ID) {
	x := &reading{Cursor: replog.NewCursor(after, p.enqueue, time.Now())}
	reader := r.hot
	if reader == nil {
		reader = newLogReader(r, nil)
		reader.only = p
		x.own = reader
	}
	r.mu.Lock()
	r.reading[p] = x
	r.mu.Unlock()
	if x.own != nil {
		p.tasks.Go(func() { reader.run(p.ctx) })
	}
	reader.interrupt()
}

// remove stops feeding p at once. Results of reads in flight are not passed to it.
func (r *readers) remove(p *partition) {
	r.mu.Lock()
	x := r.reading[p]
	delete(r.reading, p)
	r.mu.Unlock()
	if x != nil && x.own != nil {
		x.own.interrupt()
	}
}

// wake makes the readers recheck which logs to read.
func (r *readers) wake() {
	if r.hot != nil {
		r.hot.interrupt()
		r.cold.interrupt()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range r.reading {
		x.own.interrupt()
	}
}

// removeInterrupters cleans up after the readers have ended.
func (r *readers) removeInterrupters() {
	if r.hot != nil {
		r.hot.interrupter.Remove()
		r.cold.interrupter.Remove()
	}
}

// logReader reads the logs of some partitions with one blocking command at a time.
type logReader struct {
	readers     *readers
	mode        replog.ReadMode
	interrupter *interrupt.Interrupter // nil in a Redis Cluster
	only        *partition             // in a Redis Cluster
	kicked      chan struct{}          // there is something to read again
	pace        *rate.Limiter
	allowed     redisx.Allowance
}

// A read costs Redis about a microsecond per log. So under load, reads are rate limited and each
// returns a few milliseconds' worth of entries. The first entries of a burst are not delayed.
const (
	readsPerSecond = 300
	readsAtOnce    = 30
)

func newLogReader(r *readers, b *interrupt.Interrupter) *logReader {
	return &logReader{readers: r, interrupter: b, kicked: make(chan struct{}, 1), pace: rate.NewLimiter(readsPerSecond, readsAtOnce)}
}

// interrupt makes the reader recheck which logs to read.
func (r *logReader) interrupt() {
	if r.interrupter != nil {
		r.interrupter.Interrupt()
		return
	}
	pace.Wake(r.kicked)
}

// run reads until the context ends.
func (r *logReader) run(ctx context.Context) {
	wait := pace.Backoff{}
	for ctx.Err() == nil {
		if err := r.read(ctx); err != nil && ctx.Err() == nil {
			r.readers.life.Trouble.Note("the log cannot be read", err)
			wait.Wait(ctx)
			r.readers.all.requestVerify()
			continue
		}
		wait = pace.Backoff{}
	}
}

// read reads once, or waits until there is something to read.
func (r *logReader) read(ctx context.Context) error {
	if r.interrupter != nil {
		if err := r.pace.Wait(ctx); err != nil {
			return err
		}
		r.interrupter.Reset()
	}
	list, streams, ids := r.todo()
	if len(list) == 0 && r.interrupter == nil {
		select {
		case <-ctx.Done():
		case <-r.kicked:
		}
		return nil
	}
	block := redisx.MaxBlock
	if r.only != nil {
		block = r.blockInCluster()
	}
	if most := r.allowed.Entries(); most < redisx.MaxAllowed && len(list) > most {
		// Read a random subset. Do not block, because the other logs may have entries.
		list, streams, ids, block = list[:most], streams[:most], ids[:most], 0
	}
	count := r.allowed.Each(len(list))
	var found []redis.XStream
	var err error
	if r.interrupter != nil {
		found, err = r.interrupter.Read(ctx, r.readers.life.Reading, count, block, streams, ids)
	} else {
		found, err = redisx.Xread(ctx, r.readers.life.Reading, count, block, streams, ids...)
	}
	if err != nil {
		r.allowed.Failed()
		return err
	}
	r.allowed.Took(found)
	r.give(list, streams, found)
	return nil
}

// blockWhenIdle is the block time for an idle log; see [interrupt.BlockWhenUsed].
const blockWhenIdle = 250 * time.Millisecond

func (r *logReader) blockInCluster() time.Duration {
	r.readers.mu.Lock()
	defer r.readers.mu.Unlock()
	if x := r.readers.reading[r.only]; x != nil && x.Active(time.Now()) {
		return interrupt.BlockWhenUsed
	}
	return blockWhenIdle
}

// todo lists this reader's partitions in no particular order, except those under backpressure.
func (r *logReader) todo() (list []*partition, streams, ids []string) {
	cooled, now := false, time.Now()
	r.readers.mu.Lock()
	for p, x := range r.readers.reading {
		if r == r.readers.hot && x.Cool(replog.ReadHot, now) {
			cooled = true
		}
		if !r.mine(p, x) || p.skipReading() {
			continue
		}
		list = append(list, p)
		streams = append(streams, r.readers.life.Keys.Log(p.number))
		ids = append(ids, x.After.String())
	}
	r.readers.mu.Unlock()
	if cooled {
		r.readers.cold.interrupt()
	}
	return list, streams, ids
}

// mine reports whether this reader is responsible for p. The caller holds readers.mu.
func (r *logReader) mine(p *partition, x *reading) bool {
	if r.only != nil {
		return r.only == p && x.own == r
	}
	return x.Mode == r.mode
}

// give passes the entries read to their partitions.
func (r *logReader) give(list []*partition, streams []string, found []redis.XStream) {
	byStream := make(map[string]*partition, len(found))
	for n, name := range streams {
		byStream[name] = list[n]
	}
	warmed := false
	r.readers.mu.Lock()
	for _, stream := range found {
		p := byStream[stream.Stream]
		x := r.readers.reading[p]
		if x == nil || !r.mine(p, x) || len(stream.Messages) == 0 {
			continue
		}
		if x.Read(r.mode, logEntries(stream.Messages), time.Now()) {
			warmed = true
		}
	}
	r.readers.mu.Unlock()
	if warmed {
		r.readers.hot.interrupt()
	}
}

// logEntry is one entry of a partition's log.
type logEntry = replog.Entry

func logEntries(messages []redis.XMessage) []logEntry {
	list := make([]logEntry, 0, len(messages))
	for _, m := range messages {
		id, err := replog.ParseID(m.ID)
		if err != nil {
			continue // Redis never generates such ids
		}
		before, _ := m.Values["p"].(string)
		data, _ := m.Values["b"].(string)
		list = append(list, replog.NewEntry(id, before, []byte(data)))
	}
	return list
}
