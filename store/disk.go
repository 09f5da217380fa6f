package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/storage/osfile"
)

const (
	fileMode   = 0o600
	folderMode = 0o700

	// Unlike room files, the store's own files start with a dot and do not end in ".json".
	lockName   = ".weft.lock"
	tempPrefix = ".weft-"
	tempSuffix = ".tmp"
)

// disk holds File's file system operations and its clock, so that tests can make them fail.
type disk struct {
	read       func(ctx context.Context, path string) ([]byte, error)
	createTemp func(dir string) (tempFile, error) // mode fileMode
	rename     func(from, to string) error
	syncFolder func(dir string) error
	lock       func(file *os.File) error
	now        func() time.Time
}

// tempFile is an [*os.File] to write to.
type tempFile interface {
	io.Writer
	Name() string
	Sync() error
	Close() error
}

var osDisk = disk{
	read: read,
	createTemp: func(dir string) (tempFile, error) {
		return osfile.CreateTemp(dir, tempPrefix+"*"+tempSuffix)
	},
	rename:     osfile.Rename,
	syncFolder: syncFolder,
	lock:       lock,
	now:        time.Now,
}

// replace writes w to a temporary file next to path, syncs it, and renames it to path. On error,
// the temporary file is removed and path is unchanged.
func (d *disk) replace(ctx context.Context, path string, w io.WriterTo) error {
	temp, err := d.createTemp(filepath.Dir(path))
	if err != nil {
		return err
	}
	err = write(ctx, temp, w)
	if err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = d.rename(temp.Name(), path)
	}
	if err != nil {
		// The name is still ours. After a successful rename it might have been reused.
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return nil
}

// write writes, syncs and closes a file.
func write(ctx context.Context, file tempFile, w io.WriterTo) error {
	_, err := w.WriteTo(contextWriter{ctx, file})
	if err == nil {
		err = ctx.Err()
	}
	if err == nil {
		if err = file.Sync(); isUnsupported(err) {
			err = nil // already reported by File.Notes
		}
	}
	return cmp.Or(err, file.Close())
}

// contextWriter fails once its context is done, and treats short writes as errors.
type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (p contextWriter) Write(b []byte) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := p.w.Write(b)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	return n, err
}

// read reads a file, stopping if ctx is done.
func read(ctx context.Context, path string) ([]byte, error) {
	file, info, err := openRegular(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // nothing was written
	if info.Size() > maxFileBytes {
		return nil, errTooLarge
	}
	text := bytes.NewBuffer(pieces.Make(int(info.Size()) + bytes.MinRead))
	_, err = text.ReadFrom(io.LimitReader(contextReader{ctx, file}, maxFileBytes+1))
	if err == nil && text.Len() > maxFileBytes {
		err = errTooLarge // the file grew while being read
	}
	return text.Bytes(), err
}

// maxFileBytes is the largest file that is read, in bytes. It is many times the largest document that
// fits in a typical server's memory.
const maxFileBytes = 2 << 30

var (
	errTooLarge   = errors.New("it is larger than 2 GiB")
	errNotRegular = errors.New("it is not a regular file, and symbolic links, devices and pipes are not followed: put the file itself there")
)

// openRegular opens path only if it is a regular file. Otherwise anyone who can write to the folder
// could make the store read or write any other file, or block a save forever.
func openRegular(path string, flags int) (*os.File, os.FileInfo, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return nil, nil, errNotRegular
	}
	var file *os.File
	err := osfile.WhenFree(func() (err error) {
		file, err = osfile.OpenFile(osfile.Host, path, flags|safeOpenFlags, fileMode)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() { // replaced since the Lstat
		err = errNotRegular
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, info, nil
}

type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (p contextReader) Read(b []byte) (int, error) {
	const limit = 1 << 20
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	return p.r.Read(b[:min(len(b), limit)])
}

// syncFolder makes sure that a folder's entries survive a power failure.
func syncFolder(dir string) error { return osfile.SyncFolder(os.Open, dir) }

// lock locks an open file until it is closed or the process exits for any reason. It returns
// errLocked if the lock is already held, and does nothing on a system that has no locks at all.
func lock(file *os.File) error {
	got, err := osfile.TryLock(file)
	switch {
	case err == errors.ErrUnsupported: //nolint:errorlint // a file system's refusal also matches it
		return nil
	case err == nil && !got:
		return errLocked
	}
	return err
}

// makeFolder durably creates a folder and any missing parents.
func makeFolder(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case err == nil && info.IsDir():
		return nil
	case err == nil:
		return errors.New("a file with that name exists")
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	parent := filepath.Dir(filepath.Clean(dir))
	if parent == dir {
		return err
	}
	if err := makeFolder(parent); err != nil {
		return err
	}
	if err := osfile.Mkdir(osfile.Host, dir, folderMode); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := syncFolder(parent); err != nil && !isUnsupported(err) {
		return err
	}
	return nil
}

// isUnsupported reports whether err means that the file system does not support an operation, rather than that the
// operation failed.
func isUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTTY)
}

// removeLeftovers removes our own temporary files and leaves all others alone.
func removeLeftovers(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name := e.Name(); e.Type().IsRegular() && isTemp(name) {
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// isTemp reports whether a name is one that createTemp makes: a number between
// the prefix and the suffix.
func isTemp(name string) bool {
	rest, ok := strings.CutPrefix(name, tempPrefix)
	number, ok2 := strings.CutSuffix(rest, tempSuffix)
	return ok && ok2 && number != "" && strings.Trim(number, "0123456789") == ""
}

// probeWrites performs every step of a save in dir. lacks lists the optional steps that the file
// system does not support.
func (d *disk) probeWrites(dir string) (unsupported []string, err error) {
	file, err := d.createTemp(dir)
	if err != nil {
		return nil, err
	}
	remove := file.Name()
	defer func() { err = errors.Join(err, os.Remove(remove)) }()
	_, err = file.Write([]byte("{}"))
	if synced := file.Sync(); isUnsupported(synced) {
		unsupported = append(unsupported, "sync files")
	} else if err == nil {
		err = synced
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	other := strings.TrimSuffix(file.Name(), tempSuffix) + "0" + tempSuffix // also cleaned up after a crash
	if err := d.rename(file.Name(), other); err != nil {
		return nil, err
	}
	remove = other
	if err := d.syncFolder(dir); isUnsupported(err) {
		unsupported = append(unsupported, "sync folders")
	} else if err != nil {
		return nil, err
	}
	return unsupported, nil
}
