package engine

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire"
)

func TestStaleDeltaIsDroppedAfterAReconnect(t *testing.T) {
	const edits = `{"k":{"f":{"__buf":1,"len":3000,"runs":[[2999,[7]]]},"x":2}}`
	s := NewState(nil, Limits{})
	expect := func(session, message string, want ...string) {
		t.Helper()
		s = RestoreState(s.doc.Snapshot(), s.Checkpoint(), Limits{}) // another owner may get the next message
		s.Apply(Event{Kind: Join, Session: session, Client: "c", Grant: Grant{Permission: ReadWrite}})
		m, err := wire.NewParser(wire.Limits{}).Parse([]byte(message))
		if err != nil {
			t.Fatal(err)
		}
		effects := s.Apply(Event{Kind: Received, Session: session, Message: m})
		if len(effects) != len(want) {
			t.Fatalf("%s: %d effects, want %q", message, len(effects), want)
		}
		for i, e := range effects {
			got := "closed"
			if e.Close == nil {
				got = string(e.Frame.Text())
			}
			if !strings.Contains(got, want[i]) {
				t.Errorf("%s: got %s, want %s", message, got, want[i])
			}
		}
	}
	const rest, actual = `[{"k":{"x":2}}]`, `"f":[1]`
	expect("a", patchMessage("documentPatches", `{"k":{"_exists":true,"f":[1],"x":1}}`), actual, "ack")
	expect("a", patchMessage("documentPatches", edits), "closed")
	expect("b", `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"documentPatches":[`+edits+`]}`, rest, actual, actual, "synced")
	expect("b", patchMessage("documentPatches", edits), rest, "ack", actual)
	expect("b", patchMessage("documentPatches", `{"k":{"f":{"__buf":1,"len":2,"runs":[[1,[7]]]}}}`), "__buf", "ack")
	expect("b", patchMessage("documentPatches", `{"k":{"f":null}}`), "null", "ack")
	expect("b", patchMessage("documentPatches", edits), rest, "ack", `"f":null`)
	expect("b", patchMessage("documentPatches", `{"new":{"_exists":true,"f":{"__buf":1,"len":3000,"runs":[]}}}`), "closed")
}
