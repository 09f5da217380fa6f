package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// fetchTimeout is how long a small room may take to read. Its log is not trimmed meanwhile.
const fetchTimeout = 5 * time.Second

// ErrNotFetched is wrapped by the errors of reading a room from the archive.
var ErrNotFetched = errors.New("the room cannot be read from the archive")

var errSilent = errors.New("the archive does not answer")

// Enter keeps a room in Redis until it is [Partition.Evicted]. The owner calls it before it reads the
// room's checkpoint.
func (p *Partition) Enter(name string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	r := p.trackLocked(name)
	r.resident = true
	p.mu.Unlock()
	r.redis.Lock() // a removal that has begun ends first
	defer r.redis.Unlock()
}

// Loaded notes the position of the checkpoint from which the owner has loaded a room.
func (p *Partition) Loaded(name string, applied replog.ID) {
	p.with(name, func(r *tracked) bool {
		r.loaded = cmp.Or(r.loaded, applied.String())
		return true
	})
}

// Thaw gives a room that has no checkpoint one, from the archive or empty. before is the partition
// before the first item that waits for the room. An error that does not wrap [ErrNotFetched] is from
// afford or from Redis.
func (p *Partition) Thaw(ctx context.Context, name string, before replog.PartitionCheckpoint, afford func(int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	began := room.Clock(time.Now())
	cold, err := p.Fetch(ctx, name, afford)
	if err != nil {
		return nil, nil, err
	}
	if !flow.Until(ctx, p.adopted) {
		return nil, nil, ctx.Err()
	}
	p.mu.Lock()
	r, born := p.trackLocked(name), p.born
	p.mu.Unlock()
	var was *replog.Archived
	if cold != nil {
		p.config.Counts.Fetched.Add(1)
		position, _ := replog.ParseID(cold.Place.Position) // zero if a single node wrote it
		was = &replog.Archived{Snapshot: cold.Snapshot, Position: position, SameLog: cold.Place.Born == born}
		gaps := cold.Snapshot.Forgotten()
		was.Stale = len(gaps) > 0 && gaps[len(gaps)-1].Before >= began
	}
	now := max(room.Clock(time.Now()), p.env.Lease.Now()/10)
	snapshot, applied := replog.Thawed(was, before, now)
	c := &checkpoint.Checkpoint{Applied: applied.String(), Snapshot: snapshot, Format: p.config.Written(), EvenIfEmpty: true}
	r.redis.Lock()
	defer r.redis.Unlock()
	if err := ctx.Err(); err != nil { // a later load may have finished
		return nil, nil, err
	}
	stored, err := p.config.Checkpoints.Save(ctx, p.owner.Fence, name, c, nil)
	p.owner.Refused(err)
	return c, stored, err
}

// silence remembers what does not answer, so that reads of it fail at once: partitions are neither trimmed
// nor handed over while rooms keep waiting.
type silence struct {
	rooms sync.Map    // room → when a read of it timed out
	total atomic.Bool // so did a read of another room, and none has been answered since
}

// Fetch reads a room from the archive, or returns nil if it has none.
func (a *Archiver) Fetch(ctx context.Context, name string, afford func(int) error) (*archive.Room, error) {
	if _, slow := a.silence.rooms.Load(name); slow || a.silence.total.Load() {
		return nil, fmt.Errorf("%w: %w", ErrNotFetched, errSilent)
	}
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(fetchTimeout, func() { cancel(errSilent) })
	defer timer.Stop()
	var unaffordable error
	r, err := a.config.Hold.Fetch(reading, name, func(bytes int) error {
		if timer.Stop(); afford != nil {
			unaffordable = afford(bytes)
		}
		timer.Reset(timeFor(fetchTimeout, bytes))
		return unaffordable
	})
	switch {
	case err == nil || unaffordable != nil || ctx.Err() != nil:
		return r, err
	case reading.Err() != nil:
		err = errSilent
		a.silence.rooms.Store(name, time.Now())
	}
	return nil, fmt.Errorf("%w: %w", ErrNotFetched, a.note(ctx, "a room cannot be read from the archive; it stays closed", name, err))
}

// probe finds out whether an archive that has failed answers, and lets slow rooms be read again.
func (a *Archiver) probe(ctx context.Context) {
	const patience = 2 * time.Second
	suspect := a.silence.total.Load()
	a.silence.rooms.Range(func(name, at any) bool {
		if suspect = true; time.Since(at.(time.Time)) > fetchTimeout {
			a.silence.rooms.Delete(name)
		}
		return true
	})
	s := a.Status()
	idle := s.Pending+s.Copying == 0 // otherwise the next write tells
	if !suspect && (s.Err == nil || !idle) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := a.config.Store.Summaries(ctx, []string{"weft"}) // any room would do
	if err == nil && a.silence.total.Swap(false) {
		a.silence.rooms.Clear()
	} else if err != nil && suspect && ctx.Err() != nil {
		a.silence.total.Store(true)
	}
	if err == nil && idle && a.config.Hold.Confirm(ctx) == nil {
		a.failure.Store(nil)
	}
}
