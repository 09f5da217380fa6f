//go:build unix

package commands

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

func TestRootLeavesNothingThatTheFoldersOwnerCannotWrite(t *testing.T) {
	const owner = 4321
	state := t.TempDir()
	if err := os.Chown(state, owner, owner); err != nil {
		t.Skip("only root can give files away:", err)
	}
	in := func(name string) string { return filepath.Join(state, name) }

	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer backend.Close()
	s := weft.Launch(t, nil, "--dev", "--data-dir", in("data"), "--webhook-url", backend.URL, "--webhook-secret", clitest.HookSecret).Ready(t)
	addPhoto(t, s, "board")
	on(t, s, "export", "--dir", in("exports/today"))
	stops(t, s)

	archive, backup := "file://"+in("archive"), "file://"+in("backup")
	exits(t, 0, "import", filledFolder(t), "--data-dir", in("data"))
	exits(t, 0, "archive", "init", "--archive-url", archive)
	exits(t, 0, "import", in("data"), "--archive-url", archive)
	exits(t, 0, "archive", "copy", "--archive-url", archive, "--to", backup)
	damage(t, in("archive"), "board", "head")
	exits(t, 0, "archive", "repair", "--archive-url", archive, "--from", backup)

	var paths strings.Builder
	must(t, filepath.Walk(state, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		paths.WriteString(path + "\n")
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != owner || stat.Gid != owner {
			t.Errorf("%s belongs to %d:%d", path, stat.Uid, stat.Gid)
		}
		return nil
	}))
	contains(t, paths.String(), "data/board.json", "data/.weft.lock", "data/.weft.memos", "data/.weft.wal/", "data/.weft.files/", "deliveries.log",
		"today/board.json", "archive/+locks/", "archive/heads/", "backup/heads/")
}
