package archiver

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/room"
)

// tail is Redis's copy of a room's unarchived changes. A replay skips what a checkpoint covers, so they
// are copied before each checkpoint, for the next owner. The copy may have duplicates and holes: the
// archive uses the changes that lead from one state to the next, and otherwise records a gap.
type tail struct {
	marked replog.ID // Redis knows that the room is due up to here
	upto   int64     // the timestamp of the last change that it has
	erased bool      // it has changes that must be removed
}

const (
	// maxTail is the size at which the tail in Redis is emptied.
	maxTail = 4 << 20
	// tailBytesPerCall is how many bytes one call adds. A change of over maxTailChange is left out.
	tailBytesPerCall, maxTailChange = 64 << 10, 512 << 10
	// maxTailState is the size of the largest document that goes with an import or an erasure.
	maxTailState = maxTail / 2
)

// Flush makes sure that the next owner would archive a room's changes. The owner calls it before each
// checkpoint of the room.
func (p *Partition) Flush(ctx context.Context, name string) error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	r := p.rooms[name]
	p.mu.Unlock()
	if r == nil {
		return nil
	}
	r.redis.Lock()
	defer r.redis.Unlock()
	p.mu.Lock()
	was, latest := r.tail, r.Latest()
	since, due := r.Since()
	_, changes := r.Changes.Split(was.upto)
	r.tail.erased = false
	p.mu.Unlock()
	if !was.erased && !(due && latest.After(was.marked)) {
		return nil
	}
	err := p.mark(ctx, name, since, was.erased, changes)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		r.tail.erased = r.tail.erased || was.erased
		return err
	}
	if r.tail.marked = latest; len(changes) > 0 {
		r.tail.upto = changes[len(changes)-1].Timestamp
	}
	return nil
}

// mark writes since when a room is due, if it is, and adds to its tail or replaces it. The caller holds
// the room's redis lock.
func (p *Partition) mark(ctx context.Context, name string, since time.Time, replace bool, changes []room.Change) error {
	var score int64 // on Redis's clock
	if !since.IsZero() {
		score = max(1, p.env.Lease.Now()/1000-time.Since(since).Milliseconds())
	}
	keys, limit := []string{p.env.Keys.Due(p.number), p.config.Checkpoints.TailKey(p.number, name)}, maxTail
	if p.env.Headroom.Of(ctx, p.number).Full() { // history must not keep the logs from being trimmed
		replace, changes = true, nil
	}
	if replace {
		limit = 0
	}
	for {
		var text []byte
		for ; len(changes) > 0 && len(text) < tailBytesPerCall; changes = changes[1:] {
			if len(changes[0].Patches) <= maxTailChange {
				text = appendChange(text, &changes[0])
			}
		}
		if err := p.run(ctx, schema.ArchiveDueScript, keys, name, score, limit, text).Err(); err != nil || len(changes) == 0 {
			return err
		}
		limit = maxTail
	}
}

// changesAfter returns a room's changes after a timestamp. It reads Redis only if earlier ones are not
// in memory, as after a takeover.
func (p *Partition) changesAfter(ctx context.Context, name string, r *tracked, after int64) ([]room.Change, error) {
	p.mu.Lock()
	changes := r.Changes.All()
	p.mu.Unlock()
	if len(changes) > 0 && changes[0].Before <= after {
		return changes, nil
	}
	text, err := p.env.Storing.Get(ctx, p.config.Checkpoints.TailKey(p.number, name)).Bytes()
	if err != nil && !errors.Is(err, redis.Nil) {
		return nil, err
	}
	return append(parseChanges(text), changes...), nil
}

func appendChange(b []byte, c *room.Change) []byte {
	for _, n := range [...]int64{c.Before, c.Timestamp, c.Time} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	client, flips := document.PackUser(c)
	for _, text := range [...]string{string(c.Kind), client, c.Subject} {
		b = replog.AppendText(b, text)
	}
	var state []byte
	if c.State != nil && c.State.Size() <= maxTailState {
		state, _ = c.State.MarshalJSON() // it cannot fail
	}
	return replog.AppendText(replog.AppendText(replog.AppendText(b, flips), c.Patches), state)
}

// parseChanges reads changes up to the first damaged one.
func parseChanges(text []byte) (list []room.Change) {
	for r := replog.NewReader(text); len(r.Data) > 0; {
		c := room.Change{
			Before: int64(r.Uint()), Timestamp: int64(r.Uint()), Time: int64(r.Uint()),
			Kind: document.ChangeKind(r.Text()), Client: string(r.Text()), Subject: string(r.Text()), Flips: r.Text(),
		}
		if patches := r.Text(); len(patches) > 0 {
			c.Patches = patches
		}
		document.UnpackUser(&c)
		if state := r.Text(); len(state) > 0 {
			c.State, _ = room.ParseSnapshot(state) // without it, the next snapshot is the end of the write
		}
		if r.Err == nil {
			list = append(list, c)
		}
	}
	return list
}
