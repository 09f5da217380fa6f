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
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// writeTimeout is how long the write of a small room may take.
const writeTimeout = 30 * time.Second

// writeDue writes each changed room when it is due, until ctx ends.
func (p *Partition) writeDue(ctx context.Context, tasks *sync.WaitGroup) {
	if !flow.Until(ctx, p.adopted) {
		return
	}
	for {
		due, wait := p.takeDue()
		for name, r := range due {
			tasks.Go(func() {
				if err := p.writing.Acquire(ctx); err != nil {
					p.end(name, r, nil, false, err)
					return
				}
				defer p.writing.Release()
				_ = p.update(ctx, name, r) // logged, and retried
			})
		}
		if !flow.Sleep(ctx, wait, p.woken) {
			return
		}
	}
}

// takeDue begins the writes of the rooms that are due and have a checkpoint, and asks for the missing
// checkpoints. It also returns how long it is until the next room is due.
func (p *Partition) takeDue() (due map[string]*tracked, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, wait, due := time.Now(), time.Hour, map[string]*tracked{}
	for name, r := range p.rooms {
		if p.expedited {
			r.delay = 0
		}
		switch wait = min(wait, r.Wait(now, r.delay)); {
		case r.Awaits(r.stored.applied):
			p.owner.Wake()
			wait = min(wait, flow.Retry) // the owner may be busy with another save
		case r.State() == writebehind.Due && r.Begin():
			due[name] = r
		}
	}
	return due, wait
}

// update carries out a write that has begun: it gives the archive the room's checkpoint, and then records what
// remains unarchived.
func (p *Partition) update(ctx context.Context, name string, r *tracked) (err error) {
	p.mu.Lock()
	c, onlyCompared := new(r.stored), !r.unarchived()
	p.mu.Unlock()
	if c.snapshot == nil {
		c, err = p.read(ctx, name)
		defer c.free()
	}
	p.mu.Lock()
	r.corrupt = checkpoint.IsCorrupt(err)
	p.mu.Unlock()
	if err == nil {
		// A final write does not put back a deleted room that the application has removed from its storage.
		err = p.put(ctx, name, r, c, onlyCompared && c.snapshot.Deleted())
	}
	p.recordFailure(ctx, name, r, err)
	r.redis.Lock() // so that no flush runs between the update of Redis and that of the tracked state
	defer r.redis.Unlock()
	if err == nil {
		err = p.markArchived(ctx, name, r, c)
	}
	p.end(name, r, c, false, err)
	if errors.Is(err, errRetryWrite) {
		return err
	}
	return p.recordError(ctx, "a room is not archived yet; its changes are in Redis, and the write will be retried", name, err)
}

// state is a room's checkpoint.
type state struct {
	snapshot *room.Snapshot
	applied  replog.ID
	stored   *checkpoint.Stored // nil if it was not read from Redis, or there is none
	grant    *budget.Grant
}

// free returns the memory of the checkpoint.
func (s *state) free() { s.grant.Release() }

// read reads a room's checkpoint. The caller must free the state, even after an error.
func (p *Partition) read(ctx context.Context, name string) (*state, error) {
	s := &state{snapshot: new(room.Snapshot)}
	c, stored, err := p.config.Checkpoints.LoadAfter(ctx, p.number, name, func(bytes int) (err error) {
		s.free()
		s.grant, err = p.env.Memory.Acquire(ctx, budget.Ask{Class: budget.Yields, For: budget.Loading, Bytes: budget.LoadedSize(bytes, p.config.MaxDocumentBytes), Key: name})
		return err
	})
	if err != nil || c == nil {
		return s, err
	}
	s.snapshot, s.stored = c.Snapshot, stored
	s.applied, err = replog.ParseID(c.Applied)
	return s, err
}

// errRetryWrite means that a room has just been given changes from the archive, or been erased because it is gone.
var errRetryWrite = errors.New("the room has been changed to fit the archive, and must be written again")

