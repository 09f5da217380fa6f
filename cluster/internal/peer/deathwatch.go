// Package peer implements the port on which a cluster's nodes connect to each other. A connection
// either shows that a node is alive and reveals its death by closing ([DeathWatch]), or is a
// [Link], over which an owner sends an edge the outputs that would otherwise go through Redis.
package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/transport/rawtcp"
	"github.com/weftsync/weft/room"
)

// DeathWatch proves other nodes dead before their leases expire. Every node listens, and keeps a
// connection to every other node's listener. When a process dies, for whatever reason, its kernel
// closes the connection and refuses new ones. When it hangs, is stopped, or is cut off, neither
// happens. So an incarnation is proved dead if, at an address where it answered before,
//
//   - two connections in a row are refused, or
//   - another incarnation answers.
//
// Anything else, such as a timeout or a reset, proves nothing, and the node is retried for as long
// as it is watched. A node that never answered cannot be proved dead, because its address may be
// wrong.
//
// A firewall that rejects connections can make a live node look dead. The cluster tolerates that,
// because a new owner fences the previous one, but the node must contend for its partitions again.
//
// The listener sends the first message: "weft-peer <incarnation>\n". A death watch connection
// carries nothing else. A dialer that sends a line is asking for a [Link].
type DeathWatch struct {
	self     string // incarnation
	greeting []byte
	logger   *slog.Logger
	listener net.Listener
	serve    func(*rawtcp.Conn, *bufio.Reader, []byte) // handles connections that sent a line; nil: no links
	proved   chan string
	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup

	incoming         *ConnLimit
	unreachableAfter time.Duration // the constant of that name, except in tests

	mu      sync.Mutex
	closed  bool
	watched map[string]*watched // by incarnation

	unreachable atomic.Int64 // peers that are in the gossip but do not answer
}

// watched is a node that is being watched, or was until it was proved dead.
type watched struct {
	incarnation, addr string
	cancel            context.CancelFunc
}

const (
	hello            = "weft-peer "
	timeout          = time.Second           // to connect, and for the hello
	minRetryDelay    = time.Millisecond      // after a loss; the dead node's rooms are waiting
	fastRetryDelay   = 10 * time.Millisecond // what that pause doubles up to, for fastRetries attempts
	fastRetries      = 13
	maxRetryDelay    = 5 * time.Second // between later attempts
	unreachableAfter = 5 * time.Second // before a silent peer is reported as unreachable
	maxWatched       = 512
	maxLine          = 1024 // bytes
)

