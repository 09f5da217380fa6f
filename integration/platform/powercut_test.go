//go:build platform

package platform

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/testrand"
	"github.com/weftsync/weft/internal/wire/canvas"
)

var cuts = flag.Int("cuts", 0, "at how many random moments the power is cut; by default 30, or 4 with an archive, whose takeover takes seconds")

// TestPowerCuts records a node's system calls, and starts other nodes on what its disk would have kept at various moments.
func TestPowerCuts(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	t.Run("data folder", func(t *testing.T) { cutPower(t, weft, false, 30) })
	t.Run("folder archive", func(t *testing.T) { cutPower(t, weft, true, 4) })
}

func startOn(t *testing.T, weft, dir string, archive bool) *local.Node {
	args := []string{"--dev", "--save-interval", "400ms"}
	if archive {
		args = []string{"--dev", "--archive-url", dir, "--archive-interval", "400ms"}
		dir = t.TempDir()
	}
	node, err := local.NewSingle(weft, dir, args...)
	must(t, err)
	t.Cleanup(node.Stop)
	must(t, node.Start(t.Context()))
	return node
}

func cutPower(t *testing.T, weft string, archive bool, times int) {
	if *cuts > 0 {
		times = *cuts
	}
	dir, trace := t.TempDir(), t.TempDir()
	node := startOn(t, underStrace(t, weft, fmt.Sprintf("%s -o %q", recording, filepath.Join(trace, "thread"))), dir, archive)
	w := doWork(t, node)
	node.Stop()
	calls := readCalls(t, trace)

	// The worst moments are just after a promise, and just before a sync ends.
	moments := []time.Time{w.erased, w.promises[1+testrand.N(len(w.promises)-1)].at}
	syncs := slices.DeleteFunc(slices.Clone(calls), func(c call) bool { return !c.isSync() || c.began.Before(w.promises[0].at) })
	for range times {
		moments = append(moments, syncs[testrand.N(len(syncs))].ended.Add(-time.Microsecond))
	}
	for i, cut := range moments {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			kept := t.TempDir()
			content := diskAt(cut, dir, calls).root.recover(t, kept, i%3 == 2)
			if !cut.Before(w.erased) && bytes.Contains(content, []byte(erasedText)) {
				t.Error("the erased room is back on the disk")
			}
			next := startOn(t, weft, kept, archive)
			w.check(t, next, cut)
			next.Stop()
			if log := next.Log.String(); strings.Contains(log, "ERROR") {
				t.Errorf("the log has:\n%s", log)
			}
			if archive {
				if out, err := exec.Command(weft, "archive", "verify", "--archive-url", kept).CombinedOutput(); err != nil {
					t.Errorf("%v: %s", err, out)
				}
			}
		})
	}
}

const erasedText = "private words"

// work is what a page and a backend have done in the room "board".
type work struct {
	keys      []string // in the order of their creation
	promises  []promise
	timestamp int64     // the last that was issued
	erased    time.Time // when another room's erasure was answered
}

// promise is an answer to a backend, which says that its change and all earlier edits are durable.
type promise struct {
	at   time.Time
	keys int
}

func creation(key string) string { return fmt.Sprintf(`[{%q:{"_exists":true}}]`, key) }

func doWork(t *testing.T, node *local.Node) (w work) {
	callRoom(t, node, "PUT", "secret", "")
	callRoom(t, node, "PATCH", "secret/document", `{"documentPatches":[{"n/Note":{"_exists":true,"text":"`+erasedText+`"}}]}`)
	page := joinBoard(t, node, "page")
	pace := time.Tick(20 * time.Millisecond)
	for n := range 200 {
		<-pace
		key := fmt.Sprintf("%d/Note", n)
		w.keys = append(w.keys, key)
		if n%20 == 19 {
			w.timestamp = callRoom(t, node, "PATCH", "board/document", `{"documentPatches":`+creation(key)+"}").Timestamp
			w.promises = append(w.promises, promise{time.Now(), len(w.keys)})
		} else {
			must(t, page.Edit(t.Context(), key, creation(key)))
		}
		if n == 110 {
			callRoom(t, node, "DELETE", "secret?erase=true", "")
			w.erased = time.Now()
		}
	}
	must(t, page.Leave())
	return w
}

func (w work) check(t *testing.T, node *local.Node, cut time.Time) {
	state := callRoom(t, node, "GET", "board/document", "").State
	for _, key := range w.keys[:len(state)] {
		if state[key] == nil {
			t.Errorf("%s is lost, though a later edit has survived", key)
		}
	}
	for _, p := range w.promises {
		if !p.at.After(cut) && len(state) < p.keys {
			t.Errorf("%d edits have survived, but %d were durable", len(state), p.keys)
		}
	}
	if next := callRoom(t, node, "PATCH", "board/document", `{"documentPatches":`+creation("late/Note")+"}"); next.Timestamp <= w.timestamp {
		t.Errorf("the timestamp %d is issued again", next.Timestamp)
	}
}

func joinBoard(t *testing.T, node *local.Node, client string) *canvas.Conn {
	conn, err := canvas.Dial(t.Context(), canvas.URL("ws://"+node.Addr, "board", client, "token"))
	must(t, err)
	t.Cleanup(func() { _ = conn.CloseNow() })
	return conn
}

type roomResponse struct {
	Timestamp int64
	State     map[string]any
}

func callRoom(t *testing.T, node *local.Node, method, path, body string) (answer roomResponse) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+node.Admin+"/v1/rooms/"+path, strings.NewReader(body))
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s\n%s", method, path, response.Status, node.Log)
	}
	if response.StatusCode != http.StatusNoContent {
		must(t, json.NewDecoder(response.Body).Decode(&answer))
	}
	return answer
}

// TestStalledDisk delays a write to the log by seconds. The cursor of the very user who waits for it keeps moving.
func TestStalledDisk(t *testing.T) {
	t.Parallel()
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	dir := t.TempDir()
	segment := filepath.Join(dir, ".weft.wal", "wal-00000000000000000001.wal")
	node, err := local.NewSingle(underStrace(t, weft, fmt.Sprintf("-f -o /dev/null -P %q -e trace=pwrite64 -e inject=pwrite64:delay_enter=10s", segment)), dir, "--dev")
	must(t, err)
	must(t, node.Start(t.Context()))
	defer node.Kill()
	bob := joinBoard(t, node, "bob")
	must(t, bob.ReadUntil(t.Context(), "clientCount"))
	ada := joinBoard(t, node, "ada")
	must(t, ada.Send(t.Context(), canvas.Patch("edit", creation("n/Note"))))
	poll.Until(t, "the ready node to report its log", func() bool {
		status, body, _ := program.Get(t.Context(), "http://"+node.Admin+"/readyz?verbose")
		return status == http.StatusOK && !strings.Contains(body, "wal: ok")
	})
	must(t, ada.Send(t.Context(), `{"type":"patch","messageId":"move","ephemeralPatches":[{"ada/Cursor":{"_exists":true}}]}`))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, bob.ReadUntil(ctx, "ada/Cursor"))
	must(t, bob.ReadUntil(ctx, "n/Note")) // the cursor has overtaken it
	if out, _ := exec.Command(weft, "doctor", "--api-url", "http://"+node.Admin).CombinedOutput(); !bytes.Contains(out, []byte("the write-ahead log is")) {
		t.Errorf("the doctor says:\n%s", out)
	}
}
