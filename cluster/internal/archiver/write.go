package archiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/store/archive"
)

// writeTimeout is how long the write of a small room may take.
const writeTimeout = 30 * time.Second

// writeDue writes each changed room when its time has come, until ctx ends.
func (p *Partition) writeDue(ctx context.Context, tasks *sync.WaitGroup) {
	if !flow.Until(ctx, p.adopted) {
		return
	}
	for {
		names, wait := p.takeDue()
		for _, name := range names {
			tasks.Go(func() {
				defer p.end(name)
				if p.writing.Acquire(ctx) == nil {
					defer p.writing.Release()
					_ = p.update(ctx, name) // logged, and retried
				}
			})
		}
		if !flow.Sleep(ctx, wait, p.woken) {
			return
		}
	}
}

// takeDue reserves the rooms that are due and have a checkpoint, and asks for the missing checkpoints.
// It also returns how long it is until the next room is due.
func (p *Partition) takeDue() (names []string, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, wait := time.Now(), time.Hour
	for name, r := range p.rooms {
		if r.since == 0 || r.working {
			continue
		}
		if left := r.next.Sub(now); left > 0 && (!p.hurry || r.failing) {
			wait = min(wait, left)
			continue
		}
		if r.wanted == (replog.ID{}) || r.urgent {
			r.wanted, r.urgent = r.changed, false
		}
		if r.wanted.After(r.stored) {
			p.owner.Wake()
			wait = min(wait, flow.Retry) // the owner may be busy with another save
			continue
		}
		r.wanted, r.working = replog.ID{}, true
		names = append(names, name)
	}
	return names, wait
}

