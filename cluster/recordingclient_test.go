package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// recordingClient is a client whose socket records everything it receives.
type recordingClient struct {
	t       *testing.T
	session room.Session

	mu     sync.Mutex
	frames []string
	closed *protocol.Close
}

func (w *recordingClient) Send(f protocol.Frame) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frames = append(w.frames, string(f.Text()))
}

func (w *recordingClient) Close(c protocol.Close) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = &c
}

// index returns the position of the first frame that contains text, or -1.
func (w *recordingClient) index(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.IndexFunc(w.frames, func(frame string) bool { return strings.Contains(frame, text) })
}

func (w *recordingClient) has(text string) bool { return w.index(text) >= 0 }

// awaitFrame waits for a frame that contains text, and returns its position.
func (w *recordingClient) awaitFrame(text string) int {
	w.t.Helper()
	poll.Until(w.t, text, func() bool { return w.closeReason() != nil || w.has(text) })
	if !w.has(text) {
		w.t.Fatalf("the socket was closed with %v before %s", w.closeReason(), text)
	}
	return w.index(text)
}

// closeReason returns how the socket was closed, or nil if it is open.
func (w *recordingClient) closeReason() *protocol.Close {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

func (w *recordingClient) send(format string, args ...any) {
	w.session.Receive(fmt.Appendf(nil, format, args...))
}

// draw sends an edit that creates key, using key as the messageId too.
func (w *recordingClient) draw(key string) {
	w.send(`{"type":"patch","messageId":%q,"documentPatches":[{%q:{"_exists":true}}]}`, key, key)
}

func (w *recordingClient) drawn(key string) {
	w.t.Helper()
	w.draw(key)
	w.awaitFrame(fmt.Sprintf(`"ack","messageId":%q`, key))
}

// connectAs joins a room without asking for its content.
func connectAs(t *testing.T, n *Node, roomID, client string, may room.Permission) *recordingClient {
	t.Helper()
	w := &recordingClient{t: t}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var err error
	w.session, err = n.Connect(ctx, roomID, room.ConnectOptions{Client: client, Socket: w, Grant: room.Grant{Permission: may}})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// visit joins a room and receives its content.
func visit(t *testing.T, n *Node, roomID, client string) *recordingClient {
	t.Helper()
	w := connectAs(t, n, roomID, client, room.ReadWrite)
	w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
	w.awaitFrame(`"type":"synced"`)
	return w
}

// ackOf returns the timestamp of an edit that [recordingClient.draw] has sent.
func (w *recordingClient) ackOf(key string) int {
	w.t.Helper()
	return w.timestampOf(fmt.Sprintf(`"ack","messageId":%q`, key))
}
