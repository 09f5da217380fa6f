package wsconn

import (
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// CloseBearers closes the sockets of clients whose grants have been revoked, as reported by is. The
// grant passed to is has only the subject and token id set.
func (s *Server) CloseBearers(is func(client string, g room.Grant) bool, why protocol.Close) {
	for _, c := range s.open() {
		c.client.mu.Lock()
		client, bearer := c.client.target.client, c.client.bearer
		c.client.mu.Unlock()
		if is(client, room.Grant{Subject: bearer.subject, TokenID: bearer.token}) {
			c.Close(why)
		}
	}
}

// bearer identifies a client's token and its subject.
type bearer struct{ subject, token string }
