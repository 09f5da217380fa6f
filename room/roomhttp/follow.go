package roomhttp

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"sync"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// follower joins a room as a hidden, read-only client. It therefore receives what a reconnecting
// client would, both on a single node and in a cluster.
type follower struct {
	wantsPresence bool

	session room.Session
	wake    chan struct{} // signals new frames or a close

	mu      sync.Mutex
	queue   []protocol.Frame
	bytes   int
	largest int // of the queued frames
	closed  *protocol.Close
}

// maxBehind is how many bytes may be queued for a slow reader, besides the largest message, which may be a whole
// document. The reader can reconnect and resume.
const maxBehind = 8 << 20

// follow joins a room and requests the changes after since. The caller must leave the session.
func (a *api) follow(ctx context.Context, id string, since int64) (*follower, error) {
	f := new(follower)
	return f, f.join(ctx, a.config.Host, id, since)
}

func (f *follower) join(ctx context.Context, host room.Host, id string, since int64) (err error) {
	f.wake = make(chan struct{}, 1)
	hidden := driver.NewHiddenSessionID()
	f.session, err = host.Connect(ctx, id, room.ConnectOptions{
		ID: hidden, Socket: f, Client: hidden, Grant: room.Grant{Permission: room.ReadOnly},
	})
	if err != nil {
		return err
	}
	f.session.Receive(fmt.Appendf(nil, `{"type":"reconnect","lastTimestamp":%d,"protocolVersion":%d}`, since, wire.Version))
	return nil
}

// Send is called with the room locked.
func (f *follower) Send(frame protocol.Frame) {
	if frame.Soft() && !f.wantsPresence { // a soft frame has only presence
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed != nil:
		return
	case f.bytes+frame.Len()-max(f.largest, frame.Len()) > maxBehind:
		f.closed = &wire.CloseSlowConsumer
	default:
		f.queue = append(f.queue, frame)
		f.bytes, f.largest = f.bytes+frame.Len(), max(f.largest, frame.Len())
	}
	flow.Wake(f.wake)
}

// Close marks the session as closed. Queued frames can still be read.
func (f *follower) Close(c protocol.Close) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed == nil {
		f.closed = &c
	}
	flow.Wake(f.wake)
}

// take returns the queued frames and, if no more will follow, the reason the session was closed.
func (f *follower) take() ([]protocol.Frame, *protocol.Close) {
	f.mu.Lock()
	defer f.mu.Unlock()
	queue := f.queue
	f.queue, f.bytes, f.largest = nil, 0, 0
	return queue, f.closed
}

// serverMessage is a parsed server message.
type serverMessage struct {
	kind      string
	client    string
	patches   jsontext.Value // nil if the document has not changed
	presence  jsontext.Value
	timestamp int64
}

func readFrame(frame protocol.Frame) (t serverMessage, err error) {
	err = members(frame.Text(), func(name string, value jsontext.Value) error {
		switch name {
		case "type":
			return json.Unmarshal(value, &t.kind)
		case "clientId":
			return json.Unmarshal(value, &t.client, jsontext.AllowInvalidUTF8(true))
		case "documentPatches":
			t.patches = value
		case "ephemeralPatches":
			t.presence = value
		case "timestamp":
			return json.Unmarshal(value, &t.timestamp)
		}
		return nil
	})
	return t, err
}

// changesSince returns the merged diff since a timestamp (nil if there is none) and the document's
// timestamp. from is where the diff starts: since, or 0 if the room has lost that timestamp.
func (a *api) changesSince(ctx context.Context, id string, since int64) (patches jsontext.Value, from, timestamp int64, err error) {
	f, err := a.follow(ctx, id, since)
	if err != nil {
		return nil, 0, 0, err
	}
	defer f.session.Leave()
	timestamp, err = f.untilSynced(ctx, func(m serverMessage) {
		switch {
		case m.kind == "resync":
			since = 0
		case m.client == "" && m.patches != nil:
			patches = m.patches
		}
	})
	return patches, since, timestamp, err
}

// untilSynced passes on the messages that precede "synced", and returns the timestamp of that message.
func (f *follower) untilSynced(ctx context.Context, each func(serverMessage)) (int64, error) {
	for {
		frames, closed := f.take()
		for _, frame := range frames {
			m, err := readFrame(frame)
			if err != nil || m.kind == "synced" {
				return m.timestamp, err
			}
			each(m)
		}
		if closed != nil {
			return 0, ended(*closed)
		}
		if !flow.Until(ctx, f.wake) {
			return 0, ctx.Err()
		}
	}
}

// ended is the error for a room that has closed a session.
func ended(c protocol.Close) error {
	if c == wire.CloseRoomDeleted {
		return room.ErrDeleted
	}
	return problem(http.StatusServiceUnavailable, "the room has closed: %s; try again", c.Reason)
}
