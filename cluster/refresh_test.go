package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// A new token changes a session's permissions, in order with its messages. A refused token ends the
// session, and an undecided one changes nothing.
func TestTokenRefreshThroughANode(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	hangs := make(chan struct{})
	defer close(hangs)
	authorize := func(r room.TokenRefresh) (room.Grant, error) {
		switch r.Token {
		case "read":
			return room.Grant{Permission: room.ReadOnly}, nil
		case "hang": // ignores its context
			asked.Add(1)
			<-hangs
		}
		return room.Grant{}, errors.New("secret")
	}
	n := startNode(t, clustertest.StartRealRedis(t), func(c *Config) { c.AuthorizeTimeout = 50 * time.Millisecond })
	enter := func(client string) *recordingClient {
		w := &recordingClient{t: t}
		var err error
		w.session, err = n.Connect(t.Context(), "r", room.ConnectOptions{
			Client: client, Socket: w, Grant: room.Grant{Permission: room.ReadWrite}, OnTokenRefresh: authorize,
		})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	reader := enter("reader")
	reader.drawn("before")
	reader.send(`{"type":"auth-refresh","token":"read"}`)
	poll.Until(t, "the session to be read-only", func() bool {
		info, err := reader.session.Info()
		return err == nil && info.Permission == room.ReadOnly
	})
	reader.drawn("after") // acknowledged but not applied
	if again := visit(t, n, "r", "again"); !again.has(`"before"`) || again.has(`"after"`) {
		t.Errorf("the room has %q", again.frames)
	}
	refused := enter("refused")
	refused.send(`{"type":"auth-refresh","token":"no"}`)
	poll.Until(t, "the session to be closed", func() bool { return refused.closeReason() != nil })
	if want := wire.PolicyViolation("authorization failed"); *refused.closeReason() != want {
		t.Errorf("%v", *refused.closeReason())
	}
	undecided := enter("undecided")
	undecided.send(`{"type":"auth-refresh","token":"hang"}`)
	poll.Until(t, "the authorizer to be asked again", func() bool { return asked.Load() > 1 })
	undecided.drawn("still")
	w := enter("last")
	w.send(`{"type":"auth-refresh","token":"hang"}`)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if err := n.Leave(ctx, wire.CloseRestart); err != nil {
		t.Error(err)
	}
}