// put writes a checkpoint of a reserved room to the archive. If the archive is ahead of it, Redis has
// rolled back. The room then gets the missing changes, as it would from a returning client.
func (p *Partition) put(ctx context.Context, name string, r *tracked, c *state, final bool) error {
	if c.stored == nil && c.applied == (replog.ID{}) && c.snapshot.Timestamp() == 0 {
		return nil // it has no checkpoint, so the archive has all there is
	}
	if c.snapshot.Deleted() && p.Gone(name) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeoutFor(writeTimeout, c.snapshot.Size()))
	defer cancel()
	p.mu.Lock()
	place, recovered, loaded := archive.Place{Born: p.born, Position: c.applied.String()}, r.Recovered(), r.loaded
	p.mu.Unlock()
	err := r.write(ctx, archive.Update{
		Snapshot: c.snapshot, Place: place, Confirm: p.confirm, Final: final, Recovered: recovered, Loaded: loaded,
		Changes: func(ctx context.Context, after int64) ([]room.Change, error) {
			return p.changesAfter(ctx, name, r, after)
		},
	})
	if errors.Is(err, room.ErrGone) {
		return p.eraseGone(ctx, name, r)
	}
	ahead, is := errors.AsType[*archive.AheadError](err)
	if !is {
		p.mu.Lock()
		r.loaded = "" // even a write that has failed may have stored a later position
		p.mu.Unlock()
		if err == nil {
			p.clearGone(ctx, name)
			p.failure.Store(nil)
			p.config.Counts.Writes.Add(1)
		}
		return err
	}
	if err := p.confirm(ctx); err != nil { // the next owner may have written it
		return err
	}
	if err := p.config.Recover(ctx, name, ahead.Room.Snapshot); err != nil {
		return storageError{fmt.Errorf("the archive has changes that Redis has lost, and the room did not take them: %w", err)}
	}
	p.env.Log.Warn("the archive had changes of a room that Redis lacked; they were taken in", "room", name)
	p.mu.Lock()
	defer p.mu.Unlock()
	r.loaded = ""
	r.Ahead(ahead.Room.Snapshot.Timestamp())
	p.changedLocked(r, r.Latest(), 0)
	return errRetryWrite
}

// confirm returns an error unless this node owns the partition, and its cluster holds the archive.
func (p *Partition) confirm(ctx context.Context) error {
	if err := p.config.Lease.Confirm(ctx); err != nil {
		return err
	}
	return p.owner.Confirm(ctx)
}

// markArchived removes what the archive now has from a room's tail, and the room from the set of due ones
// unless it has changed again. The caller holds the room's redis lock.
func (p *Partition) markArchived(ctx context.Context, name string, r *tracked, c *state) error {
	p.mu.Lock()
	r.Changes.DropUpto(c.snapshot.Timestamp())
	rest, _ := r.Changes.Split(r.tail.upto)
	var since time.Time
	if r.Latest().After(c.applied) {
		since = time.Now()
	}
	p.mu.Unlock()
	return p.mark(ctx, name, since, true, rest)
}

// copier compares the rooms that adopt.lua has listed with the archive, and writes those that differ.
type copier struct {
	skip int64 // rooms that have failed in this round
}

// maxConsecutiveFailures is how many rooms in a row may fail before a round of background work pauses.
const maxConsecutiveFailures = 3

func (c *copier) run(ctx context.Context, p *Partition) (err error) {
	due := p.env.Keys.Due(p.number)
	for failed := 0; failed < maxConsecutiveFailures; {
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
			if p.HasUnarchived(name) {
				return errBusy // it is written when it is due
			}
			r, err := p.begin(name)
			if err != nil {
				return err
			}
			return p.update(ctx, name, r)
		})
		if failed++; err == nil {
			failed = 0
		} else {
			c.skip++
		}
		_, fromStorage := errors.AsType[storageError](err)
		p.mu.Lock()
		p.copyFailed = fromStorage
		p.mu.Unlock()
	}
	return err
}
