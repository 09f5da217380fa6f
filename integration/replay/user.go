package replay

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/flow"
)

// user is one person at work.
type user struct {
	*crowd
	conn   *canvas.Conn
	client string
	ids    newIDs
	offset time.Duration

	sent           int64
	edits, cursors []time.Duration // how long the others' measured frames took to arrive
}

// join connects as a browser does, which offers compression, and reads the room.
func (u *user) join(ctx context.Context, server, room, token string) error {
	socket, _, err := websocket.Dial(ctx, canvas.URL(server, room, u.client, token), &websocket.DialOptions{
		CompressionMode:      websocket.CompressionContextTakeover,
		CompressionThreshold: 1, // browsers compress every message
	})
	if err != nil {
		return err
	}
	socket.SetReadLimit(-1)
	u.conn = &canvas.Conn{Conn: socket}
	if err := u.conn.Send(ctx, canvas.Hello); err != nil {
		return err
	}
	_, err = u.conn.DiscardUntil(ctx, "synced")
	return err
}

func (u *user) send(x step) error {
	now := time.Since(u.began)
	u.sent++
	if u.measures(now) {
		u.frames.Add(1)
		if x.stampAt > 0 {
			u.due.Add(RoomSize - 1)
		}
	}
	return u.conn.Write(context.Background(), websocket.MessageText, x.frame(u.ids, u.client, u.sent, now))
}

// play sends the script from the user's offset until ctx is done.
func (u *user) play(ctx context.Context) error {
	n, before := u.script.from(u.offset)
	for _, x := range before {
		if err := u.send(x); err != nil {
			return err
		}
	}
	for zero := u.began.Add(-u.offset); flow.Sleep(ctx, time.Until(zero.Add(u.script[n].at)), nil); {
		if err := u.send(u.script[n]); err != nil {
			return err
		}
		if n++; n == len(u.script) {
			n, zero = 0, zero.Add(u.script.length())
		}
	}
	return nil
}

// read receives until the socket ends.
func (u *user) read() error {
	var text bytes.Buffer
	for {
		_, r, err := u.conn.Reader(context.Background())
		if err == nil {
			text.Reset()
			_, err = text.ReadFrom(r)
		}
		if err != nil {
			return fmt.Errorf("a user's socket ended: %w", err)
		}
		u.edits = u.arrivals(u.edits, text.Bytes(), editStamp)
		u.cursors = u.arrivals(u.cursors, text.Bytes(), cursorStamp)
	}
}

// arrivals appends the age of each measured stamp in a message.
func (u *user) arrivals(list []time.Duration, text []byte, stamp string) []time.Duration {
	for {
		_, rest, found := bytes.Cut(text, []byte(stamp))
		if !found {
			return list
		}
		text = bytes.TrimLeft(rest, "0123456789")
		micros, err := strconv.ParseInt(string(rest[:len(rest)-len(text)]), 10, 64)
		if sent := time.Duration(micros) * time.Microsecond; err == nil && u.measures(sent) {
			list = append(list, time.Since(u.began)-sent)
			u.arrived.Add(1)
		}
	}
}
