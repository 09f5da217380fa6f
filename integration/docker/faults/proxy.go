package faults

import (
	"bufio"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/redistest"
)

// RedisProxy sits between one node and Redis. Initially it forwards everything.
type RedisProxy struct {
	listener net.Listener
	running  sync.WaitGroup

	mu      sync.Mutex
	target  string
	links   map[*redisLink]bool
	severed bool
	pace    pace
	holds   func(words [][]byte) bool // a matching command stalls its connection
	loses   func(words [][]byte) bool // some replies to matching commands are dropped
	share   float64
	lost    int
	closed  bool
}

// redisLink pairs a connection from the node with its upstream connection.
type redisLink struct {
	proxy    *RedisProxy
	node, up net.Conn
	gate     gate
	held     bool // guarded by the proxy's mu
}

// NewRedisProxy listens on a free port of the loopback interface. The caller closes it.
func NewRedisProxy(target string) (*RedisProxy, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &RedisProxy{listener: l, target: target, links: map[*redisLink]bool{}}
	p.running.Go(p.accept)
	return p, nil
}

// Addr is where the node finds Redis.
func (p *RedisProxy) Addr() string { return p.listener.Addr().String() }

// Sever stalls all traffic in both directions, like a network that drops packets. Connections stay
// open, and data in flight arrives after Heal.
func (p *RedisProxy) Sever() { p.set(func() { p.severed = true }) }

// Hold is like Sever, but stalls only connections that carry a matching command.
func (p *RedisProxy) Hold(such func(words [][]byte) bool) { p.set(func() { p.holds = such }) }

// Lose closes the connection instead of forwarding the reply, for a share (0 to 1) of matching
// commands. Redis still executes them.
func (p *RedisProxy) Lose(share float64, such func(words [][]byte) bool) {
	p.set(func() { p.loses, p.share = such, share })
}

// Slow limits the combined rate of all connections, in each direction.
func (p *RedisProxy) Slow(bytesPerSecond int) {
	p.pace.up.set(bytesPerSecond)
	p.pace.down.set(bytesPerSecond)
}

// Heal undoes Sever, Hold, Lose and Slow.
func (p *RedisProxy) Heal() {
	p.Slow(0)
	p.set(func() {
		p.severed, p.holds, p.loses = false, nil, nil
		for l := range p.links {
			l.held = false
		}
	})
}

// Lost is how many replies, or bundles of replies, have been lost.
func (p *RedisProxy) Lost() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost
}

// Redirect points the proxy at another Redis and closes all connections.
func (p *RedisProxy) Redirect(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
	for l := range p.links {
		l.close()
	}
}

// Repoint sends new connections to another Redis, as a DNS name or a Kubernetes Service does. Open
// connections stay where they are.
func (p *RedisProxy) Repoint(target string) { p.set(func() { p.target = target }) }

// Close stops the proxy and closes all connections.
func (p *RedisProxy) Close() {
	p.mu.Lock()
	p.closed = true
	_ = p.listener.Close()
	for l := range p.links {
		l.close()
	}
	p.mu.Unlock()
	p.running.Wait()
}

func (p *RedisProxy) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	for l := range p.links {
		l.gate.set(p.severed || l.held)
	}
}

func (p *RedisProxy) accept() {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return
		}
		l := &redisLink{proxy: p, node: conn, gate: newGate()}
		p.mu.Lock()
		if p.closed {
			_ = conn.Close()
		} else {
			l.gate.set(p.severed)
			p.links[l] = true
			p.running.Go(l.run)
		}
		p.mu.Unlock()
	}
}

