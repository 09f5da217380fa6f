package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

const (
	// minBackoff matches the published client. The backoff doubles up to maxBackoff, which is below
	// the published client's ten seconds so that a short run can settle.
	minBackoff = 500 * time.Millisecond
	maxBackoff = 2 * time.Second
	// dialTimeout outlasts the pause of a stopped node, because a browser would keep waiting too.
	dialTimeout  = 15 * time.Second
	writeTimeout = 60 * time.Second
)

// Target is an endpoint that clients connect to: a node or a load balancer.
type Target struct {
	Name, Addr string
	// Token returns a token for a room. It is nil if the server accepts any token.
	Token func(room string) string
}

// client edits one room through one socket at a time. Edits that are unacked when a socket closes
// are retransmitted on the next one.
//
// A frame holds these keys:
//
//	frame/<client>   mark: identifies the transmission; present in every frame
//	u/<client>.<n>   unique to an edit, never written again
//	shared/S         by: the edit; the room's last frame wins
//	t/<client>       a component that is repeatedly created and deleted
type client struct {
	// Fixed after construction.
	id, room  string
	targets   []Target
	preferred int // index of the target to try first
	start     time.Time
	every     time.Duration
	pad       rawJSON

	at int // index into targets; owned by stay

	mu       sync.Mutex
	conn     *canvas.Conn // nil while closed
	isSynced bool         // all reconnects of this socket have been answered
	rejoins  []string     // marks of unanswered reconnects; "" if without patches
	edits    int
	sendings int
	last     int64 // the timestamp up to which the document is complete
	waiting  []Patch
	inFlight map[string][]Patch // by mark
	document Patch
	events   []Event
	changed  chan struct{} // closed and replaced whenever one of the above changes
}

func newClient(id, room string, targets []Target, preferred int, start time.Time, every time.Duration, pad int) *client {
	return &client{
		id: id, room: room, targets: targets, preferred: preferred, at: preferred, start: start, every: every,
		pad:      mustMarshal(strings.Repeat("p", pad)),
		inFlight: map[string][]Patch{}, document: Patch{}, changed: make(chan struct{}),
	}
}

func (c *client) noteLocked(e Event) {
	e.At = time.Since(c.start)
	c.events = append(c.events, e)
	close(c.changed)
	c.changed = make(chan struct{})
}

// stay keeps the client connected until ctx ends.
func (c *client) stay(ctx context.Context) {
	backoff := minBackoff
	for ctx.Err() == nil {
		conn, err := c.dial(ctx)
		if err == nil {
			backoff = minBackoff
			c.open(ctx, conn)
			err = c.read(ctx, conn)
			c.closed(ctx, err)
			c.at = c.preferred
		} else {
			c.at = (c.at + 1) % len(c.targets)
		}
		select {
		case <-ctx.Done():
		case <-time.After(backoff):
		}
		if err != nil {
			backoff = min(2*backoff, maxBackoff)
		}
	}
}

func (c *client) dial(ctx context.Context) (*canvas.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return canvas.Dial(ctx, c.targets[c.at].url(c.room, c.id))
}

func (t Target) url(room, id string) string {
	token := "any"
	if t.Token != nil {
		token = t.Token(room)
	}
	return canvas.URL("ws://"+t.Addr, room, id, token)
}

// open sends the reconnect on a new socket, with all unacked edits.
func (c *client) open(ctx context.Context, conn *canvas.Conn) {
	c.mu.Lock()
	c.conn, c.isSynced, c.rejoins = conn, false, nil
	c.noteLocked(Event{Kind: Opened, Node: c.targets[c.at].Name})
	text := c.reconnectLocked()
	c.mu.Unlock()
	c.write(ctx, conn, text)
}

