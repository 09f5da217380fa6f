package owner

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/flow"
)

// reporter notifies the application of events in a partition's rooms, through callbacks and webhooks:
// in order, off the partition's goroutine, and unless the previous owner already did.
type reporter struct {
	*tenure
	delivered   replog.ID // the previous owner has reported everything up to here
	callbacks   driver.Callbacks
	calling     atomic.Bool          // a goroutine is about to run callbacks
	hooks       *hooks               // nil: there are no webhooks
	requestedAt map[string]time.Time // when each room was last asked for a change notice
}

func newReporter(t *tenure, delivered replog.ID) *reporter {
	return &reporter{tenure: t, delivered: delivered, hooks: newHooks(t), requestedAt: map[string]time.Time{}}
}

// onEvent returns the replica's OnEvent, or nil if the application wants no events.
func (r *reporter) onEvent() func(replog.ID, replog.RoomEvent) {
	if c := r.config; c.OnSessionJoined == nil && c.OnSessionRemoved == nil && c.OnDocumentPatch == nil && c.Webhooks == nil {
		return nil
	}
	return r.report
}

func (r *reporter) report(id replog.ID, h replog.RoomEvent) {
	c := r.config
	if !id.After(r.delivered) {
		return
	}
	switch {
	case h.Noticed != nil:
		r.hooks.buffer(h.Noticed)
	case h.Joined != nil && c.OnSessionJoined != nil:
		r.later(func() { c.OnSessionJoined(*h.Joined) })
	case h.Removed != nil && c.OnSessionRemoved != nil:
		r.later(func() { c.OnSessionRemoved(*h.Removed) })
	case h.Changed != nil && c.OnDocumentPatch != nil:
		r.later(func() { c.OnDocumentPatch(*h.Changed) })
	}
}

// violations counts the violations that the previous owner has not counted. Any goroutine may call it.
func (r *reporter) violations(id replog.ID, room, author string, found []rules.Violation) {
	if id.After(r.delivered) {
		driver.NoteViolations(r.config.Rules, r.env.Journal, room, author, found)
	}
}

// stale counts a stale edit, unless the previous owner has. Any goroutine may call it.
func (r *reporter) stale(id replog.ID) {
	if id.After(r.delivered) {
		r.config.Counts.StaleEdits.Add(1)
	}
}

// requestNotices asks rooms with unreported document changes to emit a notice, at most once per
// NoticeInterval.
func (r *reporter) requestNotices(rooms map[string]*replog.RoomReplica) {
	if r.hooks == nil {
		return
	}
	maps.DeleteFunc(r.requestedAt, func(name string, _ time.Time) bool { return rooms[name] == nil })
	for name, x := range rooms {
		if x.State.Unreported() && time.Since(r.requestedAt[name]) >= r.config.NoticeInterval {
			r.requestedAt[name] = time.Now()
			ask := request.Request{Kind: request.AskNotice}
			r.config.Edge.Send(r.number, replog.Item{Kind: replog.ItemRequest, Room: name, Text: ask.Encode()})
		}
	}
}

// later runs call off the partition's goroutine, after the calls already queued.
func (r *reporter) later(call func()) {
	r.callbacks.Add(call)
	wasCalling := r.calling.Swap(true)
	if !wasCalling {
		r.tasks.Go(func() {
			r.calling.Store(false) // calls added from now on may need another goroutine
			r.callbacks.Run(r.env.Log)
		})
	}
}

// flush waits until the callbacks for all applied entries have run, and their webhooks are in Redis.
// Any goroutine may call it.
func (r *reporter) flush(ctx context.Context) error {
	if r.onEvent() == nil {
		return nil
	}
	done := make(chan struct{})
	r.later(func() { close(done) })
	if !flow.Until(ctx, done) {
		return ctx.Err()
	}
	if !r.hooks.flush(ctx) {
		return errors.New("webhooks are not queued yet")
	}
	return nil
}
