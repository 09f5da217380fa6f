package commands

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

// crashedFolder returns the folder of a node whose room "board" is only in the log, and whose room "gone" was erased.
// flag is --data-dir or --archive-url.
func crashedFolder(t *testing.T, flag string, more ...string) string {
	t.Helper()
	live, crashed := t.TempDir(), t.TempDir()
	s := weft.Launch(t, nil, append(more, "--dev", flag, live)...).Ready(t)
	note(t, s, "board", "logged")
	note(t, s, "gone", "private")
	asks(t, "http://"+s.Admin, 0, "delete", "gone", "--erase")
	shows(t, s, "/metrics", "weft_wal_bytes")
	shows(t, s, "/readyz?verbose", "wal: ok")
	must(t, os.CopyFS(crashed, os.DirFS(live)))
	stops(t, s)
	if log := filesText(crashed, ".weft.wal/*"); !strings.Contains(log, "logged") || strings.Contains(log, "private") || filesText(live, ".weft.wal/*.wal") != "" {
		t.Fatalf("the log had %q, and has %q after a stop", log, filesText(live, ".weft.wal/*.wal"))
	}
	return crashed
}

func filesText(dir, pattern string) string {
	var all []byte
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	for _, path := range paths {
		text, _ := os.ReadFile(path)
		all = append(all, text...)
	}
	return string(all)
}

func exportsLoggedRoom(t *testing.T, place ...string) {
	t.Helper()
	out := t.TempDir()
	exits(t, 0, append([]string{"export", "--dir", out}, place...)...)
	contains(t, fmt.Sprint(documents(t, out)["board"]), "logged")
}

func TestCrashedDataFolder(t *testing.T) {
	dir := crashedFolder(t, "--data-dir")
	exportsLoggedRoom(t, "--data-dir", dir)
	_, url := newArchive(t)
	shows(t, weft.Launch(t, nil, "--dev", "--data-dir", dir, "--archive-url", url).Ready(t), "/v1/rooms/board/document", "logged")
	for _, place := range []string{"auto", "off", t.TempDir()} {
		dir := crashedFolder(t, "--data-dir")
		s := weft.Launch(t, nil, "--dev", "--data-dir", dir, "--wal", place).Ready(t)
		shows(t, s, "/v1/rooms", `"board"`)
		stops(t, s)
		contains(t, filesText(dir, "board.json"), "logged")
	}
	contains(t, refuses(t, "--data-dir", dir, "--wal", clitest.WriteFile(t, "a file")), "wal: ", "cannot be written")
}

func TestCrashedFolderArchive(t *testing.T) {
	t.Parallel()
	dir := crashedFolder(t, "--archive-url", "--archive-interval", "1h")
	exportsLoggedRoom(t, "--archive-url", dir)
	exportsLoggedRoom(t, "--archive-url", dir, "--at", time.Now().UTC().Format(time.RFC3339Nano), "board")
	contains(t, exits(t, 0, "archive", "verify", "--archive-url", dir), "rooms: 2")
	contains(t, exits(t, 1, "import", roomFile(t, "board", "other"), "--archive-url", dir, "--dry-run"), "already exists")
	t.Run("a cluster takes it over", func(t *testing.T) {
		must(t, os.WriteFile(filepath.Join(dir, ".weft.wal/wal-aside-00000000000000000001.wal"), []byte(filesText(dir, ".weft.wal/*.wal")), 0o600))
		s := weft.Launch(t, nil, clitest.Node("--dev", "--archive-url", dir, "--redis-url", clitest.StartRedis(t))...).Ready(t)
		shows(t, s, "/v1/rooms/board/document", "logged")
		shows(t, s, "/v1/rooms/board/history", `"edit"`)
		if asks(t, "http://"+s.Admin, 0, "delete", "board", "--erase"); strings.Contains(filesText(dir, ".weft.wal/*"), "logged") {
			t.Error("an erasure has left the room in the log")
		}
	})
}

func TestCommandBetweenTwoStartsCausesNoWarningAboutTheLog(t *testing.T) {
	dir := t.TempDir()
	stops(t, weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t))
	said := exits(t, 0, "import", roomFile(t, "board", "new"), "--data-dir", dir)
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
	stops(t, s)
	if said += s.Log.String(); strings.Contains(said, "write-ahead") {
		t.Error(said)
	}
}

