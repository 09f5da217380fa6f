package wsconn

import (
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// CloseBearers closes the sockets of clients whose grants have been revoked, as reported by is. The
// grant passed to is has only the subject and token id set. Sockets passed to [Accept] with this
// server are included.
func (s *Server) CloseBearers(is func(client string, g room.Grant) bool, why protocol.Close) {
	for _, c := range s.clients() {
		c.mu.Lock()
		joined, client, bearer := c.session != nil, c.target.client, c.bearer
		c.mu.Unlock()
		if joined && is(client, room.Grant{Subject: bearer.subject, TokenID: bearer.token}) {
			c.closeSettled(why)
		}
	}
}

// clients lists the clients on the server's own sockets and on those of other libraries.
func (s *Server) clients() (list []*client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		list = append(list, &c.client)
	}
	for g := range s.externalConns {
		list = append(list, &g.conn.client)
	}
	return list
}

// bearer identifies a client's token and its subject.
type bearer struct{ subject, token string }
