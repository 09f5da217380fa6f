// Package repair brings damaged rooms to the newest state that their intact objects and an optional backup yield.
//
// [Run] checks every object; [Partial] does only enough to let one room open. Both rebuild a lost head or volume
// (rebuild.go), replace damaged snapshots and segments (history.go), and then ensure that the head yields a document
// (present.go). Damaged objects are quarantined under damaged/, and erased content is never restored.
//
// A repair reads the head first and swaps it last, so it needs no lease and may run beside nodes.
package repair

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// maxConcurrentRooms bounds the rooms that a repair has in memory.
const maxConcurrentRooms = 8

// Options mirrors archive.RepairOptions, which documents the fields.
type Options struct {
	Rooms  []string
	From   *rooms.Store
	DryRun bool
}

// Result mirrors archive.Repaired, which documents the fields.
type Result struct {
	Room          string
	Timestamp     int64
	Damaged, Lost []string
	Err           error
}

func (r *Result) addDamage(err error) {
	if d, ok := errors.AsType[*objects.DamageError](err); ok {
		r.Damaged = append(r.Damaged, fmt.Sprintf("%s: %v", d.Key, d.Why))
	}
}

func (r *Result) addLoss(message string, args ...any) {
	r.Lost = append(r.Lost, fmt.Sprintf(message, args...))
}

// Run repairs the rooms in o.Rooms, or else the whole archive. It calls report for each room, one call at a time, and
// continues after a room that fails. An error means that some rooms were not tried.
func Run(ctx context.Context, st *rooms.Store, o Options, report func(Result)) error {
	if o.From != nil && o.From.ID != st.ID {
		return objects.Unfit("%s is not a copy of %s: to take rooms from it, use `weft export` and `weft import`", o.From.Location, st.Location)
	}
	st = withUnblocking(st)
	var mu sync.Mutex
	repairAll := func(ids []string) error {
		var g errgroup.Group
		g.SetLimit(maxConcurrentRooms)
		for _, id := range ids {
			g.Go(func() error {
				if r := repairRoom(ctx, o.view(st), id, o, true); ctx.Err() == nil {
					mu.Lock()
					defer mu.Unlock()
					report(r)
				}
				return ctx.Err()
			})
		}
		return g.Wait()
	}
	if len(o.Rooms) > 0 {
		return repairAll(slices.Compact(slices.Sorted(slices.Values(o.Rooms))))
	}
	if r := repairShared(ctx, o.view(st), o.From); r.Err != nil || len(r.Damaged) > 0 {
		report(r)
	}
	headless, err := st.DataFolders(ctx)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, in := range []*rooms.Store{st, o.From} { // only the backup knows the id of a room that has lost its head
		if in == nil {
			continue
		}
		err := in.EachListing(ctx, format.HeadsPrefix, func(keys []string) error {
			headless.DropHeads(keys)
			var ids []string
			for _, key := range keys {
				if id, ok := format.RoomOf(key); ok && !seen[id] {
					ids, seen[id] = append(ids, id), true
				}
			}
			return repairAll(ids)
		})
		if err != nil {
			return err
		}
	}
	return st.EachHeadless(ctx, headless, func(folder string, _ error) {
		report(Result{Err: fmt.Errorf("the room under %s has lost its head, and with it its id, of which that is the SHA-256: "+
			"name the room, or give a backup that has it", folder)})
	})
}

// Partial repairs only the damage that keeps a room from being opened and written. It leaves damage in older history,
// so that a later [Run] can still restore those objects from a backup.
func Partial(ctx context.Context, st *rooms.Store, id string) error {
	r := repairRoom(ctx, st, id, Options{}, false)
	if r.Err == nil && len(r.Damaged) > 0 {
		st.Log.Warn("a room was damaged in the archive; what could be read is kept, and the rest is under damaged/", "room", id,
			"error", strings.Join(r.Damaged, "; "))
	}
	return r.Err
}

