package delivery

import (
	"bufio"
	"context"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/transport/rawtcp"
)

// senderState tracks what an edge has received from one owner's node, by stream or by link.
type senderState struct {
	node string

	deliverMu sync.Mutex    // serializes entries; acquire before mu
	part      *partial      // a large bundle being reassembled
	diff      *incomingDiff // a diff being reassembled

	mu   sync.Mutex // held only briefly
	last uint64     // the number of the last entry that was delivered
	due  chan struct{}
	open int // open links
}

// An edge confirms delivered entries after confirmInterval or confirmBytes, or sooner on request. The
// owner may have more than that in flight; see maxInFlightLarge. The pause is long, because links grow with
// the square of the nodes. It is shorter with a short lease; see [Outbox.untilConfirmTimeout].
const (
	confirmInterval = 200 * time.Millisecond
	confirmBytes    = 64 << 10
)

func (h *senderState) number() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last
}

// LinkedFrom reports whether a node has a link to this one.
func (x *Inbox) LinkedFrom(node string) bool {
	h := x.senderState(node)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.open > 0
}

// senderState returns the state for an owner's node, creating it if needed.
func (x *Inbox) senderState(owner string) *senderState {
	x.mu.Lock()
	defer x.mu.Unlock()
	h := x.senders[owner]
	if h == nil {
		h = &senderState{node: owner}
		x.senders[owner] = h
	}
	return h
}

// Serve receives entries from an owner's node until the link ends. line is the first line read from
// a connection to the peer port.
func (x *Inbox) Serve(conn *rawtcp.Conn, in *bufio.Reader, line []byte) {
	if !x.enter() {
		return
	}
	defer x.links.Done()
	ctx, cancel := context.WithCancel(x.env.Ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	l, owner, err := peer.Accept(ctx, conn, in, line, x.secret.read)
	if err != nil {
		x.config.Counts.LinkErrors.Add(1)
		return
	}
	h := x.senderState(owner)
	due := make(chan struct{}, 1)
	h.deliverMu.Lock() // no new link while an older one's delivery is blocked; the stream buffers meanwhile
	h.mu.Lock()
	h.due = due
	h.open++
	first := h.last
	h.mu.Unlock()
	h.deliverMu.Unlock()
	defer func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.open--
	}()
	if l.Send(peer.HandshakeTimeout, peer.Record{Kind: peer.Confirm, Number: first}) != nil {
		return
	}
	var confirming sync.WaitGroup
	defer confirming.Wait()
	defer cancel()
	unconfirmed, many := 0, make(chan struct{}, 1)
	confirming.Go(func() {
		for flow.Until(ctx, due) && flow.Sleep(ctx, min(confirmInterval, x.config.LeaseTTL/10), many) {
			if l.Send(x.config.LeaseTTL, peer.Record{Kind: peer.Confirm, Number: h.number()}) != nil {
				cancel()
			}
		}
	})
	for {
		r, err := l.Receive()
		switch {
		case err != nil:
			return
		case r.Kind == peer.Entry:
			if !x.barrier(ctx, r.Data) {
				return
			}
			x.take(owner, r.Number, false, r.Data)
			if unconfirmed += len(r.Data); unconfirmed >= confirmBytes {
				unconfirmed = 0
				flow.Wake(many)
			}
		case r.Kind == peer.Urgent:
			if l.Send(x.config.LeaseTTL, peer.Record{Kind: peer.Confirm, Number: h.number()}) != nil {
				return
			}
		}
	}
}

// enter registers a link, unless the node is shutting down.
func (x *Inbox) enter() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.env.Ctx.Err() != nil {
		return false
	}
	x.links.Add(1)
	return true
}

// barrier catches up with the stream if an entry comes from a partition's new owner, because the
// previous owner's outputs may still be there. It reports false if the context ends first, and the
// entry must then be dropped.
func (x *Inbox) barrier(ctx context.Context, entry []byte) bool {
	fresh := false
	_ = eachItem(entry, func(kind byte, item []byte) {
		if kind == outPart {
			r := replog.NewReader(item)
			if _, n, _ := r.Uint(), r.Uint(), r.Uint(); n > 0 {
				return
			}
			kind, item = outBundle, r.Data
		}
		if kind == outBundle {
			origin, ok := replog.OriginOf(item)
			fresh = fresh || (ok && x.config.Edge.IsNew(origin.Partition, origin.Epoch))
		}
	})
	for fresh {
		err := x.CaughtUp(ctx)
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			return false
		}
		x.env.Outages.Failed("cannot check for updates from other nodes", err)
		flow.Sleep(ctx, flow.Retry, nil)
	}
	return true
}