func TestLogOfAnotherDataFolderIsRefused(t *testing.T) {
	dir, crashed := t.TempDir(), t.TempDir()
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir, "--wal", filepath.Join(dir, "wal")).Ready(t)
	note(t, s, "board", "logged")
	must(t, os.CopyFS(crashed, os.DirFS(filepath.Join(dir, "wal"))))
	stops(t, s)
	exportsLoggedRoom(t, "--data-dir", dir)
	contains(t, refuses(t, "--data-dir", t.TempDir(), "--wal", crashed), "another archive or data folder")
}

func TestCopiesOfARunningArchiveHaveItsLog(t *testing.T) {
	for _, place := range []string{"auto", t.TempDir()} {
		dir, backup := t.TempDir(), t.TempDir()
		copies := func(text string) {
			t.Helper()
			out := t.TempDir()
			exits(t, 0, "archive", "copy", "--archive-url", dir, "--to", backup)
			exits(t, 0, "archive", "verify", "--archive-url", backup)
			exits(t, 0, "export", "--archive-url", backup, "--dir", out)
			contains(t, filesText(out, "board.json"), text)
		}
		for life := range 2 {
			s := weft.Launch(t, nil, "--dev", "--archive-url", dir, "--archive-interval", "1h", "--wal", place).Ready(t)
			text := fmt.Sprint("life ", life)
			note(t, s, "board", text)
			copies(text)
			copies(text)
			note(t, s, "board", text+" again")
			copies(text + " again")
			stops(t, s)
			copies(text + " again")
		}
	}
}

func TestVerifyNamesADamagedLog(t *testing.T) {
	dir := crashedFolder(t, "--archive-url", "--archive-interval", "1h")
	segment := filepath.Join(dir, ".weft.wal", "wal-00000000000000000001.wal")
	must(t, os.WriteFile(segment, []byte(strings.Replace(filesText(segment, ""), "logged", "rotten", 1)), 0o600))
	contains(t, exits(t, 1, "archive", "verify", "--archive-url", dir), "write-ahead log is damaged")
}

func TestRestoreFromAFileReadsTheLogBesideIt(t *testing.T) {
	live, backup := t.TempDir(), t.TempDir()
	exits(t, 0, "import", roomFile(t, "board", "saved"), "--data-dir", live)
	s := weft.Launch(t, nil, "--dev", "--data-dir", live).Ready(t)
	note(t, s, "board", "logged")
	must(t, os.CopyFS(backup, os.DirFS(live)))
	for _, from := range []string{backup, crashedFolder(t, "--data-dir")} { // the second has no file of the room yet
		to := t.TempDir()
		exits(t, 0, "restore", "board", "--file", filepath.Join(from, "board.json"), "--data-dir", to)
		contains(t, filesText(to, "board.json"), "logged")
	}
}

func TestCommandsWarnOfAFileWithoutItsLog(t *testing.T) {
	live, backup := t.TempDir(), t.TempDir()
	exits(t, 0, "import", roomFile(t, "board", "saved"), "--data-dir", live)
	s := weft.Launch(t, nil, "--dev", "--data-dir", live).Ready(t)
	note(t, s, "board", "logged")
	must(t, os.CopyFS(backup, os.DirFS(live)))
	stops(t, s)
	warns := func(dir string, want bool) {
		t.Helper()
		for _, command := range [][]string{{"import"}, {"restore", "board", "--file"}} {
			said := exits(t, 0, append(command, filepath.Join(dir, "board.json"), "--data-dir", t.TempDir())...)
			if strings.Contains(said, "log of its folder is missing") != want {
				t.Errorf("%s said %q; want a warning: %t", command[0], said, want)
			}
		}
	}
	warns(backup, false)
	must(t, os.RemoveAll(filepath.Join(backup, ".weft.wal")))
	warns(backup, true)
	must(t, os.RemoveAll(filepath.Join(live, ".weft.wal")))
	warns(live, false) // a clean stop has saved everything
}

