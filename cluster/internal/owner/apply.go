package owner

import (
	"time"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// load brings the rooms up to date with the log.
func (p *partition) load() error {
	if p.unknown != nil {
		p.stop("the start position of its log", p.unknown)
		return nil
	}
	if !p.caughtUp {
		err := partitionSource{p}.retry("cannot determine what the previous owner sent", p.config.Inbox.CaughtUp)
		if err != nil {
			return err
		}
		p.caughtUp = true
	}
	return p.replay()
}

// replay applies the log up to its current end.
func (p *partition) replay() error {
	began := time.Now()
	after, count := p.replica.Position, 0
	var allowed redisx.Allowance
	for more := true; more && !p.stopped; {
		var entries []logEntry
		var err error
		if entries, more, err = (partitionSource{p}).read(&allowed, after, "+"); err != nil {
			return err
		}
		if len(entries) > 0 {
			after = entries[len(entries)-1].ID
			count += len(entries)
			p.config.Outbox.AwaitSpace(p.ctx) // a replay may resend a lot at once
			p.process(entries)
		}
	}
	p.config.Counts.Replayed.Add(int64(count))
	p.config.Counts.ReplayTime.Add(int64(time.Since(began)))
	return p.ctx.Err()
}

// process applies entries and sends their outputs to the edges.
func (p *partition) process(entries []logEntry) {
	t := p.newFanout()
	left := false // a session may have left
	p.callbacks.Wait(p.ctx.Done())
	for n := range entries {
		for p.replica.Waiting > maxWaiting && p.ctx.Err() == nil {
			t.emit()
			p.arriveNext(p.ctx)
		}
		if p.stopped {
			break
		}
		e := &entries[n]
		b, err := e.Batch()
		if err != nil {
			t.emit()
			p.stop("entry "+e.ID.String()+" of its log", err)
			break
		}
		if !e.Follows(p.log.last) {
			t.emit()
			p.restore()
		}
		if e.Lossy {
			t.emit()
			p.unchecked = e.ID
			p.check()
		}
		p.log.last = e.ID.String()
		p.used.Store(true)
		now := time.Now()
		p.log.until = now
		if len(p.log.entries) == 0 {
			p.log.since = now
		}
		large := 0
		for k := range b.Items {
			large += b.Items[k].Length
		}
		version := int(e.Data[0])
		p.log.entries = append(p.log.entries, entrySize{e.ID, len(e.Data), large, version})
		if int32(version) > p.latest.Load() {
			p.latest.Store(int32(version))
		}
		if _, known := p.replica.Edges[b.Edge]; !known {
			p.env.Lease.Others.Watch(b.Edge) // expelDeadEdges renews the watch
		}
		p.noteLarge(e.ID, &b)
		awaited := p.replica.Await(&b)
		outputs, verdict := p.apply(e, &b)
		p.chain.Read(p.log.last)
		for k := range b.Items {
			kind := b.Items[k].Kind
			left = left || kind == replog.ItemLeave || kind == replog.ItemDisconnect || kind == replog.ItemEdgeGone
			if name := b.Items[k].Room; name != "" && kind != replog.ItemLook { // refused joins must not delay eviction
				p.lastUse[name] = now
				p.noteChange(name)
			}
		}
		p.config.Counts.Applied.Add(1)
		if verdict == replog.Duplicate {
			p.config.Counts.Duplicates.Add(1)
		}
		t.AddEntry(p.replica, e.ID, b.Edge, outputs, verdict)
		p.bring(&t, awaited)
		p.loadAdmitted()
	}
	t.emit()
	if left {
		p.dropAbandonedDiffs()
	}
	p.noteLag(entries)
}

// apply applies one entry. A replay takes no turns, since all of the partition's rooms wait for it.
func (p *partition) apply(e *logEntry, b *replog.Batch) ([]replog.Output, replog.Verdict) {
	if len(e.Data) > heavyEntry && p.loaded {
		defer p.all.heavy.take(p.ctx)()
	}
	return p.replica.Apply(e.ID, b)
}
