package wsconn

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room/protocol"
)

// Refuse starts a drain. From now on upgrade requests get a 503, including those already waiting
// for the authorizer or their room, and weft_drain_sockets_remaining reports the number of open
// sockets. Those stay open until [Server.Drain] or something else closes them.
func (s *Server) Refuse() {
	s.mu.Lock()
	s.draining.Store(true) // under the lock, so that admit cannot miss it
	s.mu.Unlock()
	s.cancel()
}

// Drain starts a drain and closes the sockets in random order, rate per second, or faster if needed
// to finish within four fifths of the time until the context's deadline; see [driver.CloseAtPace]. It
// returns once the last close has been started; [Server.Shutdown] waits for the closes to complete.
// Any error is the context's and means that some sockets are still open.
func (s *Server) Drain(ctx context.Context, rate int, why protocol.Close) error {
	s.Refuse()
	open := s.open()
	rand.Shuffle(len(open), func(a, b int) { open[a], open[b] = open[b], open[a] })
	_, err := driver.CloseAtPace(ctx, rate, len(open), func(i int) {
		c := open[i]
		c.client.afterSettling(endsGently, func() { c.closeGently(why, closedDrained) })
	})
	return err
}

// open lists the sockets that are open.
func (s *Server) open() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(make([]*conn, 0, len(s.conns)), maps.Keys(s.conns))
}

// remaining returns how many sockets the drain still has to close, or 0 if not draining.
func (s *Server) remaining() float64 {
	if !s.draining.Load() {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return float64(len(s.conns))
}

// abortTimeout is how long Shutdown waits for connections to end after it has cut them off.
const abortTimeout = time.Second

// Shutdown stops accepting connections, closes all open ones at once, and waits for them to end. If
// the context ends first, Shutdown cuts them off, stops waiting for authorizers that ignore their
// context, and returns the context's error within a second, whatever a room does. A connection that
// is stuck in its room ends when the room lets go of it; call Shutdown again to wait for that.
func (s *Server) Shutdown(ctx context.Context, why protocol.Close) error {
	defer s.setStopped()
	s.mu.Lock()
	s.draining.Store(true)
	if s.closed == nil {
		s.closed = &why
	}
	s.mu.Unlock()
	s.cancel()
	open := s.open()
	for _, c := range open {
		if !c.isClosing() {
			c.client.afterSettling(endsAtOnce, func() { c.Close(why) })
		}
	}
	ended, decided := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		s.tasks.Wait()
		s.ended.Do(func() { close(s.idle) })
		s.upkeep.Wait()
	}()
	go func() {
		defer close(decided)
		<-ended
		s.joinCalls.Wait()
	}()
	select {
	case <-decided:
		return nil
	case <-ctx.Done():
	}
	for _, c := range open {
		_ = c.net.Close()
	}
	select {
	case <-ended:
	case <-time.After(abortTimeout):
	}
	return ctx.Err()
}
