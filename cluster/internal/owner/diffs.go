package owner

import (
	"slices"
	"sync"

	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

// wantedDiffs holds a partition's pending large diffs, which are built off its goroutine. Sessions
// that request the same diff before its build starts share it.
type wantedDiffs struct {
	building sync.WaitGroup
	over     []<-chan struct{} // diffs that may not be sent yet; owned by the partition's goroutine

	mu     sync.Mutex
	wanted []*wantedDiff
}

// wantedDiff is a diff whose build has not started.
type wantedDiff struct {
	replog.Output                     // with the diff
	sessions      map[string][]string // by edge
	over          chan struct{}       // closed once it is sent
}

// want schedules a diff for a session.
func (p *partition) want(o *replog.Output) {
	d := &p.diffs
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range d.wanted {
		if w.Room == o.Room && w.Diff.Same(o.Diff) && // a build waits for its edge if that is slow
			(w.Edge == o.Edge || !p.config.Outbox.DiffsBehind(w.Edge)) {
			w.sessions[o.Edge] = append(w.sessions[o.Edge], o.To)
			return
		}
	}
	w := &wantedDiff{Output: *o, sessions: map[string][]string{o.Edge: {o.To}}, over: make(chan struct{})}
	d.wanted = append(d.wanted, w)
	d.over = append(slices.DeleteFunc(d.over, isOver), w.over)
	d.building.Add(1)
	p.tasks.Go(func() {
		defer d.building.Done()
		defer close(w.over)
		for !p.build(w) {
		}
	})
}

func isOver(build <-chan struct{}) bool {
	select {
	case <-build:
		return true
	default:
		return false
	}
}

// build builds and sends a diff as soon as there is space for it. It reports false if other diffs
// took the space first.
func (p *partition) build(w *wantedDiff) bool {
	p.config.Outbox.AwaitDiffs(p.ctx, w.Edge)
	claim := p.config.Budget.Claim(budget.Sending).For(w.Room)
	defer claim.Free() // by then the sockets have accounted for the frame
	if !claim.Grow(p.ctx.Done(), w.Diff.Size()) {
		return true
	}
	select {
	case p.all.builders <- struct{}{}:
	case <-p.ctx.Done():
		return true
	}
	if p.config.Outbox.DiffsBehind(w.Edge) {
		<-p.all.builders
		return p.ctx.Err() != nil
	}
	d := &p.diffs
	d.mu.Lock()
	d.wanted = slices.DeleteFunc(d.wanted, func(x *wantedDiff) bool { return x == w })
	d.mu.Unlock()
	frame := w.Diff.Frame()
	<-p.all.builders
	if !p.life.Lease.Wait(p.ctx) {
		return true
	}
	var text []byte
	if !frame.IsZero() {
		text = frame.Text()
	}
	for edge, sessions := range w.sessions {
		if edge == p.life.ID {
			p.config.Edge.Receive(delivery.DiffBundle(p.number, p.epoch, w.Room, sessions, frame))
		} else {
			p.config.Outbox.PutDiff(edge, p, w.Room, sessions, text)
		}
	}
	return true
}
