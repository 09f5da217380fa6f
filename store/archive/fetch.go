package archive

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// Place locates a room's archived state in the log of the node or cluster that wrote it.
type Place struct {
	Born     string // identifies a partition's log, or the time between two crashes of a single node
	Position string // the position in that log
}

// Room is a room as the archive has it.
type Room struct {
	Snapshot *room.Snapshot
	Place    Place

	saved int64 // the time at which the room's head was saved
}

// Load implements [room.Storage].
func (a *Archive) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	r, err := a.Fetch(ctx, id, nil)
	if r == nil {
		return nil, err
	}
	return r.Snapshot, nil
}

// Fetch reads a room, in at most three round trips in sequence. It returns nil only if the lease record is readable and
// the room has neither a head nor data. reserve, if not nil, is called with the document's size before the document is
// read, and its error ends the call. The error for a damaged or missing object names the object and wraps
// [room.ErrDamaged] and [room.ErrBadSnapshot].
func (a *Archive) Fetch(ctx context.Context, id string, reserve func(bytes int) error) (r *Room, err error) {
	err = a.store.WithHead(ctx, id, func(h *format.Head) (err error) {
		if reserve != nil {
			if err := reserve(int(min(h.Latest().Size+h.Weight, math.MaxInt32))); err != nil {
				return err
			}
		}
		r, err = a.readRoom(ctx, id, h)
		return err
	})
	return r, err
}

func (a *Archive) readRoom(ctx context.Context, id string, h *format.Head) (*Room, error) {
	doc, err := a.store.ReadDocument(ctx, id, h)
	if err != nil {
		return nil, err
	}
	return &Room{Snapshot: doc, Place: Place{Born: h.Born, Position: h.Position}, saved: h.Saved}, nil
}

// Summary describes a room from its head alone, without reading the document.
type Summary struct {
	Info   room.Info // Timestamp is set even if the room is deleted
	Exists bool      // whether the room exists for an application's backend; false after a deletion
}

// Summaries reads the heads of the given rooms in parallel. A room without a head is left out. A room with a damaged
// head counts as existing, and has only its id and [room.Info.Damaged].
func (a *Archive) Summaries(ctx context.Context, ids []string) (map[string]Summary, error) {
	var mu sync.Mutex
	all := make(map[string]Summary, len(ids))
	err := a.eachHead(ctx, ids, func(i int, h *format.Head, err error) error {
		s := Summary{Info: room.Info{ID: ids[i], Damaged: true}, Exists: true}
		if h != nil {
			s = Summary{Info: room.Info{ID: ids[i], Timestamp: h.Timestamp, Keys: h.Keys, Bytes: h.Bytes}, Exists: h.Exists}
			if h.Changed > 0 {
				s.Info.LastChange = new(meta.FromClock(h.Changed))
			}
		} else if !objects.IsDamage(err) {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		all[ids[i]] = s
		return nil
	})
	if err == nil && len(all) < len(ids) {
		err = a.store.CheckPresent(ctx)
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

// eachHead calls take in parallel with the result of reading each head.
func (a *Archive) eachHead(ctx context.Context, ids []string, take func(i int, h *format.Head, err error) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(objects.MaxConcurrentRequests)
	for i, id := range ids {
		g.Go(func() error {
			h, err := a.store.ReadHead(ctx, id)
			return take(i, h, err)
		})
	}
	return g.Wait()
}

// IDs lists the rooms that have a head, including deleted rooms, in bytewise order. It returns fewer than
// o.Limit only if there are no more.
func (a *Archive) IDs(ctx context.Context, o room.ListOptions) (ids []string, err error) {
	return a.store.IDs(ctx, o)
}

// ListRooms implements [room.Lister]. A room whose head is damaged is listed without a time.
func (a *Archive) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	ids, err := a.store.IDs(ctx, room.ListOptions{Prefix: prefix, After: after, Limit: limit})
	if err != nil {
		return nil, err
	}
	rooms := make([]room.Stored, len(ids))
	err = a.eachHead(ctx, ids, func(i int, h *format.Head, err error) error {
		if rooms[i].ID = ids[i]; h != nil {
			rooms[i].Changed = meta.FromClock(h.Saved)
		}
		if objects.IsDamage(err) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return rooms, nil
}
