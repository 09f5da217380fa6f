package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

func TestLostArchive(t *testing.T) {
	t.Parallel()
	const wayOut = "weft archive replace"
	redis := []string{"--redis-url", clitest.StartRedis(t)}
	with := func(url string, args ...string) []string {
		return slices.Concat(args, redis, []string{"--archive-url", url})
	}
	dir, lost := newArchive(t)
	succeeds(t, "rooms: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", with(lost, "import", filledFolder(t))...)
	s := weft.Launch(t, clitest.WithSecret, clitest.Node(with(lost, "--shutdown-timeout", "2s")...)...).Ready(t)
	must(t, os.RemoveAll(dir))
	incomplete := func(place ...string) {
		t.Helper()
		to := t.TempDir()
		code, out, stderr := weft.Run(t, nil, append([]string{"export", "--dir", to}, place...)...)
		if code == cli.ExitOK || out != filledExport {
			t.Errorf("%q: status %d: %s%s", place, code, out, stderr)
		}
		contains(t, stderr, "incomplete", wayOut)
		servesFilledSite(t, to)
	}
	incomplete("--api-url", "http://"+s.Admin)
	s.End(t)

	_, fresh := newArchive(t)
	for _, place := range [][]string{redis, with(lost), with(fresh)} {
		incomplete(place...)
	}
	contains(t, fails(t, with(lost, "export", "cold", "--dir", t.TempDir())...), `room "cold"`, wayOut)
	for _, flags := range [][]string{redis, with(lost), with(fresh)} {
		refused := weft.Launch(t, clitest.WithSecret, clitest.Node(flags...)...)
		refused.Wait(t)
		contains(t, refused.Log.String(), wayOut)
	}

	id := regexp.MustCompile(`--lost (\S+)`).FindStringSubmatch(fails(t, with(fresh, "archive", "replace")...))[1]
	contains(t, fails(t, with(fresh, "archive", "replace", "--lost", "another")...), "not replaced")
	contains(t, fails(t, with("file://"+filepath.Join(dir, "missing"), "archive", "replace", "--lost", id)...), "weft archive init")
	_, used := newArchive(t)
	succeeds(t, "rooms: 2 created, 1 restored, 1 deleted; revocations: 1 created\n", "import", filledFolder(t), "--archive-url", used)
	contains(t, fails(t, with(used, "archive", "replace", "--lost", id)...), "already has rooms")
	for _, want := range []string{"now uses the new archive", "nothing was changed"} {
		code, out, stderr := weft.Run(t, nil, with(fresh, "archive", "replace", "--lost", id)...)
		if contains(t, out, want); code != cli.ExitOK {
			t.Fatalf("status %d: %s", code, stderr)
		}
	}
	stops(t, weft.Launch(t, clitest.WithSecret, clitest.Node(with(fresh)...)...).Ready(t))
	exportsFilledSite(t, "--archive-url", fresh)
}
