package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// partitionSource gives the replica access to Redis.
type partitionSource struct{ p *partition }

// retry calls do until Redis answers or the partition ends.
func (s partitionSource) retry(what string, do func(context.Context) error) error {
	for {
		s.p.reads.Add(1)
		err := do(s.p.ctx)
		if err == nil || errors.Is(err, errUnreadable) || errors.Is(err, errLoadCanceled) || s.p.ctx.Err() != nil {
			return err
		}
		s.p.env.Trouble.Note(what, err)
		if !flow.Sleep(s.p.ctx, flow.Retry, nil) {
			return s.p.ctx.Err()
		}
	}
}

var errUnreadable = errors.New("unreadable checkpoint")

func (s partitionSource) Live() (rooms []string) {
	_ = s.retry("rooms cannot be listed", func(ctx context.Context) (err error) {
		rooms, err = s.p.config.Store.Live(ctx, s.p.number)
		return err
	})
	slices.Sort(rooms)
	return rooms
}

// read returns the next log entries and whether there may be more.
func (s partitionSource) read(allowed *redisx.Allowance, after replog.ID, upto string) (entries []logEntry, more bool, err error) {
	var list []redis.XMessage
	err = s.retry("the log cannot be read", func(ctx context.Context) (err error) {
		count := allowed.Entries()
		list, err = s.p.env.Reading.XRangeN(ctx, s.p.env.Keys.Log(s.p.number), "("+after.String(), upto, int64(count)).Result()
		if err != nil {
			allowed.Failed()
		}
		more = len(list) == count
		return err
	})
	allowed.Took([]redis.XStream{{Messages: list}})
	return logEntries(list), more, err
}

// Base reads where the log begins.
func (s partitionSource) Base() (base replog.PartitionCheckpoint) {
	_ = s.retry("cannot find the start of the log", func(ctx context.Context) error {
		values, err := s.p.env.Storing.HMGet(ctx, s.p.env.Keys.Base(s.p.number), "position", "edges", "voids").Result()
		if err == nil {
			base, err = parseBase(values)
		}
		return err
	})
	return base
}

func (s partitionSource) History(base, upto replog.ID, yield func(replog.ID, *replog.Batch)) {
	var allowed redisx.Allowance
	for after, more := base, true; more && upto.After(after); {
		var entries []logEntry
		var err error
		if entries, more, err = s.read(&allowed, after, upto.String()); err != nil {
			return
		}
		for _, e := range entries {
			after = e.ID
			if b, err := e.Batch(); err == nil {
				s.p.noteLarge(e.ID, &b)
				yield(e.ID, &b)
			}
		}
	}
}

// Broke waits for any save in progress: the log must not be trimmed while a room is rebuilt from
// it, and data that Redis has lost must be restored first. A trim with an unknown outcome cannot
// take effect afterwards, because the note is a later link in the chain.
func (s partitionSource) Broke(at replog.Place, room, session string, tries int) {
	p := s.p
	if p.saving != nil {
		p.saved(<-p.saving)
	}
	p.config.Counts.Panics.Add(1)
	p.env.Log.Error("a message caused a panic in the room's engine; rebuilding the room", "room", room, "session", session, "failures", tries)
	s.Note(at, tries)
}

func (s partitionSource) Note(at replog.Place, tries int) { s.note(at.String(), tries) }

func (s partitionSource) Begin(id replog.ID) { s.note("suspect", id.String()) }

// note stores a count or an id in the base hash; 0 removes it.
func (s partitionSource) note(what string, n any) {
	_ = s.retry("cannot record that a message failed", func(ctx context.Context) error {
		err := s.p.fencedRun(ctx, schema.BrokeScript, nil, what, n)
		if checkpoint.IsFenced(err) || checkpoint.IsForgotten(err) {
			return fmt.Errorf("%w: %w", errUnreadable, err) // retrying would not help
		}
		return err
	})
}

// Load reads a room's checkpoint. It retries on Redis errors, so an error means that the checkpoint
// is unreadable. It does not wait for memory: the replica calls it to replace a broken room.
func (s partitionSource) Load(name string) (*replog.RoomCheckpoint, error) {
	return s.load(name, nil, func() {})
}

// load is like Load; for afford, see [checkpoint.Store.LoadAfter]. It calls failed after each
// attempt that fails.
func (s partitionSource) load(name string, afford func(stored int) error, failed func()) (*replog.RoomCheckpoint, error) {
	p := s.p
	var c *checkpoint.Checkpoint
	var stored *checkpoint.Stored
	err := s.retry("a room cannot be loaded", func(ctx context.Context) (err error) {
		c, stored, err = p.config.Store.LoadAfter(ctx, p.number, name, afford)
		if err != nil {
			failed()
		}
		if errors.Is(err, room.ErrBadSnapshot) {
			return fmt.Errorf("%w: %w", errUnreadable, err)
		}
		return err
	})
	if err != nil {
		if p.ctx.Err() == nil && !errors.Is(err, errLoadCanceled) && !errors.As(err, new(*format.UnknownError)) {
			failures := p.config.Counts.LoadFailures.Add(1)
			p.all.unloaded.Do(func() {
				p.env.Log.Error("the room cannot be loaded; it stays closed and its stored data is left untouched", "room", name, "error", err, "failures", failures)
			})
		}
		return nil, err
	}
	p.config.Counts.Loads.Add(1)
	if c == nil {
		return nil, nil
	}
	applied, err := replog.ParseID(c.Applied)
	if err != nil {
		return nil, err
	}
	sent, err := replog.ParseSent(c.Sent)
	if err != nil {
		return nil, err
	}
	return &replog.RoomCheckpoint{Applied: applied, Sent: sent, Snapshot: c.Snapshot, Sessions: c.Sessions, EdgeOf: c.EdgeOf, Stored: stored}, nil
}
