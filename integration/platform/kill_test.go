//go:build platform

package platform

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/testutil/testrand"
	"github.com/weftsync/weft/internal/wire/canvas"
)

var kills = flag.Int("kills", 0, "how often each node is killed; by default 30 times, or 3 with an archive, whose takeover takes seconds")

// TestKillsLoseNothing kills a node at random moments, also amid checkpoints and amid its recovery. No client returns.
func TestKillsLoseNothing(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	archived := func(t *testing.T, url string) []string {
		initArchive(t, weft, url)
		return []string{"--archive-url", url, "--archive-interval", "100ms"}
	}
	t.Run("data folder", func(t *testing.T) {
		t.Parallel()
		killRepeatedly(t, weft, 30, "--save-interval", "100ms")
	})
	t.Run("folder archive", func(t *testing.T) {
		t.Parallel()
		killRepeatedly(t, weft, 3, archived(t, t.TempDir())...)
	})
	t.Run("Postgres through a pooler", func(t *testing.T) {
		t.Parallel()
		killRepeatedly(t, weft, 3, archived(t, storeserver.PgBouncer(t, storeserver.Postgres(t)).URL("postgres"))...)
	})
	bucket := startBucket(t)
	t.Run("bucket", func(t *testing.T) {
		t.Parallel()
		killRepeatedly(t, weft, 3, archived(t, bucket)...)
	})
}

func killRepeatedly(t *testing.T, weft string, times int, args ...string) {
	if *kills > 0 {
		times = *kills
	}
	node, err := local.NewSingle(weft, t.TempDir(), append(args, "--dev")...)
	must(t, err)
	t.Cleanup(node.Stop)
	acked := make([][]string, 8) // by room
	for round := range times {
		must(t, node.Start(t.Context()))
		var writers sync.WaitGroup
		rooms := []int{0, 1, 2, 3, 4, 5, 6, 7}
		testrand.Shuffle(rooms)
		for _, n := range rooms[:4] {
			writers.Go(func() {
				acked[n] = append(acked[n], writeUntilKilled(t.Context(), node.Addr, fmt.Sprint("room-", n), round)...)
			})
		}
		time.Sleep(testrand.N(300 * time.Millisecond)) // the moment is the fault
		node.Kill()
		writers.Wait()
		if log := node.Log.String(); strings.Contains(log, "ERROR") || strings.Contains(log, "not be whole") {
			t.Fatalf("after %d kills, the log has:\n%s", round, log)
		}
	}
	must(t, node.Start(t.Context()))
	conn, err := canvas.Dial(t.Context(), canvas.URL("ws://"+node.Addr, "room-0", "last", "token"))
	must(t, err)
	must(t, conn.Edit(t.Context(), "last", `[{"last/Note":{"_exists":true}}]`)) // so that even the earliest kills leave something to check
	acked[0] = append(acked[0], "last/Note")
	node.Kill()
	_ = conn.CloseNow()
	must(t, node.Start(t.Context()))
	total := 0
	for n, keys := range acked {
		base := fmt.Sprintf("http://%s/v1/rooms/room-%d/", node.Admin, n)
		_, body, err := program.Get(t.Context(), base+"document")
		must(t, err)
		var document struct{ State map[string]any }
		must(t, json.Unmarshal([]byte(body), &document))
		for _, key := range keys {
			if total++; document.State[key] == nil {
				t.Fatalf("%s in room-%d was acknowledged and is lost", key, n)
			}
		}
		if status, body, _ := program.Get(t.Context(), base+"history?limit=1000"); status == http.StatusOK && strings.Contains(body, `"gap"`) {
			t.Errorf("the history of room-%d has a gap: %.2000s", n, body)
		}
	}
	t.Logf("%d kills lost none of %d acknowledged edits", times+1, total)
}

// writeUntilKilled adds components, and returns the keys that were acknowledged.
func writeUntilKilled(ctx context.Context, address, room string, round int) (keys []string) {
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+address, room, fmt.Sprint("client-", round), "token"))
	if err != nil {
		return nil
	}
	defer func() { _ = conn.CloseNow() }()
	for pace := time.Tick(5 * time.Millisecond); ; <-pace {
		key := fmt.Sprintf("%d-%d/Note", round, len(keys))
		if conn.Edit(ctx, key, fmt.Sprintf(`[{%q:{"_exists":true}}]`, key)) != nil {
			return keys
		}
		keys = append(keys, key)
	}
}