func repairRoom(ctx context.Context, st *rooms.Store, id string, o Options, full bool) Result {
	var r *roomRepair
	wrote := false
	err := objects.Retry(func() error {
		r = &roomRepair{Result: Result{Room: id}, store: st, backup: o.From, full: full, intact: map[string]bool{}}
		err := r.run(ctx)
		wrote = wrote || len(r.Damaged) > 0
		return err
	})
	// If the room was erased meanwhile, the sweep also removes the content that this repair has uploaded.
	if wrote && !o.DryRun {
		if err := st.Sweep(ctx, id); err != nil {
			st.WarnOrphans(id, err)
		}
	}
	r.Err = err
	return r.Result
}

// repairShared repairs the objects that belong to no room: the metadata and the erasure notes.
func repairShared(ctx context.Context, st *rooms.Store, backup *rooms.Store) (r Result) {
	r.Err = objects.Retry(func() error { r = Result{}; return repairMetadata(ctx, st, backup, &r) })
	r.Err = errors.Join(r.Err, st.EachKey(ctx, format.ErasedPrefix, func(key string) error {
		if _, _, err := st.ReadNote(ctx, key); objects.IsDamage(err) {
			r.addDamage(err)
			r.addLoss("the second sweep after an erasure, which removes what a paused node uploads late; erasing that room again makes up for it")
			if err := st.Remove(ctx, []string{key}); err != nil {
				return err
			}
		} else if err != nil && !errors.Is(err, objects.ErrNotFound) {
			return err
		}
		return nil
	}))
	return r
}

func repairMetadata(ctx context.Context, st *rooms.Store, backup *rooms.Store, r *Result) error {
	body, tag, err := getRaw(ctx, st, format.MetadataKey)
	if err != nil {
		return err
	}
	_, _, problem := st.ReadMetadata(ctx) // if the metadata has changed since the first read, the write below conflicts
	if !objects.IsDamage(problem) && !errors.Is(problem, objects.ErrNotFound) {
		return problem
	}
	var good []byte
	if backup != nil {
		if _, _, err = backup.ReadMetadata(ctx); err == nil {
			good, _, err = getRaw(ctx, backup, format.MetadataKey)
		}
		if err = objects.IgnoreDamage(err); err != nil && !errors.Is(err, objects.ErrNotFound) {
			return err
		}
	}
	switch {
	case tag == "" && good == nil: // the archive may never have had metadata
		return nil
	case good == nil:
		r.addLoss("all revocations: make them again, unless a running node still has them")
		if good, _, err = format.Fast.Compress(strings.NewReader("")); err != nil {
			return err
		}
	default:
		r.addLoss("revocations that were made or lifted after the backup")
	}
	if tag == "" {
		problem = st.Damaged(format.MetadataKey, errors.New("the backup has it, but it does not exist"))
	}
	r.addDamage(problem)
	if err := putQuarantined(ctx, st, fmt.Sprintf("%s%s-%08x", format.DamagedPrefix, format.MetadataKey, crc32.ChecksumIEEE(body)), body); err != nil {
		return err
	}
	_, err = st.Put(ctx, format.MetadataKey, good, tag)
	return err
}

// getRaw returns an object without validating it. The tag is empty if the object does not exist. An object that the
// store cannot read, but can replace, has no body.
func getRaw(ctx context.Context, st *rooms.Store, key string) ([]byte, format.Tag, error) {
	body, tag, err := st.Get(ctx, key, format.MaxObject)
	if errors.Is(err, objects.ErrNotFound) {
		return nil, "", nil
	} else if errors.Is(err, objects.ErrUnreadable) && tag != "" {
		return nil, tag, nil
	}
	return body, tag, err
}

// putQuarantined stores the body of a damaged object. A conflict means that an earlier attempt has stored it.
func putQuarantined(ctx context.Context, st *rooms.Store, key string, body []byte) error {
	if len(body) == 0 {
		return nil
	}
	if _, err := st.Put(ctx, key, body, ""); !errors.Is(err, objects.ErrConflict) {
		return err
	}
	return nil
}

// view returns st or, for a dry run, a view of st whose writes stay in memory.
func (o Options) view(st *rooms.Store) *rooms.Store {
	if !o.DryRun {
		return st
	}
	view := st.Overlay()
	view.Log = slog.New(slog.DiscardHandler)
	return &rooms.Store{Store: view}
}