// update writes the checkpoint of a reserved room to the archive, and then notes what is left.
func (p *Partition) update(ctx context.Context, name string) (err error) {
	p.mu.Lock()
	r := p.rooms[name]
	c := &state{snapshot: r.snapshot, applied: r.stored}
	p.mu.Unlock()
	if c.snapshot == nil {
		c, err = p.read(ctx, name)
		defer c.claim.Free()
	}
	if err == nil {
		err = p.put(ctx, name, r, c, false)
	}
	if err == nil {
		err = p.settle(ctx, name, r, c)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.failing = err != nil; err == nil {
		r.retry.Reset()
	} else {
		r.next = time.Now().Add(r.retry.Next())
	}
	if errors.Is(err, errRecovered) {
		return err
	}
	return p.note(ctx, "a room is not archived yet; its changes are in Redis, and the write will be retried", name, err)
}

// state is a room's checkpoint.
type state struct {
	snapshot *room.Snapshot
	applied  replog.ID
	stored   *checkpoint.Stored // nil if it was not read from Redis, or there is none
	claim    *budget.Claim
}

// read reads a room's checkpoint. The caller must free the claim, even after an error.
func (p *Partition) read(ctx context.Context, name string) (*state, error) {
	s := &state{snapshot: new(room.Snapshot), claim: p.config.Budget.Claim(budget.Loading).For(name)}
	c, stored, err := p.config.Checkpoints.LoadAfter(ctx, p.number, name, func(bytes int) error {
		if s.claim.Free(); !s.claim.Grow(ctx.Done(), budget.LoadedSize(bytes, p.config.MaxDocumentBytes)) {
			return ctx.Err()
		}
		return nil
	})
	if err != nil || c == nil {
		return s, err
	}
	s.snapshot, s.stored = c.Snapshot, stored
	s.applied, err = replog.ParseID(c.Applied)
	return s, err
}

// errRecovered means that a room has just been given changes from the archive, and must be written again.
var errRecovered = errors.New("the room has been given the changes that Redis lost")

// put writes a checkpoint of a reserved room to the archive. If the archive is ahead of it, Redis has
// rolled back. The room then gets the missing changes, as it would from a returning client.
func (p *Partition) put(ctx context.Context, name string, r *tracked, c *state, final bool) error {
	if c.stored == nil && c.applied == (replog.ID{}) && c.snapshot.Timestamp() == 0 {
		return nil // it has no checkpoint, so the archive has all there is
	}
	ctx, cancel := context.WithTimeout(ctx, timeFor(writeTimeout, c.snapshot.Size()))
	defer cancel()
	p.mu.Lock()
	place := archive.Place{Born: p.born, Position: c.applied.String()}
	p.mu.Unlock()
	err := r.write(ctx, archive.Update{
		Snapshot: c.snapshot, Place: place, Confirm: p.owner.Confirm, Final: final, Recovered: r.recovered,
		Changes: func(ctx context.Context, after int64) ([]room.Change, error) {
			return p.changesAfter(ctx, name, r, after)
		},
	})
	ahead, is := errors.AsType[*archive.AheadError](err)
	if !is {
		if err == nil {
			r.recovered = 0
			p.failure.Store(nil)
			p.config.Counts.Writes.Add(1)
		}
		return err
	}
	if err := p.owner.Confirm(ctx); err != nil { // the next owner may have written it
		return err
	}
	if err := p.config.Recover(ctx, name, ahead.Room.Snapshot); err != nil {
		return fmt.Errorf("the archive has changes that Redis has lost, and the room did not take them: %w", err)
	}
	p.env.Log.Warn("Redis has lost changes of a room; they were taken from the archive", "room", name)
	r.recovered = ahead.Room.Snapshot.Timestamp()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dueLocked(r, uint64(p.env.Lease.Now()/1000))
	return errRecovered
}

// settle removes what the archive now has from a room's tail, and the room from the set of due ones
// unless it has changed again.
func (p *Partition) settle(ctx context.Context, name string, r *tracked, c *state) error {
	r.redis.Lock()
	defer r.redis.Unlock()
	p.mu.Lock()
	r.drop(p.Archiver, r.upto(c.snapshot.Timestamp()))
	since, rest := r.sinceAfter(c.applied), r.changes[:r.flushed]
	p.mu.Unlock()
	if err := p.mark(ctx, name, since, true, rest); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r.since = 0
	if since = r.sinceAfter(c.applied); since == 0 {
		r.snapshot, r.urgent = nil, false
	} else if p.dueLocked(r, since); r.urgent {
		r.next = time.Now()
	}
	return nil
}

// sinceAfter returns the time of the oldest change after a position, or 0 if there is none. The tail
// must begin there.
func (r *tracked) sinceAfter(at replog.ID) uint64 {
	switch {
	case !r.changed.After(at):
		return 0
	case len(r.changes) > 0:
		return uint64(room.FromClock(r.changes[0].Time).UnixMilli())
	}
	return r.changed.MS
}

// copier compares the rooms that adopt.lua has listed with the archive, and writes those that differ.
type copier struct {
	skip int64 // rooms that have failed in this round
}

// giveUpAfter is how many rooms in a row may fail before a round of background work pauses.
const giveUpAfter = 3

func (c *copier) run(ctx context.Context, p *Partition) (err error) {
	due := p.env.Keys.Due(p.number)
	for failed := 0; failed < giveUpAfter; {
		p.mu.Lock()
		idle := p.copying == 0
		p.mu.Unlock()
		if idle {
			return nil
		}
		pipe := p.env.Storing.Pipeline()
		left, next := pipe.ZCount(ctx, due, "0", "0"), pipe.ZRangeByScore(ctx, due, &redis.ZRangeBy{Min: "0", Max: "0", Offset: c.skip, Count: 1})
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
		p.mu.Lock()
		p.copying = int(left.Val())
		p.mu.Unlock()
		if len(next.Val()) == 0 {
			if c.skip = 0; left.Val() > 0 {
				return errBusy // some have failed
			}
			return nil
		}
		name := next.Val()[0]
		err = p.inBackground(ctx, func() error {
			if p.Holds(name) {
				return errBusy // it is written when its time comes
			}
			if _, err := p.begin(name); err != nil {
				return err
			}
			defer p.end(name)
			return p.update(ctx, name)
		})
		if failed++; err == nil {
			failed = 0
		} else {
			c.skip++
		}
	}
	return err
}
