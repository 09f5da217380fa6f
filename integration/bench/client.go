package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// client is a socket in a room. It times a patch from its scheduled send time to its ack, and to its
// arrival at the other clients. It never replies and keeps no document.
type client struct {
	// Fixed after construction.
	id   string
	node *local.Node
	conn *canvas.Conn
	done chan struct{} // closed when the socket has ended

	mu         sync.Mutex
	sent       int
	pending    map[int]time.Time // send times of unacked patches
	acks       []time.Duration   // from a patch to its ack
	deliveries []time.Duration   // latencies of other clients' document patches
}

// placement is the room and node that a client connects to.
type placement struct {
	room string
	node *local.Node
}

// clientTimeout limits a join, a write and the wait for an ack.
const clientTimeout = time.Minute

// epoch is the origin of the clients' clock.
var epoch = time.Now()

// join connects a client and returns when it has received the room. The caller must call leave.
func (t *trial) join(at placement, id string) *client {
	ctx, cancel := context.WithTimeout(t.ctx, clientTimeout)
	defer cancel()
	c := &client{id: id, node: at.node, done: make(chan struct{}), pending: map[int]time.Time{}}
	var err error
	// A busy node refuses, and a client then tries again.
	_ = poll.Wait(ctx, func() bool { // err says why it failed
		c.conn, err = canvas.Dial(ctx, canvas.URL("ws://"+at.node.Addr, at.room, id, "any"))
		return !errors.As(err, new(*canvas.Refusal))
	})
	if err != nil {
		t.failf("connect to %s: %w", at.node.Name, err)
	}
	if err = c.conn.Send(ctx, canvas.Hello); err == nil {
		_, err = c.conn.DiscardUntil(ctx, "synced")
	}
	if err != nil {
		_ = c.conn.CloseNow()
		t.failf("join %s through %s: %w", at.room, at.node.Name, err)
	}
	go c.read()
	return c
}

// leave closes the socket and waits for the reader to exit. It may be called again.
func (c *client) leave() {
	_ = c.conn.CloseNow()
	<-c.done
}

// read relies on Weft writing a message's type first.
func (c *client) read() {
	defer close(c.done)
	for {
		_, text, err := c.conn.Read(context.Background()) // unblocked by leave
		switch {
		case err != nil:
			_ = c.conn.CloseNow()
			return
		case bytes.HasPrefix(text, []byte(`{"type":"ack"`)):
			c.recordAck(text, time.Now())
		case bytes.HasPrefix(text, []byte(`{"type":"patch"`)):
			if bytes.Contains(text, []byte(`"documentPatches"`)) {
				c.recordDelivery(text, time.Now())
			}
		}
	}
}

// recordDelivery records the latency of a patch sent by another client in this process.
func (c *client) recordDelivery(text []byte, now time.Time) {
	_, rest, _ := bytes.Cut(text, []byte(`"sent":`))
	digits, _, _ := bytes.Cut(rest, []byte(","))
	if sent, err := strconv.ParseInt(string(digits), 10, 64); err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.deliveries = append(c.deliveries, now.Sub(epoch)-time.Duration(sent))
	}
}

func (c *client) recordAck(text []byte, now time.Time) {
	var ack struct {
		ID int `json:"messageId,string"`
	}
	err := json.Unmarshal(text, &ack)
	c.mu.Lock()
	defer c.mu.Unlock()
	if from, ok := c.pending[ack.ID]; ok && err == nil {
		c.acks = append(c.acks, now.Sub(from))
		delete(c.pending, ack.ID)
	}
}

// take returns the acks and deliveries since it was last called.
func (c *client) take() (acks, deliveries []time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	acks, deliveries = c.acks, c.deliveries
	c.acks, c.deliveries = nil, nil
	return acks, deliveries
}

func (c *client) allAcked() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.pending) == 0
}

type patchKind string

const (
	documentPatch patchKind = "documentPatches"
	presencePatch patchKind = "ephemeralPatches" // never acked
)

// nextID returns the id of the next message, and starts the wait for a document patch's ack.
func (c *client) nextID(kind patchKind, from time.Time) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent++
	if kind == documentPatch {
		c.pending[c.sent] = from
	}
	return c.sent
}

// write sends one patch of this client's own component.
func (c *client) write(kind patchKind, from time.Time) error {
	n := c.nextID(kind, from)
	text := fmt.Appendf(nil, `{"type":"patch","messageId":"%d",%q:[{"block/%s":{"_exists":true,"x":%d,"sent":%d,"who":%q}}]}`,
		n, kind, c.id, n, from.Sub(epoch).Nanoseconds(), c.id)
	ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
	defer cancel()
	return c.conn.Write(ctx, websocket.MessageText, text)
}

// writeEvery sends at a fixed rate until ctx is done or the socket ends.
func (c *client) writeEvery(ctx context.Context, kind patchKind, every time.Duration) {
	for next := time.Now().Add(rand.N(every)); ; next = next.Add(every) {
		from := next // applies if the previous write overran
		if ahead := time.Until(next); ahead > 0 {
			flow.Sleep(ctx, ahead, nil)
			from = time.Now() // a timer can be 1 ms late; that is not latency
		}
		if ctx.Err() != nil || c.write(kind, from) != nil {
			return
		}
	}
}
