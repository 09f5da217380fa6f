package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// A room's owner compresses the board for a socket that takes it so, also if that is on another node.
func TestDiffReachesADeflatingSocketCompressed(t *testing.T) {
	t.Parallel()
	owner, edge, name := pair(t, clustertest.StartRealRedis(t), nil, nil)
	writer := visit(t, owner, name, "w")
	writer.sendLargeEdit("much", 1<<20)
	writer.awaitFrame(`"ack","messageId":"much"`)
	for _, n := range []*Node{owner, edge} {
		var texts []string
		for _, mark := range []string{"", driver.DeflatingMark} {
			socket := diffSocket(make(chan wire.Frame, 1))
			s, err := n.Connect(t.Context(), name, room.ConnectOptions{ID: driver.NewSessionID() + mark, Socket: socket, Client: "v", Grant: room.Grant{Permission: room.ReadOnly}})
			check(t, err)
			s.Receive([]byte(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`))
			diff := poll.Receive(t, "the diff", socket)
			if texts = append(texts, string(diff.Text())); wire.IsDeflated(wire.AsSent(diff)) != (mark != "") {
				t.Errorf("a session with the mark %q has got %d bytes", mark, len(wire.AsSent(diff)))
			}
			s.Leave()
		}
		if texts[0] != texts[1] {
			t.Errorf("the diffs differ:\n%.200s\n%.200s", texts[0], texts[1])
		}
	}
}

// diffSocket passes on the long frames.
type diffSocket chan wire.Frame

func (diffSocket) Close(wire.Close) {}
func (s diffSocket) Send(f wire.Frame) {
	if f.Len() > 1<<19 {
		s <- f
	}
}

// Joining a large room through a node other than its owner puts no load on Redis and does not block
// neighbouring rooms.
func TestLargeRoomJoinsBypassRedis(t *testing.T) {
	t.Parallel()
	const megabytes, joins = 20, 10
	r := clustertest.StartRollbackRedis(t)
	owner, edge, name := pair(t, r.Addr, nil, nil)
	writer := visit(t, owner, name, "w")
	for n := range megabytes {
		writer.sendLargeEdit(fmt.Sprint("k", n), 1<<20)
		writer.awaitFrame(fmt.Sprintf(`"ack","messageId":"k%d"`, n))
	}
	small := visit(t, edge, roomInSamePartition(name), "s")
	poll.Until(t, "the link", func() bool { return linked(owner) })
	poll.Until(t, "the log to be trimmed", func() bool {
		n, err := r.XLen(t.Context(), schema.Keys{Prefix: "weft:"}.Log(replog.PartitionOf(name))).Result()
		return err == nil && n == 0
	})
	before := r.Moment()
	viewers := make([]*recordingClient, joins)
	for n := range viewers {
		viewers[n] = connectAs(t, edge, name, fmt.Sprint("v", n), room.ReadOnly)
	}
	for _, w := range viewers {
		w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
	}
	edits := 0
	for _, w := range viewers {
		for ; !w.has(`"synced"`); edits++ {
			small.drawn(fmt.Sprint("e", edits))
		}
		for n := range megabytes {
			if !w.has(fmt.Sprintf(`"k%d"`, n)) {
				t.Errorf("a viewer lacks k%d", n)
			}
		}
		if w.mu.Lock(); len(w.frames) > 0 && !strings.Contains(w.frames[len(w.frames)-1], `"synced"`) {
			t.Error("synced came before the diff")
		}
		w.mu.Unlock()
	}
	if grown := r.Moment() - before; grown > 1<<20 {
		t.Errorf("Redis has written %d bytes for %d joins", grown, joins)
	}
	if edits < 3 {
		t.Errorf("only %d edits to a neighbouring room got through", edits)
	}
	t.Logf("%d edits of a neighbour passed %d joins of %d MB", edits, joins, megabytes)
}
