package wsconn

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/weftsync/weft/room"
)

// The debug log traces each client: its connect, every message, and its disconnect.

// tracing reports whether tracing is on. It is checked for each message so that tracing costs
// nothing when off.
func (c *client) tracing() bool { return c.log.Enabled(context.Background(), slog.LevelDebug) }

// trace logs a session event.
func (c *client) trace(what string, s room.Session, more ...any) {
	c.log.Debug(what, append([]any{
		"room", truncate(c.target.room, maxLogged), "client", truncate(c.target.client, maxLogged), "session", s.ID(), "from", c.target.from,
	}, more...)...)
}

// origin returns a request's remote address, for the log.
func origin(r *http.Request) string {
	if r == nil {
		return ""
	}
	return r.RemoteAddr
}
