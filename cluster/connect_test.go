package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

func TestConnectToARealRoom(t *testing.T) {
	clustertest.NoLeaks(t)
	config := joinConfig(clustertest.StartRealRedis(t))
	config.Limits.MaxSessions = 1
	node, err := Join(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	enter := func() (*clustertest.RecordingSocket, room.Session, error) {
		e := &clustertest.RecordingSocket{}
		s, err := node.Connect(t.Context(), "r", room.ConnectOptions{Client: "c", Socket: e, Grant: room.Grant{Permission: room.ReadWrite}})
		return e, s, err
	}
	first, session, err := enter()
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := enter()
	if !errors.Is(err, room.ErrFull) || len(second.Recorded()) > 0 {
		t.Errorf("client over the limit: %v, received %q", err, second.Recorded())
	}
	session.Receive([]byte(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`))
	poll.Until(t, "the first client to be synced", func() bool {
		return slices.ContainsFunc(first.Recorded(), func(f string) bool { return strings.Contains(f, "synced") })
	})
	if got := first.Recorded(); got[0] != `{"type":"clientCount","count":1}` {
		t.Errorf("the first client received %q", got)
	}
	session.Leave()
	_, _, err = enter()
	if err != nil {
		t.Error("after the first has left: ", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if err := node.Leave(ctx, protocol.CloseRestart); err != nil {
		t.Error(err)
	}
	if _, _, err := enter(); !errors.Is(err, ErrLeft) {
		t.Error(err)
	}
}

// lastEditSocket is a client that sends one more edit before it acknowledges the close.
type lastEditSocket struct {
	discardSocket
	session chan room.Session
}

func (s lastEditSocket) CloseGently(protocol.Close) {
	go func() {
		session := <-s.session
		session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"late":{"_exists":true}}]}`))
		session.Leave()
	}()
}

// Edits that clients send before they learn that their node is leaving are still applied.
func TestEditSentDuringCloseIsApplied(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	rooms := []string{"one", "two", "three", "four"} // some are a's, some b's
	for _, id := range rooms {
		socket := lastEditSocket{session: make(chan room.Session, 1)}
		s, err := a.Connect(t.Context(), id, room.ConnectOptions{Client: "c", Socket: socket, Grant: room.Grant{Permission: room.ReadWrite}})
		if err != nil {
			t.Fatal(err)
		}
		socket.session <- s
	}
	if err := a.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Fatal(err)
	}
	for _, id := range rooms {
		if info, err := b.Info(t.Context(), id); err != nil || info.Keys != 1 || info.Sessions != 0 {
			t.Errorf("%s is %+v, %v", id, info, err)
		}
	}
}
