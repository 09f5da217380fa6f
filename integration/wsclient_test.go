package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// barrier is a frame without side effects that the server answers with `version-mismatch`, to the
// sender only. A socket's frames are answered in order, so the reply means that all earlier frames
// have been handled.
const barrier = `{"type":"reconnect","protocolVersion":99,"lastTimestamp":0}`

// wsClient is a WebSocket client that buffers received frames, in order, until they are taken.
type wsClient struct {
	conn *canvas.Conn

	mu      sync.Mutex
	frames  []frame       // not yet taken
	closed  *canvas.End   // set once, when reading has ended
	changed chan struct{} // closed and replaced whenever one of the above changes
}

// frame is one text frame, both raw and as JavaScript parses it.
type frame struct {
	text  string
	value map[string]any
}

func (f frame) kind() string {
	s, _ := f.value["type"].(string)
	return s
}

// dial opens a socket. The caller closes it with leave or drop. The error may be a *canvas.Refusal.
func dial(url string) (*wsClient, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	conn, err := canvas.DialWithRetry(ctx, url)
	if err != nil {
		return nil, err
	}
	c := &wsClient{conn: conn, changed: make(chan struct{})}
	go c.read()
	return c, nil
}

// mustDial is like dial but fails the test on error. The socket is dropped when the test ends.
func mustDial(t testing.TB, url string) *wsClient {
	t.Helper()
	c, err := dial(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.drop)
	return c
}

// read runs until the socket closes. The client's creator must close it by the end of the test.
func (c *wsClient) read() {
	for {
		typ, text, err := c.conn.Read(context.Background())
		c.mu.Lock()
		switch {
		case err == nil && typ == websocket.MessageText:
			f := frame{text: string(text)}
			v, err := parseJS(text)
			object, ok := v.(map[string]any)
			if err != nil || !ok {
				object = map[string]any{"type": "unreadable", "text": f.text}
			}
			f.value = object
			c.frames = append(c.frames, f)
		case err == nil:
			c.frames = append(c.frames, frame{
				text:  fmt.Sprintf("binary frame %q", text),
				value: map[string]any{"type": "binary", "text": string(text)},
			})
		default:
			end := canvas.EndOf(err)
			c.closed = &end
		}
		close(c.changed)
		c.changed = make(chan struct{})
		done := c.closed != nil
		c.mu.Unlock()
		if done {
			return
		}
	}
}

// send writes one text frame. An error means that the socket is closed, which read reports in more
// detail.
func (c *wsClient) send(text string) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	_ = c.conn.Send(ctx, text)
}

// sendPieces writes one message in fragments.
func (c *wsClient) sendPieces(pieces []string) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	w, err := c.conn.Writer(ctx, websocket.MessageText)
	if err != nil {
		return
	}
	for _, piece := range pieces {
		if _, err := w.Write([]byte(piece)); err != nil {
			return
		}
	}
	_ = w.Close()
}

// leave performs the close handshake.
func (c *wsClient) leave() { _ = c.conn.Leave() }

// drop cuts the connection.
func (c *wsClient) drop() { _ = c.conn.CloseNow() }

var errWaitTimeout = errors.New("waited in vain")

// await waits until holds is true for the buffered frames or the socket closes, and reports whether
// holds was true. It returns an error on timeout.
func (c *wsClient) await(holds func(frames []frame) bool) (bool, error) {
	timeout := time.NewTimer(waitTimeout)
	defer timeout.Stop()
	for {
		c.mu.Lock()
		ok, closed, changed := holds(c.frames), c.closed != nil, c.changed
		c.mu.Unlock()
		if ok || closed {
			return ok, nil
		}
		select {
		case <-changed:
		case <-timeout.C:
			return false, errWaitTimeout
		}
	}
}

// take removes and returns the buffered frames, and the close status if the socket has closed.
func (c *wsClient) take() ([]frame, *canvas.End) {
	c.mu.Lock()
	defer c.mu.Unlock()
	frames := c.frames
	c.frames = nil
	return frames, c.closed
}

