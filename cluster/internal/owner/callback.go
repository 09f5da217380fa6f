package owner

import (
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine"
)

// callBack reports a room event to the application, unless the previous owner already did.
func (p *partition) callBack(id replog.ID, h replog.Happened) {
	c := p.config
	if !id.After(p.log.deliveredUpto) {
		return
	}
	switch {
	case h.Noticed != nil:
		p.hooks.keep(h.Noticed)
	case h.Joined != nil && c.OnSessionJoined != nil:
		p.later(func() { c.OnSessionJoined(*h.Joined) })
	case h.Removed != nil && c.OnSessionRemoved != nil:
		p.later(func() { c.OnSessionRemoved(*h.Removed) })
	case h.Changed != nil && c.OnDocumentPatch != nil:
		p.later(func() { c.OnDocumentPatch(*h.Changed) })
	}
}

// requestNotices asks rooms with unreported document changes to emit a notice, at most once per
// NoticeInterval.
func (p *partition) requestNotices() {
	if !p.replica.Notify {
		return
	}
	for name, r := range p.replica.Rooms {
		if !r.State.Unreported() || time.Since(p.noticeRequestedAt[name]) < p.config.NoticeInterval {
			continue
		}
		p.noticeRequestedAt[name] = time.Now()
		request := engine.Request{Kind: engine.AskNotice}
		p.config.Edge.Send(p.number, replog.Item{Kind: replog.ItemRequest, Room: name, Text: request.Encode()})
	}
}

// fetchUnreported loads the rooms that may have unreported changes even though they are not in use.
func (p *partition) fetchUnreported() {
	if !p.replica.Notify || p.stopped {
		return
	}
	p.fetch(partitionSource{p}.Live())
}

// later runs call off the partition's goroutine, after the calls already queued.
func (p *partition) later(call func()) {
	p.callbacks.Add(call)
	if !p.calling.Swap(true) {
		p.tasks.Go(func() {
			p.calling.Store(false) // calls added from now on may need another goroutine
			p.callbacks.Run(p.env.Log)
		})
	}
}

// calledBack waits until the callbacks for all applied entries have run. It reports false if the
// context ends first.
func (p *partition) calledBack(ctx context.Context) bool {
	if p.replica.OnEvent == nil {
		return true
	}
	done := make(chan struct{})
	p.later(func() { close(done) })
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}
