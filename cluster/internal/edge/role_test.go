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

func TestClaimsAreNotKept(t *testing.T) {
	e, _ := offline(t, nil)
	s, err := e.admit("r", room.ConnectOptions{Socket: new(clustertest.RecordingSocket), Grant: room.Grant{Permission: room.ReadWrite, Role: "a", Claims: []byte(`{}`)}})
	if err != nil {
		t.Fatal(err)
	}
	s.Regrant(room.Grant{Permission: room.ReadWrite, Role: "b", Claims: []byte(`{}`)})
	for _, it := range s.partition.sender.Waiting {
		if it.Grant.Claims != nil || s.grant.Claims != nil {
			t.Error("the claims are kept")
		}
	}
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
