package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// deletedName is the folder in an export that has the last exported content of deleted rooms. It is a data folder itself, and
// whatever reads the export ignores it. A room's further deletions go to its subfolders 2, 3 and so on.
const deletedName = ".weft.deleted"

// KeepDeleted is for an export that is about to save next over an earlier export's file, which may be the room's only copy.
// If the room has been deleted since, KeepDeleted moves that file into a hidden folder, copies the room's uploads there, and
// returns the file's new path. If the room has been erased, it keeps nothing, and removes what it kept before.
// No save of the room may run meanwhile.
func (f *File) KeepDeleted(ctx context.Context, id string, next *room.Snapshot) (path string, err error) {
	if !next.Deleted() && next.Erased() == 0 && document.RecordOf(next).Superseded == 0 { // it was never deleted
		return "", nil
	}
	if err := f.begin(ctx); err != nil {
		return "", err
	}
	defer f.running.Done()
	if next.Erased() != 0 {
		if err := f.purge(ctx, id, next.Erased()); err != nil {
			return "", err
		}
	}
	old, err := f.peek(ctx, f.path(id))
	if old == nil || old.Erased() < next.Erased() || !isLostToDeletion(old, next) {
		return "", err
	}
	path = f.unusedDeletedPath(id)
	if err := f.moveToDeleted(ctx, id, old.Erased(), path); err != nil {
		return "", fmt.Errorf("the deleted room's earlier export cannot be moved to %s: %w", path, err)
	}
	return path, nil
}

// unusedDeletedPath returns a place for a deleted room's file that replaces no earlier copy.
func (f *File) unusedDeletedPath(id string) string {
	dir := filepath.Join(f.dir, deletedName)
	path := filepath.Join(dir, f.names.name(id))
	for n := 2; ; n++ {
		if _, err := os.Lstat(path); err != nil {
			return path
		}
		path = filepath.Join(dir, strconv.Itoa(n), f.names.name(id))
	}
}

// deletedFolders returns the data folders that may have copies of deleted rooms.
func (f *File) deletedFolders() ([]string, error) {
	top := filepath.Join(f.dir, deletedName)
	entries, err := os.ReadDir(top)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	dirs := []string{top}
	for _, entry := range entries {
		if _, err := strconv.Atoi(entry.Name()); err == nil && entry.IsDir() {
			dirs = append(dirs, filepath.Join(top, entry.Name()))
		}
	}
	return dirs, err
}

// peek reads a room's file without counting the room as served. It returns nil, nil if the file is missing or malformed.
func (f *File) peek(ctx context.Context, path string) (*room.Snapshot, error) {
	text, err := f.disk.read(ctx, path)
	if errors.Is(err, fs.ErrNotExist) || refusesName(path, err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w", path, err)
	}
	s, _ := storage.ParseStoredRoom(text) // nothing could be restored from a malformed file
	return s, nil
}

// isLostToDeletion reports whether old has content, and next is the room after a deletion. A page that returns creates a
// deleted room again, so next may exist. It then shows the deletion only by having none of the entities of old.
func isLostToDeletion(old, next *room.Snapshot) bool {
	if !hasContent(old) {
		return false
	}
	if next.Deleted() {
		return true
	}
	if document.RecordOf(next).Superseded <= old.Timestamp() {
		return false
	}
	before, after := document.Entities(old), document.Entities(next)
	for entity := range before {
		if after[entity] > 0 {
			return false
		}
	}
	return len(before) > 0 || !hasContent(next)
}

func hasContent(s *room.Snapshot) bool {
	for _, isLive := range document.Keys(s) {
		if isLive {
			return true
		}
	}
	return false
}

// moveToDeleted moves the room's file last, so that the next export repeats an attempt that was interrupted.
func (f *File) moveToDeleted(ctx context.Context, id string, erased int64, path string) error {
	dir := filepath.Dir(path)
	if err := makeFolder(dir); err != nil {
		return err
	}
	marker, _, err := openRegular(filepath.Join(dir, lockName), os.O_CREATE|os.O_WRONLY) // says that the names are escaped
	if err != nil {
		return err
	}
	if err := marker.Close(); err != nil {
		return err
	}
	from, to := f.roomFiles.Room(id, erased), filesIn(dir, f).Room(id, erased)
	uploads, err := from.All(ctx)
	if err != nil {
		return err
	}
	if err := to.Clear(ctx); err != nil { // an interrupted attempt may have left some
		return err
	}
	for _, upload := range uploads {
		if _, err := filestore.Copy(ctx, from, to, upload.ID); err != nil && !errors.Is(err, filestore.ErrDamaged) {
			return err
		}
	}
	if err := f.disk.rename(f.path(id), path); err != nil {
		return err
	}
	if err := f.disk.syncFolder(dir); !isUnsupported(err) {
		return err
	}
	return nil
}
