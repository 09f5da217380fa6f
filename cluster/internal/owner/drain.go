package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
)

// Drain hands over all partitions and stops claiming. It aims to be done in a quarter of ctx's time.
// If the lease is not valid, Drain waits for
// it, but leaves time to close the sockets. It returns an error if some partitions are still owned.
func (o *Ownership) Drain(ctx context.Context) error {
	o.mu.Lock()
	o.leaving = true
	o.mu.Unlock()
	if by, limited := flow.QuarterOf(ctx); limited {
		o.handOvers.finishBy.Store(&by)
	}
	patient, cancel := flow.ThreeQuartersOf(ctx)
	defer cancel()
	for {
		list := o.list()
		if len(list) == 0 {
			return nil
		}
		if !o.env.Lease.Wait(patient) {
			return fmt.Errorf("partitions not handed over because the lease is no longer valid: %d", len(list))
		}
		s := o.assignment() // successors may have gone since the last round
		o.assigned.Store(&s)
		for _, p := range list {
			p.handover.request(s.owner(p.number, o.requiredVersion(p.number)))
		}
		again := time.After(contendInterval) // retry failed handovers
		for waiting := true; waiting && len(list) > 0; {
			select {
			case <-list[0].finished:
				list = list[1:]
			case <-again:
				waiting = false
			case <-ctx.Done():
				return fmt.Errorf("partitions not handed over in time: %d", len(o.list()))
			}
		}
	}
}

// ClaimUnfinished claims the unowned partitions in which something waits for an owner. It is for a leaving node whose
// requests no other node will answer. Call [Ownership.Drain] afterwards.
func (o *Ownership) ClaimUnfinished(ctx context.Context) error {
	left, err := o.unfinished(ctx)
	if err != nil {
		return err
	}
	found, err := o.findClaimable(ctx, slices.DeleteFunc(left, o.Owns), nil)
	return errors.Join(err, o.claim(ctx, found.candidates))
}

// Finish archives what other owners have left, for a node that is the last to leave. It follows Drain.
// It claims the unowned partitions that have log entries or rooms that are due, and releases them again.
func (o *Ownership) Finish(ctx context.Context) error {
	const again = 20 * time.Millisecond
	givenUp := map[int]error{} // partitions with rooms that the storage rejects
	for {
		left, err := o.unfinished(ctx)
		left = slices.DeleteFunc(left, func(n int) bool {
			_, is := givenUp[n]
			return is
		})
		var found claimable
		if err == nil {
			found, err = o.findClaimable(ctx, left, nil)
		}
		if err == nil && found.moreLater {
			err = errors.New("partitions cannot be claimed so soon after Redis was away")
		}
		err = errors.Join(err, o.claim(ctx, found.candidates))
		if err == nil && len(found.candidates) == 0 {
			return errors.Join(slices.Collect(maps.Values(givenUp))...) // the nodes that own the others will do the same
		}
		for list := o.list(); len(list) > 0 || err != nil; list = o.list() {
			for _, p := range list {
				replayed := p.phase() >= serving
				done := p.archive.Expedite()
				givesUp, why := p.archive.OnlyFailuresRemain()
				if replayed && givesUp {
					givenUp[p.number] = why
				}
				if replayed && (done || givesUp) {
					p.handover.request("")
				}
			}
			if !flow.Sleep(ctx, again, nil) {
				return fmt.Errorf("partitions with changes that are in Redis but not in the archive: %d: %w",
					len(list), cmp.Or(err, o.config.Archiver.Status().Err, ctx.Err()))
			}
			err = nil // an error costs one pause
		}
	}
}

// unfinished lists the partitions that have log entries, or rooms that are due to be archived.
func (o *Ownership) unfinished(ctx context.Context) (list []int, err error) {
	pipe := o.env.Control.Pipeline()
	var entries [replog.Partitions]*redis.IntCmd
	var due [replog.Partitions]*redis.IntCmd
	for n := range replog.Partitions {
		entries[n] = pipe.XLen(ctx, o.env.Keys.Log(n))
		due[n] = pipe.ZCard(ctx, o.env.Keys.Due(n))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	for n := range replog.Partitions {
		if entries[n].Val()+due[n].Val() > 0 {
			list = append(list, n)
		}
	}
	return list, nil
}
