package owner

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// phase is what a partition is doing. It only moves down this list, except that a failed release
// returns to the phase before it.
type phase int32

const (
	catchingUp phase = iota // receiving what the previous owner has sent to this node
	replaying               // applying the log as of the claim
	serving                 // applying entries as they come
	stopped                 // it has data that this node cannot read; see stoppage
	releasing               // giving it to another node, so refused writes are expected
)

// tenure is this node's ownership of a partition in one epoch, and is shared by the partition's parts. It
// knows none of them. Their writes pass its fence, and their tasks end with its context. Any
// goroutine may use it.
type tenure struct {
	env               *nodeenv.Env
	config            *Config
	verifier          *verifier
	archive           *archiver.Partition // nil if there is no archive
	number            int                 // of the partition
	epoch             uint64              // counts the partition's owners; Redis refuses the writes of earlier ones
	ctx               context.Context
	cancel            context.CancelFunc
	tasks             sync.WaitGroup
	woken             chan struct{} // something needs checking
	rollbackSuspected chan struct{} // Redis may have lost writes

	chain         checkpoint.Chain          // the last write and the last entry read, which Redis must still have
	currentPhase  atomic.Int32              // only the partition's goroutine changes it
	fenced        atomic.Bool               // another node owns it; send nothing more
	redisAttempts atomic.Int64              // attempts made by retry
	verified      atomic.Pointer[time.Time] // when Redis last had all that the owner wrote and read
}

func newTenure(env *nodeenv.Env, c *Config, v *verifier, number int, epoch uint64) *tenure {
	t := &tenure{env: env, config: c, verifier: v, number: number, epoch: epoch, woken: make(chan struct{}, 1), rollbackSuspected: make(chan struct{}, 1)}
	t.ctx, t.cancel = context.WithCancel(env.Ctx)
	t.verified.Store(new(time.Now()))
	return t
}

func (t *tenure) phase() phase     { return phase(t.currentPhase.Load()) }
func (t *tenure) enter(next phase) { t.currentPhase.Store(int32(next)) }
func (t *tenure) wake()            { flow.Wake(t.woken) }

// Place and IsFenced implement [delivery.Owner].
func (t *tenure) Place() (partition int, epoch uint64) { return t.number, t.epoch }
func (t *tenure) IsFenced() bool                       { return t.fenced.Load() }

// recordOwnership records a change of ownership in the journal.
func (t *tenure) recordOwnership(cause string, took time.Duration) {
	t.env.Journal.Note(journal.Entry{Kind: journal.Ownership, Cause: cause, Partitions: []int{t.number}, Seconds: took.Seconds()})
}

// fence ends the partition without further output, because another node owns it.
func (t *tenure) fence() {
	wasFenced := t.fenced.Swap(true)
	if !wasFenced && t.phase() != releasing {
		t.config.Counts.Fenced.Add(1)
		t.recordOwnership("lost", 0)
		t.env.Log.Info("another node has taken over a partition", "partition", t.number, "epoch", t.epoch)
	}
	t.cancel()
}

// redisFull reports whether the partition's Redis is full and needs the log's space back.
func (t *tenure) redisFull() bool { return t.env.Headroom.Of(t.ctx, t.number).Full() }

// fenceOf returns the identity and chain under which the owner writes.
func (t *tenure) fenceOf() checkpoint.Fence {
	return checkpoint.Fence{Partition: t.number, Epoch: t.epoch, Owner: t.env.ID, Chain: &t.chain}
}

// fencedRun runs a fenced script. If it is refused, the partition ends or checks what Redis has
// lost.
func (t *tenure) fencedRun(ctx context.Context, script *redis.Script, keys []string, args ...any) error {
	err := t.fenceOf().Run(ctx, t.env.Emitting, t.env.Keys.Prefix, script, keys, args...).Err()
	t.refused(err)
	return err
}

// refused reacts to a write that the fence rejected.
func (t *tenure) refused(err error) {
	switch {
	case checkpoint.IsFenced(err):
		t.fence()
	case checkpoint.IsRolledBack(err):
		flow.Wake(t.rollbackSuspected)
	}
}

// errUnreadable means that Redis has answered with data that is damaged or missing.
var errUnreadable = errors.New("unreadable checkpoint")

// retry calls do until Redis answers or the partition ends.
func (t *tenure) retry(what string, do func(context.Context) error) error {
	for {
		t.redisAttempts.Add(1)
		err := do(t.ctx)
		if err == nil || errors.Is(err, errUnreadable) || errors.Is(err, errLoadCanceled) || errors.Is(err, archiver.ErrNotFetched) || t.ctx.Err() != nil {
			return err
		}
		t.env.Outages.Failed(what, err)
		if !flow.Sleep(t.ctx, flow.Retry, nil) {
			return t.ctx.Err()
		}
	}
}

// rolledBack reports whether Redis has lost anything that the owner wrote or read.
func (t *tenure) rolledBack() (is bool) {
	_ = t.retry("cannot determine what Redis has lost", func(ctx context.Context) error {
		err := t.verifier.check(ctx, []*tenure{t})[0]
		is = checkpoint.IsRolledBack(err)
		if answered(err) {
			return nil
		}
		return err
	})
	return is
}

// confirm returns an error unless this node still owns the partition, and Redis has lost none of it.
func (t *tenure) confirm(ctx context.Context) error {
	err := t.verifier.check(ctx, []*tenure{t})[0]
	t.refused(err)
	return err
}

// recordFailure stores a field of [replog.Failures] for the next owner; 0 removes it.
func (t *tenure) recordFailure(field string, value any) {
	_ = t.retry("cannot record that a message failed", func(ctx context.Context) error {
		if err := t.fencedRun(ctx, schema.BrokeScript, nil, field, value); !answered(err) {
			return err
		}
		return nil
	})
}
