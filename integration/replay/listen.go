package replay

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/transport/rawtcp"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// retry is the published client's pause between two attempts to connect, with some jitter.
var retry = flow.Backoff{First: 500 * time.Millisecond, Max: 10 * time.Second, Early: 0.2, Late: 0.2}

// dialer makes sockets that are cheap to use, so that one core can load a server.
var dialer = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return new(rawtcp.New(conn)), nil
}}}

// connect joins the user's room. Like a load balancer, it passes over a server that is down or draining.
func (u *user) connect(ctx context.Context, bringsBoard bool) (*canvas.Conn, error) {
	for pause, passed := retry, 0; ; u.server++ {
		conn, refusal, err := u.dial(ctx)
		if err == nil {
			if err = u.greet(ctx, conn); err == nil && bringsBoard {
				err = u.crowd.upload(ctx, conn)
			}
			if err == nil {
				return conn, nil
			}
			_ = conn.CloseNow()
		}
		if refusal == "overloaded" {
			u.crowd.refused.Add(1)
		} else if passed++; passed%len(u.crowd.serversOf(u.room)) != 0 {
			continue
		}
		if !pause.Wait(ctx) {
			return nil, err
		}
	}
}

func (u *user) dial(ctx context.Context) (conn *canvas.Conn, refusal string, err error) {
	c, servers := u.crowd, u.crowd.serversOf(u.room)
	url := canvas.URL(servers[u.server%len(servers)], u.room.name, u.client, c.Token(u.room.name, u.client))
	if c.Module {
		url += "&weft=1"
	}
	options := websocket.DialOptions{HTTPClient: dialer}
	if c.Compress {
		options.CompressionMode, options.CompressionThreshold = websocket.CompressionContextTakeover, 1
	}
	socket, response, err := websocket.Dial(ctx, url, &options) //nolint:bodyclose // the library closes it
	if err != nil {
		if response != nil {
			refusal = response.Header.Get("Weft-Reason")
		}
		return nil, refusal, err
	}
	socket.SetReadLimit(-1)
	return &canvas.Conn{Conn: socket}, "", nil
}

// greet reads what the user lacks of the room.
func (u *user) greet(ctx context.Context, conn *canvas.Conn) error {
	hello := strings.Replace(canvas.Hello, ":0}", fmt.Sprintf(":%d}", u.timestamp), 1)
	if u.crowd.Module {
		hello = strings.Replace(hello, "}", `,"weft":1}`, 1)
	}
	u.notesSeen = 0
	u.setPace([]byte(`{"presence":30,"edits":30}`))
	err := conn.Send(ctx, hello)
	for text := []byte(nil); err == nil && !bytes.HasPrefix(text, []byte(`{"type":"synced"`)); {
		_, text, err = conn.Read(ctx)
		u.notesSeen += bytes.Count(text, []byte(noteKey))
		if !u.isVisitor {
			u.receive(text)
		}
	}
	return err
}

// listen receives until the user leaves.
func (u *user) listen(conn *canvas.Conn) {
	for conn != nil {
		u.use(conn)
		u.read(conn)
		u.use(nil)
		if u.ctx.Err() != nil {
			return
		}
		u.crowd.closed.Add(1)
		u.crowd.offline.Add(1)
		since := u.crowd.now()
		flow.Sleep(u.ctx, retry.Delay(1), nil)
		u.server += int(u.client[0]) // any server
		conn, _ = u.connect(u.ctx, false)
		if w := u.crowd.windowAt(since); w != nil {
			w.add(&w.outages, u.crowd.now()-since)
		}
		u.crowd.offline.Add(-1)
	}
}

// revisit opens the user's room in a new page, which gets the whole board.
func (u *user) revisit() {
	page := newUser(u.crowd, u.room, rand.IntN(1000))
	defer page.leave()
	page.isVisitor = true
	if w := u.crowd.windowAt(u.crowd.now()); w != nil {
		w.beginJoin(page, u.crowd.now())
		defer func() { w.endJoin(page, u.crowd.now()) }()
	}
	if conn, err := page.connect(u.ctx, false); err == nil { // otherwise the user has left
		_ = conn.CloseNow()
	}
}

// read receives until the socket ends.
func (u *user) read(conn *canvas.Conn) {
	end := func() { _ = conn.CloseNow() }
	defer end()
	defer context.AfterFunc(u.ctx, end)()
	var text bytes.Buffer
	for {
		_, r, err := conn.Reader(context.Background())
		if err == nil {
			text.Reset()
			_, err = text.ReadFrom(r)
		}
		if err != nil {
			return
		}
		u.receive(text.Bytes())
	}
}

const timestampMember = `,"timestamp":`

func (u *user) receive(text []byte) {
	now := u.crowd.now()
	if w := u.crowd.windowAt(now); w != nil {
		w.bytes.Add(int64(len(text)))
	}
	if at := bytes.LastIndex(text, []byte(timestampMember)); at >= 0 {
		for timestamp := range stamps(text[at:], timestampMember) {
			u.timestamp = max(u.timestamp, timestamp)
		}
	}
	if id := stringAfter(text, `{"type":"ack","messageId":"`); id != nil {
		u.acknowledged(id, now)
	} else if sender := stringAfter(text, `{"type":"patch","clientId":"`); len(sender) > 0 {
		u.timeEdits(text, now)
		u.timeCursor(sender, text, now)
	} else if bytes.HasPrefix(text, []byte(`{"type":"pace"`)) {
		u.setPace(text)
	}
}

func stringAfter(text []byte, head string) []byte {
	rest, found := bytes.CutPrefix(text, []byte(head))
	if !found {
		return nil
	}
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return value
}

func (u *user) setPace(text []byte) {
	var millis struct{ Presence, Edits int64 }
	_ = json.Unmarshal(text, &millis) // the server wrote it
	u.presencePace.Store(millis.Presence * int64(time.Millisecond))
	u.editPace.Store(millis.Edits * int64(time.Millisecond))
}

func (u *user) timeEdits(text []byte, now time.Duration) {
	for micros := range stamps(text, editStamp) {
		due := time.Duration(micros) * time.Microsecond
		if w := u.crowd.windowAt(due); w != nil {
			w.add(&w.edits, now-due)
			w.arrived.Add(1)
			if now-due > SlowEdit {
				w.lastSlow.Store(int64(now - w.from))
			}
		}
	}
}

// sighting is when a cursor was last seen, and in which sweep.
type sighting struct {
	at    time.Duration
	sweep int64
}

func (u *user) timeCursor(sender, text []byte, now time.Duration) {
	for stamp := range stamps(text, cursorStamp) {
		last := u.cursors[string(sender)]
		if last == nil {
			last = &sighting{sweep: -1}
			u.cursors[string(sender)] = last
		}
		due := time.Duration(stamp/sweeps) * time.Microsecond
		if w := u.crowd.windowAt(due); w != nil {
			w.add(&w.cursors, now-due)
			if last.sweep == stamp%sweeps {
				w.add(&w.steps, now-last.at)
			}
		}
		*last = sighting{now, stamp % sweeps}
	}
}

// stamps yields the number after each occurrence of a name.
func stamps(text []byte, name string) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for {
			_, rest, found := bytes.Cut(text, []byte(name))
			text = bytes.TrimLeft(rest, "0123456789")
			if !found {
				return
			}
			if value, err := strconv.ParseInt(string(rest[:len(rest)-len(text)]), 10, 64); err == nil && !yield(value) {
				return
			}
		}
	}
}
