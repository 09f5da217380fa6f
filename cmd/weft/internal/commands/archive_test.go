package commands

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
)

const filledExport = "rooms: 3 exported, 1 deleted; revocations: 1 exported\n"

// newArchive returns the folder of an empty archive, and its URL.
func newArchive(t *testing.T) (dir, url string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "archive")
	url = "file://" + dir
	succeeds(t, url+" is now an archive\n", "archive", "init", "--archive-url", url)
	return dir, url
}

// filledFolder returns a data folder with what filledSite has.
func filledFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	succeeds(t, filledExport, "export", "--dir", dir, "--api-url", filledSite(t).url)
	return dir
}

// exportsFilledSite checks that a place has what filledSite has.
func exportsFilledSite(t *testing.T, place ...string) {
	t.Helper()
	dir := t.TempDir()
	succeeds(t, filledExport, append([]string{"export", "--dir", dir}, place...)...)
	servesFilledSite(t, dir)
}

func note(t *testing.T, s *clitest.Server, id, content string) {
	t.Helper()
	conn := s.Join(t, id)
	clitest.Send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"n/Note":{"_exists":true,"text":"`+content+`"}}]}`)
	clitest.AwaitText(t, conn, `"ack"`)
	_ = conn.CloseNow()
}

func shows(t *testing.T, s *clitest.Server, path string, parts ...string) {
	t.Helper()
	_, body, _ := clitest.Get(t, s.Admin, path)
	contains(t, body, parts...)
}

func stops(t *testing.T, s *clitest.Server) {
	t.Helper()
	if code := s.End(t); code != cli.ExitOK {
		t.Fatalf("status %d:\n%s", code, s.Log)
	}
}

// refuses runs a server that must stop because of its settings, and returns its log.
func refuses(t *testing.T, flags ...string) string {
	t.Helper()
	s := weft.Launch(t, clitest.WithSecret, flags...)
	if code := s.Wait(t); code != cli.ExitSetting {
		t.Fatalf("status %d:\n%s", code, s.Log)
	}
	return s.Log.String()
}

func TestArchiveSettings(t *testing.T) {
	const password = "hunter2"
	for want, args := range map[string][]string{
		"archive-url: the value cannot be used":        {"--archive-url", "mysql://u:" + password + "@127.0.0.1/db"},
		"archive-url-file: ":                           {"--archive-url-file", clitest.WriteFile(t, "mysql://u:"+password+"@127.0.0.1/db")},
		"cannot be set together with archive-url-file": {"--archive-url", "file:///a", "--archive-url-file", clitest.WriteFile(t, "file:///a")},
		"has no effect without archive-url":            {"--archive-interval", "1s"},
		"cold-after: has no effect without redis-url":  {"--archive-url", "file:///a", "--cold-after", "1s"},
		"store: cannot be memory":                      {"--archive-url", "file:///a", "--store", "memory"},
	} {
		code, out, stderr := weft.Run(t, clitest.WithSecret, append([]string{"config", "check"}, args...)...)
		if all := out + stderr; code == cli.ExitOK || !strings.Contains(all, want) || strings.Contains(all, password) {
			t.Errorf("%q: status %d: %s", args, code, all)
		}
	}
	code, out, stderr := weft.Run(t, clitest.WithSecret, "config", "print", "--archive-url", "file:///"+password, "--start-timeout", "1s")
	if code != cli.ExitOK || !strings.Contains(out, `archive-url: "***"`) || strings.Contains(out+stderr, password) {
		t.Errorf("status %d: %s%s", code, out, stderr)
	}
}

func TestOneNodeNeedsOnlyTheArchive(t *testing.T) {
	url, noFolder := "file://"+t.TempDir(), filepath.Join(t.TempDir(), "missing")
	flags := []string{"--archive-url-file", clitest.WriteFile(t, url+"\n"), "--data-dir", noFolder}
	contains(t, refuses(t, flags...), "weft archive init")
	succeeds(t, url+" is now an archive\n", "archive", "init", "--archive-url", url)
	succeeds(t, url+" is already an archive\n", "archive", "init", "--archive-url", url)

	s := weft.Launch(t, clitest.WithSecret, flags...).Ready(t)
	note(t, s, "kept", "good")
	note(t, s, "gone", "secret")
	contains(t, fails(t, "import", filledFolder(t), "--archive-url", url), "in use by the node")
	shows(t, s, "/metrics", "weft_archive_lag_seconds", "weft_archive_writes_total")
	shows(t, s, "/readyz?verbose", "archive: ok")
	contains(t, asks(t, "http://"+s.Admin, 0, "delete", "gone"), "room gone is deleted")
	contains(t, asks(t, "http://"+s.Admin, 1, "delete", "gone"), "no such room")
	contains(t, asks(t, "http://"+s.Admin, 0, "delete", "gone", "--erase"), "room gone is erased")
	stops(t, s)

	s = weft.Launch(t, clitest.WithSecret, flags...).Ready(t)
	shows(t, s, "/v1/rooms/kept/document", "good")
	if _, err := os.Stat(noFolder); err == nil {
		t.Error("the data folder was created")
	}
	if _, body, _ := clitest.Get(t, weft.Start(t, clitest.WithSecret).Admin, "/metrics"); strings.Contains(body, "weft_archive") {
		t.Error("a node without an archive has its metrics")
	}
}

func TestDevCreatesTheArchive(t *testing.T) {
	url := "file://" + filepath.Join(t.TempDir(), "new")
	stops(t, weft.Start(t, nil, "--dev", "--archive-url", url))
	succeeds(t, url+" is already an archive\n", "archive", "init", "--archive-url", url)
}

func TestUnreachableArchiveIsWaitedFor(t *testing.T) {
	const password = "hunter2"
	admin := clitest.FreeAddr(t)
	s := weft.Launch(t, clitest.WithSecret, "--admin-listen", admin, "--data-dir", t.TempDir(),
		"--archive-url", "postgres://weft:"+password+"@"+clitest.FreeAddr(t)+"/weft?sslmode=disable")
	s.Await(t, "waiting for the archive")
	status, body, _ := clitest.Get(t, admin, "/readyz")
	if status != http.StatusServiceUnavailable || !strings.Contains(body, "waiting for the archive") || strings.Contains(body+s.Log.String(), password) {
		t.Errorf("%d %s\n%s", status, body, s.Log)
	}
	stops(t, s)
}

func TestDataFolderIsTakenOver(t *testing.T) {
	_, url := newArchive(t)
	dir := filledFolder(t)
	alone, archived := []string{"--data-dir", dir}, []string{"--data-dir", dir, "--archive-url", url}
	edit := func(flags []string, was, becomes string) {
		t.Helper()
		s := weft.Launch(t, clitest.WithSecret, flags...).Ready(t)
		shows(t, s, "/v1/rooms/team%2Fkept/document", `"text":"`+was+`"`)
		if becomes != "" {
			note(t, s, "team/kept", becomes)
		}
		stops(t, s)
	}
	edit(archived, "kept", "")
	exportsFilledSite(t, "--archive-url", url)

	// The later state wins, wherever it is.
	edit(alone, "kept", "in the folder")
	edit(archived, "in the folder", "in the archive")
	must(t, os.Chtimes(filepath.Join(dir, "empty.json"), time.Time{}, time.Unix(1, 0)))
	edit(archived, "in the archive", "")

	edit(alone, "in the folder", "apart")
	contains(t, refuses(t, archived...), `"team/kept"`, "weft import '"+dir+"' --archive-url '"+url+"' --if-exists restore")
	succeeds(t, "rooms: 1 restored, 3 unchanged\n", "import", dir, "--archive-url", url, "--if-exists", "restore")
	edit(archived, "apart", "")

	must(t, os.WriteFile(filepath.Join(dir, "cut.json"), []byte(`{"timestamp":`), 0o600))
	s := weft.Launch(t, clitest.WithSecret, archived...)
	if code := s.Wait(t); code != cli.ExitFailed || !strings.Contains(s.Log.String(), "cut.json") {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

func TestImportVerifyAndCopy(t *testing.T) {
	dir, url := newArchive(t)
	imports := []string{"import", filledFolder(t), "--archive-url", url, "--verify"}
	contains(t, asks(t, "", 0, append(imports, "--dry-run")...), "expected result: 2 created, 1 restored, 1 deleted")
	succeeds(t, "rooms: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", imports...)
	contains(t, asks(t, "", 0, "archive", "verify", "--archive-url", url), "rooms: 4;")

	backup := "file://" + filepath.Join(t.TempDir(), "backup")
	contains(t, asks(t, "", 0, "archive", "copy", "--archive-url", url, "--to", backup), "rooms: 4;")
	contains(t, asks(t, "", 0, "archive", "copy", "--archive-url", url, "--to-file", clitest.WriteFile(t, backup)), "already there")
	exportsFilledSite(t, "--archive-url", backup)
	_, other := newArchive(t)
	fails(t, "archive", "copy", "--archive-url", url, "--to", other)

	var damaged string
	must(t, filepath.WalkDir(filepath.Join(dir, "heads"), func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			damaged = path
		}
		return err
	}), os.Truncate(damaged, 5))
	contains(t, fails(t, "archive", "verify", "--archive-url", url), strings.TrimSuffix(filepath.Base(damaged), filepath.Ext(damaged)), "failures: 1")
	contains(t, fails(t, "export", "--dir", t.TempDir(), "--archive-url", url), "1 failed")
	contains(t, fails(t, "archive", "copy", "--archive-url", url, "--to", backup, "--quick", "--replace", "other"), "the copy keeps what it had", "failures: 1")
	exportsFilledSite(t, "--archive-url", backup)
}

func TestOverlappingDeploy(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the nodes to read the marker")
	}
	t.Parallel()
	_, url := newArchive(t)
	old := weft.Start(t, clitest.WithSecret, "--archive-url", url, "--node-name", "old", "--archive-interval", "1h")
	conn := old.Join(t, "r")
	contains(t, fails(t, "archive", "init", "--release", "--archive-url", url), `in use by the single node "old"`)

	second := weft.Start(t, clitest.WithSecret, "--archive-url", url, "--node-name", "second")
	clitest.AwaitClose(t, conn)
	if status, body, _ := clitest.Get(t, old.Admin, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(body, `over to the node "second"`) {
		t.Errorf("%d %s", status, body)
	}
	if strings.Contains(second.Log.String(), "did not stop cleanly") {
		t.Errorf("the old node was fenced:\n%s", second.Log)
	}
	note(t, second, "r", "x")
	stops(t, second)
	poll.Until(t, "the old node to serve again", func() bool {
		return strings.Count(old.Log.String(), `"ready"`)+strings.Count(old.Log.String(), "msg=ready") == 2
	})
	stops(t, old)
}

func TestFailingArchiveIsReported(t *testing.T) {
	dir, url := newArchive(t)
	s := weft.Start(t, clitest.WithSecret, "--archive-url", url, "--wal", t.TempDir(), "--archive-interval", "10ms", "--shutdown-timeout", "200ms")
	s.Join(t, "r")
	must(t, os.Rename(dir, dir+".away"))
	note(t, s, "r", "x")
	poll.Until(t, "the failure to be reported", func() bool {
		_, body, _ := clitest.Get(t, s.Admin, "/readyz?verbose")
		return strings.HasPrefix(body, "ok\n") && strings.Contains(body, "archive: failing")
	})
	contains(t, fails(t, "doctor", "--format", "nagios", "--api-url", "http://"+s.Admin), "WARNING archiving: failing")
	if code := s.End(t); code != cli.ExitFailed {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

func TestClusterWithArchive(t *testing.T) {
	t.Parallel()
	redis := []string{"--redis-url", clitest.StartRedis(t)}
	_, url := newArchive(t)
	both := slices.Concat(redis, []string{"--archive-url", url})
	succeeds(t, "rooms: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", append([]string{"import", filledFolder(t)}, both...)...)
	exportsFilledSite(t, "--archive-url", url)

	// With a new Redis, every room is cold.
	redis = []string{"--redis-url", clitest.StartRedis(t)}
	both = slices.Concat(redis, []string{"--archive-url", url})
	exportsFilledSite(t, both...)
	s := weft.Launch(t, clitest.WithSecret, clitest.Node(both...)...).Ready(t)
	shows(t, s, "/metrics", "weft_archive_lag_seconds")
	options, err := cluster.ParseRedisURL(redis[1])
	must(t, err)
	poll.Until(t, "Redis to know of the archive", func() bool {
		uses, _ := cluster.UsesArchive(t.Context(), options, "")
		return uses
	})
	stops(t, s)
	contains(t, fails(t, append([]string{"export", "--dir", t.TempDir()}, redis...)...), "--archive-url")

	s = weft.Launch(t, clitest.WithSecret, clitest.Node(both...)...).Ready(t)
	contains(t, asks(t, "http://"+s.Admin, 0, "archive", "warm", "--undo"), "leave Redis again")
	contains(t, asks(t, "http://"+s.Admin, 0, "archive", "warm"), "all rooms are in Redis (4)")
	stops(t, s)
	exportsFilledSite(t, redis...)
}
