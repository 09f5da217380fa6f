package edge

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// closeJoinedLocked closes the sockets of the sessions that have joined a room. Sessions that are
// still joining have missed nothing.
func (e *Edge) closeJoinedLocked(p *partition, name string, c wire.Close) {
	if r := p.rooms[name]; r != nil {
		for _, s := range slices.Clone(r.subscribers) {
			if s.joined {
				e.closeSubscriberLocked(s, c)
			}
		}
	}
}

// closeSockets closes the selected sockets at once.
func (e *Edge) closeSockets(c wire.Close, which func(*subscriber) bool) {
	for n := range e.partitions {
		p := &e.partitions[n]
		p.mu.Lock()
		for _, r := range p.rooms {
			for _, s := range slices.Clone(r.subscribers) {
				if which(s) {
					e.closeSubscriberLocked(s, c)
				}
			}
		}
		p.mu.Unlock()
	}
}

// Missed removes all sessions, because output from other nodes was lost and its recipients are
// unknown. The sessions receive nothing more, but their sockets close gradually,
// so that the clients do not all reconnect at once.
func (e *Edge) Missed() {
	e.config.Counts.Gaps.Add(1)
	var left []room.Socket
	for n := range e.partitions {
		p := &e.partitions[n]
		p.mu.Lock()
		for _, r := range p.rooms {
			for _, s := range slices.Clone(r.subscribers) {
				if s.joined {
					e.removeLocked(s, engine.CauseLimit)
					left = append(left, s.Socket)
				} else {
					e.closeSubscriberLocked(s, closeMissed)
				}
			}
		}
		p.mu.Unlock()
	}
	rand.Shuffle(len(left), func(a, b int) { left[a], left[b] = left[b], left[a] })
	e.env.Tasks.Go(func() {
		rate := cmp.Or(e.config.DrainRate, driver.DefaultDrainRate) // their clients get no updates meanwhile
		closed, _ := driver.CloseAtPace(e.env.Ctx, rate, len(left), func(n int) { left[n].Close(closeMissed) })
		for _, socket := range left[closed:] { // the node is shutting down
			socket.Close(wire.CloseRestart)
		}
	})
	e.failQueries() // their replies may have been lost
}

// failQueries makes the pending queries return [ErrNoAnswer].
func (e *Edge) failQueries() {
	e.queriesMu.Lock()
	defer e.queriesMu.Unlock()
	for _, q := range e.queries {
		select {
		case q.answer <- nil:
		default: // already answered
		}
	}
}

// CloseAll closes all sockets at once and refuses new ones.
func (e *Edge) CloseAll(c wire.Close) {
	e.closed.Store(true)
	e.closeSockets(c, func(*subscriber) bool { return true })
}

// dismissLocked closes a socket whose client should reconnect elsewhere. If the socket supports it,
// the session stays until the client answers the close, so that messages it has just sent still
// count.
func (e *Edge) dismissLocked(s *subscriber, c wire.Close) {
	if socket, ok := s.Socket.(driver.ClosesGently); ok && s.joined {
		socket.CloseGently(c)
		return
	}
	e.closeSubscriberLocked(s, c)
}

// ClosePaced refuses new clients and closes the sockets of the others in random order, so that they do not all reach the
// other nodes at once; see [Edge.closeAtRate]. Clients that are still joining end at once. A backend's sessions and
// queries go on until [Edge.CloseAll].
func (e *Edge) ClosePaced(ctx context.Context, c wire.Close) {
	e.leaving.Store(true)
	clients, left := e.closeSlowly(ctx, c, isClient)
	if left > 0 {
		e.env.Log.Warn("no time left to close sockets gradually; closing the rest at once", "sockets", left)
	}
	ctx, enough := flow.ThreeQuartersOf(ctx) // reserves time to leave the cluster afterwards
	defer enough()
	ctx, cancel := context.WithTimeout(ctx, closeGrace)
	defer cancel()
	for _, s := range clients {
		for !s.left.Load() && flow.Sleep(ctx, departPollInterval, nil) {
		}
	}
	e.closeSockets(c, isClient)
}

func isClient(s *subscriber) bool { return !engine.IsBackend(s.Session) }

// FailRequests ends the backends' sessions and queries, and refuses new ones.
func (e *Edge) FailRequests() {
	e.closed.Store(true)
	e.closeSockets(wire.CloseRestart, func(s *subscriber) bool { return !isClient(s) })
	e.failQueries()
}

