package docker

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/program"
)

// clients is a script from clients/ running under Node.
type clients struct {
	*program.Script
	ctx context.Context // the script's deadline
}

// startClients runs a script under Node until the test ends. All waits for it time out after limit.
func startClients(t testing.TB, limit time.Duration, script string, env ...string) *clients {
	t.Helper()
	node, err := exec.LookPath("node")
	if err != nil {
		t.Fatal("node is not on the PATH: install Node 26 or later, then run `make test-deps`")
	}
	if _, err := os.Stat("../node/node_modules/@woven-ecs/canvas-store"); err != nil {
		t.Fatal("the npm packages in integration/node are not installed: run `make test-deps`")
	}
	cmd := exec.Command(node, script)
	// The script's library expects a binary to start, but the servers are already running.
	cmd.Env = program.Environment(append(env, "WEFT_BIN=none")...)
	s, err := program.StartScript(script, cmd)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(func() {
		cancel()
		s.Kill()
		if t.Failed() {
			t.Logf("%s said:\n%s", script, s.Log.Tail(8000))
		}
	})
	return &clients{s, ctx}
}

// say sends a word, waits for its echo, and returns the preceding line.
func (c *clients) say(t testing.TB, word string) (answer string) {
	t.Helper()
	answer, err := c.Say(c.ctx, word)
	if err != nil {
		t.Fatalf("waiting for the clients to say %q: %v", word, err)
	}
	return answer
}

// stats fetches the clients' statistics so far.
func (c *clients) stats(t testing.TB, into any) {
	t.Helper()
	if answer := c.say(t, "stats"); json.Unmarshal([]byte(answer), into) != nil {
		t.Fatalf("cannot parse the clients' summary %q", answer)
	}
}

// end waits for the process, which must already be exiting, and fails the test unless it exits
// cleanly.
func (c *clients) end(t testing.TB) {
	t.Helper()
	err := c.End(c.ctx)
	t.Log(c.Log.Last())
	if err != nil {
		t.Fatalf("the clients ended with %v", err)
	}
}
