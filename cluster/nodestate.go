package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// An operator requests a state for a node through Redis, from any other node. The node polls the
// key for its name, keeps the requested state for the life of the process, and gossips its actual
// state. Other nodes treat a cordoned or drained node as leaving and give it no partitions.

const (
	// statePollInterval is how often a node polls for its requested state.
	statePollInterval = 500 * time.Millisecond
	// stateRequestTTL is how long the request stays in Redis, in case the node cannot read it right away.
	stateRequestTTL = time.Hour
	// stateChangeTimeout limits how long a caller waits for the request to take effect.
	stateChangeTimeout      = 10 * time.Second
	stateChangePollInterval = 20 * time.Millisecond
)

// SetNodeState cordons, drains or reactivates the node with the given id or name, and returns once
// the node has started to comply. A cordoned node keeps what it has and takes no new partitions. A
// drained node hands over its partitions, closes its sockets gradually (see Config.DrainRate), and
// accepts no new ones; it keeps partitions that no other node can take. Both states last until the
// process exits. The error is [driver.ErrNoNode], [driver.ErrNotObeyed], a context error or a Redis
// error.
func (n *Node) SetNodeState(ctx context.Context, node string, s driver.NodeState) (driver.NodeInfo, error) {
	if !s.CanBeRequested() {
		return driver.NodeInfo{}, fmt.Errorf("a node's state cannot be set to %q", s)
	}
	info, err := n.findNode(ctx, node)
	if err != nil {
		return info, err
	}
	name := info.Name
	write := redisx.Write{"SET", n.current.Load().Keys.RequestedState(name), string(s), "PX", stateRequestTTL.Milliseconds()}
	if err := redisx.ForceWrite(ctx, n.clients.Control, write).Err(); err != nil {
		return info, redishealth.ExplainAt(ctx, n.config.Redis, err)
	}
	flow.Wake(n.stateRequests) // the target may be this node
	late := time.NewTimer(stateChangeTimeout)
	defer late.Stop()
	for {
		info, err := n.findNode(ctx, name) // by name, as the incarnation may change
		if err == nil && (info.State == s || info.State == driver.NodeDraining && s == driver.NodeDrained) {
			return info, nil
		}
		select {
		case <-time.After(stateChangePollInterval):
		case <-late.C:
			return info, fmt.Errorf("node %q: %w", name, driver.ErrNotObeyed)
		case <-ctx.Done():
			return info, ctx.Err()
		}
	}
}

// findNode returns the node with the given id, or the newest node with that name.
func (n *Node) findNode(ctx context.Context, node string) (found driver.NodeInfo, err error) {
	list, err := n.Nodes(ctx)
	if err != nil {
		return found, err
	}
	for _, info := range list {
		if info.ID == node {
			return info, nil
		}
		if info.Name == node && info.ID > found.ID {
			found = info
		}
	}
	if found.ID == "" {
		err = fmt.Errorf("node %q: %w", node, driver.ErrNoNode)
	}
	return found, err
}

// State returns this node's state.
func (n *Node) State() driver.NodeState {
	if n.ctx.Err() != nil {
		return driver.NodeDraining
	}
	shown := n.current.Load().gossip.AdvertisedState()
	if requested := n.requested(); shown == driver.NodeActive && requested != driver.NodeActive {
		return requested // not gossiped yet
	}
	return shown
}

// requested returns the most recently requested state.
func (n *Node) requested() driver.NodeState {
	if s := n.requestedState.Load(); s != nil {
		return *s
	}
	return driver.NodeActive
}

// stateLoop applies the requested state until the node leaves.
func (n *Node) stateLoop() {
	h := newStateChange(n.ctx, n.current.Load(), driver.NodeActive)
	defer func() { h.end() }()
	for {
		n.pollRequestedState()
		if i, requested := n.current.Load(), n.requested(); h.inc != i || h.requested != requested {
			h.end()
			h = newStateChange(n.ctx, i, requested)
			i.Log.Info("the node's state was set to " + string(requested))
			n.config.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "state set to " + string(requested), Subject: i.ID})
		}
		h.announce()
		if !flow.Every(n.ctx, statePollInterval, n.stateRequests) {
			return
		}
	}
}

// pollRequestedState reads the requested state from Redis. If the read fails, the state is unchanged.
func (n *Node) pollRequestedState() {
	text, err := n.clients.Control.Get(n.ctx, n.current.Load().Keys.RequestedState(n.config.NodeName)).Result()
	if s := driver.NodeState(text); err == nil && s.CanBeRequested() {
		n.requestedState.Store(&s)
	}
}

// stateChange applies a requested state to one incarnation.
type stateChange struct {
	inc       *incarnation
	requested driver.NodeState
	cancel    context.CancelFunc
	closed    chan struct{} // closed when it has finished closing sockets
}

func newStateChange(ctx context.Context, i *incarnation, requested driver.NodeState) *stateChange {
	h := &stateChange{inc: i, requested: requested, closed: make(chan struct{})}
	ctx, h.cancel = context.WithCancel(ctx)
	i.restrictTo(requested)
	if requested != driver.NodeDrained {
		close(h.closed)
		return h
	}
	h.announce() // before ownership is recomputed
	go func() {
		defer close(h.closed)
		defer context.AfterFunc(i.Ctx, h.cancel)()
		// Hand over the partitions first, or clients that reconnect to other nodes would have to
		// wait.
		for i.ownership.Surplus() > 0 {
			if !flow.Sleep(ctx, statePollInterval, nil) {
				return
			}
		}
		i.edge.CloseVisible(ctx, driver.CloseDrained)
	}()
	return h
}

// end stops the change so that another state can be applied.
func (h *stateChange) end() {
	h.cancel()
	<-h.closed
}

// announce gossips the progress of the change.
func (h *stateChange) announce() {
	state := h.requested
	if state == driver.NodeDrained {
		select {
		case <-h.closed:
		default:
			state = driver.NodeDraining
		}
		if h.inc.ownership.Surplus() > 0 {
			state = driver.NodeDraining
		}
	}
	if h.inc.gossip.AdvertisedState() == state {
		return
	}
	if err := h.inc.gossip.AnnounceState(state); err != nil && !errors.Is(err, gossip.ErrClosed) {
		h.inc.Log.Warn("other nodes do not know yet that this node is "+string(state), "error", err)
	}
	h.inc.ownership.WakeUp()
}

// restrictTo restricts the incarnation to the sockets and partitions that the state allows.
func (i *incarnation) restrictTo(requested driver.NodeState) {
	i.edge.Refuse(requested == driver.NodeDrained)
	i.ownership.SetState(requested)
}
