//go:build unix

package server

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
)

// startVictim runs a node in a process of its own, which a test can pause.
func startVictim(t *testing.T, flags ...string) *program.Process {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], clitest.Serve(append(flags, "--dev")...)...)
	cmd.Env = program.Environment(runAsWeft + "=1")
	victim, err := program.Start("victim", cmd)
	succeeds(t, err)
	t.Cleanup(func() { victim.Kill() })
	(&clitest.Server{Log: victim.Log, Exited: victim.Exited()}).Ready(t)
	return victim
}

func awaitText(t *testing.T, s *clitest.Server, path, text string) {
	t.Helper()
	poll.Until(t, path+" to show "+text, func() bool {
		_, body, _ := clitest.Get(t, s.Admin, path)
		return strings.Contains(body, text)
	})
}

func TestReadyzNamesANodeThatHangsOrDies(t *testing.T) {
	t.Parallel()
	flags := clusterFlags(t)
	s := weft.Launch(t, clitest.WithSecret, flags("witness")...).Ready(t)
	victim := startVictim(t, flags("victim")...)
	awaitText(t, s, "/v1/nodes", `"victim"`)

	succeeds(t, victim.Signal(syscall.SIGSTOP))
	s.Await(t, "a node was declared dead")
	victim.Kill()
	awaitText(t, s, "/readyz?verbose", `nodes: "victim" died`)
	events := openFeed(t, s, "/v1/events", "")

	later := weft.Launch(t, clitest.WithSecret, flags("later")...).Ready(t)
	awaitText(t, later, "/readyz?verbose", `nodes: "victim" died`)
	s.End(t)
	if stream := events(); !strings.Contains(stream, `"cause":"lease expired","count":1,"subject":"victim.`) {
		t.Errorf("the hang was not reported before the death:\n%s", stream)
	}
}

func TestHealthNamesARedisThatWasAwayAndCameBackEmpty(t *testing.T) {
	t.Parallel()
	address := clitest.FreeAddr(t)
	redis := redistest.Start(t, address, t.TempDir(), "--appendonly", "yes")
	t.Cleanup(func() { redis.Kill() })
	s := weft.Launch(t, withArchive(t), "--redis-url", "redis://"+address, "--gossip-listen", clitest.FreeAddr(t), "--peer-listen", "127.0.0.1:0").Ready(t)
	page := s.Join(t, board)
	clitest.Send(t, page, `{"type":"patch","messageId":"m","documentPatches":[{"n/Note":{"_exists":true}}]}`)
	clitest.AwaitText(t, page, `"ack"`)

	redis.Kill()
	s.Await(t, "the lease has lapsed")
	redis = redistest.Start(t, address, t.TempDir(), "--appendonly", "yes")
	for _, text := range []string{"Redis was away", "came back empty", "restored 1 room from", "come back from the archive"} {
		awaitText(t, s, "/v1/health", text)
	}
	awaitText(t, s, "/readyz?verbose", "redis: Redis lost its data")
}

func TestStoppingNodeKeepsItsAPIWhileTheOtherNodeIsLate(t *testing.T) {
	t.Parallel()
	env := withArchive(t)
	flags := clusterFlags(t, "--archive-url", env["WEFT_ARCHIVE_URL"])
	s := weft.Launch(t, env, flags("stopping")...).Ready(t)
	late := startVictim(t, flags("late")...)
	poll.Until(t, "the other node to own partitions", func() bool {
		owned, err := program.Metric(t.Context(), s.Admin, "weft_cluster_owned_partitions")
		return err == nil && owned < 200
	})
	_, err := callOnce(t.Context(), http.DefaultClient, "PUT", "http://"+s.Admin+"/v1/rooms/"+board, "")
	succeeds(t, err)
	photo := beginUpload(t, s, board, "photo") // it keeps the node running
	defer photo.conn.Close()
	s.Stop()
	awaitText(t, s, "/metrics", "weft_cluster_owned_partitions 0\n")

	succeeds(t, late.Signal(syscall.SIGSTOP))
	awaitText(t, s, "/readyz?verbose", `nodes: "late" hung`)
	succeeds(t, late.Signal(syscall.SIGCONT))
	wantStatus(t, s, "/v1/rooms/"+board+"/document", http.StatusOK)
}
