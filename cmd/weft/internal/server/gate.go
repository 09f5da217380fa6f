package server

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// crowdedShare sets who is evicted first: addresses that hold more than 1/crowdedShare of maxConns.
const crowdedShare = 8

// gate limits an HTTP server's callers: its connections that are not, or not yet, client sockets.
//
// A caller is waiting while the server waits on it: for a request, for a request's body, or to read a response.
// Otherwise it is active. There are three limits:
//
//	limit        counts               checked at    above it
//	maxConns     callers              a connection  a waiting caller is evicted
//	maxTotal     callers and sockets  a connection  a waiting caller is evicted
//	maxActive()  active callers       a request     another address's request is evicted, or this one gets 503
//
// A new caller is waiting, so the first two limits never evict an active one. maxActive is below maxConns, so that
// requests leave places for new connections. gatesize.go chooses the limits, and guard.go tells the gate who waits.
type gate struct {
	maxConns int
	maxTotal int        // 0 means unlimited
	sockets  func() int // nil if there are no sockets
	// maxTransfers limits the connections that have moved to transfers; see transfers.go.
	maxTransfers int
	exemptPaths  []string // monitoring endpoints, which are served above maxActive

	evicted, refused atomic.Int64 // connections evicted, requests answered with 503
	lastRefused      atomic.Pointer[time.Time]

	mu        sync.Mutex
	callers   map[net.Conn]*caller
	transfers map[net.Conn]*fileTransfer
	from      map[string]int // number of callers by address
	waiting   list.List      // the [*caller]s the server is waiting on, oldest first
}

// caller is an HTTP connection.
type caller struct {
	conn    net.Conn
	from    string
	element *list.Element // element in gate.waiting, or nil
}

type callerKey struct{}

// track registers a new connection, evicting one if necessary. It is the [http.Server.ConnContext]
// hook, which runs before anything is read.
func (g *gate) track(ctx context.Context, conn net.Conn) context.Context {
	c := &caller{conn: conn}
	c.from, _, _ = net.SplitHostPort(conn.RemoteAddr().String())
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.callers == nil {
		g.callers, g.from = map[net.Conn]*caller{}, map[string]int{}
	}
	g.callers[conn] = c
	g.from[c.from]++
	c.element = g.waiting.PushBack(c)
	if g.overMaxConnsLocked() || g.overMaxTotalLocked() {
		g.evictWaitingLocked()
	}
	return context.WithValue(ctx, callerKey{}, c)
}

func (g *gate) overMaxConnsLocked() bool { return len(g.callers) > g.maxConns }

func (g *gate) overMaxTotalLocked() bool {
	return g.maxTotal > 0 && len(g.callers)+g.sockets() > g.maxTotal
}

func (g *gate) maxActive() int { return max(1, g.maxConns/4*3) }

// evictWaitingLocked evicts the caller that has waited longest, among those of crowded addresses if there are any.
func (g *gate) evictWaitingLocked() {
	victim := g.waiting.Front() // never nil: the new connection is in the list
	for place := victim; place != nil; place = place.Next() {
		if g.from[place.Value.(*caller).from] > g.maxConns/crowdedShare {
			victim = place
			break
		}
	}
	g.evictLocked(victim.Value.(*caller))
}

func (g *gate) evictLocked(c *caller) {
	g.untrackLocked(c)
	g.evicted.Add(1)
	_ = c.conn.Close() // the server notices the close, and cancels any request
}

// onStateChange is the [http.Server.ConnState] hook.
func (g *gate) onStateChange(conn net.Conn, state http.ConnState) {
	if c, ok := conn.(*headerConn); ok && state == http.StateIdle {
		c.idle()
	}
	if state == http.StateIdle {
		g.transferIdles(conn)
	}
	if state != http.StateHijacked && state != http.StateClosed {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.transfers, conn)
	if c := g.callers[conn]; c != nil {
		g.untrackLocked(c)
	}
}

func (g *gate) untrackLocked(c *caller) {
	g.markActiveLocked(c)
	delete(g.callers, c.conn)
	if g.from[c.from]--; g.from[c.from] == 0 {
		delete(g.from, c.from)
	}
}

// markWaiting records that the server is only waiting on c.
func (g *gate) markWaiting(c *caller) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.transfers[c.conn]; t != nil {
		t.waitingSince = time.Now()
	}
	if c.element == nil && g.callers[c.conn] == c {
		c.element = g.waiting.PushBack(c)
	}
}

// markActive records that the server is working for c, and reports whether that exceeds maxActive.
func (g *gate) markActive(c *caller) (overMaxActive bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.transfers[c.conn]; t != nil {
		t.waitingSince = time.Time{}
	}
	g.markActiveLocked(c)
	return len(g.callers)-g.waiting.Len() > g.maxActive()
}

// evictActiveFor makes room for c by evicting a request from an address with at least two more
// connections than c's, and reports whether it found one. Otherwise clients with bogus tokens
// waiting on a slow authorizer could lock everyone else out.
func (g *gate) evictActiveFor(c *caller) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	var victim *caller
	highest := g.from[c.from] + 1
	for _, x := range g.callers {
		if n := g.from[x.from]; x.element == nil && n > highest {
			victim, highest = x, n
		}
	}
	if victim == nil {
		return false
	}
	g.evictLocked(victim)
	return true
}

func (g *gate) markActiveLocked(c *caller) {
	if c.element != nil {
		g.waiting.Remove(c.element)
		c.element = nil
	}
}

// problems returns a line if the gate has refused a request within the last minute.
func (g *gate) problems() []string {
	last := g.lastRefused.Load()
	if last == nil || time.Since(*last) >= time.Minute {
		return nil
	}
	return []string{"pages: the client port has refused requests until " + last.UTC().Format(time.RFC3339) +
		", since too many were in progress: check whether the authorizer or the storage is slow, or add nodes"}
}

// withMetrics registers the gate's metrics for a port.
func (g *gate) withMetrics(port string, metrics prometheus.Registerer) *gate {
	counter := func(name, help string, n *atomic.Int64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"port": port}},
			func() float64 { return float64(n.Load()) })
	}
	metrics.MustRegister(
		counter("weft_http_evicted_total", "HTTP connections that kept the server waiting and were closed to make room for others.", &g.evicted),
		counter("weft_http_refused_total", "HTTP requests refused with 503 because of too many concurrent requests.", &g.refused))
	return g
}
