package folder

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fresh(t *testing.T) *Backend {
	b, err := Create(filepath.Join(t.TempDir(), "new", "archive"))
	must(t, err)
	return b
}

func TestSuite(t *testing.T) {
	archivetest.Run(t, func(t *testing.T) archive.Backend {
		if testing.Short() && strings.HasSuffix(t.Name(), "Paging") {
			t.Skip("flushes a thousand files")
		}
		return fresh(t)
	})
}

func TestMissingFolderIsNotEmpty(t *testing.T) {
	b := fresh(t)
	must(t, os.Remove(b.dir))
	_, open := Open(b.dir)
	_, _, get := b.Get(t.Context(), "a", 1)
	_, put := b.Put(t.Context(), "a/b", nil, "")
	_, list := b.List(t.Context(), "a/", "", 1)
	for _, err := range []error{open, get, put, list, b.Delete(t.Context(), "a")} {
		if !errors.Is(err, archive.ErrUnfit) || errors.Is(err, archive.ErrNotFound) || !strings.Contains(err.Error(), "restore a backup there, or run `weft archive init`") {
			t.Errorf("got %v", err)
		}
	}
}

func TestInvalidKeys(t *testing.T) {
	b := fresh(t)
	for _, key := range []string{"", ".", "../a", "/a", "a/", "a//b", "A", lockFolder + "/00"} {
		if _, err := b.Put(t.Context(), key, nil, ""); err == nil || !strings.Contains(err.Error(), "not a valid key") {
			t.Errorf("%q: %v", key, err)
		}
	}
	if keys, err := b.List(t.Context(), "../", "", 10); err != nil || keys != nil {
		t.Errorf("listed %q, %v", keys, err)
	}
}

func TestLeftoversOfACrash(t *testing.T) {
	b := fresh(t)
	temp := filepath.Join(b.dir, tempFolder)
	must(t, os.Mkdir(temp, folderMode))
	must(t, os.MkdirAll(filepath.Join(b.dir, "data/empty"), folderMode))
	for name, age := range map[string]time.Duration{"old": 2 * leftoverAge, "recent": 0} {
		must(t, os.WriteFile(filepath.Join(temp, name), []byte("half"), fileMode))
		must(t, os.Chtimes(filepath.Join(temp, name), time.Time{}, time.Now().Add(-age)))
	}
	_, err := b.Put(t.Context(), "a", nil, "")
	must(t, err)
	if _, err := b.Put(t.Context(), "a", nil, ""); !errors.Is(err, archive.ErrConflict) {
		t.Fatal(err)
	}
	if keys, err := b.List(t.Context(), "", "", 10); err != nil || !slices.Equal(keys, []string{"a"}) {
		t.Errorf("listed %q, %v", keys, err)
	}
	if left, _ := os.ReadDir(temp); len(left) != 1 || left[0].Name() != "recent" {
		t.Errorf("left %v, want only the file that a writer may still use", left)
	}
}

func TestDeletingARoomsFileRemovesItsUnfinishedPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const piece = "files/room/0/pieces/a-0"
		b := fresh(t)
		leaves := func(deleted string, want int) {
			t.Helper()
			must(t, b.Delete(t.Context(), deleted))
			if left, _ := os.ReadDir(filepath.Join(b.dir, tempFolder)); len(left) != want {
				t.Errorf("deleting %s left %v, want %d files", deleted, left, want)
			}
		}
		// A writer that waits for the lock looks like one that has crashed.
		var writer errgroup.Group
		must(t, b.withRoot(t.Context(), func(root *os.Root) error {
			return locked(t.Context(), root, piece, func() error {
				writer.Go(func() error {
					_, err := b.Put(t.Context(), piece, []byte("photo"), "")
					return err
				})
				synctest.Wait()
				leaves("data/room/a", 1)
				leaves("files/other/0/uploads/a-5", 1)
				leaves("files/room/0/uploads/a-5", 0)
				return nil
			})
		}))
		must(t, writer.Wait())
		if body, _, err := b.Get(t.Context(), piece, 10); string(body) != "photo" {
			t.Errorf("the writer has stored %q, %v", body, err)
		}
	})
}

func TestWaitingForALockCanBeCanceled(t *testing.T) {
	b := fresh(t)
	must(t, b.withRoot(t.Context(), func(root *os.Root) error {
		return locked(t.Context(), root, "a", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if _, err := b.Put(ctx, "a", nil, ""); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v", err)
			}
			_, err := b.Put(t.Context(), "b", nil, "")
			return err
		})
	}))
}

// Several processes add to one counter, and no addition may be lost.
func TestProcessesShareAFolder(t *testing.T) {
	const variable, processes, additions = "FOLDER_TEST_COUNTER", 4, 25
	if dir := os.Getenv(variable); dir != "" {
		b, err := Open(dir)
		must(t, err)
		for added := 0; added < additions; {
			body, tag, err := b.Get(t.Context(), "counter", 10)
			must(t, err)
			n, err := strconv.Atoi(string(body))
			must(t, err)
			if _, err = b.Put(t.Context(), "counter", fmt.Append(nil, n+1), tag); !errors.Is(err, archive.ErrConflict) {
				must(t, err)
				added++
			}
		}
		return
	}
	b := fresh(t)
	_, err := b.Put(t.Context(), "counter", []byte("0"), "")
	must(t, err)
	var group errgroup.Group
	for range processes {
		group.Go(func() error {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=5m")
			cmd.Env = append(os.Environ(), variable+"="+b.dir)
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	must(t, group.Wait())
	if body, _, err := b.Get(t.Context(), "counter", 10); err != nil || string(body) != strconv.Itoa(processes*additions) {
		t.Errorf("the counter is %s, %v", body, err)
	}
}
