package faults

import (
	"context"
	"net"
	"sync"
)

// relay owns the listeners, links and goroutines of a proxy.
type relay struct {
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex // also guards the fields of the proxy
	links map[*link]bool
}

func newRelay() *relay {
	ctx, stop := context.WithCancel(context.Background())
	return &relay{ctx: ctx, stop: stop, links: map[*link]bool{}}
}

// Close stops the proxy and closes all connections.
func (r *relay) Close() {
	r.stop()
	r.running.Wait()
}

// accept makes a link of each connection until Close. It calls admit with mu held. Once the link is not
// stalled, it calls forward in a new goroutine, and then closes the link.
func (r *relay) accept(listener net.Listener, admit, forward func(*link)) {
	context.AfterFunc(r.ctx, func() { listener.Close() })
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		l := &link{down: conn}
		l.ctx, l.close = context.WithCancel(r.ctx)
		context.AfterFunc(l.ctx, func() { conn.Close() })
		r.mu.Lock()
		admit(l)
		r.links[l] = true
		r.mu.Unlock()
		r.running.Go(func() {
			if l.pass() {
				forward(l)
			}
			l.close()
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(r.links, l)
		})
	}
}

// link pairs an accepted connection with its upstream connection.
type link struct {
	ctx      context.Context
	close    context.CancelFunc // closes both connections
	down, up net.Conn
	to       string // the receiving node, in a GossipNet
	held     bool   // set by RedisProxy.Hold; guarded by the relay's mu

	mu      sync.Mutex
	stalled chan struct{} // nil while data may pass; closed when it may pass again
}

// dial opens the upstream connection. The end of ctx only interrupts the attempt.
func (l *link) dial(ctx context.Context, addr string) (err error) {
	if l.up, err = new(net.Dialer).DialContext(ctx, "tcp", addr); err == nil {
		context.AfterFunc(l.ctx, func() { l.up.Close() })
	}
	return err
}

func (l *link) stall(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case on && l.stalled == nil:
		l.stalled = make(chan struct{})
	case !on && l.stalled != nil:
		close(l.stalled)
		l.stalled = nil
	}
}

// pass waits while the link is stalled. It returns false after close.
func (l *link) pass() bool {
	for {
		l.mu.Lock()
		stalled := l.stalled
		l.mu.Unlock()
		if open := l.ctx.Err() == nil; !open || stalled == nil {
			return open
		}
		select {
		case <-stalled:
		case <-l.ctx.Done():
		}
	}
}
