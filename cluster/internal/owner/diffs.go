package owner

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

// wantedDiffs holds a partition's pending large diffs, which are built off its goroutine. Sessions
// that request the same diff before its build starts share it.
type wantedDiffs struct {
	*tenure
	replica  *replog.Replica
	builders chan struct{}
	over     []<-chan struct{} // diffs that may not be sent yet; owned by the partition's goroutine
	// turns limits the diffs that are being sized or wait for a builder, so that only a few are
	// ahead of another partition's.
	turns chan struct{}

	mu     sync.Mutex
	wanted []*wantedDiff
}

// wantedDiff is a diff whose build has not started.
type wantedDiff struct {
	replog.Output // with the diff
	waiters       map[waiter]bool
	cancel        context.CancelFunc // abandons the build
	over          chan struct{}      // closed once it is sent or abandoned
}

// waiter is the recipient of a diff: see [replog.DiffFor] and [replog.DocumentFor].
type waiter struct{ edge, to string }

// want schedules a diff for a session, in place of a pending one of the same kind. The edge has
// no use for the earlier one: either it closes the session for asking twice, or the earlier request
// is a replay that the previous owner has answered.
func (d *wantedDiffs) want(o *replog.Output) {
	if d.hasLeft(o.Room, o.To) {
		return
	}
	who := waiter{o.Edge, o.To}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pruneLocked(func(w *wantedDiff) {
		if w.Room == o.Room {
			delete(w.waiters, who)
		}
	})
	for _, w := range d.wanted {
		if w.Room == o.Room && w.Diff.Same(o.Diff) && // a build waits for its edge if that is slow
			(w.Edge == o.Edge || !d.config.Diffs.DiffsBehind(w.Edge)) {
			w.waiters[who] = true
			return
		}
	}
	ctx, cancel := context.WithCancel(d.ctx)
	w := &wantedDiff{Output: *o, waiters: map[waiter]bool{who: true}, cancel: cancel, over: make(chan struct{})}
	d.wanted = append(d.wanted, w)
	d.over = append(slices.DeleteFunc(d.over, isOver), w.over)
	d.tasks.Go(func() {
		defer close(w.over)
		defer cancel()
		for !d.build(ctx, w) {
		}
	})
}

// dropAbandoned drops the pending diffs whose sessions have all left.
func (d *wantedDiffs) dropAbandoned() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pruneLocked(func(w *wantedDiff) {
		maps.DeleteFunc(w.waiters, func(who waiter, _ bool) bool { return d.hasLeft(w.Room, who.to) })
	})
}

// hasLeft reports whether a diff's recipient is a session that is known to have left. That cannot
// be known while the room is being worked on.
func (d *wantedDiffs) hasLeft(room, to string) bool {
	r := d.replica.Rooms[room]
	session, _ := replog.SessionOf(to)
	return r != nil && r.EdgeOf[session] == "" && replog.AskOf(to) == 0
}

// pruneLocked lets remove take waiters off each pending diff, and drops the diffs left with none.
func (d *wantedDiffs) pruneLocked(remove func(*wantedDiff)) {
	d.wanted = slices.DeleteFunc(d.wanted, func(w *wantedDiff) bool {
		if remove(w); len(w.waiters) > 0 {
			return false
		}
		w.cancel()
		return true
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
func (d *wantedDiffs) build(ctx context.Context, w *wantedDiff) bool {
	d.config.Diffs.AwaitDiffs(ctx, w.Edge)
	claim := d.config.Budget.Claim(budget.Sending).For(w.Room)
	defer claim.Free() // by then the sockets have accounted for the frame
	if ctx.Err() != nil || !enter(ctx, d.turns) {
		return true
	}
	size := w.Diff.Size()
	<-d.turns
	if !claim.Grow(ctx.Done(), size) || !enter(ctx, d.turns) {
		return true
	}
	entered := enter(ctx, d.builders)
	<-d.turns
	if !entered {
		return true
	}
	if d.config.Diffs.DiffsBehind(w.Edge) {
		<-d.builders
		return ctx.Err() != nil
	}
	d.mu.Lock()
	d.wanted = slices.DeleteFunc(d.wanted, func(x *wantedDiff) bool { return x == w })
	d.mu.Unlock()
	if ctx.Err() != nil { // dropped just as its turn came
		<-d.builders
		return true
	}
	frame := w.Diff.Frame()
	<-d.builders
	if !d.env.Lease.Wait(d.ctx) {
		return true
	}
	var text []byte
	if !frame.IsZero() {
		text = frame.Text()
	}
	byEdge := map[string][]string{}
	for who := range w.waiters {
		byEdge[who.edge] = append(byEdge[who.edge], who.to)
	}
	for edge, sessions := range byEdge {
		if edge == d.env.ID {
			d.config.Edge.Receive(delivery.DiffBundle(d.number, d.epoch, w.Room, sessions, frame))
		} else {
			d.config.Diffs.PutDiff(edge, d.tenure, w.Room, sessions, text)
		}
	}
	return true
}
