package owner

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// Redis can roll back to an earlier state, when a lagging replica is promoted or a power failure
// loses the last second of its file. An owner's writes form a chain (see [checkpoint.Chain]), and
// so do the log entries. The owner therefore notices a rollback on its next write, before it uses a
// room it has just loaded, or in the check that runs every second. It then restores: it reads from
// Redis what it does not know, and rewrites everything it does know. The partition keeps running
// meanwhile, but cannot be handed over.

// restoring reports whether Redis has lost data that is not yet rewritten.
func (p *partition) restoring() bool { return p.replica.Forgotten != (replog.ID{}) }

// forgotten reports whether Redis has lost anything that the owner wrote or read.
func (p *partition) forgotten() (is bool) {
	_ = partitionSource{p}.retry("cannot determine what Redis has lost", func(ctx context.Context) error {
		err := p.all.look(ctx, []*partition{p})[0]
		is = checkpoint.IsForgotten(err)
		if answered(err) {
			return nil
		}
		return err
	})
	return is
}

// look checks in one round trip that Redis still has what each partition wrote and read. A
// partition's error says why not, or why the check failed; see answered.
func (o *Ownership) look(ctx context.Context, list []*partition) []error {
	results := o.lookOnce(ctx, list)
	if slices.ContainsFunc(results, func(err error) bool { return redis.HasErrorPrefix(err, "NOSCRIPT") }) {
		return o.lookOnce(ctx, list) // load the script into a restarted or newly promoted Redis
	}
	return results
}

// answered reports whether a result of look is conclusive.
func answered(err error) bool {
	return err == nil || checkpoint.IsForgotten(err) || checkpoint.IsFenced(err)
}

func (o *Ownership) lookOnce(ctx context.Context, list []*partition) []error {
	began, pipe := time.Now(), o.env.Control.Pipeline()
	cmds := make([]*redis.Cmd, len(list))
	o.looking.Lock()
	for n, p := range list {
		keys, args := p.fenceOf().Look(o.env.Keys.Prefix)
		cmds[n] = o.lookScript.Eval(ctx, pipe, keys, args...)
	}
	o.looking.Unlock()
	_, _ = pipe.Exec(ctx) // each has its own error
	results := make([]error, len(list))
	o.looking.Lock()
	defer o.looking.Unlock()
	var unknown error
	for n, cmd := range cmds {
		if results[n] = cmd.Err(); results[n] == nil {
			list[n].verified.Store(&began)
		} else if !answered(results[n]) {
			unknown = results[n]
		}
	}
	o.lookScript.Observe(unknown)
	return results
}

// Verify checks all partitions that this node owns. It ends those that another node has claimed,
// and restores those for which Redis has lost writes. Partitions on an unreachable Redis Cluster
// master are paused until it answers. Verify returns an error if no partition could be checked.
func (o *Ownership) Verify(ctx context.Context) error {
	_, err := o.verify(ctx, o.list(), true)
	return err
}

// verify implements Verify. trouble is set if some partitions could not be checked. They are paused
// only if wait is set.
func (o *Ownership) verify(ctx context.Context, list []*partition, wait bool) (trouble, err error) {
	list = slices.DeleteFunc(list, func(p *partition) bool { return p.handedOver.Load() })
	if len(list) == 0 {
		return nil, nil
	}
	known := false
	for n, err := range o.look(ctx, list) {
		p := list[n]
		if !answered(err) {
			trouble = err
			if wait {
				p.unverified.Store(true)
			}
			continue
		}
		known = true
		p.refused(err)
		if p.unverified.Swap(false) {
			o.readers.wake()
		}
	}
	if !known {
		return trouble, trouble
	}
	return trouble, nil
}

// Restore rewrites everything this node knows about its partitions, even if Redis has the end of
// each chain, since earlier data may be missing.
func (o *Ownership) Restore() {
	for _, p := range o.list() {
		p.forceRestore.Store(true)
		p.requestVerify()
	}
}

// verifyInterval is how often a node checks whether Redis has lost writes to an idle partition.
const verifyInterval = time.Second

// unusedRounds is the number of intervals between checks of an unused partition.
const unusedRounds = 8