func (c *client) reconnectLocked() string {
	message := map[string]any{"type": "reconnect", "protocolVersion": 2, "lastTimestamp": c.last}
	mark := ""
	if len(c.waiting) > 0 {
		var list json.RawMessage
		mark, list = c.sendLocked()
		message["documentPatches"] = list
	}
	c.rejoins = append(c.rejoins, mark)
	c.isSynced = false
	return string(mustMarshal(message))
}

// sendLocked turns the waiting edits into one frame's patch list and marks them in flight.
func (c *client) sendLocked() (mark string, list json.RawMessage) {
	c.sendings++
	mark = fmt.Sprintf("%s#%d", c.id, c.sendings)
	merged := Patch{"frame/" + c.id: {"_exists": rawJSON("true"), "mark": mustMarshal(mark)}}
	for _, p := range c.waiting {
		merged.merge(p)
	}
	list = mustMarshal([]Patch{merged})
	c.inFlight[mark] = c.waiting
	c.waiting = nil
	c.noteLocked(Event{Kind: Sent, Mark: mark, Text: list})
	return mark, list
}

// edit makes edits at a fixed rate until ctx is done.
func (c *client) edit(ctx context.Context) {
	tick := time.NewTicker(c.every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		c.mu.Lock()
		c.waiting = append(c.waiting, c.nextEdit())
		conn := c.conn
		var text string
		if conn != nil {
			mark, list := c.sendLocked()
			text = canvas.Patch(mark, string(list))
		}
		c.mu.Unlock()
		if conn != nil {
			c.write(ctx, conn, text)
		}
	}
}

func (c *client) nextEdit() Patch {
	c.edits++
	name := fmt.Sprintf("%s.%d", c.id, c.edits)
	p := Patch{
		"u/" + name: {"_exists": rawJSON("true"), "n": mustMarshal(c.edits)},
		"shared/S":  {"_exists": rawJSON("true"), "by": mustMarshal(name)},
	}
	if len(c.pad) > 2 {
		p["shared/S"]["pad"] = c.pad
	}
	switch c.edits % 10 {
	case 3:
		p["t/"+c.id] = map[string]rawJSON{"_exists": rawJSON("true"), "n": mustMarshal(c.edits)}
	case 8:
		p["t/"+c.id] = map[string]rawJSON{"_exists": rawJSON("false")}
	}
	return p
}

// write sends one text frame. Failures surface in the read loop.
func (c *client) write(ctx context.Context, conn *canvas.Conn, text string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	_ = conn.Send(ctx, text)
}

func (c *client) read(ctx context.Context, conn *canvas.Conn) error {
	for {
		m, err := conn.Next(ctx)
		if err == nil {
			err = c.handleMessage(m)
		}
		if err != nil {
			_ = conn.CloseNow()
			return err
		}
	}
}

func (c *client) handleMessage(m canvas.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch m.Type {
	case "patch":
		if m.Timestamp == nil || m.DocumentPatches == nil {
			return nil
		}
		changes := keysOf(m.DocumentPatches)
		c.document.merge(changes)
		if m.ClientID == "" {
			c.noteLocked(Event{Kind: Diff, Timestamp: *m.Timestamp})
			return nil
		}
		c.completeLocked(*m.Timestamp)
		var mark string
		_ = json.Unmarshal(changes["frame/"+m.ClientID]["mark"], &mark) // the checker reports a missing mark
		c.noteLocked(Event{Kind: Broadcast, Mark: mark, Text: m.DocumentPatches, Timestamp: *m.Timestamp})
	case "ack":
		if m.Timestamp == nil {
			return errors.New("ack without a timestamp")
		}
		c.takeLocked(m.MessageID)
		c.completeLocked(*m.Timestamp)
		c.noteLocked(Event{Kind: Acked, Mark: m.MessageID, Timestamp: *m.Timestamp})
	case "synced":
		if m.Timestamp == nil || len(c.rejoins) == 0 {
			return errors.New("synced that nobody asked for")
		}
		mark := c.rejoins[0]
		c.rejoins = c.rejoins[1:]
		delete(c.inFlight, mark) // included in the diff
		c.isSynced = len(c.rejoins) == 0
		c.completeLocked(*m.Timestamp)
		c.noteLocked(Event{Kind: Synced, Mark: mark, Timestamp: *m.Timestamp})
	case "resync":
		c.noteLocked(Event{Kind: Resync, Timestamp: m.Since})
	case "clientCount":
	default:
		return fmt.Errorf("unexpected message of type %q", m.Type)
	}
	return nil
}

