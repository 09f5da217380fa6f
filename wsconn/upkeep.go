package wsconn

import (
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// keepUp does all that the server does by the clock, until it is idle for good. One shared goroutine is cheaper than a
// timer per socket.
func (s *Server) keepUp() {
	shortest := min(s.config.PingInterval, s.config.PongTimeout, s.config.WriteTimeout)
	tick := time.NewTicker(min(max(shortest/4, time.Millisecond), idleAfter))
	defer tick.Stop()
	var open []*conn
	holders := memoryHolders{server: s}
	for {
		select {
		case <-s.idle:
			s.handlers.stop()
			s.admitter.refusals.flush(true)
			return
		case <-tick.C:
		}
		s.admitter.refusals.flush(false)
		s.evictIdleAccounts()
		s.mu.Lock()
		open = slices.AppendSeq(open[:0], maps.Keys(s.conns))
		s.mu.Unlock()
		for _, c := range open {
			s.check(c)
			holders.sample(c)
		}
		holders.evictSlow()
		clear(open)
	}
}

// idleAfter is how long a socket must be silent to be treated as one of the many that only listen.
const idleAfter = 250 * time.Millisecond

// slowHandlingAfter is how long handling a message may take before the upkeep checks that the sender is
// still connected.
const slowHandlingAfter = time.Second

// closeOld is sent to a socket that has reached its maximum age.
var closeOld = protocol.Close{Code: wire.CodeRestart, Reason: "maximum connection age reached; reconnect"}

// check ends a socket that is stalled, too old, of too old a build or without a peer, and shrinks the buffers of an idle one.
func (s *Server) check(c *conn) {
	now := s.now()
	if c.stalled(now) {
		c.abort(closedStalled)
		return
	}
	if c.retire != 0 && inTicks(now) >= c.retire && !s.draining.Load() {
		c.client.afterSettling(endsGently, func() { c.closeGently(closeOld, closedOld) })
	}
	c.client.checkBuild()
	c.confirmProgress(now)
	if c.grown.Load() && time.Duration(now-c.lastRead.Load()) > idleAfter {
		c.interrupt() // its reader then gives its large buffer back
	}
	if c.handling.Load() && time.Duration(now-c.lastRead.Load()) > slowHandlingAfter && c.net.Gone() {
		c.closeWith(protocol.CloseNormal, closedGone) // also cancels its message
	}
	c.checkPing(now)
}

// stalled reports whether a write has made no progress for too long. The buffers on the way drain in large steps, which
// hides the progress of a slow line. So a browser module, which keeps pinging while parts arrive, counts as making
// progress.
func (c *conn) stalled(now int64) bool {
	since := c.writeSince.Load()
	timeout := c.server.config.WriteTimeout
	if since == 0 || time.Duration(now-since) <= timeout {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.client.inParts || c.closing || time.Duration(now-c.lastRead.Load()) > timeout
}
