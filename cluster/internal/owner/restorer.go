package owner

import (
	"context"
	"sync/atomic"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// restorer repairs a partition after Redis has rolled back to an earlier state, as when a lagging
// replica is promoted or a power failure loses the last second of its file. An owner's writes form a
// chain (see [checkpoint.Chain]), and so do the log entries. The owner therefore notices a rollback on
// its next write, before it uses a room it has just loaded, or in the check that runs every second.
// It then restores: it reads from Redis what it does not know, and rewrites everything it does know.
// The partition keeps running meanwhile, but cannot be handed over.
type restorer struct {
	*tenure
	replica *replog.Replica
	log     *logState
	out     *emitter
	loader  *loader
	saver   *saver

	unchecked replog.ID   // the entry up to which marks have yet to be removed; see check
	forced    atomic.Bool // restore even if Redis has the end of the chain
}

// force requests a restore. Any goroutine may call it.
func (r *restorer) force() {
	r.forced.Store(true)
	flow.Wake(r.rollbackSuspected)
}

// verify restores the partition if that was requested, or if Redis has lost writes.
func (r *restorer) verify() {
	forced := r.forced.Swap(false)
	if r.rolledBack() {
		r.restore()
	} else if forced {
		r.rewrite()
	}
}

// restore rewrites the partition after Redis has lost writes, and records that in the journal.
func (r *restorer) restore() {
	base, ok := r.rewrite()
	if !ok {
		return
	}
	cause := journal.RedisRolledBack
	if base.Position == (replog.ID{}) && len(base.Voids) == 0 { // even the first claim leaves a void
		cause = journal.RedisEmptied
	}
	r.recordOwnership(cause, 0)
	if rooms := len(r.replica.Rooms); rooms > 0 {
		r.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: journal.RoomRestored, Subject: r.env.ID, Count: rooms})
	}
}

// rewrite reads the data that only Redis has, and starts rewriting everything the owner knows. It returns the start of
// the log as Redis had it, unless the partition has ended.
func (r *restorer) rewrite() (base replog.PartitionCheckpoint, ok bool) {
	r.loader.restart()
	r.config.Counts.Restored.Add(1)
	r.env.Log.Warn("Redis has lost some of a partition's data; its owner is restoring it from memory", "partition", r.number)
	err := r.retry("a partition cannot be restored", func(ctx context.Context) (err error) {
		base, err = r.rewriteOnce(ctx)
		return err
	})
	return base, err == nil
}

func (r *restorer) rewriteOnce(ctx context.Context) (replog.PartitionCheckpoint, error) {
	r.saver.await()
	r.chain.Read("") // until the log is trimmed to the owner's position
	r.out.Add(r.replica.FinishWork())
	r.out.emit()
	base, err := r.retake()
	if err != nil {
		return base, err
	}
	r.checkUpto(r.replica.Position) // Redis may have marks again that were removed
	r.out.events.hooks.rewind()
	names := r.replica.Adopt(base)
	r.archive.Rewound()
	r.log.last = "" // accept any predecessor for the next entry
	r.saver.schedule.Resume()
	r.loader.memory.publishUrgency(false)
	r.loader.startJobs(names)
	r.out.emit()
	r.saver.start(true)
	return base, ctx.Err()
}

// retake resumes the chain and returns the log's base as stored in Redis.
func (r *restorer) retake() (base replog.PartitionCheckpoint, err error) {
	values, err := r.fenceOf().Retake(r.ctx, r.env.Appending, r.env.Keys.Prefix, schema.RetakeScript, nil, r.replica.Position.String()).Slice()
	if err != nil {
		if checkpoint.IsFenced(err) {
			r.fence()
		}
		return base, err
	}
	return parseBase(values)
}

// check removes the marks that append.lua left with entries after a possible loss; see
// [replog.Void]. If it fails, as it may while a slot migrates, the partition goes on and tries again
// later. A mark that stays only makes the next owner ask the clients for what they have.
func (r *restorer) check() {
	if r.unchecked != (replog.ID{}) && r.fencedRun(r.ctx, schema.CheckedScript, nil, r.unchecked.String()) == nil {
		r.unchecked = replog.ID{}
	}
}

// checkUpto is check for the marks up to an entry.
func (r *restorer) checkUpto(id replog.ID) {
	r.unchecked = id
	r.check()
}

// compare makes the edges check, after each possible loss in Redis, whether their sessions are
// ahead of their rooms; see [replog.Replica.CompareAll].
func (r *restorer) compare() {
	if r.phase() != serving {
		return
	}
	if outputs, due := r.replica.CompareAll(); due {
		r.out.Add(outputs)
		r.out.emit()
		r.loader.fetch(r.loader.Live())
	}
}
