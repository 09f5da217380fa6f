package archive

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Progress is reported by [Archive.Verify] and [Archive.Copy] after each room, one call at a time. The
// numbers are totals so far.
type Progress struct {
	Room    string // empty for a problem that belongs to no room
	Rooms   int    // those with problems too
	Objects int    // read or copied, heads included
	Skipped int    // rooms that the target of a copy already had as they are
	Bytes   int64  // of the objects, as stored
	Err     error  // this room's problem
}

func (p *Progress) count(bytes int64) { p.Objects, p.Bytes = p.Objects+1, p.Bytes+bytes }

// roomsAtOnce bounds the rooms that a walk has in memory.
const roomsAtOnce = 8

// walk goes through a whole archive, and does not stop at problems.
type walk struct {
	report func(Progress) // may be nil

	mu       sync.Mutex
	total    Progress
	problems int
	first    error
}

// add reports one step.
func (w *walk) add(p Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := &w.total
	*t = Progress{Room: p.Room, Rooms: t.Rooms + p.Rooms, Objects: t.Objects + p.Objects, Skipped: t.Skipped + p.Skipped, Bytes: t.Bytes + p.Bytes, Err: p.Err}
	if p.Err != nil {
		if w.problems++; w.first == nil {
			w.first = p.Err
		}
	}
	if w.report != nil {
		w.report(*t)
	}
}

// problem reports err unless it is nil.
func (w *walk) problem(err error) {
	if err != nil {
		w.add(Progress{Err: err})
	}
}

// rooms calls do for the room of each key that is a head's, in parallel.
func (w *walk) rooms(ctx context.Context, keys []string, do func(id string, p *Progress) error) error {
	var g errgroup.Group
	g.SetLimit(roomsAtOnce)
	for _, key := range keys {
		if id, ok := idOf(key); ok {
			g.Go(func() error {
				p := Progress{Room: id, Rooms: 1}
				if p.Err = do(id, &p); ctx.Err() == nil {
					w.add(p)
				}
				return ctx.Err()
			})
		}
	}
	return g.Wait()
}

// err sums up the problems.
func (w *walk) err() error {
	if w.problems > 1 {
		return fmt.Errorf("%d problems, of which the first is: %w", w.problems, w.first)
	}
	return w.first
}
