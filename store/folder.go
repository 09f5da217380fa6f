package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
)

// Folder is a read-only view of a folder of rooms written by a [File] or by the published server.
// Create one with [OpenFolder]. It changes nothing in the folder, not even file names, and works on
// a read-only disk. Rooms include the changes in the folder's write-ahead log.
//
// In a published server's folder, a room's id is the file name without ".json". A file may also be
// in a subfolder, which supplies the part of the id before a slash.
type Folder struct {
	roomFiles *filestore.Store

	dir     string
	lock    *os.File          // nil: no File has ever used the folder
	files   map[string]string // room id to path, relative to dir
	unnamed []string          // files of rooms whose ids are unknown
	log     *wal.Tails        // the changes that a crash has left in the write-ahead log
	logged  []string          // the rooms of log that this view includes
	unclean bool              // the last process did not close the folder
	resume  int64             // the timestamp from which rooms resume; zero: no reason to record one
}

// OpenFolder opens a folder and locks out any File until the Folder is closed. Errors are sentences
// that name the folder, and wrap [ErrInUse] if it is already locked.
func OpenFolder(dir string) (*Folder, error) {
	f := &Folder{roomFiles: filesIn(dir, nil), dir: dir, log: new(wal.Tails)}
	if err := f.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("the folder %q cannot be read: %w", dir, err), f.Close())
	}
	return f, nil
}

// OpenRoomFile opens a view of one room's file, which takes no lock. The room has the id that
// [OpenFolder] would give it, and the name's ".json" may be in any case. The file need not exist yet if
// the folder's write-ahead log has the room.
func OpenRoomFile(path string) (*Folder, error) {
	dir, name := filepath.Split(path)
	ext := filepath.Ext(name)
	id, ok := strings.TrimSuffix(name, ext), strings.EqualFold(ext, extension)
	if _, err := os.Stat(filepath.Join(dir, lockName)); err == nil && ext == extension {
		id, ok = roomOf(filepath.Clean(dir), name)
	}
	if !ok || id == "" {
		return nil, fmt.Errorf("the file %q does not name a room: a room's file is called ID%s", path, extension)
	}
	log, err := readLog(filepath.Clean(dir))
	if err != nil {
		return nil, err
	}
	target, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) && isOnlyLogged(log, id) {
		return &Folder{roomFiles: filesIn(dir, nil), log: log, logged: []string{id}}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("the file %q cannot be read: %w", path, err)
	}
	files := map[string]string{id: filepath.Base(target)}
	return &Folder{roomFiles: filesIn(dir, nil), log: log, dir: filepath.Dir(target), files: files, unclean: isLogMissing(filepath.Clean(dir))}, nil
}

func (f *Folder) open() error {
	file, info, err := openRegular(filepath.Join(f.dir, lockName), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		f.files, err = publishedFiles(f.dir)
		return err
	}
	if err != nil {
		return err
	}
	f.lock = file
	if err := lock(file); errors.Is(err, errLocked) {
		return ErrInUse
	} else if err != nil && !isUnsupported(err) {
		return err
	}
	if info.Size() == 0 && awaitsTakeOver(f.dir) {
		f.files, err = interruptedFiles(f.dir)
		return err
	}
	u, err := readUsage(file)
	if err != nil {
		return err
	}
	if f.log, err = readLog(f.dir); err != nil {
		return err
	}
	f.logged, f.unclean = f.log.Rooms(), u.Open && !f.log.Whole
	now := time.Now()
	if next := u.inherited(now); !next.Crashed.IsZero() || next.Clock > meta.Clock(now) {
		f.resume = next.Clock
	}
	if f.files, err = savedFiles(f.dir); err != nil {
		return err
	}
	f.logged = slices.DeleteFunc(f.logged, func(id string) bool { // its file was removed
		return f.files[id] == "" && !isOnlyLogged(f.log, id)
	})
	f.unnamed, err = unnamedFiles(f.dir)
	return err
}

