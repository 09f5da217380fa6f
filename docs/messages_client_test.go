package docs_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// This client knows only reference/messages.md, and uses no package of Weft. It has no presence.

type (
	object = map[string]any
	patch  = map[string]object
)

type message struct {
	Type, ClientID, MessageID string
	Timestamp, Since, Erased  int64
	DocumentPatches, Applied  []patch
}

type edit struct {
	id    string
	patch patch
}

type client struct {
	url, token, tab string
	socket          *websocket.Conn

	copy      patch                       // a deleted component has only "_exists": false
	changed   map[string]map[string]int64 // the timestamp of each field in copy
	timestamp int64
	edits     []edit // not acknowledged
	count     int
	oneByOne  bool // one of the edits has closed a socket

	// These belong to a join.
	live          bool
	asked, erased int64
	resync        *int64
	collected     []patch
	sent          int // how many of the edits
}

func newClient(server, room, id, token string) *client {
	return &client{url: server + "/?roomId=" + room + "&clientId=" + id, token: token, tab: rand.Text()}
}

func (c *client) connect(ctx context.Context) (err error) {
	offer := []string{"weft", "weft.base64url." + base64.RawURLEncoding.EncodeToString([]byte(c.token))}
	c.socket, _, err = websocket.Dial(ctx, c.url, &websocket.DialOptions{Subprotocols: offer})
	if err == nil {
		c.socket.SetReadLimit(-1)
		c.join(ctx, c.timestamp)
	}
	return err
}

// send leaves it to receive to report a broken socket.
func (c *client) send(ctx context.Context, m object) { _ = wsjson.Write(ctx, c.socket, m) }

func (c *client) join(ctx context.Context, from int64) {
	c.live, c.asked, c.resync, c.sent = false, from, nil, 0
	c.send(ctx, object{"type": "reconnect", "protocolVersion": 2, "weft": 1, "lastTimestamp": from})
}

func (c *client) edit(ctx context.Context, p patch) {
	c.count++
	c.edits = append(c.edits, edit{fmt.Sprint(c.tab, ".", c.count), p})
	c.sendEdits(ctx)
}

func (c *client) sendEdits(ctx context.Context) {
	c.oneByOne = c.oneByOne && len(c.edits) > 0
	for ; c.live && c.sent < len(c.edits) && (c.sent == 0 || !c.oneByOne); c.sent++ {
		c.send(ctx, object{"type": "patch", "messageId": c.edits[c.sent].id, "documentPatches": []patch{c.edits[c.sent].patch}})
	}
}

// receive handles the next message, or the socket's end.
func (c *client) receive(ctx context.Context) error {
	var m message
	if err := wsjson.Read(ctx, c.socket, &m); err != nil {
		end, _ := errors.AsType[websocket.CloseError](err)
		if end.Code == 1009 || end.Code == 1008 && strings.HasPrefix(end.Reason, "documentPatches") {
			if c.oneByOne {
				c.edits = c.edits[1:]
			}
			c.oneByOne = !c.oneByOne
		}
		return c.connect(ctx)
	}
	switch {
	case m.Type == "session":
		c.collected, c.erased = nil, m.Erased
	case m.Type == "resync":
		c.live, c.resync = false, &m.Since
	case m.Type == "patch" && c.live && m.DocumentPatches != nil:
		c.apply(m.DocumentPatches, m.Timestamp, m.ClientID == "")
	case m.Type == "patch" && m.ClientID == "":
		c.collected = append(c.collected, m.DocumentPatches...)
	case m.Type == "synced":
		c.synced(ctx, m.Timestamp)
	case m.Type == "ack" && c.live && len(c.edits) > 0 && m.MessageID == c.edits[0].id:
		if m.Applied == nil {
			m.Applied = []patch{c.edits[0].patch}
		}
		c.apply(m.Applied, m.Timestamp, false)
		c.edits, c.sent = c.edits[1:], c.sent-1
	}
	c.sendEdits(ctx)
	return nil
}

func (c *client) synced(ctx context.Context, timestamp int64) {
	switch {
	case c.asked == 0:
		c.copy, c.changed = patch{}, map[string]map[string]int64{}
	case c.resync != nil:
		c.send(ctx, object{"type": "patch", "messageId": "a-resync-1", "documentPatches": []patch{c.changedAfter(*c.resync)}})
		fallthrough
	case c.erased > c.timestamp:
		c.join(ctx, 0)
		return
	}
	c.apply(c.collected, timestamp, true)
	c.live = true
}

func (c *client) changedAfter(since int64) patch {
	later := patch{}
	for key, fields := range c.copy {
		entry := object{}
		for name, value := range fields {
			if c.changed[key][name] > since {
				entry[name] = value
			}
		}
		if len(entry) > 0 {
			later[key] = entry
		}
	}
	return later
}

func (c *client) apply(patches []patch, timestamp int64, isState bool) {
	c.timestamp = timestamp
	for _, p := range patches {
		for key, fields := range p {
			exists, lacks := fields["_exists"], c.copy[key] == nil || c.copy[key]["_exists"] == false
			if exists == nil && lacks && !strings.HasPrefix(key, "SINGLETON/") {
				continue
			}
			if exists == false || lacks || exists == true && isState {
				c.copy[key], c.changed[key] = object{}, map[string]int64{}
			}
			for name, value := range fields {
				c.copy[key][name], c.changed[key][name] = withDelta(c.copy[key][name], value), timestamp
			}
		}
	}
}

// withDelta returns a field's new value.
func withDelta(old, value any) any {
	if fields, _ := value.(object); fields["__buf"] == nil {
		return value
	}
	var delta struct {
		Len  int
		Runs [][2]any
	}
	text, _ := json.Marshal(value)
	_ = json.Unmarshal(text, &delta) // the room has accepted it
	list := slices.Repeat([]any{0.0}, delta.Len)
	before, _ := old.([]any)
	copy(list, before)
	for _, run := range delta.Runs {
		copy(list[int(run[0].(float64)):], run[1].([]any))
	}
	return list
}
