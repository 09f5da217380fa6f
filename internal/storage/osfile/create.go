package osfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// Tree is where names are resolved: [Host], or an [*os.Root].
//
// Whatever root creates through this file's functions gets the owner of the folder that it is created in. Otherwise a command
// that root runs would leave files that the node, which runs as that owner, cannot open. What exists keeps its owner.
type Tree interface {
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
	Mkdir(name string, perm fs.FileMode) error
	Stat(name string) (fs.FileInfo, error)
	Lstat(name string) (fs.FileInfo, error)
	Lchown(name string, uid, gid int) error
	Remove(name string) error
}

// Host is the whole file system.
var Host Tree = host{}

type host struct{}

func (host) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}
func (host) Mkdir(name string, perm fs.FileMode) error { return os.Mkdir(name, perm) }
func (host) Stat(name string) (fs.FileInfo, error)     { return os.Stat(name) }
func (host) Lstat(name string) (fs.FileInfo, error)    { return os.Lstat(name) }
func (host) Lchown(name string, uid, gid int) error    { return os.Lchown(name, uid, gid) }
func (host) Remove(name string) error                  { return os.Remove(name) }

// OpenFile is [os.OpenFile], but a new file gets its folder's owner.
func OpenFile(in Tree, name string, flag int, perm fs.FileMode) (*os.File, error) {
	if flag&os.O_CREATE == 0 {
		return in.OpenFile(name, flag, perm)
	}
	awaitNewFolders()
	if _, _, inherit := inheritedOwner(in, name); !inherit {
		return in.OpenFile(name, flag, perm)
	}
	// Only a file that this call has created may be given away. An existing name could be a link to any file.
	file, err := in.OpenFile(name, flag|os.O_EXCL, perm)
	if errors.Is(err, fs.ErrExist) && flag&os.O_EXCL == 0 {
		return in.OpenFile(name, flag, perm)
	}
	if err != nil {
		return nil, err
	}
	if err := giveAway(in, name, file); err != nil {
		return nil, errors.Join(err, file.Close(), in.Remove(name))
	}
	return file, nil
}

// CreateTemp is [os.CreateTemp], but the file gets the owner of dir.
func CreateTemp(dir, pattern string) (*os.File, error) {
	awaitNewFolders()
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	if err := giveAway(Host, file.Name(), file); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	return file, nil
}

// WriteFile is [os.WriteFile], but a new file gets its folder's owner.
func WriteFile(path string, data []byte, perm fs.FileMode) error {
	file, err := OpenFile(Host, path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// makingFolder is held by root from a folder's creation until it has its owner. What another goroutine created in it meanwhile
// would stay root's.
var makingFolder sync.Mutex

func awaitNewFolders() {
	makingFolder.Lock()
	defer makingFolder.Unlock()
}

// Mkdir is [os.Mkdir], but the folder gets its parent's owner.
func Mkdir(in Tree, name string, perm fs.FileMode) error {
	if os.Geteuid() == 0 {
		makingFolder.Lock()
		defer makingFolder.Unlock()
	}
	if err := in.Mkdir(name, perm); err != nil {
		return err
	}
	if err := giveAway(in, name, nil); err != nil {
		return errors.Join(err, in.Remove(name))
	}
	return nil
}

// MkdirAll is [os.MkdirAll], but each new folder gets its parent's owner.
func MkdirAll(in Tree, name string, perm fs.FileMode) error {
	info, err := in.Stat(name)
	if err == nil && info.IsDir() {
		return nil
	}
	if parent := parentOf(name); errors.Is(err, fs.ErrNotExist) && parent != name {
		if err := MkdirAll(in, parent, perm); err != nil {
			return err
		}
	}
	err = Mkdir(in, name, perm)
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := in.Stat(name); err == nil && info.IsDir() { // someone else was faster
		return nil
	}
	return &fs.PathError{Op: "mkdir", Path: name, Err: syscall.ENOTDIR}
}

func parentOf(name string) string { return filepath.Dir(filepath.Clean(name)) }

// giveAway gives what this process has just created the owner of its folder. file is nil for a new folder.
func giveAway(in Tree, name string, file *os.File) error {
	if _, _, inherit := inheritedOwner(in, name); !inherit {
		return nil
	}
	if in == Host { // the path may meanwhile lead elsewhere, so the owner and the name must come from one open folder
		folder, err := os.OpenRoot(parentOf(name))
		if err != nil {
			return unlessForbidden(err)
		}
		defer func() { _ = folder.Close() }()
		in, name = folder, filepath.Base(name)
	}
	uid, gid, inherit := inheritedOwner(in, name)
	if !inherit {
		return nil
	}
	if file == nil {
		return unlessForbidden(in.Lchown(name, uid, gid))
	}
	named, namedErr := in.Lstat(name)
	created, createdErr := file.Stat()
	if err := errors.Join(namedErr, createdErr); err != nil || !os.SameFile(named, created) {
		return err
	}
	return unlessForbidden(file.Chown(uid, gid))
}

// inheritedOwner returns the owner of the folder that name is in. inherit is true if this process is root, and that owner is not.
func inheritedOwner(in Tree, name string) (uid, gid int, inherit bool) {
	if os.Geteuid() != 0 {
		return 0, 0, false
	}
	folder, err := in.Stat(parentOf(name))
	if err != nil { // the creation reports it
		return 0, 0, false
	}
	uid, gid = ownerOf(folder)
	return uid, gid, uid != 0
}

// unlessForbidden ignores that root may not change owners, as in a container without that capability, on a network share, or
// for an owner from outside the user namespace. A node that runs as root must still be able to save there.
func unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
