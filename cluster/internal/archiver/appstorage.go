package archiver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// appStorage is a storage that cannot compare and swap. It keeps only documents.
type appStorage struct {
	storage *storage.Description
	log     *slog.Logger

	mu   sync.Mutex
	busy map[string]chan struct{} // rooms with a call in progress; closed when it ends
}

func (*appStorage) ID() string                                                  { return "storage" }
func (p *appStorage) isApp() bool                                               { return p.storage.Kind != storage.Unreadable }
func (*appStorage) Confirm(context.Context) error                               { return nil }
func (*appStorage) Close(context.Context, bool) error                           { return nil }
func (*appStorage) Rollbacks() (none writebehind.Rollbacks)                     { return none }
func (p *appStorage) acquire(context.Context, writebehind.Claim) (Lease, error) { return p, nil }
func (*appStorage) Sweep(context.Context, string) error                         { return nil }
func (*appStorage) Memos(context.Context) (map[string]string, error)            { return nil, nil }
func (*appStorage) UpdateMemos(context.Context, func(map[string]string)) error  { return nil }
func (*appStorage) DueCheck() func(context.Context, func(int) error)            { return nil }
func (*appStorage) Checks() (checks, mismatches int64)                          { return 0, 0 }

// call serializes the calls for one room, as [room.Storage] guarantees.
func (p *appStorage) call(ctx context.Context, id string, do func() error) (err error) {
	done := make(chan struct{})
	for {
		p.mu.Lock()
		other := p.busy[id]
		if other == nil {
			p.busy[id] = done
		}
		p.mu.Unlock()
		if other == nil {
			break
		}
		if !flow.Until(ctx, other) {
			return ctx.Err()
		}
	}
	defer func() {
		if v := recover(); v != nil {
			err = driver.LogPanic(p.log.With("room", id), "storage", v)
		}
		if err != nil {
			err = storageError{err}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.busy, id)
		close(done)
	}()
	return do()
}

func (p *appStorage) Fetch(ctx context.Context, id string, reserve func(int) error) (r *archive.Room, err error) {
	if sizeOf := p.storage.StoredSize; sizeOf != nil && reserve != nil {
		if err := reserve(int(sizeOf(id))); err != nil {
			return nil, err
		}
	}
	err = p.call(ctx, id, func() error {
		s, err := p.storage.Load(ctx, id)
		if errors.Is(err, room.ErrGone) {
			return nil
		}
		if s != nil && err == nil && (s.Len() > 0 || !s.SameAs(new(room.Snapshot))) { // an empty one is a column's default
			r = &archive.Room{Snapshot: s}
		}
		return err
	})
	return r, err
}

func (p *appStorage) Summaries(ctx context.Context, ids []string) (map[string]archive.Summary, error) {
	const maxConcurrent = 4 // each reads a whole document
	var mu sync.Mutex
	all := map[string]archive.Summary{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrent)
	for _, id := range ids {
		g.Go(func() error {
			r, err := p.Fetch(ctx, id, nil)
			if r != nil {
				info, exists := engine.StoredInfo(r.Snapshot, nil)
				mu.Lock()
				defer mu.Unlock()
				all[id] = archive.Summary{Info: info, Exists: exists}
			}
			return err
		})
	}
	return all, g.Wait()
}

func (p *appStorage) IDs(ctx context.Context, o room.ListOptions) (ids []string, err error) {
	list, err := p.storage.ListRooms(ctx, o.Prefix, o.After, o.Limit)
	for _, r := range list {
		ids = append(ids, r.ID)
	}
	return ids, err
}

func (p *appStorage) Writer(id string) writer {
	var last *room.Snapshot // what the storage is known to hold
	saved := int64(-1)      // the timestamp that it was last given
	return func(ctx context.Context, u archive.Update) error {
		had := last
		last = nil
		if had == nil || u.Final || u.Snapshot.Deleted() {
			r, err := p.Fetch(ctx, id, nil)
			switch {
			case err != nil:
				return err
			case r == nil && u.Snapshot.Deleted() && (u.Final || u.Snapshot.Timestamp() == saved):
				return nil // the application has removed what was left of the room
			case r == nil:
				had = new(room.Snapshot)
			case !u.Snapshot.Follows(r.Snapshot.Timestamp()) && r.Snapshot.Timestamp() != u.Recovered:
				return &archive.AheadError{Room: &archive.Room{Snapshot: document.WithWritesOf(r.Snapshot, u.Snapshot)}}
			default:
				had = r.Snapshot
				if had.Timestamp() != u.Recovered && wasEdited(had, u.Snapshot) {
					p.log.Warn("a room's stored document was changed outside Weft, and Weft's copy will replace it: change documents through Rooms()", "room", id)
				}
			}
		}
		if had.SameAs(u.Snapshot) && (!u.Final || sameValues(had, u.Snapshot)) {
			return nil
		}
		if err := u.Confirm(ctx); err != nil {
			return err
		}
		s := u.Snapshot.WithoutNotices()
		err := p.call(ctx, id, func() error { return p.storage.Save(ctx, id, s) })
		if errors.Is(err, room.ErrGone) && s.Deleted() {
			return nil
		}
		if err != nil {
			return err
		}
		saved = s.Timestamp()
		if u.Final {
			return p.verify(ctx, id, s)
		}
		last = s
		return nil
	}
}

// wasEdited reports whether stored is not what s was at stored's timestamp.
func wasEdited(stored, s *room.Snapshot) bool {
	if s.Deleted() || s.Erased() > stored.Timestamp() {
		return false
	}
	if stored.Timestamp() == s.Timestamp() {
		return !sameValues(stored, s)
	}
	return !s.Continues(stored)
}

// verify reads a room back.
func (p *appStorage) verify(ctx context.Context, id string, want *room.Snapshot) error {
	r, err := p.Fetch(ctx, id, nil)
	if err == nil && (r == nil || !r.Snapshot.SameAs(want) || !sameValues(r.Snapshot, want)) {
		err = storageError{errors.New("the storage returns another document than it was given")}
	}
	return err
}

// sameValues reports whether two documents have the same values. A storage may encode them differently,
// as a JSON column does.
func sameValues(a, b *room.Snapshot) bool {
	if bytes.Equal(room.Difference(a, b), room.Difference(b, b)) {
		return true
	}
	var docs [2]struct{ State any }
	for i, s := range [...]*room.Snapshot{a, b} {
		if text, err := s.MarshalJSON(); err != nil || json.Unmarshal(text, &docs[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(docs[0], docs[1])
}