// completeLocked records that the document is complete up to timestamp. It is incomplete until the
// diff arrives, even if broadcasts arrive first.
func (c *client) completeLocked(timestamp int64) {
	if c.isSynced {
		c.last = max(c.last, timestamp)
	}
}

// takeLocked applies one of the client's own frames, once its position in the room's order is
// known.
func (c *client) takeLocked(mark string) {
	frame := Patch{"frame/" + c.id: {"_exists": rawJSON("true"), "mark": mustMarshal(mark)}}
	for _, p := range c.inFlight[mark] {
		frame.merge(p)
	}
	c.document.merge(frame)
	delete(c.inFlight, mark)
}

// closed requeues the in-flight edits ahead of the waiting ones.
func (c *client) closed(ctx context.Context, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn, c.isSynced = nil, false
	c.requeueLocked()
	end := canvas.EndOf(err)
	e := Event{Kind: Closed, Code: end.Code, Reason: end.Reason}
	if end.Code == canvas.Broken {
		e.Reason = reasonOf(err)
	}
	if ctx.Err() != nil {
		e.Code = 0
	}
	c.noteLocked(e)
}

func (c *client) requeueLocked() {
	var again []Patch
	marks := make([]string, 0, len(c.inFlight))
	for mark := range c.inFlight {
		marks = append(marks, mark)
	}
	slices.SortFunc(marks, func(a, b string) int { return sending(a) - sending(b) })
	for _, mark := range marks {
		again = append(again, c.inFlight[mark]...)
	}
	clear(c.inFlight)
	c.waiting = append(again, c.waiting...)
}

func sending(mark string) (n int) {
	_, _ = fmt.Sscanf(mark[strings.LastIndexByte(mark, '#')+1:], "%d", &n)
	return n
}

// settle waits until the client is connected and synced, and all its edits are acked.
func (c *client) settle(ctx context.Context) error {
	return c.wait(ctx, func() bool {
		return c.conn != nil && c.isSynced && len(c.inFlight) == 0 && len(c.waiting) == 0
	})
}

func (c *client) refresh(ctx context.Context) error {
	c.mu.Lock()
	conn := c.conn
	var text string
	if conn != nil {
		text = c.reconnectLocked()
	}
	c.mu.Unlock()
	if conn != nil {
		c.write(ctx, conn, text)
	}
	return c.settle(ctx)
}

// wait blocks until holds returns true. It calls holds with mu held.
func (c *client) wait(ctx context.Context, holds func() bool) error {
	for {
		c.mu.Lock()
		done, changed := holds(), c.changed
		c.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// ackedLocked returns the number of acked edits. Acks arrive in edit order.
func (c *client) ackedLocked() int { return c.edits - c.unackedLocked() }

func (c *client) unackedLocked() int {
	n := len(c.waiting)
	for _, edits := range c.inFlight {
		n += len(edits)
	}
	return n
}

func (c *client) recording() Recording {
	c.mu.Lock()
	defer c.mu.Unlock()
	unacked := c.unackedLocked()
	return Recording{Client: c.id, Room: c.room, Events: c.events, Document: c.document, Unacked: unacked}
}

// reasonOf shortens an error message, because network errors repeat the addresses.
func reasonOf(err error) string {
	s := err.Error()
	return s[strings.LastIndexByte(s, ':')+1:]
}

func mustMarshal(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // plain values always encode
	}
	return b
}
