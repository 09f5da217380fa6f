package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
)

// Errors returned by [File], in addition to file system errors and [room.ErrBadSnapshot].
var (
	// ErrInUse: another process, or another File, uses the folder.
	ErrInUse = errors.New("another process is using it")
	// ErrClosed: the File is closed.
	ErrClosed = errors.New("the file store is closed")
	// ErrFolderGone: the path no longer leads to the folder that was opened,
	// because it was removed, replaced or unmounted.
	ErrFolderGone = errors.New("it is not the folder that was opened at the start")
)

var errLocked = errors.New("locked")

// File stores each room in its own JSON file, all in one folder. Create one with [NewFile]. It is
// safe for concurrent use.
//
// # Names
//
// A room's file name is its id plus ".json", as with the published server, so that server's folder
// can be opened as is. Bytes that are special to a file system are escaped as % and two hexadecimal
// digits: the separators and reserved characters % / \ : * ? " < > |, control characters, invalid
// UTF-8, a leading dot, and the first letter of a Windows device name. A name that would exceed 255
// bytes is truncated and ends in %~ and the id's SHA-256; the file then starts with a member that
// holds the full name. Two ids never share a name, and no id leads out of the folder.
//
// The published server escapes nothing, so in its folders a name that looks escaped is the literal
// id: team%2Fsketch.json belongs to the room team%2Fsketch, not team/sketch. The first time a File
// opens a folder (when there is no .weft.lock), it renames such files to its own scheme and lists
// them in .weft.renamed; see [UndoRenames].
//
// If a room whose id needs escaping has no file yet, File also tries the name that the published
// server would have used, provided that it is directly in the folder and cannot belong to another
// room. The next save uses the escaped name and leaves the old file in place. For an id with a
// slash, the published server wrote outside its folder or into a subfolder. File does not look
// there, so move such files yourself.
//
// On a file system that ignores case, as the usual ones on macOS and Windows do, ids may differ only
// in case or Unicode normalization. The room that is saved first then has the plain name, and the
// others have names that end in %~ and the hash. Such a folder can be copied to any other system.
// If the file system refuses a name, the file is called room%~ and the hash. The files that macOS and
// Windows add to a folder, such as .DS_Store and ._board.json, are ignored.
//
// # Timestamps
//
// A file may be older than what the room's clients have seen, after a crash or because it comes
// from a backup. Load then marks the room to resume its timestamps from the clock: see
// [meta.Forgotten]. It does so for every file except those that this File wrote, or that were
// current when this very folder was last closed. It does so for a room without a file if a File on
// this folder was ever left unclosed. The age of a file plays no part, and the folder keeps a record
// of the clock, so setting that back does no harm.
//
// A snapshot of the whole file system, taken while the folder was closed, cannot be told from the
// original. Remove .weft.written after restoring one.
//
// # Guarantees
//
// A save writes a temporary file, syncs it, renames it over the room's file, and syncs the folder.
// Whatever fails, and whenever the machine stops, the file holds one complete snapshot, either the
// old or the new. Documents are private, so files have mode 0600 and folders created by NewFile
// have mode 0700. An existing folder keeps its mode. Only regular files of at most 2 GiB are read.
//
// Only one process may use a folder at a time. NewFile locks .weft.lock and records in it that the
// folder is in use.
type File struct {
	// fixed after construction
	roomFiles *filestore.Store
	dir       string
	absolute  string      // of dir
	info      fs.FileInfo // of dir
	lock      *os.File
	disk      disk
	spareFD   spareFD
	logInfo   wal.StorageInfo // as the previous process left it

	notes []string // see Notes

	writes  *flow.Limit    // one at a time for each room, in order
	running sync.WaitGroup // loads, saves and lists
	rooms   roomList
	names   nameTable
	memos   memos

	mu      sync.Mutex
	closed  bool
	usage   usage
	written map[uint64]written // by the hash of the room id
	saved   bool               // a room was saved
	served  bool               // a room was loaded
	unsaved map[string]bool    // rooms whose last save has failed
	lost    bool               // some changes were never passed to Save
}

// Traits describes the storage to Weft's own packages.
func (f *File) Traits() storage.Traits {
	return storage.Traits{Self: f, Kind: storage.Folder, Loss: storage.Marked, Files: f.roomFiles, Log: f.walInfo}
}