func countKind(frames []frame, kind string) int {
	n := 0
	for _, f := range frames {
		if f.kind() == kind {
			n++
		}
	}
	return n
}

// settle sends a barrier and takes all frames up to but excluding its reply. mismatches is the
// number of `version-mismatch` replies still due for earlier frames.
func (c *wsClient) settle(mismatches int) ([]frame, *canvas.End, error) {
	c.send(barrier)
	done, err := c.await(func(frames []frame) bool {
		return countKind(frames, "version-mismatch") > mismatches
	})
	frames, closed := c.take()
	if done {
		// The answer is the last mismatch, and nothing follows it while only one client acts. A
		// frame that does follow is kept for the comparison.
		for i := len(frames) - 1; i >= 0; i-- {
			if frames[i].kind() == "version-mismatch" {
				frames = append(frames[:i:i], frames[i+1:]...)
				break
			}
		}
	}
	return frames, closed, err
}

// The helpers below serve tests that talk to one server and fail at once.

// mustSee waits for a frame of the kind, skipping others, and removes everything up to it.
func (c *wsClient) mustSee(t testing.TB, kind string) frame {
	t.Helper()
	return c.mustSeeWhere(t, kind, func(f frame) bool { return f.kind() == kind })
}

// mustSeeWhere is mustSee for any condition; what names it in the failure.
func (c *wsClient) mustSeeWhere(t testing.TB, what string, match func(frame) bool) frame {
	t.Helper()
	at := -1
	ok, err := c.await(func(frames []frame) bool {
		for i, f := range frames {
			if match(f) {
				at = i
				return true
			}
		}
		return false
	})
	if !ok {
		frames, closed := c.take()
		t.Fatalf("no frame %q came (%v, %v); instead: %v", what, err, closed, texts(frames))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.frames[at]
	c.frames = c.frames[at+1:]
	return f
}

// mustEnd waits for the socket to close.
func (c *wsClient) mustEnd(t testing.TB) canvas.End {
	t.Helper()
	if _, err := c.await(func([]frame) bool { return false }); err != nil {
		frames, _ := c.take()
		t.Fatalf("the socket was not closed; frames: %v", texts(frames))
	}
	_, closed := c.take()
	return *closed
}

// mustSettle sends a barrier and returns the frames before its reply.
func (c *wsClient) mustSettle(t testing.TB) []frame {
	t.Helper()
	frames, closed, err := c.settle(0)
	if err != nil || closed != nil {
		t.Fatalf("the socket should be alive: %v, %v", closed, err)
	}
	return frames
}

// mustPatch sends document patches and waits for their ack, whose timestamp it returns.
func (c *wsClient) mustPatch(t testing.TB, messageID, documentPatches string) float64 {
	t.Helper()
	c.send(canvas.Patch(messageID, documentPatches))
	ack := c.mustSeeWhere(t, "ack "+messageID, func(f frame) bool {
		return f.kind() == "ack" && f.value["messageId"] == messageID
	})
	return ack.value["timestamp"].(float64)
}

// mustSync requests all changes since a timestamp. It returns the merged diff (nil if none) and the
// room's timestamp.
func (c *wsClient) mustSync(t testing.TB, since float64) (diff map[string]any, timestamp float64) {
	t.Helper()
	c.send(fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%v}`, since))
	for {
		f := c.mustSeeWhere(t, "synced", func(f frame) bool {
			return f.kind() == "synced" || f.kind() == "patch" && f.value["clientId"] == "" && f.value["documentPatches"] != nil
		})
		if f.kind() == "synced" {
			return diff, f.value["timestamp"].(float64)
		}
		diff = f.value["documentPatches"].([]any)[0].(map[string]any)
	}
}

func texts(frames []frame) []string {
	out := make([]string, len(frames))
	for i, f := range frames {
		out[i] = f.text
		if len(out[i]) > 2000 {
			out[i] = out[i][:2000] + "…"
		}
	}
	return out
}

func compact(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprintf("%#v", v)
	}
	return string(b)
}
