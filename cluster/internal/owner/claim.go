package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/liveness"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// claimCandidate is a partition that may be claimed.
type claimCandidate struct {
	partition int
	// seenEpoch is its epoch in Redis. The claim fails if that has changed since.
	seenEpoch string
	// from is the owner that has released it to this node, if any.
	from string
	// ownerDead means that the claim is a takeover.
	ownerDead bool
	// deadSince is when that owner died.
	deadSince time.Time
	// restarted means that its owner has not run since this node started, so that the whole cluster may have been stopped.
	restarted bool
}

// A stray is a partition that Redis lists as this node's but that the node does not run, as when Redis
// has lost a release. Looking for strays takes a command for each partition.
const (
	// strayRounds is the number of rounds between two searches while strays are likely.
	strayRounds = 10
	// calmStrayRounds is that number at other times.
	calmStrayRounds = 120
	// strayRiskPeriod is how long after a change of the ring, or a sign of lost writes, strays are likely.
	strayRiskPeriod = 20 * time.Second
)

// straysDue reports whether to look for strays in a round. rollbackSuspected may be nil.
func straysDue(round int, ringChanged time.Time, rollbackSuspected *time.Time) bool {
	if time.Since(ringChanged) < strayRiskPeriod || (rollbackSuspected != nil && time.Since(*rollbackSuspected) < strayRiskPeriod) {
		return round%strayRounds == 0
	}
	return round%calmStrayRounds == 0
}

// claimable is the result of a search for partitions to claim.
type claimable struct {
	candidates []claimCandidate
	// moreLater means that there are others, which may not be claimed yet.
	moreLater bool
}

// findClaimable finds the wanted partitions that have no owner, and those among others that only this
// node can claim. An error means that some partitions could not be checked; the result has the rest.
func (o *Ownership) findClaimable(ctx context.Context, wanted, others []int) (found claimable, err error) {
	mine := len(wanted)
	wanted = append(wanted, others...)
	if len(wanted) == 0 {
		return found, nil
	}
	pipe := o.env.Control.Pipeline()
	for _, n := range wanted {
		pipe.HMGet(ctx, o.env.Keys.Own(n), "epoch", "owner", "released")
	}
	cmds, err := pipe.Exec(ctx)
	for at, cmd := range cmds {
		values := cmd.(*redis.SliceCmd).Val()
		if cmd.Err() != nil || len(values) < 3 { // the others may be on a reachable master
			continue
		}
		epoch, _ := values[0].(string)
		owner, _ := values[1].(string)
		released, _ := values[2].(string)
		record := liveness.Record{Epoch: epoch, Owner: owner, Released: released == "1"}
		c := o.env.Lease.Others.Claim(record, at < mine)
		found.moreLater = found.moreLater || c.Later
		if c.Allowed {
			restarted := owner != o.env.ID && !o.env.Lease.Others.Leased(owner)
			found.candidates = append(found.candidates, claimCandidate{partition: wanted[at], seenEpoch: c.Epoch, ownerDead: c.Takeover, deadSince: c.Since, restarted: restarted})
		}
	}
	return found, err
}

// claimBatchSize is how many claims share a pipeline. If a pipeline times out, all its claims fail, even those that Redis
// has answered. So a slow Redis must be able to finish one, or the node would repeat the same claims for ever.
const claimBatchSize = 16

// claim claims partitions, unless another node gets them first.
func (o *Ownership) claim(ctx context.Context, candidates []claimCandidate) error {
	var errs []error
	for batch := range slices.Chunk(candidates, claimBatchSize) {
		errs = append(errs, o.claimBatch(ctx, batch))
	}
	return errors.Join(errs...)
}

func (o *Ownership) claimBatch(ctx context.Context, candidates []claimCandidate) error {
	k := o.env.Keys
	pipe := o.env.Control.Pipeline()
	now := strconv.FormatInt(time.Now().UnixMicro(), 10)
	evals := make([]*redis.Cmd, len(candidates))
	for at, c := range candidates {
		n := c.partition
		evals[at] = schema.ClaimScript.Eval(ctx, pipe, []string{k.Own(n), k.Meta(n), k.Log(n), k.Base(n)}, c.seenEpoch, o.env.ID, now, c.ownerDead,
			c.restarted && o.config.Archiver.UsesAppStorage())
	}
	_, _ = pipe.Exec(ctx) // each has its own error
	var errs []error
	for at, c := range candidates {
		got, err := parseClaimed(evals[at])
		switch {
		case errors.Is(err, redis.Nil): // another node was faster
		case err != nil:
			errs = append(errs, fmt.Errorf("partition %d: %w", c.partition, err))
		default:
			if c.ownerDead {
				o.config.Counts.Takeovers.Add(1)
			}
			got.from = c.from
			got.orphanedAt = c.deadSince
			got.previousEpoch = c.seenEpoch
			o.own(c.partition, got)
		}
	}
	return errors.Join(errs...)
}

// own starts running a claimed partition.
func (o *Ownership) own(n int, c claimed) {
	p := newPartition(o, n, c)
	o.mu.Lock()
	before := o.owned[n]
	o.owned[n] = p
	o.mu.Unlock()
	if before != nil {
		before.fence()
	}
	o.config.Counts.Claims.Add(1)
	o.env.Tasks.Go(func() {
		go p.run(c)
		p.watchdog.supervise(p.finished, func() (*replog.Trying, int64) { return p.replica.Trying(), p.redisAttempts.Load() })
	})
}
