package wsconn

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// greeting keeps a new client from receiving a change before it has all earlier ones.
//
// On reconnect, the published client sends the latest document timestamp it knows and receives
// everything newer. But it advances that timestamp on any change it receives, even one from another
// client that arrives before the answer. If the socket closed at that point, for example during a
// server restart, the client would reconnect with the newer timestamp and never get the changes it
// had missed. So changes are held until the room's answer, which includes them. A client that sends
// no reconnect request gets them after a short delay.
type greeting struct {
	socket  room.Socket
	waiting atomic.Pointer[waiting] // nil when the greeting is over
}

// waiting holds the frames withheld from a new client.
type waiting struct {
	mu      sync.Mutex
	over    bool
	asked   bool             // the client waits for an answer
	held    []protocol.Frame // in order, from the first change on
	size    int
	skipped bool        // a change was too long to hold; the answer will include it
	timer   *time.Timer // runs while frames are held
}

func newGreeting(socket room.Socket) *greeting {
	g := &greeting{socket: socket}
	g.waiting.Store(&waiting{})
	return g
}

const (
	// maxGreetingDelay is how long a change is held for a client that sends no reconnect request.
	maxGreetingDelay = time.Second
	// maxHeldBytes is the maximum number of bytes held.
	maxHeldBytes = 1 << 20
	// reconnectSearchBytes is how many leading bytes of a message are searched for a reconnect request.
	reconnectSearchBytes = 4 << 10
)

var reconnectMark = []byte(`"reconnect"`)

// noteReconnect checks a client's message for a reconnect request. After one, no change is sent before the
// answer.
func (g *greeting) noteReconnect(text []byte) {
	w := g.waiting.Load()
	if w == nil || !bytes.Contains(text[:min(len(text), reconnectSearchBytes)], reconnectMark) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked = true
}

// Send passes a message on, or holds it.
func (g *greeting) Send(f protocol.Frame) {
	w := g.waiting.Load()
	if w == nil {
		g.socket.Send(f)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	kind := f.Kind()
	switch kind {
	case wire.FrameAnswer: // covers everything held except removed presence
		for i, held := range w.held {
			if held.Kind() == wire.FrameChange {
				w.held[i] = held.Presence()
			}
		}
		g.endLocked(w)
	case wire.FrameAck:
		if w.skipped && !w.over { // there was no answer after all
			g.giveUpLocked(w)
			return
		}
		g.endLocked(w)
	}
	if w.over || kind != wire.FrameChange && len(w.held) == 0 {
		g.socket.Send(f)
		return
	}
	// Presence is not cut out of a long change, since every joining socket would have to parse it.
	if w.asked && w.size+f.Len() > maxHeldBytes && kind == wire.FrameChange && !f.HasPresence() {
		w.skipped = true
		return
	}
	w.held = append(w.held, f)
	if w.timer == nil {
		w.timer = time.AfterFunc(maxGreetingDelay, g.end)
	}
	if w.size += f.Len(); w.size <= maxHeldBytes {
		return
	}
	if w.asked {
		g.giveUpLocked(w)
	} else {
		g.endLocked(w)
	}
}

// giveUpLocked closes the socket. The client reconnects and asks again.
func (g *greeting) giveUpLocked(w *waiting) {
	w.held = nil
	g.socket.Close(wire.CloseSlowConsumer)
	g.endLocked(w)
}

// Close closes the socket and discards the held frames: sending them would be worse than sending
// nothing.
func (g *greeting) Close(c protocol.Close) { g.close(g.socket.Close, c) }

// CloseGently implements [driver.ClosesGently]. For another library's socket it falls back to Close,
// which also makes the session leave.
func (g *greeting) CloseGently(c protocol.Close) {
	if s, ok := g.socket.(driver.ClosesGently); ok {
		g.close(s.CloseGently, c)
		return
	}
	g.Close(c)
}

func (g *greeting) close(how func(protocol.Close), c protocol.Close) {
	if w := g.waiting.Load(); w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.held = nil
		g.endLocked(w)
	}
	how(c)
}

func (g *greeting) end() {
	if w := g.waiting.Load(); w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.asked {
			g.endLocked(w)
		}
	}
}

// endLocked sends the held frames and lets later ones straight through. It is idempotent.
func (g *greeting) endLocked(w *waiting) {
	if w.timer != nil {
		w.timer.Stop()
	}
	for _, f := range w.held {
		if !f.IsZero() {
			g.socket.Send(f)
		}
	}
	w.over, w.held, w.timer = true, nil, nil
	g.waiting.Store(nil)
}
