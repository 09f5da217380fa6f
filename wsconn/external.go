package wsconn

import (
	"net/http"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/memory/budget"
)

// externalConn is a [Server]'s state for another library's socket that was passed to [Accept]. A nil guest
// has no limits.
type externalConn struct {
	server *Server
	conn   *Connection
	left   chan struct{} // closed when its connection has ended
	of     accountSet    // fixed before the session is ready

	// guarded by the server's mu, as for any other connection
	accountSet
}

// arrive counts the connection, or returns the reason it is refused.
func (g *externalConn) arrive(r *http.Request, t *target) error {
	if g == nil {
		return nil
	}
	if r != nil {
		t.address = g.server.addressOf(r)
		if !g.server.allows(r) {
			return &errAuthorization{authz.Deny(originRefused)}
		}
	}
	g.server.mu.Lock()
	defer g.server.mu.Unlock()
	if g.client == endedAccount {
		return ErrConnectionClosed
	}
	from, no := g.server.takeLocked(t.address)
	if no != nil {
		return &errLimited{no.text}
	}
	g.address = from
	g.server.externalConns[g] = struct{}{}
	return nil
}

// enroll charges the connection to its client, which has been authorized.
func (g *externalConn) enroll(t target, subject string) error {
	if g == nil {
		return nil
	}
	if err := g.server.enroll(&g.accountSet, t, subject); err != nil {
		return err
	}
	g.server.mu.Lock()
	defer g.server.mu.Unlock()
	g.of = g.accountSet
	return nil
}

// reserveHandling waits until the session is ready and the message may be handled. It returns false if the
// message must be dropped.
func (g *externalConn) reserveHandling(text []byte) (*budget.Grant, bool) {
	if g == nil {
		return nil, true
	}
	c := g.conn
	<-c.ready
	if c.client.inRoom() == nil {
		return nil, false
	}
	if g.server.overRateLimit(&g.of, int64(len(text)), g.server.now()) {
		c.client.settle()
		c.client.greeting.Close(closeLimited)
		return nil, false
	}
	claim, no, ok := g.server.reserveHandling(&c.client, text, g.left)
	if no != nil {
		c.client.settle()
		c.client.greeting.Close(*no)
	}
	return claim, ok
}

// depart releases the connection's share of the limits. It is called once.
func (g *externalConn) depart() {
	if g == nil {
		return
	}
	close(g.left)
	g.server.mu.Lock()
	defer g.server.mu.Unlock()
	if _, arrived := g.server.externalConns[g]; arrived {
		delete(g.server.externalConns, g)
		g.server.arriving--
	}
	g.server.departLocked(&g.accountSet)
}
