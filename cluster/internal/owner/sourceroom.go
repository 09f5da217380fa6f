package owner

import (
	"context"
	"errors"
	"fmt"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
)

// Load reads a room's checkpoint. It retries on Redis errors, so an error means that the checkpoint
// is unreadable. It does not wait for memory: the replica calls it to replace a broken room.
func (s *source) Load(name string) (*replog.RoomCheckpoint, error) {
	return s.load(name, loadHooks{failed: func() {}})
}

// loadHooks are the loader's part in a load. Only failed is set for a room that is in memory.
type loadHooks struct {
	reserve func(stored int) error // see [checkpoint.Store.LoadAfter]
	failed  func()                 // called after each attempt that fails
	// reopensGone means that a room that is gone is thawed, since its row may be back. A takeover leaves it deleted:
	// nobody has asked for it, and the entries that are replayed are those of the old room.
	reopensGone bool
	// thaw is called if the archive decides what the room is. It stores the checkpoint that it returns.
	thaw func() (*checkpoint.Checkpoint, *checkpoint.Stored, error)
	// replace is called if a corrupt checkpoint may be replaced, and does the same.
	replace func() (*checkpoint.Checkpoint, *checkpoint.Stored, error)
}

// load is like Load, with hooks.
func (s *source) load(name string, hooks loadHooks) (*replog.RoomCheckpoint, error) {
	var c *replog.RoomCheckpoint
	s.archive.Pin(name)
	err := s.retry("a room cannot be loaded", func(ctx context.Context) (err error) {
		c, err = s.tryLoad(ctx, name, hooks)
		if err != nil {
			hooks.failed()
		}
		if errors.Is(err, room.ErrBadSnapshot) {
			return fmt.Errorf("%w: %w", errUnreadable, err)
		}
		return err
	})
	if err != nil {
		if s.ctx.Err() == nil && !errors.Is(err, errLoadCanceled) && !errors.As(err, new(*format.UnknownError)) {
			failures := s.config.Counts.LoadFailures.Add(1)
			s.loadFailureLog.Do(func() {
				s.env.Log.Error("the room cannot be loaded; it stays closed and its stored data is left untouched", "room", name, "error", err, "failures", failures)
			})
		}
		return nil, err
	}
	s.config.Counts.Loads.Add(1)
	s.config.Damaged.Remove(s.ctx, name)
	if c != nil {
		s.archive.Loaded(name, c.Applied)
	}
	return c, nil
}

// tryLoad is one attempt to load a room. The result is nil if the room has no checkpoint.
func (s *source) tryLoad(ctx context.Context, name string, hooks loadHooks) (*replog.RoomCheckpoint, error) {
	c, err := decodeCheckpoint(s.config.Store.LoadAfter(ctx, s.number, name, hooks.reserve))
	switch {
	case checkpoint.IsCorrupt(err):
		return s.onCorrupt(ctx, name, hooks, err)
	case err != nil || s.archive == nil:
		return c, err
	case c == nil && hooks.thaw == nil:
		return nil, fmt.Errorf("%w: Redis has lost it", errUnreadable) // the room has had one
	case c == nil, hooks.reopensGone && c.Snapshot.Deleted() && s.archive.Gone(name):
		return decodeCheckpoint(hooks.thaw())
	}
	return c, nil
}

// onCorrupt lists a room as damaged and returns damage, unless a restore or an erasure has allowed its replacement.
func (s *source) onCorrupt(ctx context.Context, name string, hooks loadHooks, damage error) (*replog.RoomCheckpoint, error) {
	allowed, err := s.config.Damaged.MayReplace(ctx, name)
	if err != nil {
		return nil, err
	}
	if allowed && hooks.replace != nil {
		return decodeCheckpoint(hooks.replace())
	}
	s.config.Damaged.Add(ctx, name)
	return nil, damage
}

// decodeCheckpoint converts the results of a load for the replica.
func decodeCheckpoint(c *checkpoint.Checkpoint, stored *checkpoint.Stored, err error) (*replog.RoomCheckpoint, error) {
	if err != nil || c == nil {
		return nil, err
	}
	applied, err := replog.ParseID(c.Applied)
	if err != nil {
		return nil, fmt.Errorf("%w: its log position: %w", room.ErrBadSnapshot, err)
	}
	sent, err := replog.ParseSent(c.Sent)
	if err != nil {
		return nil, fmt.Errorf("%w: its receipts: %w", room.ErrBadSnapshot, err)
	}
	return &replog.RoomCheckpoint{Applied: applied, Sent: sent, Snapshot: c.Snapshot, Sessions: c.Sessions, EdgeOf: c.EdgeOf, Stored: stored}, nil
}
