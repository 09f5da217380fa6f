package wsconn

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/wire"
)

// recordingSocket is a socket that records its frames. A timer goroutine also sends to it.
type recordingSocket struct {
	mu   sync.Mutex
	list []string
}

func (h *recordingSocket) Send(f wire.Frame)  { h.note(string(f.Text())) }
func (h *recordingSocket) Close(c wire.Close) { h.note("closed") }

func (h *recordingSocket) note(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.list = append(h.list, what)
}

// take returns the frames received since the last call.
func (h *recordingSocket) take() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.list
	h.list = nil
	return list
}

func TestChangesWaitForTheAnswer(t *testing.T) {
	change := wire.Broadcast([]byte(`"a\"b"`), []byte(`[{}]`), nil, 7)
	cursor := wire.Broadcast([]byte(`"a"`), nil, []byte(`[{}]`), 0)
	both := wire.Broadcast([]byte(`"a"`), []byte(`[{}]`), []byte(`[{}]`), 7)
	long := wire.Broadcast([]byte(`"a"`), bytes.Repeat([]byte(" "), maxHeldBytes), nil, 8)
	count, synced, ack := wire.ClientCount(2), wire.Synced(7), wire.Ack([]byte(`"m"`), 8)
	diff := wire.NewFrame([]byte(`{"type":"patch","clientId":"","documentPatches":[{}],"timestamp":7}`))
	said := func(frames ...wire.Frame) (list []string) {
		for _, f := range frames {
			list = append(list, string(f.Text()))
		}
		return list
	}
	for name, c := range map[string]struct {
		first []wire.Frame
		then  func(*greeting)
		want  []string // before and after
		last  []string
	}{
		"diff":      {[]wire.Frame{count, cursor, change, cursor}, func(g *greeting) { g.Send(diff); g.Send(change) }, said(count, cursor), said(cursor, diff, change)},
		"presence":  {[]wire.Frame{both}, func(g *greeting) { g.Send(diff) }, nil, said(cursor, diff)},
		"no diff":   {[]wire.Frame{change}, func(g *greeting) { g.Send(synced) }, nil, said(synced)},
		"an edit":   {[]wire.Frame{change}, func(g *greeting) { g.Send(ack) }, nil, said(change, ack)},
		"no answer": {[]wire.Frame{change, count}, func(*greeting) { time.Sleep(maxGreetingDelay) }, nil, said(change, count)},
		"late": {[]wire.Frame{change, count}, func(g *greeting) {
			g.noteReconnect([]byte(`{"type":"reconnect","lastTimestamp":5}`))
			time.Sleep(10 * maxGreetingDelay)
			g.Send(diff)
		}, nil, said(count, diff)},
		"too much": {[]wire.Frame{change}, func(g *greeting) {
			g.noteReconnect([]byte(`{"type":"reconnect","lastTimestamp":5}`))
			g.Send(wire.Broadcast([]byte(`"a"`), bytes.Repeat([]byte(" "), maxHeldBytes), []byte(`[{}]`), 8))
		}, nil, []string{"closed"}},
		"a long change": {nil, func(g *greeting) {
			g.noteReconnect(reconnectMark)
			g.Send(long)
			g.Send(diff)
		}, nil, said(diff)},
		"a long change and no answer": {nil, func(g *greeting) {
			g.noteReconnect(reconnectMark)
			g.Send(long)
			g.Send(ack)
		}, nil, []string{"closed"}},
		"the end": {[]wire.Frame{count, change}, func(g *greeting) { g.Close(wire.CloseRestart) }, said(count), []string{"closed"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var socket recordingSocket
				g := newGreeting(&socket)
				for _, f := range c.first {
					g.Send(f)
				}
				if got := socket.take(); !slices.Equal(got, c.want) {
					t.Errorf("at first %q", got)
				}
				c.then(g)
				synctest.Wait()
				if got := socket.take(); !slices.Equal(got, c.last) {
					t.Errorf("then %q", got)
				}
			})
		})
	}
}