func TestLogInAFolderOfItsOwnIsFoundOrMissed(t *testing.T) {
	root, crashed := t.TempDir(), t.TempDir()
	dir := filepath.Join(root, "data")
	s := weft.Launch(t, nil, "--dev", "--data-dir", dir, "--wal", filepath.Join(root, "log")).Ready(t)
	note(t, s, "board", "logged")
	must(t, os.CopyFS(crashed, os.DirFS(root)))
	stops(t, s)
	must(t, os.RemoveAll(root))
	must(t, os.CopyFS(root, os.DirFS(crashed)))

	withoutOwn := crashedFolder(t, "--data-dir")
	must(t, os.RemoveAll(filepath.Join(withoutOwn, ".weft.wal")))
	for _, copied := range []string{filepath.Join(crashed, "data"), withoutOwn} {
		s = weft.Launch(t, nil, "--dev", "--data-dir", copied).Ready(t)
		stops(t, s)
		contains(t, s.Log.String(), "its write-ahead log is missing")
	}
	exportsLoggedRoom(t, "--data-dir", dir)
	s = weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
	shows(t, s, "/v1/rooms/board/document", "logged")
	stops(t, s)
	contains(t, s.Log.String(), "does not continue")
}

func TestLogIsFoundByAnotherPathToTheDataFolder(t *testing.T) {
	for _, nodeUsesLink := range []bool{false, true} {
		root, crashed := t.TempDir(), t.TempDir()
		link := filepath.Join(t.TempDir(), "a link")
		must(t, os.Symlink(root, link))
		first, second := filepath.Join(root, "data"), filepath.Join(link, "data")
		if nodeUsesLink {
			first, second = second, first
		}
		log := filepath.Join(root, "log")
		s := weft.Launch(t, nil, "--dev", "--data-dir", first, "--wal", log).Ready(t)
		note(t, s, "board", "logged")
		must(t, os.CopyFS(crashed, os.DirFS(root)))
		stops(t, s)
		must(t, os.RemoveAll(root))
		must(t, os.CopyFS(root, os.DirFS(crashed)))

		exportsLoggedRoom(t, "--data-dir", second)
		s = weft.Launch(t, nil, "--dev", "--data-dir", second, "--wal", log).Ready(t)
		shows(t, s, "/v1/rooms/board/document", "logged")
		stops(t, s)
	}
}

func TestVerifyFailsOnlyForALogThatBelongsInTheArchive(t *testing.T) {
	dir := crashedFolder(t, "--archive-url", "--archive-interval", "1h")
	must(t, os.RemoveAll(filepath.Join(dir, ".weft.wal")))
	backup := t.TempDir()
	contains(t, exits(t, 1, "archive", "verify", "--archive-url", dir), "is missing", "put the log back")
	contains(t, exits(t, 1, "archive", "copy", "--archive-url", dir, "--to", backup), "is missing")
	exits(t, 0, "archive", "verify", "--archive-url", backup)
	stops(t, weft.Launch(t, nil, "--dev", "--archive-url", backup).Ready(t))

	// A copy cannot see the log of its original, just like a command on another machine.
	s := weft.Launch(t, nil, "--dev", "--archive-url", dir, "--wal", t.TempDir()).Ready(t)
	elsewhere := t.TempDir()
	must(t, os.CopyFS(elsewhere, os.DirFS(dir)))
	contains(t, exits(t, 0, "archive", "verify", "--archive-url", elsewhere), "where the node runs")
	stops(t, s)
}

func TestNodeMentionsTheLogOnceForRoomsWithoutHiddenFiles(t *testing.T) {
	mentions := func(dir string, want int) {
		t.Helper()
		s := weft.Launch(t, nil, "--dev", "--data-dir", dir).Ready(t)
		stops(t, s)
		if got := strings.Count(s.Log.String(), "needs the hidden .weft.wal"); got != want {
			t.Errorf("%d mentions, want %d: %s", got, want, s.Log.String())
		}
	}
	copied := filepath.Dir(roomFile(t, "board", "saved"))
	mentions(copied, 1)
	mentions(copied, 0)
	mentions(t.TempDir(), 0)
}

func TestDoctorSaysThatTheLogIsSlow(t *testing.T) {
	contains(t, doctorOf(t, map[string]string{"/readyz": "ok\nwal: slow: a change has waited 3s"}), "WARNING wal: the write-ahead log is slow", "check its disk")
}
