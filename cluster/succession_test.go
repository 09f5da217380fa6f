package cluster

import (
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/room"
)

// Redis loses an edit. The owner acknowledges a later one, and dies before it has restored the
// first. A client that has both must still be asked for them.
func TestOwnerDiesDuringRestore(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	var stuck atomic.Pointer[Node]
	a, b, name := pair(t, r.Addr, func(c *Config) {
		c.OnDocumentPatch = func(room.DocumentPatch) { // saves wait for callbacks
			if n := stuck.Load(); n != nil {
				<-n.life.Load().Ctx.Done()
			}
		}
		c.SaveInterval *= 10_000 // a restore would wait for a save in progress
	}, nil)
	author, other := visit(t, a, name, "author"), visit(t, b, name, "other")
	author.drawn("kept")
	moment := r.Moment()
	stuck.Store(a)
	author.drawn("lost")
	r.Forget(moment)
	other.drawn("later")
	at := author.gets(`"later"`)
	crash(a)

	last, _ := strconv.Atoi(regexp.MustCompile(`"timestamp":(\d+)`).FindStringSubmatch(author.frames[at])[1])
	// The crash also ends the callback, so in rare cases the save still gets through.
	if back := returns(t, b, name, last); !back.has(`{"type":"resync","since":1}`) && !visit(t, b, name, "new").has(`"lost"`) {
		t.Errorf("a client that has the lost edit was not asked for it: %q", back.frames)
	}
	other.asked()
}

// Redis loses an update from an edge's stream. A checkpoint covers it and its sender is dead, so it
// is never sent again.
func TestNextOwnerRevealsLostOutputs(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	g, addr := startGate(t, r.Addr)
	a, b, name := pair(t, r.Addr, func(c *Config) { c.noLinks = true }, func(c *Config) { c.Redis.Addrs = []string{addr} })
	writer, viewer := visit(t, a, name, "writer"), visit(t, b, name, "viewer")

	g.hold(true)
	writer.drawn("read") // ends the edge's blocking read
	clustertest.Eventually(t, "the update to be stored", func() bool { return outboxFlushed(a) })
	writer.drawn("lost")
	trimmed(t, r, name)
	crash(a)
	edge := b.life.Load()
	if err := r.Del(t.Context(), edge.Keys.Out(edge.ID), edge.Keys.OutMeta(edge.ID)).Err(); err != nil {
		t.Fatal(err)
	}
	g.hold(false)
	viewer.asked()
}
