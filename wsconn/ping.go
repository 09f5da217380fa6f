package wsconn

import (
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// ping checks all sockets periodically. It pings them, closes those that do not answer or have
// reached their maximum age or are of too old a build, and cuts off those whose writes have stalled.
// One shared goroutine is cheaper than a timer per socket.
func (s *Server) ping() {
	shortest := min(s.config.PingInterval, s.config.PongTimeout, s.config.WriteTimeout)
	tick := time.NewTicker(min(max(shortest/4, time.Millisecond), idleAfter))
	defer tick.Stop()
	var open []*conn
	h := memoryHolders{server: s}
	for {
		select {
		case <-s.idle:
			s.admitter.refusals.flush(true)
			return
		case <-tick.C:
		}
		s.admitter.refusals.flush(false)
		s.evictIdleAccounts()
		open = open[:0]
		s.mu.Lock()
		for c := range s.conns {
			open = append(open, c)
		}
		s.mu.Unlock()
		for _, c := range open {
			s.check(c)
			h.sample(c)
		}
		h.evictSlow()
		clear(open)
	}
}

// idleAfter is how long a socket must be silent to be treated as one of the many that only listen.
const idleAfter = 250 * time.Millisecond

// slowHandlingAfter is how long handling a message may take before the pinger checks that the sender is
// still connected.
const slowHandlingAfter = time.Second

// closeOld is sent to a socket that has reached its maximum age.
var closeOld = protocol.Close{Code: wire.CodeRestart, Reason: "maximum connection age reached; reconnect"}

var pingFrame = ws.MustCompileFrame(ws.NewPingFrame(nil))

func (s *Server) check(c *conn) {
	now := s.now()
	if c.stalled(now) {
		c.abort(closedStalled)
		return
	}
	if c.retire != 0 && inTicks(now) >= c.retire && !s.draining.Load() {
		c.closeGently(closeOld, closedOld)
	}
	c.client.checkBuild()
	c.confirmProgress(now)
	if c.grown.Load() && time.Duration(now-c.lastRead.Load()) > idleAfter {
		c.interrupt()
	}
	if c.handling.Load() && time.Duration(now-c.lastRead.Load()) > slowHandlingAfter && c.net.Gone() {
		c.closeWith(protocol.CloseNormal, closedGone) // also cancels its message
	}
	if sent := c.pingSent.Load(); sent != 0 {
		switch {
		case c.lastRead.Load() >= sent-1:
			c.pingSent.Store(0)
		case c.handling.Load():
			c.pingSent.Store(now + 1) // the room is keeping us from reading the pong
			c.pingIfDue(now)          // a load balancer closes the socket of a silent node
		case c.writeSince.Load() != 0:
			c.pingSent.Store(now + 1) // the ping waits behind a long write, which has its own timeout
		case time.Duration(now-sent) > s.config.PongTimeout:
			c.closeWith(wire.CloseDeadPeer, closedDead)
		}
		return
	}
	c.pingIfDue(now)
}

func (c *conn) pingIfDue(now int64) {
	if time.Duration(now-c.lastPing.Load()) >= c.server.config.PingInterval {
		c.lastPing.Store(now)
		c.pingSent.Store(now + 1)
		c.ping()
	}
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

func (c *conn) ping() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.control(pingFrame)
		c.wakeLocked()
	}
}
