package server

import (
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/wsconn"
)

// guard passes requests to next while the gate has room.
func (g *gate) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(callerKey{}).(*caller)
		if h, ok := c.conn.(*headerConn); ok {
			h.phase.Store(phaseHeaderRead)
		}
		g.endTransfer(c)
		defer g.markWaiting(c)
		exempt := slices.Contains(g.exemptPaths, r.URL.Path) && !wsconn.IsUpgrade(r)
		overMaxActive := g.markActive(c)
		if overMaxActive && !exempt && !g.evictActiveFor(c) {
			g.refused.Add(1)
			g.lastRefused.Store(new(time.Now()))
			w.Header().Set("Weft-Reason", "overloaded")
			w.Header().Set("Connection", "close")
			assembly.Unavailable(w, r, "the server is handling too many concurrent requests")
			return
		}
		if r.Body != http.NoBody {
			r.Body = &gatedBody{r.Body, g, c}
		}
		next.ServeHTTP(&gatedResponse{w, g, c}, r)
	})
}

// gatedBody wraps a request body. Reading it counts as waiting on the caller.
type gatedBody struct {
	io.ReadCloser
	gate   *gate
	caller *caller
}

func (q *gatedBody) Read(b []byte) (int, error) {
	q.gate.markWaiting(q.caller)
	defer q.gate.markActive(q.caller)
	return q.ReadCloser.Read(b)
}

// gatedResponse wraps a response. Writing it also counts as waiting on the caller.
type gatedResponse struct {
	http.ResponseWriter
	gate   *gate
	caller *caller
}

func (a *gatedResponse) Write(b []byte) (int, error) {
	a.gate.markWaiting(a.caller)
	defer a.gate.markActive(a.caller)
	return a.ResponseWriter.Write(b)
}

// FlushError, like Unwrap, supports [http.ResponseController]. After a flush the connection counts
// as waiting until the next write, which for an event stream may be hours away.
func (a *gatedResponse) FlushError() error {
	a.gate.markWaiting(a.caller)
	return http.NewResponseController(a.ResponseWriter).Flush()
}

func (a *gatedResponse) Unwrap() http.ResponseWriter { return a.ResponseWriter }
