package room

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/observe/trace"
)

// requestedState is the node state that was set on a manager.
type requestedState struct {
	refusing atomic.Bool

	mu    sync.Mutex
	state driver.NodeState   // empty means active
	stop  context.CancelFunc // cancels the drain; may be nil
}

// State returns the state of the manager's node. A node that is not active should get no new
// clients; enforcing that is up to the code that serves them.
func (m *Manager) State() driver.NodeState {
	m.nodeState.mu.Lock()
	defer m.nodeState.mu.Unlock()
	return cmp.Or(m.nodeState.state, driver.NodeActive)
}

// SetState cordons, drains or reactivates the node. Draining closes its sockets at Config.DrainRate
// per second and refuses new ones. Its rooms stay, since no other node has them. It may return
// [ErrClosed].
func (m *Manager) SetState(s driver.NodeState) error {
	if !s.CanBeRequested() {
		return fmt.Errorf("a node's state cannot be set to %q", s)
	}
	requested := s
	m.nodeState.mu.Lock()
	defer m.nodeState.mu.Unlock()
	if s == driver.NodeDrained && m.nodeState.refusing.Load() {
		return nil // already draining or drained
	}
	if m.nodeState.stop != nil {
		m.nodeState.stop()
		m.nodeState.stop = nil
	}
	if s == driver.NodeDrained {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.closed {
			return ErrClosed
		}
		ctx, cancel := context.WithCancel(m.ctx)
		s, m.nodeState.stop = driver.NodeDraining, cancel
		m.tasks.Go(func() { m.drain(ctx) })
	}
	m.config.env.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "state set to " + string(requested)})
	m.nodeState.refusing.Store(s == driver.NodeDraining)
	m.nodeState.state = s
	return nil
}

// single is a manager as a [driver.Node] and a [driver.Single].
type single struct{ *Manager }

func (m single) Counts() (sessions, rooms int64) {
	stats := m.Stats()
	return stats.Sessions, stats.Rooms
}

func (m single) Events(ctx context.Context, after string) ([]journal.Entry, error) {
	if m.ctx.Err() != nil {
		return nil, ErrClosed
	}
	return m.config.env.Journal.Events(ctx, after)
}

func (m single) Trace(_ context.Context, room, after string) (frames []trace.Frame, next string, err error) {
	if m.ctx.Err() != nil {
		return nil, after, ErrClosed
	}
	if !m.config.env.Tracer.Look(room) {
		return nil, after, driver.ErrTraced
	}
	from, err := strconv.Atoi(after)
	if err != nil {
		from = -1
	}
	frames, number := m.config.env.Tracer.Frames(room, from)
	return frames, strconv.Itoa(number), nil
}

// drain closes the open sockets.
func (m *Manager) drain(ctx context.Context) {
	var open []func()
	for _, r := range m.live() {
		for _, s := range r.Sessions() {
			if !s.Hidden() {
				open = append(open, func() { _ = r.disconnect(s.ID, driver.CloseDrained, engine.CauseOf(driver.CloseDrained)) }) // fails only if the session has left
			}
		}
	}
	rand.Shuffle(len(open), func(a, b int) { open[a], open[b] = open[b], open[a] })
	_, _ = driver.CloseAtPace(ctx, m.config.DrainRate, len(open), func(n int) { open[n]() })
	m.nodeState.mu.Lock()
	defer m.nodeState.mu.Unlock()
	if ctx.Err() == nil {
		m.nodeState.state = driver.NodeDrained
	}
}
