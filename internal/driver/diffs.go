package driver

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
)

// Diffs builds large diffs without blocking their rooms, as memory and the CPU allow. All who want
// the same diff before it is finished share one frame. W identifies a recipient. Set the exported
// fields first; it is then safe for concurrent use.
type Diffs[W comparable] struct {
	Budget *budget.Budget
	CPU    *flow.CPU
	// Go runs a build in a goroutine that the driver awaits.
	Go func(func())
	// Send delivers a frame, which is zero if the diff is empty. It is called with no lock held. The
	// frame counts against the budget until Send returns.
	Send func(room string, to []W, f wire.Frame)
	// Deflates, if set, reports whether a recipient takes a deflated frame, which never has all its text in memory.
	Deflates func(W) bool
	// Link, if set, delays the diffs of recipients that cannot take more yet.
	Link Link[W]

	mu      sync.Mutex
	pending []*pendingDiff[W]
}

// Link is the connection to the recipients of diffs.
type Link[W any] interface {
	// Behind reports whether a diff for w has to wait, and Await waits until it need not.
	Behind(w W) bool
	Await(ctx context.Context, w W)
	// Together reports whether a and b are always behind at the same time.
	Together(a, b W) bool
}

// RequestTimeLimit is how long the API waits for a room's answer. A room's owner abandons a search after this time, in
// case the node that asked has died or is too old to withdraw its request.
const RequestTimeLimit = 30 * time.Second

type pendingDiff[W comparable] struct {
	room     string
	diff     *output.Diff
	deflated bool
	first    W
	waiters  map[W]bool // guarded by Diffs.mu
	cancel   context.CancelFunc

	narrowed *output.Diff // diff after its search; owned by the build
}

// Want schedules a diff for a recipient, in place of any that it is waiting for in that room. If that
// starts a build, Want returns a channel that is closed once the diff is sent or abandoned. It is
// abandoned when ctx ends or no one waits for it any more, and a search also after [RequestTimeLimit].
func (d *Diffs[W]) Want(ctx context.Context, room string, diff *output.Diff, who W) (over <-chan struct{}) {
	d.Cancel(room, who)
	deflated := d.Deflates != nil && d.Deflates(who)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.pending {
		if p.room == room && p.deflated == deflated && p.diff.Same(diff) && (d.Link == nil || d.Link.Together(p.first, who) || !d.Link.Behind(p.first)) {
			p.waiters[who] = true
			return nil
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	p := &pendingDiff[W]{room: room, diff: diff, deflated: deflated, first: who, waiters: map[W]bool{who: true}, cancel: cancel}
	done := make(chan struct{})
	d.pending = append(d.pending, p)
	d.Go(func() {
		defer close(done)
		defer cancel()
		if output.IsSearch(diff) {
			limit := time.AfterFunc(RequestTimeLimit, func() { d.Cancel(room, who) })
			defer limit.Stop()
		}
		for !d.build(ctx, p) && ctx.Err() == nil {
		}
	})
	return done
}

// Cancel stops a recipient from waiting.
func (d *Diffs[W]) Cancel(room string, who W) {
	d.prune(func(p *pendingDiff[W]) {
		if p.room == room {
			delete(p.waiters, who)
		}
	})
}

// CancelFunc stops all recipients from waiting for which gone returns true.
func (d *Diffs[W]) CancelFunc(gone func(room string, who W) bool) {
	d.prune(func(p *pendingDiff[W]) {
		maps.DeleteFunc(p.waiters, func(who W, _ bool) bool { return gone(p.room, who) })
	})
}

// Len returns the number of diffs that are being waited for.
func (d *Diffs[W]) Len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.pending)
}

// prune lets remove take waiters off each pending diff, and abandons the diffs left with none.
func (d *Diffs[W]) prune(remove func(*pendingDiff[W])) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending = slices.DeleteFunc(d.pending, func(p *pendingDiff[W]) bool {
		if remove(p); len(p.waiters) > 0 {
			return false
		}
		p.cancel()
		return true
	})
}

// build builds and sends a diff. It reports false if ctx ends, or if other diffs fill the link first.
func (d *Diffs[W]) build(ctx context.Context, p *pendingDiff[W]) (built bool) {
	if d.Link != nil {
		d.Link.Await(ctx, p.first)
	}
	size := 0
	var err error
	measure := func() {
		if p.narrowed == nil {
			p.narrowed, err = output.Narrow(ctx, p.diff)
		}
		if err == nil {
			size = p.narrowed.Size()
		}
	}
	if !compute(ctx, d.CPU, flow.Work(p.room, p.diff.Bound()), measure) || err != nil {
		return false
	}
	grant, err := d.Budget.Acquire(ctx, budget.Ask{For: budget.Sending, Bytes: size, Key: p.room, Awaited: d.Link != nil}) // in a cluster, a large message may wait for it
	if err != nil {
		return false
	}
	defer grant.Release()
	var f wire.Frame
	compute(ctx, d.CPU, flow.Work(p.room, size), func() {
		if built = d.Link == nil || !d.Link.Behind(p.first); built {
			f = output.FrameOf(p.narrowed, p.deflated)
		}
	})
	if !built {
		return false
	}
	d.mu.Lock()
	d.pending = slices.DeleteFunc(d.pending, func(x *pendingDiff[W]) bool { return x == p })
	d.mu.Unlock()
	d.Send(p.room, slices.Collect(maps.Keys(p.waiters)), f)
	return true
}

// compute runs work as a job of the CPU. It returns false if ctx ends first.
func compute(ctx context.Context, cpu *flow.CPU, job flow.Job, work func()) bool {
	if cpu.Acquire(ctx, job) != nil {
		return false
	}
	defer cpu.Release(job)
	work()
	return true
}