// HasSpace reports whether there is space for more bytes. It keeps 5% of the disk free for existing rooms.
func (s *File) HasSpace(bytes int64) bool { return osfile.HasSpace(s.dir, bytes) }

// NewFile opens a folder of rooms, creating it if necessary. It locks the folder, checks that it is
// writable, and removes temporary files left by a process that died during a save. Errors are
// sentences that name the folder, and wrap [ErrInUse] if it is already locked. The caller must
// close the File.
func NewFile(dir string) (*File, error) {
	if dir == "" {
		return nil, errors.New("the data folder has no name")
	}
	f := &File{dir: dir}
	f.roomFiles = filesIn(dir, f)
	f.disk = osDisk.with(&f.spareFD)
	f.spareFD.restore()
	if err := f.open(); err != nil {
		f.spareFD.close()
		if f.lock != nil {
			_ = f.lock.Close() // the first error is more useful
		}
		return nil, err
	}
	return f, nil
}

func (f *File) open() (err error) {
	f.writes = &flow.Limit{Admit: func(r flow.Running) bool { return r.OfKey == 0 }}
	if err := makeFolder(f.dir); err != nil {
		return fmt.Errorf("the data folder %q cannot be created: %w", f.dir, err)
	}
	if f.info, err = os.Stat(f.dir); err != nil {
		return fmt.Errorf("the data folder %q cannot be read: %w", f.dir, err)
	}
	if f.absolute, err = filepath.Abs(f.dir); err != nil {
		return fmt.Errorf("the data folder %q cannot be found: %w", f.dir, err)
	}
	if err := f.markForTakeOver(); err != nil {
		return fmt.Errorf("the data folder %q cannot be written: %w", f.dir, err)
	}
	f.lock, _, err = openRegular(filepath.Join(f.dir, lockName), os.O_CREATE|os.O_RDWR)
	if errors.Is(err, errNotRegular) {
		err = fmt.Errorf("%s: %w", lockName, err)
	}
	if err != nil {
		return fmt.Errorf("the data folder %q cannot be written: %w", f.dir, err)
	}
	switch err := f.disk.lock(f.lock); {
	case errors.Is(err, errLocked):
		return fmt.Errorf("the data folder %q cannot be opened: %w", f.dir, ErrInUse)
	case isUnsupported(err) || errors.Is(err, syscall.ENOLCK):
		return fmt.Errorf("the data folder %q cannot be locked, since its file system offers no locks just now: keep it on a local disk, or mount it with locks (NFS: without nolock, with its lock service running): %w", f.dir, err)
	case err != nil:
		return fmt.Errorf("the data folder %q cannot be locked: %w", f.dir, err)
	}
	previous, err := readUsage(f.lock)
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", f.lock.Name(), err)
	}
	f.loadChecksums(previous)
	f.logInfo = readWALInfo(f.dir, previous)
	if err := errors.Join(removeLeftovers(f.dir), removeUnfinishedPieces(f.dir)); err != nil {
		return fmt.Errorf("the data folder %q cannot be cleaned of temporary files: %w", f.dir, err)
	}
	unsupported, err := f.disk.probeWrites(f.dir)
	if err != nil {
		return fmt.Errorf("the data folder %q cannot be written: %w", f.dir, err)
	}
	if len(unsupported) > 0 {
		f.notes = append(f.notes, fmt.Sprintf("the file system of the data folder %q cannot %s: the last saves may not survive a power failure", f.dir, strings.Join(unsupported, " and ")))
	}
	if info, err := f.lock.Stat(); err == nil && info.Size() == 0 && awaitsTakeOver(f.dir) {
		f.logInfo.Bare = hasRoomsWithoutLog(f.dir)
		if err := f.takeOver(); err != nil {
			return fmt.Errorf("the data folder %q cannot be taken over: %w", f.dir, err)
		}
	}
	if err := f.names.read(f.dir, ignoresCase(f.dir)); err != nil {
		return fmt.Errorf("the data folder %q cannot be read: %w", f.dir, err)
	}
	f.usage = previous.inherited(f.disk.now())
	if err := f.syncUsage(); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(f.dir, newName)) // it has no effect any more
	names, _ := unnamedFiles(f.dir)              // the folder was just read
	for _, name := range names[:min(len(names), maxReportedRenames)] {
		f.notes = append(f.notes, filepath.Join(f.dir, name)+": "+unnamed)
	}
	return nil
}

