package cluster

import (
	"testing"

	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

func TestTraceShowsFramesFromAllNodes(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	s, err := b.Connect(t.Context(), "r", room.ConnectOptions{Socket: discardSocket{}, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Leave()
	_, after, err := a.Trace(t.Context(), "r", "")
	if err != nil {
		t.Fatal(err)
	}
	edit := []byte(`{"type":"patch","messageId":"1","documentPatches":[{"a":{"_exists":true}}]}`)
	s.Receive(edit) // traced, since the first Trace call has returned
	ways := map[trace.Way]int{}
	poll.Until(t, "a to show b's frames", func() bool {
		frames, next, err := a.Trace(t.Context(), "r", after)
		if err != nil {
			t.Fatal(err)
		}
		after = next
		for _, f := range frames {
			if f.Node != "b" || f.Session != s.ID() || f.Size == 0 {
				t.Fatalf("%+v", f)
			}
			ways[f.Way]++
		}
		return len(ways) == 3
	})
}
