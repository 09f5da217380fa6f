package owner

import (
	"context"
	"slices"

	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire"
)

// pendingDiffs builds a partition's large diffs on other goroutines, and sends them to their edges.
type pendingDiffs struct {
	*tenure
	replica *replog.Replica
	builder driver.Diffs[waiter]
	builds  []<-chan struct{} // diffs that may not be sent yet; owned by the partition's goroutine
}

func newPendingDiffs(t *tenure, rep *replog.Replica) *pendingDiffs {
	d := &pendingDiffs{tenure: t, replica: rep}
	d.builder = driver.Diffs[waiter]{Budget: t.env.Memory, CPU: t.env.CPU, Go: t.tasks.Go, Send: d.send, Link: edgeLink{t.config.Diffs}}
	d.builder.Deflates = func(who waiter) bool { return driver.Deflates(who.to) }
	return d
}

// waiter is the recipient of a diff.
type waiter struct {
	edge string
	to   string // a session or a query; see [replog.DiffFor] and [replog.DocumentFor]
}

// schedule schedules a diff for a session, in place of a pending one of the same kind. The edge has
// no use for the earlier one: either it closes the session for asking twice, or the earlier request
// is a replay that the previous owner has answered.
func (d *pendingDiffs) schedule(o *replog.Output) {
	who := waiter{o.Edge, o.To}
	if d.hasLeft(o.Room, who) {
		return
	}
	if over := d.builder.Want(d.ctx, o.Room, o.Diff, who); over != nil {
		d.builds = append(slices.DeleteFunc(d.builds, isDone), over)
	}
}

// withdraw drops the document of a query, given the reply to its [replog.Withdrawal].
func (d *pendingDiffs) withdraw(o *replog.Output) {
	d.builder.Cancel(o.Room, waiter{o.Edge, replog.DocumentFor(o.Reply.QueryID)})
}

// dropAbandoned drops the pending diffs whose sessions have all left.
func (d *pendingDiffs) dropAbandoned() { d.builder.CancelFunc(d.hasLeft) }

// hasLeft reports whether a diff's recipient is a session that is known to have left. That cannot
// be known while the room is being worked on.
func (d *pendingDiffs) hasLeft(room string, who waiter) bool {
	r := d.replica.Rooms[room]
	session, _ := replog.SessionOf(who.to)
	return r != nil && r.EdgeOf[session] == "" && replog.QueryIDOf(who.to) == 0
}

func isDone(build <-chan struct{}) bool {
	select {
	case <-build:
		return true
	default:
		return false
	}
}

// send passes a diff that has been built to the edges of its recipients.
func (d *pendingDiffs) send(room string, to []waiter, frame wire.Frame) {
	if !d.env.Lease.Wait(d.ctx) {
		return
	}
	byEdge := map[string][]string{}
	for _, who := range to {
		byEdge[who.edge] = append(byEdge[who.edge], who.to)
	}
	for edge, sessions := range byEdge {
		if edge == d.env.ID {
			d.config.Edge.Receive(delivery.DiffBundle(d.number, d.epoch, room, sessions, frame))
		} else {
			d.config.Diffs.PutDiff(edge, d.tenure, room, sessions, frame)
		}
	}
}

// edgeLink is the [driver.Link] to waiters, who are behind when their edge is.
type edgeLink struct{ diffs Diffs }

func (l edgeLink) Behind(w waiter) bool                { return l.diffs.DiffsBehind(w.edge) }
func (l edgeLink) Await(ctx context.Context, w waiter) { l.diffs.AwaitDiffs(ctx, w.edge) }
func (edgeLink) Together(a, b waiter) bool             { return a.edge == b.edge }