// unused reports whether the owner has nothing that it could restore, other than its claim. It
// checks before it uses the first room.
func (p *partition) unused() bool { return !p.used.Load() && !p.unverified.Load() }

// watch verifies periodically, and immediately after an error, until the context ends.
func (o *Ownership) watch(ctx context.Context) {
	for round := 0; flow.Every(ctx, verifyInterval, o.verifyRequests); round++ {
		list := o.list()
		if round%unusedRounds != 0 {
			list = slices.DeleteFunc(list, (*partition).unused)
		}
		if err, _ := o.verify(ctx, list, false); err != nil && ctx.Err() == nil {
			o.env.Trouble.Note("cannot determine what Redis has lost", err)
		}
	}
}

// requestVerify triggers an immediate check.
func (o *Ownership) requestVerify() {
	flow.Wake(o.verifyRequests)
}

// check removes the marks that append.lua left with entries after a possible loss; see
// [replog.Void]. If it fails, as it may while a slot migrates, the partition goes on and tries again
// later. A mark that stays only makes the next owner ask the clients for what they have.
func (p *partition) check() {
	if p.unchecked != (replog.ID{}) && p.fencedRun(p.ctx, schema.CheckedScript, nil, p.unchecked.String()) == nil {
		p.unchecked = replog.ID{}
	}
}

// restore reads the data that only Redis has, and starts rewriting everything the owner knows.
func (p *partition) restore() {
	p.restores++
	p.cancelLoads()
	p.loadCtx, p.cancelLoads = context.WithCancel(p.ctx)
	p.config.Counts.Restored.Add(1)
	p.env.Log.Warn("Redis has lost some of a partition's data; its owner is restoring it from memory", "partition", p.number)
	_ = partitionSource{p}.retry("a partition cannot be restored", func(context.Context) error { return p.tryRestore() })
}

func (p *partition) tryRestore() error {
	if p.saving != nil {
		p.saved(<-p.saving)
	}
	p.chain.Read("") // until the log is trimmed to the owner's position
	t := p.newFanout()
	for name := range p.replica.Awaited {
		t.Add(p.replica.Worked(name))
	}
	t.emit()
	base, err := p.retake()
	if err != nil {
		return err
	}
	p.unchecked = p.replica.Position // Redis may have marks again that were removed
	p.check()
	p.hooks.again()
	names := p.replica.Adopt(base)
	p.log.last = "" // accept any predecessor for the next entry
	p.schedule.Resume()
	p.noteUrgency(false)
	p.bring(&t, names)
	t.emit()
	p.save(true)
	return p.ctx.Err()
}

// compare makes the edges check, after each possible loss in Redis, whether their sessions are
// ahead of their rooms; see [replog.Replica.Compare]. Rooms that are not in memory are checked once
// they are loaded.
func (p *partition) compare() {
	if !p.loaded || p.stopped || !p.replica.Lost.After(p.compared) {
		return
	}
	p.compared = p.replica.Lost
	t := p.newFanout()
	for name := range p.replica.Rooms {
		t.Add(p.replica.Compare(name))
	}
	t.emit()
	p.fetch(partitionSource{p}.Live())
}

// retake resumes the chain and returns the log's base as stored in Redis.
func (p *partition) retake() (base replog.PartitionCheckpoint, err error) {
	values, err := p.fenceOf().Retake(p.ctx, p.env.Appending, p.env.Keys.Prefix, schema.RetakeScript, nil, p.replica.Position.String()).Slice()
	if err != nil {
		if checkpoint.IsFenced(err) {
			p.fence()
		}
		return base, err
	}
	return parseBase(values)
}

// parseBase decodes a log's base from its Redis fields: position, edges and voids.
func parseBase(values []any) (base replog.PartitionCheckpoint, err error) {
	if len(values) != 3 {
		return base, replog.ErrEncoding
	}
	position, _ := values[0].(string)
	edges, _ := values[1].(string)
	if position != "" {
		if base.Position, err = replog.ParseID(position); err != nil {
			return base, fmt.Errorf("find the start of the log: %w", err)
		}
	}
	voids, _ := values[2].(string)
	if base.Voids, err = replog.ParseVoids(voids); err != nil {
		return base, err
	}
	_, err = base.Parse([]byte(edges))
	return base, err
}
