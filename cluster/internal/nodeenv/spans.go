package nodeenv

import (
	"cmp"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// An edit's spans are individual samples of what the metrics aggregate. Each comes from the node
// that measures it.

// Record records one span of an edit. began and ended are durations before now.
func (l *Env) Record(name trace.Name, o *replog.Output, began, ended time.Duration) {
	if l.Spans == nil || !o.Edit {
		return
	}
	now := time.Now()
	l.Spans.Record(trace.Span{
		Trace: o.Trace(), Name: name, Began: now.Add(-began), Ended: now.Add(-min(began, ended)), Room: o.Room, Session: cmp.Or(o.To, o.Except),
	})
}

// RecordAck records an edit that this node read and has now acknowledged.
func (l *Env) RecordAck(ack *replog.Output, took time.Duration) {
	if l.Spans != nil {
		l.Record(trace.Edit, ack, took, 0)
		l.Record(trace.Append, ack, took, l.Lease.Age(ack.ID))
	}
}

// RecordApplied records an edit that this node has just applied as the owner, given its output.
func (l *Env) RecordApplied(o *replog.Output) {
	if l.Spans != nil && wire.IsAck(o.Frame) { // each edit has one ack
		l.Record(trace.Apply, o, l.Lease.Age(o.ID), 0)
	}
}

// Observe reports a duration to o, unless o is nil.
func Observe(o room.Observer, d time.Duration) {
	if o != nil {
		o.Observe(d.Seconds())
	}
}
