package server

import (
	"net"
	"time"

	"github.com/weftsync/weft/internal/storage/filestore"
)

const (
	// transferConnections bounds the connections of admitted pages for their files. Each is charged the memory of one
	// file piece, and together they get 1/transfersShare of the memory limit.
	transferConnections = 4096
	transfersShare      = 3
	// stalledAfter is how long a transfer must have waited for its page before another may take its place.
	stalledAfter = 5 * time.Second
)

// maxTransfers returns the limit for a memory limit and a limit on open files. Either may be 0.
func maxTransfers(memory int64, files int) int {
	limit := transferConnections
	if memory > 0 {
		limit = min(limit, int(memory/transfersShare/filestore.PieceSize))
	}
	if files > 0 {
		limit = min(limit, files/8)
	}
	return max(1, limit)
}

// fileTransfer is the state of a connection whose last request was a page's for a file, and was authorized. Such a connection
// has left the gate's callers until its next request, so it takes nothing from new sockets, and they cannot evict it.
type fileTransfer struct {
	waitingSince time.Time // zero while the server works for it
	idle         bool      // the request is over
}

// AdmitTransfer is called by package wsconn once it has authorized a request for a file. It reports whether there is room.
func (a *gatedResponse) AdmitTransfer() bool {
	g, c := a.gate, a.caller
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.callers[c.conn] != c { // it was evicted
		return false
	}
	if len(g.transfers) >= g.maxTransfers && !g.evictTransferLocked() {
		g.refused.Add(1)
		return false
	}
	g.untrackLocked(c)
	if g.transfers == nil {
		g.transfers = map[net.Conn]*fileTransfer{}
	}
	g.transfers[c.conn] = new(fileTransfer)
	return true
}

// evictTransferLocked closes the connection that has waited longest among those that are idle or have stalled, and
// reports whether there was one. A transfer that makes progress is never closed.
func (g *gate) evictTransferLocked() bool {
	var victim net.Conn
	for conn, t := range g.transfers {
		stalled := !t.waitingSince.IsZero() && time.Since(t.waitingSince) >= stalledAfter
		if (t.idle || stalled) && (victim == nil || t.waitingSince.Before(g.transfers[victim].waitingSince)) {
			victim = conn
		}
	}
	if victim == nil {
		return false
	}
	delete(g.transfers, victim)
	g.evicted.Add(1)
	_ = victim.Close() // the server notices the close
	return true
}

// endTransfer returns a transfer's connection to the gate's ordinary callers when its next request begins.
func (g *gate) endTransfer(c *caller) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.transfers[c.conn] != nil {
		delete(g.transfers, c.conn)
		g.callers[c.conn] = c
		g.from[c.from]++
	}
}

// transferIdles records that a connection's response has been sent.
func (g *gate) transferIdles(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.transfers[conn]; t != nil {
		t.idle = true
	}
}
