package roomhttp

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire/envelope"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// agents holds the sessions through which this node publishes presence for API callers.
type agents struct {
	mu  sync.Mutex
	all map[agentKey]*agent
	by  map[string]int // number of agents per caller
}

const (
	// maxAgents limits the agents per node, and maxAgentsPerCaller the agents per caller.
	maxAgents          = 10_000
	maxAgentsPerCaller = maxAgents / 4
)

type agentKey struct {
	room, client string
	counts       bool
}

// agent is a session without a client. It leaves when it has not been refreshed for a while.
type agent struct {
	of      *agents
	by      string
	key     agentKey
	session room.Session
	ended   chan struct{} // closed with its socket

	mu     sync.Mutex
	timer  *time.Timer
	sent   int
	acks   map[string]chan struct{} // by message id
	closed *protocol.Close
}

// get returns the agent for key, creating it if necessary.
func (l *agents) get(ctx context.Context, host room.Host, by string, key agentKey) (x *agent, isNew bool, err error) {
	l.mu.Lock()
	x, err = l.findLocked(by, key)
	l.mu.Unlock()
	if x != nil || err != nil {
		return x, false, err
	}
	if _, err := host.Info(ctx, key.room); err != nil {
		return nil, false, err
	}
	id := driver.NewHiddenSessionID()
	if key.counts {
		id = driver.NewSessionID()
	}
	x = &agent{of: l, by: by, key: key, ended: make(chan struct{}), acks: map[string]chan struct{}{}}
	x.session, err = host.Connect(ctx, key.room, room.ConnectOptions{
		ID: id + presenceMark, Socket: x, Client: key.client, Grant: room.Grant{Permission: room.ReadWrite},
	})
	if err != nil {
		return nil, false, err
	}
	if other, err := l.add(x); other != nil || err != nil {
		x.leave()
		return other, false, err
	}
	return x, true, nil
}

// findLocked returns the agent for key. If there is none, it returns an error unless the caller
// may add one.
func (l *agents) findLocked(by string, key agentKey) (*agent, error) {
	x := l.all[key]
	switch {
	case x != nil:
	case len(l.all) >= maxAgents:
		return nil, problem(http.StatusServiceUnavailable, "this node has reached its limit of clients with presence; try again later")
	case l.by[by] >= maxAgentsPerCaller:
		return nil, problem(http.StatusTooManyRequests, "you have reached your limit of clients with presence on this node; delete some, or let them expire sooner")
	}
	return x, nil
}

// add registers x and starts its timer, unless concurrent requests have added another agent for its
// key or reached a limit.
func (l *agents) add(x *agent) (other *agent, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if other, err = l.findLocked(x.by, x.key); other != nil || err != nil {
		return other, err
	}
	x.timer = time.AfterFunc(defaultPresence, x.leave)
	if x.closed != nil { // closed in the meantime
		x.timer.Reset(0)
		return nil, nil
	}
	if l.all == nil {
		l.all, l.by = map[agentKey]*agent{}, map[string]int{}
	}
	l.all[x.key] = x
	l.by[x.by]++
	return nil, nil
}

func (x *agent) leave() {
	x.Close(protocol.CloseNormal)
	x.session.Leave()
}

// keepAlive keeps the agent alive for ttl from now.
func (x *agent) keepAlive(ttl time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed == nil {
		x.timer.Reset(ttl)
	}
}

// publish sends presence and waits for the room's ack. If the session is closed instead, why is the
// reason.
func (x *agent) publish(ctx context.Context, patches []byte) (why *protocol.Close, err error) {
	if patches == nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.closed, nil
	}
	acked := make(chan struct{})
	x.mu.Lock()
	x.sent++
	id := strconv.Itoa(x.sent)
	x.acks[id] = acked
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.acks, id)
	}()
	x.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"%s","ephemeralPatches":%s}`, id, patches))
	select {
	case <-acked:
		return nil, nil
	case <-x.ended:
		return x.closed, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Send handles acks and discards all other frames.
func (x *agent) Send(f protocol.Frame) {
	quoted, _ := envelope.PresenceAck(f.Text())
	if quoted == nil {
		return
	}
	id := bytes.Trim(quoted, `"`)
	x.mu.Lock()
	defer x.mu.Unlock()
	if acked := x.acks[string(id)]; acked != nil {
		close(acked)
		delete(x.acks, string(id))
	}
}

// Close is called when the session ends. The room is locked, so the agent leaves from its timer.
func (x *agent) Close(c protocol.Close) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed != nil {
		return
	}
	x.closed = &c
	close(x.ended)
	if x.timer != nil {
		x.timer.Reset(0)
	}
	x.of.mu.Lock()
	defer x.of.mu.Unlock()
	x.of.untrackLocked(x)
}

func (l *agents) untrackLocked(x *agent) {
	if l.all[x.key] != x {
		return
	}
	delete(l.all, x.key)
	if l.by[x.by]--; l.by[x.by] == 0 {
		delete(l.by, x.by)
	}
}
