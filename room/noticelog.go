package room

import (
	"errors"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// NoticeLog stores the notices of a [Manager]'s rooms and outlives the process. A notice is
// appended before any client sees its event. Document changes are the exception: they are reported
// at intervals and can be recovered from the saved document.
//
// Its methods are called with a room locked, so they must not block on anything slower than file
// I/O. They return no errors; the log itself must retry and report failures.
type NoticeLog interface {
	// Begin is called when a room is loaded. It returns the last mark appended for the room and the
	// sessions that joined but did not leave, unless the room has been forgotten since.
	Begin(room string) (NoticeMark, []SessionInfo)
	// Append stores a room's notices and the mark that follows them.
	Append(room string, after NoticeMark, notices []Notice)
	// Forget is called when a room is unloaded, after its last notice.
	Forget(room string)
	// Left lists the rooms that had not been forgotten when the previous process ended.
	Left() []string
}

// markStore is a [NoticeLog] that can store a mark without a notice.
type markStore interface {
	KeepMark(room string, mark NoticeMark)
}

// storeAuthorsLocked stores who made the unreported changes that are about to be saved, so that the next
// process can name them after a crash. The caller holds r.mu.
func (r *Room) storeAuthorsLocked() {
	if log, ok := r.config.Notices.(markStore); ok && r.state.Unreported() {
		log.KeepMark(r.id, r.state.Noticed())
	}
}

// restore builds the state of a loaded room. Sessions that were open when the previous process
// ended are reported as having left.
func (c *Config) restore(id string, s *Snapshot, replayed []Change) *engine.State {
	if c.Notices == nil {
		return engine.NewState(s, c.Limits)
	}
	mark, sessions := c.Notices.Begin(id)
	var open []engine.SessionState
	for _, x := range sessions {
		open = append(open, engine.SessionState{ID: x.ID, Client: x.Client, Grant: Grant{Permission: x.Permission, Metadata: x.Metadata}})
	}
	state := engine.RestoreState(s, open, c.Limits)
	engine.Attribute(&mark, replayed)
	state.Notify(mark)
	now := meta.Clock(time.Now())
	for _, x := range sessions {
		c.notice(id, state, engine.Event{Kind: engine.Leave, Session: x.ID, Cause: engine.CauseNodeDied, Now: now})
	}
	c.notice(id, state, engine.Event{Kind: engine.Asked, Request: &request.Request{Kind: request.AskNotice}, Now: now})
	return state
}

// notice applies an event, discards its effects and stores its notices.
func (c *Config) notice(id string, s *engine.State, e engine.Event) {
	s.Apply(e)
	if n := s.Notices(); len(n) > 0 {
		c.Notices.Append(id, s.Noticed(), n)
	}
}

// resumeNotices produces the outstanding notices after a crash, even for rooms that no client reconnects to.
func (m *Manager) resumeNotices() {
	for _, id := range m.config.Notices.Left() {
		_, err := m.Room(m.ctx, id)
		for retry := saveBackoff; errors.Is(err, ErrNoMemory) && retry.Wait(m.serving); {
			_, err = m.Room(m.ctx, id)
		}
		if m.ctx.Err() != nil || err == ErrClosed { //nolint:errorlint // it is not wrapped
			return
		}
	}
}

// notifyChangesLocked reports document changes, either now or once the notice interval has passed. The
// caller holds r.mu.
func (r *Room) notifyChangesLocked() {
	if r.noticeTimer != nil || !r.state.Unreported() {
		return
	}
	if wait := time.Until(r.notifiedAt.Add(r.config.NoticeInterval)); wait > 0 && !r.closed {
		r.noticeTimer = r.manager.after(wait, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.noticeTimer = nil; !r.closed {
				r.notifyChangesLocked()
			}
		})
		return
	}
	r.notifiedAt = time.Now()
	_, _ = r.tryApply(&engine.Event{Kind: engine.Asked, Request: &request.Request{Kind: request.AskNotice}, Now: meta.Clock(r.notifiedAt)}) // cannot fail
}

// flushChangesLocked reports pending changes immediately because the room is closing.
func (r *Room) flushChangesLocked() {
	r.manager.stop(r.noticeTimer)
	r.noticeTimer, r.notifiedAt = nil, time.Time{}
	r.notifyChangesLocked()
}

// releaseResourcesLocked releases the budget and notice state of a closing room that has been saved.
func (r *Room) releaseResourcesLocked() {
	r.weight.Set(r.config.env.Memory, driver.Footprint{})
	if r.config.Notices != nil {
		r.config.Notices.Forget(r.id)
	}
}