// Listen listens on listen (host:port) as incarnation self. serve is called with each link
// connection, a reader for it, and the line already read; see [Accept]. The connection closes when
// serve returns. A nil serve disables links. The error is a [room.ConfigError].
func Listen(listen, self string, logger *slog.Logger, serve func(*rawtcp.Conn, *bufio.Reader, []byte)) (*DeathWatch, error) {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	greeting := hello + self + "\n"
	if len(greeting) > maxLine || strings.ContainsAny(self, "\r\n") || self == "" {
		return nil, &room.ConfigError{Field: "cluster.Config.NodeName", Problem: errors.New("is too long, or not one line")}
	}
	h := &DeathWatch{
		self:             self,
		greeting:         []byte(greeting),
		logger:           logger,
		serve:            serve,
		proved:           make(chan string),
		unreachableAfter: unreachableAfter,
		incoming:         NewConnLimit(maxIncoming),
		watched:          make(map[string]*watched),
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	config := net.ListenConfig{KeepAliveConfig: keepAlive}
	var err error
	if h.listener, err = config.Listen(h.ctx, "tcp", listen); err != nil {
		h.cancel()
		return nil, &room.ConfigError{Field: "cluster.Config.PeerListen", Problem: fmt.Errorf("cannot be listened on (TCP): %w", err), Temporary: true}
	}
	h.running.Go(h.accept)
	return h, nil
}

// keepAlive closes connections whose other end vanished silently. The kernel answers the probes, so
// a stopped process keeps its connections.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3}

// addr returns the listening address as host:port.
func (h *DeathWatch) addr() string { return h.listener.Addr().String() }

// Port returns the listening port.
func (h *DeathWatch) Port() uint16 {
	at, err := netip.ParseAddrPort(h.addr())
	if err != nil {
		panic(err) // a TCP listener has an address
	}
	return at.Port()
}

// Dead delivers each incarnation that is proved dead, once, provided it is still watched. The
// caller must drain the channel, or further proofs block.
func (h *DeathWatch) Dead() <-chan string { return h.proved }

// Watch sets the nodes to watch. peers maps incarnations to peer addresses (host:port). Nodes that
// are no longer listed are dropped, and this node itself is ignored.
func (h *DeathWatch) Watch(peers map[string]string) {
	if len(peers) > maxWatched {
		h.logger.Warn("too many members: their deaths are noticed by gossip and lease only", "count", maxWatched)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	for _, w := range h.watched {
		if peers[w.incarnation] != w.addr {
			w.cancel()
			delete(h.watched, w.incarnation)
		}
	}
	for incarnation, addr := range peers {
		if h.watched[incarnation] != nil || incarnation == h.self || addr == "" {
			continue
		}
		if len(h.watched) == maxWatched {
			break
		}
		ctx, cancel := context.WithCancel(h.ctx)
		w := &watched{incarnation, addr, cancel}
		h.watched[incarnation] = w
		h.running.Go(func() {
			defer cancel()
			if h.untilDead(ctx, w) {
				h.logger.Info("a node is confirmed dead: its peer port refuses connections", "peer", w.incarnation)
				select {
				case h.proved <- w.incarnation:
				case <-ctx.Done():
				}
			}
		})
	}
}

// Unreached returns the number of nodes that do not answer although the gossip lists them as alive.
func (h *DeathWatch) Unreached() int { return int(h.unreachable.Load()) }

// Close stops the watch and waits for its goroutines. Other nodes then consider this node dead, so
// it must no longer own anything.
func (h *DeathWatch) Close() {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.cancel()
	_ = h.listener.Close()
	h.running.Wait()
}

// reachability tracks the reachability of a peer that the gossip lists as alive. It is used by one
// goroutine.
type reachability struct {
	deathWatch *DeathWatch
	peer       *watched
	failing    time.Time // start of the current run of failures; zero if the peer answers
	reported   bool      // reported as unreachable
}

func (r *reachability) failed() {
	if r.failing.IsZero() {
		r.failing = time.Now()
	}
	if r.reported || time.Since(r.failing) < r.deathWatch.unreachableAfter {
		return
	}
	r.reported = true
	r.deathWatch.unreachable.Add(1)
	r.deathWatch.logger.Warn("the peer port of another node cannot be reached although gossip reports the node alive; its death would be noticed only when its lease expires: allow TCP between the nodes on that port, and check the peer address it advertises",
		"peer", r.peer.incarnation, "addr", r.peer.addr, "for", time.Since(r.failing).Round(time.Second))
}

func (r *reachability) reached() {
	r.failing = time.Time{}
	if r.reported {
		r.deathWatch.logger.Info("the peer port of another node can be reached again", "peer", r.peer.incarnation, "addr", r.peer.addr)
	}
	r.end()
}

// end records that the peer answers or is no longer watched.
func (r *reachability) end() {
	if r.reported {
		r.reported = false
		r.deathWatch.unreachable.Add(-1)
	}
}

// outcome is the result of a connection attempt.
type outcome int

const (
	inconclusive     outcome = iota // inconclusive
	refused                         // nothing is listening
	otherIncarnation                // another incarnation answered
	lost                            // the right incarnation answered, then the connection ended
)

// evidence is what is known of a watched node.
type evidence struct {
	answered bool // it has answered before
	refused  int  // times in a row
}

// add records an attempt's outcome and reports whether the node is proved dead.
func (e *evidence) add(o outcome) bool {
	if o == refused {
		e.refused++
	} else {
		e.refused = 0
	}
	if o == lost {
		e.answered = true
	}
	return e.answered && (o == otherIncarnation || e.refused >= 2)
}

// untilDead watches a node; it returns true once its death is proved, and false
// when ctx ends.
func (h *DeathWatch) untilDead(ctx context.Context, w *watched) bool {
	var known evidence
	r := reachability{deathWatch: h, peer: w, failing: time.Now()}
	defer r.end()
	fast := flow.Backoff{First: minRetryDelay, Max: fastRetryDelay}
	slow := flow.Backoff{First: 2 * fastRetryDelay, Max: maxRetryDelay, Early: 0.5}
	for failures := 1; ; failures++ {
		start := time.Now()
		outcome := h.attempt(ctx, w, r.reached)
		switch {
		case ctx.Err() != nil:
			return false
		case known.add(outcome):
			return true
		case outcome != lost:
			r.failed()
		case time.Since(start) > timeout:
			failures = 1 // only after a connection that lasted
		}
		wait := fast.Delay(failures)
		if failures > fastRetries {
			wait = slow.Delay(failures - fastRetries)
		}
		if !flow.Sleep(ctx, wait, nil) {
			return false
		}
	}
}

// attempt connects to w. If the expected incarnation answers, it calls onAnswer and holds the connection
// for as long as it can.
func (h *DeathWatch) attempt(ctx context.Context, w *watched, onAnswer func()) outcome {
	d := net.Dialer{Timeout: timeout, KeepAliveConfig: keepAlive}
	conn, err := d.DialContext(ctx, "tcp", w.addr)
	if err != nil {
		if errors.Is(err, syscall.ECONNREFUSED) {
			return refused
		}
		return inconclusive
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	_ = conn.SetReadDeadline(time.Now().Add(timeout))
	r := bufio.NewReaderSize(conn, maxLine)
	line, err := r.ReadSlice('\n') // fails if the line exceeds the buffer
	if err != nil {
		return inconclusive
	}
	incarnation, ok := strings.CutPrefix(strings.TrimSuffix(string(line), "\n"), hello)
	switch {
	case !ok:
		return inconclusive
	case incarnation != w.incarnation:
		return otherIncarnation
	}
	h.logger.Debug("watching a node", "peer", w.incarnation, "addr", w.addr)
	onAnswer()
	_ = conn.SetReadDeadline(time.Time{})
	_, _ = r.ReadByte() // nothing is sent, so this blocks until the connection ends
	return lost
}