func (l *redisLink) run() {
	defer func() {
		l.proxy.mu.Lock()
		defer l.proxy.mu.Unlock()
		delete(l.proxy.links, l)
		l.close()
	}()
	if !l.gate.pass() {
		return
	}
	l.proxy.mu.Lock()
	target := l.proxy.target
	l.proxy.mu.Unlock()
	up, err := net.DialTimeout("tcp", target, time.Second)
	if err != nil {
		return
	}
	l.proxy.mu.Lock()
	l.up = up
	stale := l.proxy.closed || l.proxy.target != target
	l.proxy.mu.Unlock()
	if stale {
		return
	}
	replies := make(chan struct{})
	var lose sync.Once
	losing := make(chan struct{})
	go func() {
		defer close(replies)
		l.replies(losing)
	}()
	if l.requests(func() { lose.Do(func() { close(losing) }) }) != nil {
		l.proxy.mu.Lock()
		l.close()
		l.proxy.mu.Unlock()
	}
	<-replies
}

// requests forwards commands until EOF, or until a reply is picked to be dropped. In that case it
// forwards the rest of the pipeline and signals EOF to Redis, whose replies are discarded.
func (l *redisLink) requests(lose func()) error {
	in, out := bufio.NewReaderSize(l.node, 64<<10), bufio.NewWriterSize(paced{l.up, &l.proxy.pace.up}, 64<<10)
	appends := false
	for {
		words, raw, err := redistest.ReadCommand(in)
		if err != nil {
			return err
		}
		appends = l.proxy.sees(l, words) || appends
		if !l.gate.pass() {
			return net.ErrClosed
		}
		last := in.Buffered() == 0
		losing := last && appends && l.proxy.chance()
		if losing {
			lose() // before Redis can answer
		}
		if _, err := out.Write(raw); err != nil {
			return err
		}
		if !last {
			continue
		}
		appends = false
		if err := out.Flush(); err != nil {
			return err
		}
		if losing {
			return l.up.(*net.TCPConn).CloseWrite()
		}
	}
}

// replies forwards replies until Redis closes the connection. Once losing is closed it discards
// them.
func (l *redisLink) replies(losing <-chan struct{}) {
	defer l.node.Close()
	b := make([]byte, 64<<10)
	for {
		n, err := l.up.Read(b)
		if err != nil || !l.gate.pass() {
			return
		}
		l.proxy.pace.down.wait(n)
		select {
		case <-losing:
			continue
		default:
		}
		if _, err := l.node.Write(b[:n]); err != nil {
			_, _ = io.Copy(io.Discard, l.up) // keep Redis from blocking; requests notices and closes
			return
		}
	}
}

// sees applies the proxy's rules to a command and reports whether its reply may be dropped.
func (p *RedisProxy) sees(l *redisLink, words [][]byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.holds != nil && p.holds(words) {
		l.held = true
		l.gate.set(true)
	}
	return p.loses != nil && p.loses(words)
}

func (p *RedisProxy) chance() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.loses == nil || rand.Float64() >= p.share {
		return false
	}
	p.lost++
	return true
}

// close is called with the proxy's mu held, or before the link is shared.
func (l *redisLink) close() {
	l.gate.close()
	_ = l.node.Close()
	if l.up != nil {
		_ = l.up.Close()
	}
}

// gate blocks callers while it is shut. newGate returns an open gate.
type gate struct{ state *gateState }

type gateState struct {
	mu     sync.Mutex
	shut   chan struct{} // nil while open; closed when it opens
	closed bool
}

func newGate() gate { return gate{&gateState{}} }

func (g gate) set(shut bool) {
	g.state.mu.Lock()
	defer g.state.mu.Unlock()
	switch {
	case shut && g.state.shut == nil && !g.state.closed:
		g.state.shut = make(chan struct{})
	case !shut && g.state.shut != nil:
		close(g.state.shut)
		g.state.shut = nil
	}
}

// close releases all waiters and makes pass return false from then on.
func (g gate) close() {
	g.set(false)
	g.state.mu.Lock()
	defer g.state.mu.Unlock()
	g.state.closed = true
}

// pass waits until the gate is open. It returns false after close.
func (g gate) pass() bool {
	for {
		g.state.mu.Lock()
		shut, closed := g.state.shut, g.state.closed
		g.state.mu.Unlock()
		if closed {
			return false
		}
		if shut == nil {
			return true
		}
		<-shut
	}
}
