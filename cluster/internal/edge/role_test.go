package edge

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/room"
)

// A message that was queued before the version rose may be encoded after it.
func TestMessagesCarryAPendingRole(t *testing.T) {
	version := format.Rules - 1
	e, _ := offline(t, func(c *Config) { c.Written = func() int { return version } })
	s, err := e.admit("r", room.ConnectOptions{Socket: new(clustertest.RecordingSocket), Grant: room.Grant{Permission: room.ReadWrite, Role: "a", Claims: []byte(`{}`)}})
	if err != nil {
		t.Fatal(err)
	}
	offers := func(want string) {
		t.Helper()
		s.Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[{"a/b":{"_exists":true}}]}`))
		queued := s.partition.sender.Waiting
		if got := queued[len(queued)-1].PendingRole; got != want {
			t.Errorf("offered %q, want %q", got, want)
		}
		for _, it := range queued {
			if it.Grant.Claims != nil || s.grant.Claims != nil {
				t.Error("the claims are kept")
			}
		}
	}
	offers("a")
	s.Regrant(room.Grant{Permission: room.ReadWrite, Role: "b", Claims: []byte(`{}`)})
	offers("b")
	e.confirmAll("r")
	version++
	offers("b")
	e.VersionChanged()
	if queued := s.partition.sender.Waiting; len(queued) != 2 || queued[1].PendingRole != "b" {
		t.Errorf("after the rise, the queue has %+v", queued)
	}
	offers("")
}

func TestReconnectCarriesAllRules(t *testing.T) {
	e, _ := offline(t, nil)
	s, err := e.admit("r", room.ConnectOptions{Socket: new(clustertest.RecordingSocket), Grant: writer})
	if err != nil {
		t.Fatal(err)
	}
	s.Receive([]byte(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`))
	b := s.partition.sender.Take(1<<20, true)
	b.Rules = rules.LoggedOf(rules.New(rules.Config{Logged: rules.Logged{Trees: []rules.Tree{{Field: rules.Field{Component: "b", Name: "parent"}}}}}))
	if data := replog.EncodeBatch(b, format.Newest); !strings.HasSuffix(string(data), string(b.Rules.Text(false))) {
		t.Errorf("the batch is %q", data)
	}
}
