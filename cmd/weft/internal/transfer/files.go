package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// Files is the files of a place's rooms.
type Files struct {
	rooms func(ctx context.Context, prefix string) ([]string, error)
	of    func(ctx context.Context, room string) (roomFiles, error)
}

// roomFiles is the files of one room, in a storage or on a server.
type roomFiles interface {
	filestore.Source
	filestore.Target
	All(context.Context) ([]filestore.Info, error)
}

// FilesAt returns the files of a server's client, a manager or a node. It returns nil if there is no place for files.
func FilesAt(rooms Rooms) *Files {
	if c, ok := rooms.(*api.Client); ok {
		return &Files{c.RoomsWithFiles, func(_ context.Context, id string) (roomFiles, error) { return c.FilesOf(id), nil }}
	}
	var host driver.Host
	if local, ok := rooms.(room.Host); ok {
		host = local.Driver()
	}
	if host.Files == nil {
		return nil
	}
	return storedFiles(host.Files, func(ctx context.Context, id string) (int64, error) {
		standing, err := host.Standing(ctx, id)
		return standing.Erased, err
	})
}

// lastErasure returns the timestamp of a room's latest erasure, which says where its files are.
type lastErasure func(ctx context.Context, room string) (int64, error)

// erasureIn finds a room's latest erasure by loading the room.
func erasureIn(load func(context.Context, string) (*room.Snapshot, error)) lastErasure {
	return func(ctx context.Context, id string) (int64, error) {
		switch s, err := load(ctx, id); {
		case errors.Is(err, room.ErrNoRoom):
			return 0, nil
		case s == nil:
			return 0, err
		default:
			return s.Erased(), err
		}
	}
}

func storedFiles(store *filestore.Store, erasure lastErasure) *Files {
	return &Files{
		rooms: func(ctx context.Context, prefix string) (ids []string, failure error) {
			for r, err := range store.Rooms(ctx, "") {
				failure = cmp.Or(failure, err)
				if err == nil && strings.HasPrefix(r.ID, prefix) {
					ids = append(ids, r.ID)
				}
			}
			return ids, failure
		},
		of: func(ctx context.Context, id string) (roomFiles, error) {
			erased, err := erasure(ctx, id)
			return store.Room(id, erased), err
		},
	}
}

// only returns the files of the given rooms, or all files if there are none.
func (f *Files) only(ids []string) *Files {
	if f == nil || len(ids) == 0 {
		return f
	}
	return &Files{func(context.Context, string) ([]string, error) { return slices.Clone(ids), nil }, f.of}
}

// copyFiles follows a run through the rooms, so that it finds every file that was uploaded for their documents. It leaves
// out the rooms whose content the run has not copied.
func (j *Job) copyFiles(ctx context.Context, from, to *Files, o ImportOptions) error {
	if from == nil {
		return nil
	}
	ids, err := from.rooms(ctx, j.Prefix)
	if err != nil {
		j.OnError(fmt.Errorf("files may be left out: %w", err))
	}
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentRooms)
	for _, id := range slices.Compact(ids) {
		if result := j.reported[id]; result == Failed || result == Skipped || result == Deleted {
			continue
		}
		g.Go(func() error {
			copied, err := CopyFiles(working, from, id, to, id, o)
			if err != nil && (working.Err() != nil || j.IsFatal(err)) {
				return err
			}
			j.reportMu.Lock()
			defer j.reportMu.Unlock()
			j.Files(copied)
			if err != nil {
				j.OnError(fmt.Errorf("room %q: %w", id, err))
			}
			return nil
		})
	}
	return g.Wait()
}

// CopyFiles gives a room the files of another that it lacks, and counts them. A file that fails does not stop the others.
func CopyFiles(ctx context.Context, from *Files, fromRoom string, to *Files, toRoom string, o ImportOptions) (copied int, err error) {
	source, wanted, err := from.list(ctx, fromRoom)
	if err != nil || len(wanted) == 0 {
		return 0, err
	}
	if to == nil && o.DryRun { // the storage is open for looking at its documents only
		return len(wanted), nil
	}
	target, held, err := to.list(ctx, toRoom)
	if err != nil {
		return 0, err
	}
	sums := map[string]string{}
	for _, file := range held {
		sums[file.ID] = file.SHA256
	}
	var failures []error
	for _, file := range wanted {
		sum, has := sums[file.ID]
		var err error
		switch {
		case has && sum != file.SHA256:
			err = filestore.ErrDiffers
		case !has && !o.DryRun:
			_, err = filestore.Copy(ctx, source, target, file.ID)
		}
		if errors.Is(err, filestore.ErrNoFile) { // it was removed meanwhile
			continue
		}
		if err == nil && o.Verify && !o.DryRun {
			_, err = filestore.Verify(ctx, target, file.ID)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", file.ID, err))
		} else if !has {
			copied++
		}
	}
	if len(failures) > 0 {
		return copied, fmt.Errorf("files are left out (%d), such as %w", len(failures), failures[0])
	}
	return copied, nil
}

func (f *Files) list(ctx context.Context, id string) (files roomFiles, list []filestore.Info, err error) {
	if f == nil {
		return nil, nil, errors.New("its files are left out, because Redis keeps none: add --archive-url")
	}
	if files, err = f.of(ctx, id); err == nil {
		list, err = files.All(ctx)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("its files are left out: %w", err)
	}
	return files, list, nil
}