// Notes returns one-sentence notes for the operator: features that the folder's file system lacks,
// files of the published server that were renamed, and files of rooms that cannot be listed.
func (f *File) Notes() []string { return f.notes }

// Close waits for loads and saves in progress, bounded by their contexts, and unlocks the folder.
// The shutdown counts as clean unless a room's last save failed; see also [File.NotAllSaved].
// Afterwards the File's methods fail with [ErrClosed], but Close may be called again.
func (f *File) Close() error {
	f.mu.Lock()
	closed := f.closed
	f.closed = true
	f.mu.Unlock()
	if closed {
		return nil
	}
	f.running.Wait()
	defer f.spareFD.close()
	return errors.Join(f.endUse(), f.lock.Close())
}

// begin must be followed by f.running.Done unless there is an error.
func (f *File) begin(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return ErrClosed
	}
	f.running.Add(1)
	return nil
}

// checkFolder keeps an unmounted folder from being mistaken for an empty one.
func (f *File) checkFolder() error {
	now, err := os.Stat(f.dir)
	if err == nil && os.SameFile(f.info, now) {
		return nil
	}
	return fmt.Errorf("the data folder %q: %w", f.dir, ErrFolderGone)
}

// Load reads a room's file. If there is none it returns nil, nil or, after a crash, an empty
// snapshot that indicates the room may have existed. For a malformed or empty file, the error names
// the file and wraps [room.ErrBadSnapshot]. An unreadable file is also an error. Such a file is
// never modified.
func (f *File) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	if err := f.begin(ctx); err != nil {
		return nil, err
	}
	defer f.running.Done()
	last := f.lastWritten(id)
	for _, name := range f.candidates(id) {
		path := filepath.Join(f.dir, name)
		text, err := f.disk.read(ctx, path)
		if errors.Is(err, fs.ErrNotExist) || refusesName(path, err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read: %w", path, err)
		}
		s, err := storage.ParseStoredRoom(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if info, err := os.Lstat(path); err == nil {
			s = s.WithChanged(info.ModTime())
		}
		return f.resume(ctx, id, s, text, last), nil
	}
	if err := f.checkFolder(); err != nil || last == (written{}) && !f.crashed() {
		return nil, err
	}
	return f.resume(ctx, id, new(room.Snapshot), nil, last), nil
}

// candidates returns the names that a room's file may have, the preferred name first.
func (f *File) candidates(id string) []string {
	if published := publishedName(id); published != "" && !isSystemFile(f.dir, published) {
		return []string{f.names.name(id), published}
	}
	return []string{f.names.name(id)}
}

// path returns where a room is saved.
func (f *File) path(id string) string { return filepath.Join(f.dir, f.names.name(id)) }

// StoredSize is the length of a room's file; 0 if there is none.
func (f *File) StoredSize(id string) int64 {
	for _, name := range f.candidates(id) {
		if info, err := os.Lstat(filepath.Join(f.dir, name)); err == nil {
			return info.Size()
		}
	}
	return 0
}

// Save replaces the room's file with the snapshot. Saves of one room run one at a time in call
// order, so the last call wins. Different rooms do not wait for each other. The context is checked
// between steps, and no work continues after Save returns.
//
// On error the old file is intact, with one exception: if only the folder sync failed, the new file
// is in place but might not survive a power failure.
func (f *File) Save(ctx context.Context, id string, s *room.Snapshot) (err error) {
	if err := f.begin(ctx); err != nil {
		f.noteSaved(id, err)
		return err
	}
	defer f.running.Done()
	defer func() { f.noteSaved(id, err) }() // before Close proceeds
	path := f.path(id)
	if err := f.writes.Acquire(ctx, flow.Job{Key: id}); err != nil {
		return fmt.Errorf("%s is not saved: %w", path, err)
	}
	defer f.writes.Release(flow.Job{Key: id})
	if err := f.checkFolder(); err != nil {
		return err
	}
	err = f.write(ctx, id, s)
	if rename, ok := errors.AsType[*os.LinkError](err); ok && refusesName(rename.New, rename) {
		f.names.useNeutralName(id)
		path, err = f.path(id), f.write(ctx, id, s)
	}
	if err != nil {
		return fmt.Errorf("%s is not saved: %w", path, err)
	}
	if err := f.disk.syncFolder(f.dir); err != nil && !isUnsupported(err) { // Notes already reports missing support
		return fmt.Errorf("%s is written, but might not survive a power failure: %w", path, err)
	}
	return nil
}
