package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// Redis loses an edit. The owner acknowledges a later one, and dies before it has restored the
// first. A client that has both must still be asked for them.
func TestOwnerDiesDuringRestore(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	var stuck atomic.Pointer[Node]
	a, b, name := pair(t, r.Addr, func(c *Config) {
		c.OnDocumentPatch = func(room.DocumentPatch) { // saves wait for callbacks
			if n := stuck.Load(); n != nil {
				<-n.current.Load().Ctx.Done()
			}
		}
		c.SaveInterval *= 10_000 // a restore would wait for a save in progress
	}, nil)
	author, other := visit(t, a, name, "author"), visit(t, b, name, "other")
	author.drawn("kept")
	moment := r.Moment()
	stuck.Store(a)
	author.drawn("lost")
	r.RollBack(moment)
	other.drawn("later")
	last := author.timestampOf(`"later"`)
	crash(a)

	back := reconnectAt(t, b, name, last)
	if visit(t, b, name, "new").has(`"lost"`) {
		return // the crash also ends the callback, so in rare cases the save gets through and nothing is lost
	}
	if !back.has(fmt.Sprintf(`{"type":"resync","since":%d}`, author.ackOf("kept"))) {
		t.Errorf("a client that has the lost edit was not asked for it: %q", back.frames)
	}
	other.awaitResyncRequest()
}

// beforeScript is a Redis hook that calls do before a script runs.
type beforeScript struct {
	failures // none; it supplies the other hooks
	script   *redis.Script
	do       func()
}

func (h *beforeScript) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if args := cmd.Args(); len(args) > 1 && args[1] == h.script.Hash() {
			h.do()
		}
		return next(ctx, cmd)
	}
}

// Redis loses an edit and takes a later one, which the owner acknowledges once it has begun to
// restore the first. Then all nodes die, and Redis loses the whole restore but not the later edit.
func TestRedisLosesRestore(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	a, b, name := pair(t, r.Addr, func(c *Config) { c.SaveInterval = time.Hour }, nil)
	author, other := visit(t, a, name, "author"), visit(t, b, name, "other")
	author.drawn("kept")
	moment := r.Moment()
	author.drawn("lost")
	appended, resume := context.WithCancel(t.Context())
	a.clients.Appending.AddHook(&beforeScript{script: schema.RetakeScript, do: func() { <-appended.Done() }})
	r.RollBack(moment)
	other.draw("later")
	poll.Until(t, "the later edit to be in the log", func() bool {
		return strings.Contains(fmt.Sprint(r.XRange(t.Context(), a.current.Load().Keys.Log(replog.PartitionOf(name)), "-", "+").Val()), "later")
	})
	moment = r.Moment()
	resume()
	last := author.timestampOf(`"later"`)
	crash(a)
	crash(b)
	r.RollBack(moment)

	if back := reconnectAt(t, startNode(t, r.Addr, nil), name, last); !back.has(fmt.Sprintf(`{"type":"resync","since":%d}`, author.ackOf("kept"))) {
		t.Errorf("a client that has the lost edit was not asked for it: %q", back.frames)
	}
}

// Redis restarts and loses nothing. If the owner dies later, its successor issues the same
// timestamps, so nobody has to reconnect.
func TestTakeoverAfterHarmlessRestart(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	a, b, name := pair(t, r.Addr, func(c *Config) { c.SaveInterval = time.Hour }, nil)
	w := visit(t, b, name, "w")
	w.drawn("first")
	r.Restart()
	w.drawn("second")
	crash(a)
	w.drawn("third")
	if second, third := w.timestampOf(`"second"`), w.timestampOf(`"third"`); third != second+1 {
		t.Errorf("timestamp %d follows %d", third, second)
	}
}

// Redis is replaced so quickly that the log shows no pause. The new connection reveals the change.
func TestQuickRestartIsNoticed(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	n := startNode(t, r.Addr, nil)
	w := visit(t, n, "room", "w")
	w.drawn("first")
	replace := r.TxPipeline()
	replace.HSet(t.Context(), n.current.Load().Keys.Meta(replog.PartitionOf("room")), "history", "of another Redis")
	replace.ClientKillByFilter(t.Context(), "TYPE", "normal")
	if _, err := replace.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.drawn("second")
	if first, second := w.timestampOf(`"first"`), w.timestampOf(`"second"`); second <= first+1 {
		t.Errorf("timestamp %d follows %d, but a client may have seen it before", second, first)
	}
}

// timestampOf waits for a frame that contains text, and returns its timestamp.
func (w *recordingClient) timestampOf(text string) int {
	w.t.Helper()
	at := w.awaitFrame(text)
	w.mu.Lock()
	defer w.mu.Unlock()
	var frame struct{ Timestamp int }
	if err := json.Unmarshal([]byte(w.frames[at]), &frame); err != nil {
		w.t.Fatal(err)
	}
	return frame.Timestamp
}

// Redis loses an update from an edge's stream. A checkpoint covers it and its sender is dead, so it
// is never sent again.
func TestNextOwnerRevealsLostOutputs(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	g, addr := startGate(t, r.Addr)
	a, b, name := pair(t, r.Addr, func(c *Config) { c.noLinks = true }, func(c *Config) { c.Redis.Addrs = []string{addr} })
	writer, viewer := visit(t, a, name, "writer"), visit(t, b, name, "viewer")

	edge := b.current.Load()
	g.hold(true)
	writer.drawn("unblocks") // ends the edge's blocking read
	// The ack may come before the update enters the outbox, so an empty outbox proves nothing.
	poll.Until(t, "the update to be stored", func() bool {
		return strings.Contains(fmt.Sprint(r.XRange(t.Context(), edge.Keys.Out(edge.ID), "-", "+").Val()), `"unblocks"`)
	})
	writer.drawn("lost")
	awaitTrimmed(t, r, name)
	crash(a)
	if err := r.Del(t.Context(), edge.Keys.Out(edge.ID), edge.Keys.OutMeta(edge.ID)).Err(); err != nil {
		t.Fatal(err)
	}
	g.hold(false)
	viewer.awaitResyncRequest()
}
