package cluster

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/room"
)

func TestConditionalEditsThroughEveryNode(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	nodes := []*Node{startNode(t, addr, nil), startNode(t, addr, nil)} // only one of them owns the room
	visit(t, nodes[0], "r", "first").drawn("a/note")
	for i, n := range nodes {
		w := connectAs(t, n, "r", "page", room.ReadWrite)
		w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"weft":1}`)
		w.awaitFrame(`"conditions":true`)
		w.send(`{"type":"patch","messageId":"tab%d.1","documentPatches":[{"a/note":{"f%[1]d":"stale"}}],"expect":{"a/note":{"f%[1]d":"other"}}}`, i)
		w.send(`{"type":"patch","messageId":"tab%d.2","documentPatches":[{"a/note":{"f%[1]d":"behind"}}],"after":"tab%[1]d.1"}`, i)
		w.send(`{"type":"patch","messageId":"tab%d.3","documentPatches":[{"a/note":{"f%[1]d":"new"}}],"expect":{"a/note":{"f%[1]d":null}},"first":1}`, i)
		w.awaitFrame(`"applied":[],"stale":["a/note"],"receipt":0}`)
		w.awaitFrame(`"applied":[],"stale":[],"receipt":0}`)
		w.awaitFrame(`.3","timestamp"`)
	}
	if !visit(t, nodes[1], "r", "last").has(`{"a/note":{"_exists":true,"f0":"new","f1":"new"}}`) {
		t.Error("the room lacks an edit whose conditions held")
	}
	a, b := nodes[0].Stats(), nodes[1].Stats()
	if a.StaleEdits+b.StaleEdits != 4 || a.Violations+b.Violations != 0 {
		t.Errorf("%d stale edits and %d violations", a.StaleEdits+b.StaleEdits, a.Violations+b.Violations)
	}
}