// closeGrace is how long a departing node waits for clients to answer the close.
const closeGrace = time.Second

// Refuse sets whether new sessions are refused. Existing sessions continue, and hidden ones are
// always accepted.
func (e *Edge) Refuse(are bool) { e.refusing.Store(are) }

// CloseVisible closes the sockets of all but hidden sessions, gradually, until the context ends.
func (e *Edge) CloseVisible(ctx context.Context, c wire.Close) {
	e.closeSlowly(ctx, c, func(s *subscriber) bool { return !engine.IsHidden(s.Session) })
}

// closeSlowly closes the selected sockets gradually. It returns those that had joined their rooms, and how many
// of them are left when the context ends.
func (e *Edge) closeSlowly(ctx context.Context, c wire.Close, which func(*subscriber) bool) (list []*subscriber, left int) {
	for n := range e.partitions {
		p := &e.partitions[n]
		p.mu.Lock()
		for _, r := range p.rooms {
			for _, s := range slices.Clone(r.subscribers) {
				switch {
				case !which(s):
				case s.joined:
					list = append(list, s)
				default:
					e.closeSubscriberLocked(s, c)
				}
			}
		}
		p.mu.Unlock()
	}
	rand.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
	closed := e.closeAtRate(ctx, len(list), func(n int) {
		s := list[n]
		s.partition.mu.Lock()
		defer s.partition.mu.Unlock()
		if !s.left.Load() {
			e.dismissLocked(s, c)
		}
	})
	return list, len(list) - closed
}

// Depart announces to every partition that this edge is leaving, and waits until the announcement
// and all earlier items are applied. It returns an error if they were not. If all nodes leave at
// once, ownerless partitions are left to the next node that starts.
func (e *Edge) Depart(ctx context.Context) error {
	graceful, enough := flow.ThreeQuartersOf(ctx)
	defer enough()
	if !e.env.Lease.Wait(graceful) {
		return errDepart // Redis is unavailable
	}
	ctx, cancel := context.WithTimeout(ctx, departTimeout)
	defer cancel()
	alone := false // no other node is left to own partitions
	for n := range e.partitions {
		p := &e.partitions[n]
		p.sending.Lock()
		known := p.sender.Number > 0 || !p.sender.Idle()
		p.sending.Unlock()
		if known {
			e.Send(n, replog.EdgeGone(e.env.ID))
		}
	}
	for round := 0; ; round++ {
		if round%pollsPerAloneCheck == 0 {
			alone = e.config.Owners.Alone()
		}
		waiting := 0
		for n := range e.partitions {
			if !e.Idle(n) && (!alone || e.config.Owners.Owns(n)) {
				waiting++
			}
		}
		if waiting == 0 {
			return nil
		}
		if len(e.env.Headroom.Full()) > 0 {
			return errDepart
		}
		if !flow.Sleep(ctx, departPollInterval, nil) {
			return errDepart
		}
	}
}

// errDepart is returned by [Edge.Depart].
var errDepart = errors.New("some sessions were not removed from their rooms in time")

const (
	departTimeout      = 5 * time.Second
	departPollInterval = 2 * time.Millisecond
	pollsPerAloneCheck = 20 // polls between checks for other nodes
)

// closeRebalance is sent to sockets that should move to another node.
var closeRebalance = wire.Close{Code: wire.CloseRestart.Code, Reason: "rebalancing connections; reconnect"}

// CloseSome closes up to n sockets, chosen at random.
func (e *Edge) CloseSome(n int) {
	total := int(e.count.Load())
	chosen := make([]int, 0, n)
	for range min(n, total) {
		chosen = append(chosen, rand.IntN(total))
	}
	slices.Sort(chosen)
	chosen = slices.Compact(chosen)
	at := 0 // sockets counted so far
	for k := range e.partitions {
		p := &e.partitions[k]
		p.mu.Lock()
		for _, r := range p.rooms {
			first := at
			sockets := slices.DeleteFunc(slices.Clone(r.subscribers), func(s *subscriber) bool { return engine.IsHidden(s.Session) })
			at += len(sockets)
			var list []*subscriber
			for len(chosen) > 0 && chosen[0] < at {
				list = append(list, sockets[chosen[0]-first])
				chosen = chosen[1:]
			}
			for _, s := range list {
				if s.joined {
					e.dismissLocked(s, closeRebalance)
					e.config.Counts.Rebalanced.Add(1)
				}
			}
		}
		p.mu.Unlock()
		if len(chosen) == 0 {
			return
		}
	}
}
