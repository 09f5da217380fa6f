package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

// Export writes the named rooms to a folder or, if none are named, all that the source has with the job's prefix.
//
// It loads no room through to, which keeps a server that is started on the folder from taking the
// files for the rooms' latest state.
func (j *Job) Export(ctx context.Context, from Source, ids []string, to *store.File) error {
	folder := &exportFolder{File: to, job: j}
	if err := j.exportRooms(ctx, from, ids, folder); err != nil || j.incomplete { // files are in the archive that cannot be read
		return err
	}
	return j.copyFiles(ctx, from.Files.only(ids), storedFiles(to.Traits().Files, folder.lastErasure), ImportOptions{})
}

// exportFolder is the folder that an export writes.
type exportFolder struct {
	*store.File
	job    *Job
	erased sync.Map // the timestamp of each saved room's latest erasure, by its id
}

// Save also deals with what an earlier export wrote for the room: after a deletion it is moved aside, and after an erasure removed.
func (f *exportFolder) Save(ctx context.Context, id string, s *room.Snapshot) error {
	kept, err := f.KeepDeleted(ctx, id, s)
	if err != nil {
		return err
	}
	if kept != "" {
		f.job.reportMu.Lock()
		f.job.Kept(id, kept)
		f.job.reportMu.Unlock()
	}
	if err := f.File.Save(ctx, id, s); err != nil {
		return err
	}
	f.erased.Store(id, s.Erased())
	files := f.File.Traits().Files
	if err := files.Erase(ctx, id, s.Erased()); err != nil || !s.Deleted() {
		return err
	}
	return files.Room(id, s.Erased()).Clear(ctx)
}

func (f *exportFolder) lastErasure(_ context.Context, id string) (int64, error) {
	if erased, saved := f.erased.Load(id); saved {
		return erased.(int64), nil
	}
	return 0, nil
}

func (j *Job) exportRooms(ctx context.Context, from Source, ids []string, to *exportFolder) error {
	list := &fallback{Exporter: from.Exporter}
	defer func() {
		if list.unread.Load() { // on a line of its own, because long ones are cut
			j.OnError(errors.New(driver.IfArchiveLost))
		}
	}()
	if len(ids) > 0 {
		return j.run(ctx, yieldIDs(ids), func(ctx context.Context, id string) (Result, error) {
			result, err := export(ctx, from, id, to)
			return result, list.note(err)
		})
	}
	err := j.run(ctx, allIDs(ctx, Source{Exporter: list}, j.Prefix), func(ctx context.Context, id string) (Result, error) {
		result, err := export(ctx, from, id, to)
		if errors.Is(err, room.ErrNoRoom) { // it was joined once, and nothing was written
			return "", nil
		}
		return result, err
	})
	if err != nil {
		return err
	}
	if list.missing == nil {
		j.unlisted(ctx, from)
	}
	if j.Prefix == "" {
		j.revocations(Exported, func() (int, error) { return exportRevocations(ctx, from, revoke.New(to)) })
	}
	if list.missing != nil {
		j.incomplete = true
		j.OnError(errors.New("this export is incomplete: it has the rooms that are in Redis, and lacks any that are only in the archive, whose names are unknown"))
		j.OnError(list.missing)
	}
	return nil
}

// fallback lists the rooms in Redis once a cluster has failed to list all of them.
type fallback struct {
	Exporter
	missing error       // that failure
	unread  atomic.Bool // a cluster that this process has joined could not read its archive
}

func (f *fallback) note(err error) error {
	if errors.Is(err, driver.ErrArchiveUnread) {
		f.unread.Store(true)
	}
	return err
}

func (f *fallback) ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	cluster, ok := f.Exporter.(interface {
		ExportIDsInRedis(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error)
	})
	if f.missing == nil {
		if ids, more, err = f.Exporter.ExportIDs(ctx, o); err == nil || !ok {
			return ids, more, err
		}
		f.missing = f.note(err)
	}
	if ids, more, err = cluster.ExportIDsInRedis(ctx, o); err != nil {
		return nil, false, f.missing
	}
	return ids, more, nil
}

func export(ctx context.Context, from Source, id string, to *exportFolder) (Result, error) {
	s, err := from.Export(ctx, id)
	if s == nil {
		return "", err
	}
	err = errors.Join(err, to.Save(ctx, id, s))
	if s.Deleted() {
		return Deleted, err
	}
	return Exported, err
}

// exportRevocations makes a folder's revocations the same as the source's.
func exportRevocations(ctx context.Context, from Source, to Revocations) (int, error) {
	wanted, err := from.Revocations.All(ctx)
	if err != nil {
		return 0, err
	}
	held, err := to.All(ctx)
	if err != nil {
		return 0, err
	}
	changes := map[string]time.Time{}
	for _, names := range []map[string]time.Time{wanted, held} {
		for name := range names {
			if wanted[name].Sub(held[name]).Abs() > time.Second {
				changes[name] = wanted[name] // the zero time lifts it
			}
		}
	}
	return len(wanted), setAll(ctx, to, changes)
}

// Leftovers follows the Job's export of a whole source to dir. It reports the rooms that an import of
// the folder would add to those of the source. A source remembers the rooms that it deleted, so these
// are from another source, or from one that has lost them. Their files may be the only copies, and stay.
func (j *Job) Leftovers(ctx context.Context, dir string) error {
	if j.incomplete { // the source may well have them
		return nil
	}
	folder, err := store.OpenFolder(dir)
	if err != nil {
		return err
	}
	for _, id := range folder.Rooms() {
		if j.reported[id] != "" || !strings.HasPrefix(id, j.Prefix) {
			continue
		}
		if s, err := folder.Load(ctx, id); err != nil || s != nil && s.Len() > 0 {
			j.OnError(fmt.Errorf("the folder also holds the room %q, which the source does not have: remove its file, or export to an empty folder", id))
		}
	}
	return folder.Close()
}
