package wsconn

import (
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/wire"
)

// A ping finds a peer that has vanished, and keeps proxies from closing a quiet socket.

var pingFrame = ws.MustCompileFrame(ws.NewPingFrame(nil))

// checkPing pings a socket when that is due, and closes it if nothing at all has arrived in answer. Only the upkeep
// calls it.
func (c *conn) checkPing(now int64) {
	if c.pongAwaitedAt == 0 {
		c.pingIfDue(now)
		return
	}
	switch {
	case c.lastRead.Load() >= c.pongAwaitedAt:
		c.pongAwaitedAt = 0
	case c.handling.Load(): // the room is keeping us from reading the pong
		c.pongAwaitedAt = now
		c.pingIfDue(now) // a load balancer closes the socket of a silent node
	case c.writeSince.Load() != 0: // the ping waits behind a long write, which has its own timeout
		c.pongAwaitedAt = now
	case time.Duration(now-c.pongAwaitedAt) > c.server.config.PongTimeout:
		c.closeWith(wire.CloseDeadPeer, closedDead)
	}
}

func (c *conn) pingIfDue(now int64) {
	if time.Duration(now-c.lastPing.Load()) >= c.server.config.PingInterval {
		c.lastPing.Store(now)
		c.pongAwaitedAt = now
		c.ping()
	}
}

func (c *conn) ping() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.control(pingFrame)
		c.wakeLocked()
	}
}
