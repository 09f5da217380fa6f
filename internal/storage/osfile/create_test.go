//go:build unix

package osfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"
)

const nodeUser, nodeGroup = 4321, 8765

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// nodesFolder returns a folder that belongs to another user than root, who runs the test.
func nodesFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, nodeUser, nodeGroup); err != nil {
		t.Skip("only root can give files away:", err)
	}
	return dir
}

func TestWhatRootCreatesGetsTheFoldersOwner(t *testing.T) {
	dir := nodesFolder(t)
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer func() { _ = root.Close() }()
	closed := func(file *os.File, err error) error { return errors.Join(err, file.Close()) }

	must(t, MkdirAll(Host, dir+"/a/b/", 0o700))
	must(t, MkdirAll(root, "a/b/c/d", 0o700))
	must(t, WriteFile(dir+"/a/written", nil, 0o600))
	must(t, closed(CreateTemp(dir, "*.tmp")))
	must(t, closed(OpenFile(root, "a/b/c/lock", os.O_CREATE|os.O_RDWR, 0o600)))

	count := 0
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		count++
		if uid, gid := ownerOf(info); uid != nodeUser || gid != nodeGroup {
			t.Errorf("%s belongs to %d:%d", path, uid, gid)
		}
		return nil
	}))
	if count != 8 {
		t.Errorf("found %d files and folders, want 8", count)
	}
}

func TestWhatIsCreatedInAFolderOfAnotherGoroutineGetsTheOwner(t *testing.T) {
	dir := nodesFolder(t)
	for round := range 200 {
		var writers errgroup.Group
		for n := range 4 {
			writers.Go(func() error {
				own := fmt.Sprintf("%s/%d/a/b/%d", dir, round, n)
				return errors.Join(MkdirAll(Host, filepath.Dir(own), 0o700), WriteFile(own+".json", nil, 0o600), Mkdir(Host, own, 0o700))
			})
		}
		must(t, writers.Wait())
	}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		if uid, _ := ownerOf(info); uid != nodeUser {
			t.Fatalf("%s belongs to %d", path, uid)
		}
		return nil
	}))
}

func TestALinkGivesNoFileAway(t *testing.T) {
	dir := nodesFolder(t)
	roots := write(t, filepath.Join(t.TempDir(), "root's"), "text")
	for name, link := range map[string]func(string, string) error{"hard": os.Link, "symbolic": os.Symlink} {
		path := filepath.Join(dir, name)
		must(t, link(roots, path))
		file, err := OpenFile(Host, path, os.O_CREATE|os.O_RDWR, 0o600)
		must(t, err)
		info, err := file.Stat()
		must(t, errors.Join(err, file.Close()))
		if uid, _ := ownerOf(info); uid != 0 {
			t.Errorf("a %s link has given the file to %d", name, uid)
		}
		if _, err := OpenFile(Host, path, os.O_CREATE|os.O_EXCL, 0o600); !errors.Is(err, fs.ErrExist) {
			t.Errorf("an exclusive creation returns %v", err)
		}
	}
}

type failingChown struct {
	Tree
	err error
}

func (f failingChown) Lchown(string, int, int) error { return f.err }

func TestOwnerThatCannotBeSet(t *testing.T) {
	dir := nodesFolder(t)
	must(t, Mkdir(failingChown{Host, syscall.EPERM}, dir+"/share", 0o700))
	if err := Mkdir(failingChown{Host, syscall.EDQUOT}, dir+"/full", 0o700); !errors.Is(err, syscall.EDQUOT) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(dir + "/full"); err == nil {
		t.Error("a folder that the owner cannot use has stayed")
	}
}

func TestMkdirAllRefusesAFile(t *testing.T) {
	file := write(t, filepath.Join(t.TempDir(), "file"), "")
	for _, path := range []string{file, file + "/below/it"} {
		if err := MkdirAll(Host, path, 0o700); !errors.Is(err, syscall.ENOTDIR) {
			t.Errorf("%s: got %v", path, err)
		}
	}
}