// savedFiles maps room ids to file names in a folder that a File has used.
func savedFiles(dir string) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	files := make(map[string]string, len(entries))
	for _, e := range entries {
		id, ok := roomOf(dir, e.Name())
		rank := func(name string) int {
			return slices.Index([]string{fileName(id), hashedName(id), neutralName(id)}, name)
		}
		if other, twice := files[id]; ok && e.Type().IsRegular() && (!twice || rank(e.Name()) > rank(other)) {
			files[id] = e.Name()
		}
	}
	return files, err
}

// publishedFiles maps room ids to file names in a published server's folder.
func publishedFiles(dir string) (map[string]string, error) {
	files := map[string]string{}
	dir += string(filepath.Separator) // so that the folder itself may be a link
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := (strings.HasPrefix(e.Name(), ".") || slices.Contains(systemFileNames, e.Name())) && path != dir
		switch id, ok := strings.CutSuffix(path, extension); {
		case e.IsDir() && hidden:
			return fs.SkipDir
		case e.Type().IsRegular() && ok && !hidden:
			id, err = filepath.Rel(dir, id)
			files[filepath.ToSlash(id)] = id + extension
		}
		return err
	})
	return files, err
}

// Rooms lists the room ids in byte order, including deleted rooms. A room whose id is unknown is
// listed under its file's name, for which Load returns an error, so that nobody overlooks it.
func (f *Folder) Rooms() []string {
	ids := slices.AppendSeq(slices.Concat(f.unnamed, f.logged), maps.Keys(f.files))
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Traits describes the storage to Weft's own packages.
func (f *Folder) Traits() storage.Traits { return storage.Traits{Files: f.roomFiles} }

// NotAllSaved reports whether the last process exited without saving all rooms, or without
// recording that it had, and left no whole write-ahead log. For a view of one file, it reports
// only that the log of such a process is missing.
func (f *Folder) NotAllSaved() bool { return f.unclean }

// Load reads a room. It returns nil, nil if the room does not exist or was deleted. Errors name the
// file and are the same as for [File.Load].
func (f *Folder) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	s, err := f.load(ctx, id, storage.ParseStoredRoom)
	if s != nil && s.Deleted() {
		return nil, nil
	}
	return s, err
}

// LoadStored is like Load, but also returns what is kept of a deleted room. It is for copying
// rooms, and so refuses every file without a document.
func (f *Folder) LoadStored(ctx context.Context, id string) (*room.Snapshot, error) {
	return f.load(ctx, id, storage.ParseRoomFile)
}

func (f *Folder) load(ctx context.Context, id string, parse func([]byte) (*room.Snapshot, error)) (*room.Snapshot, error) {
	name, ok := f.files[id]
	switch {
	case ok:
	case slices.Contains(f.unnamed, id):
		return nil, errors.New(unnamed)
	case slices.Contains(f.unnamed, fileName(id)):
		name = fileName(id)
	case slices.Contains(f.logged, id):
		return f.replay(ctx, id, noFile)
	default:
		return nil, nil
	}
	path := filepath.Join(f.dir, name)
	return f.replay(ctx, id, func() (*room.Snapshot, error) {
		text, err := read(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read: %w", path, err)
		}
		s, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return s.Forget(f.resume), nil
	})
}

func (f *Folder) replay(ctx context.Context, id string, stored func() (*room.Snapshot, error)) (*room.Snapshot, error) {
	r, err := f.log.Load(ctx, id, true, stored)
	return r.Snapshot, err
}

func noFile() (*room.Snapshot, error) { return nil, nil }

// isOnlyLogged reports whether a log has a room from its beginning, so that the room needs no file.
func isOnlyLogged(log *wal.Tails, id string) bool {
	r, err := log.Load(context.Background(), id, true, noFile)
	return err != nil || r.Changed // a room that cannot be read must not be overlooked
}

// Close unlocks the folder.
func (f *Folder) Close() error {
	if f.lock == nil {
		return nil
	}
	return f.lock.Close()
}
