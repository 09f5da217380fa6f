package commands

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
)

// A page returns to a room that has been lost with its storage, and that another user has begun anew.
func TestNewRoomRepeatsNoTimestampOfALostOne(t *testing.T) {
	for name, emptyStorage := range map[string]func(*testing.T) []string{
		"data folder": func(t *testing.T) []string { return []string{"--data-dir", t.TempDir()} },
		"archive": func(t *testing.T) []string {
			_, url := newArchive(t)
			return []string{"--archive-url", url}
		},
		"cluster": func(t *testing.T) []string { return clitest.Node("--redis-url", clitest.StartRedis(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lost := weft.Launch(t, clitest.WithSecret, emptyStorage(t)...).Ready(t)
			note(t, lost, "board", "ada")
			var seen struct{ Timestamp int64 }
			_, info, _ := clitest.Get(t, lost.Admin, "/v1/rooms/board")
			must(t, json.Unmarshal([]byte(info), &seen))
			stops(t, lost)

			s := weft.Launch(t, clitest.WithSecret, emptyStorage(t)...).Ready(t)
			note(t, s, "board", "bob")
			ada := s.Dial(t, "board", clitest.Mint(t, "board"))
			clitest.Send(t, ada, fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, seen.Timestamp))
			clitest.AwaitText(t, ada, `{"type":"resync","since":0}`)
			clitest.AwaitText(t, ada, `"bob"`)
		})
	}
}

func TestNewClusterNeedsADurableRedis(t *testing.T) {
	t.Parallel()
	volatile := func(args ...string) []string {
		return clitest.Node("--redis-url", clitest.StartRedis(t, append([]string{"--appendonly", "no"}, args...)...))
	}
	starts := func(env map[string]string, flags ...string) {
		t.Helper()
		stops(t, weft.Launch(t, env, flags...).Ready(t))
	}
	redis := volatile()
	for range 2 { // a refusal creates no cluster
		contains(t, refuses(t, redis...), "`appendonly yes`", "--redis-volatile")
	}
	starts(clitest.WithSecret, append(redis, "--redis-volatile")...)
	starts(clitest.WithSecret, redis...) // the cluster exists

	starts(nil, append(volatile(), "--dev")...)
	_, archive := newArchive(t)
	starts(clitest.WithSecret, append(volatile(), "--archive-url", archive)...)
	starts(clitest.WithSecret, volatile("--rename-command", "config", "")...) // as on a managed service
	exits(t, cli.ExitOK, "import", roomFile(t, "board", "text"), "--redis-url", clitest.StartRedis(t, "--appendonly", "no"))
}
