// Package transfer copies rooms from a server, a data folder or Redis to a folder of files, and
// back.
package transfer

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// Rooms is a collection of rooms. Its methods match those of [room.Host], and writes are durable
// once they return.
type Rooms interface {
	List(ctx context.Context, o room.ListOptions) (rooms []room.Info, more bool, err error)
	Document(ctx context.Context, room string, keys ...string) (*room.Snapshot, error)
	Write(ctx context.Context, room string, w room.Write) (timestamp int64, err error)
	Create(ctx context.Context, room string, s *room.Snapshot) (room.Info, error)
}

// Source is where rooms come from.
type Source struct {
	// IDs yields the room ids. It stops after an error.
	IDs iter.Seq2[string, error]
	// Load reads a room. If it returns [room.ErrDeleted], the room is skipped.
	Load func(ctx context.Context, id string) (*room.Snapshot, error)
}

// FromRooms returns a source of all rooms in r.
func FromRooms(ctx context.Context, r Rooms) Source {
	return Source{Load: func(ctx context.Context, id string) (*room.Snapshot, error) { return r.Document(ctx, id) }, IDs: func(yield func(string, error) bool) {
		after := ""
		for {
			rooms, more, err := r.List(ctx, room.ListOptions{After: after, Limit: 1000})
			if err != nil {
				yield("", err)
				return
			}
			for _, r := range rooms {
				if !yield(r.ID, nil) {
					return
				}
				after = r.ID
			}
			if !more {
				return
			}
		}
	}}
}

// FromFolder returns a source of all rooms in a folder. Deleted rooms are detected only on load.
func FromFolder(f *store.Folder) Source {
	ids := f.Rooms()
	return Source{IDs: These(ids), Load: func(ctx context.Context, id string) (*room.Snapshot, error) {
		s, err := f.Load(ctx, id)
		if err == nil && s == nil {
			err = room.ErrNoRoom
			if _, listed := slices.BinarySearch(ids, id); listed {
				err = room.ErrDeleted
			}
		}
		return s, err
	}}
}

// These yields the given ids.
func These(ids []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, id := range ids {
			if !yield(id, nil) {
				return
			}
		}
	}
}

// Result is the outcome for one room.
type Result string

// The results.
const (
	Exported  Result = "exported"
	Created   Result = "created"
	Restored  Result = "restored"
	Unchanged Result = "unchanged" // already up to date
	Skipped   Result = "skipped"
	Failed    Result = "failed"
)

// Job holds the callbacks for a transfer of several rooms.
type Job struct {
	// Each is called with the result for each room, one call at a time. err explains a failure.
	Each func(id string, result Result, err error)
	// Hopeless reports whether an error makes it pointless to try other rooms.
	Hopeless func(error) bool
}

// atOnce is how many rooms are transferred concurrently.
const atOnce = 4

// run calls do for every room. A failed room does not stop the others. An error explains why some
// rooms were not attempted.
func (j *Job) run(ctx context.Context, ids iter.Seq2[string, error], do func(ctx context.Context, id string) (Result, error)) error {
	var reportMu sync.Mutex
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for id, err := range ids {
		if err != nil || working.Err() != nil {
			g.Go(func() error { return err })
			break
		}
		g.Go(func() error {
			result, err := do(working, id)
			if errors.Is(err, room.ErrDeleted) {
				result, err = Skipped, nil
			}
			if err != nil && (working.Err() != nil || j.Hopeless(err)) {
				return err
			}
			if err != nil {
				result = Failed
			}
			reportMu.Lock()
			defer reportMu.Unlock()
			j.Each(id, result, err)
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}
