package engine

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
)

// notifier produces the notices of an event by comparing the room before and after the event. Its lasting state is
// the document's [meta.NoticeMark].
type notifier struct {
	enabled bool
	notices []Notice // of the last event
	deleted bool     // the room was deleted, which is reported once all sessions have left
}

func (n *notifier) noteDeleted() { n.deleted = n.enabled }

// apply applies an event and collects the resulting notices.
func (n *notifier) apply(s *State, e *Event) []output.Effect {
	clear(n.notices)
	n.notices = n.notices[:0]
	existed, visible, timestamp := s.exists(), s.roster.visible(), s.doc.Timestamp()
	x := s.roster.sessions[e.Session] // the event may remove the session
	effects := s.apply(e)
	if s.doc.Timestamp() != timestamp {
		attribute(&s.doc.Noticed, e, x, timestamp, s.doc.Timestamp())
	}
	n.compare(s, e, x, existed, visible)
	return effects
}

// compare adds the notices for an event. x is the event's session, existed is whether the room existed, and before is
// its number of visible sessions, all as they were before the event.
func (n *notifier) compare(s *State, e *Event, x *session, existed bool, before int) {
	mark, after := &s.doc.Noticed, s.roster.visible()
	unannounced := mark.Unannounced
	joined := e.Kind == Join && after > before
	announce := joined && allowJoinNotice(mark, e.Now, after)
	if joined {
		s.roster.sessions[e.Session].suppressed = !announce
	}

	if !existed && s.exists() && !mark.Created {
		mark.Created = true
		if e.Kind == Asked { // the initial document is not a change
			markReported(mark, s.doc.Timestamp())
		}
		if e.Kind != Asked || allowJoinNotice(mark, e.Now, after) {
			n.add(s, Notice{Kind: RoomCreated})
		}
	}
	if announce && (before == 0 || unannounced) {
		n.add(s, Notice{Kind: RoomOccupied})
	}
	mark.Unannounced = after > 0 && !announce && (before == 0 || unannounced)
	if announce {
		n.add(s, Notice{Kind: SessionJoined, Session: s.roster.sessions[e.Session].info()})
	}
	if e.Kind == Leave && x != nil && !IsHidden(e.Session) && !x.suppressed {
		n.add(s, Notice{Kind: SessionLeft, Session: x.info(), Cause: cmp.Or(e.Cause, x.cause, CauseClosed)})
	}
	if before > 0 && after == 0 && !unannounced {
		n.add(s, Notice{Kind: RoomVacated})
	}
	if e.Kind == Asked && e.Request.Kind == request.AskNotice && s.Unreported() {
		n.add(s, Notice{Kind: DocumentChanged, From: mark.Changed, To: s.doc.Timestamp(), Authors: unreportedAuthors(mark, s.doc.Timestamp())})
		markReported(mark, s.doc.Timestamp())
	}
	if n.deleted && after == 0 { // all sessions have now left
		n.deleted = false
		mark.Created = false
		markReported(mark, s.doc.Timestamp())
		if allowJoinNotice(mark, e.Now, 0) {
			n.add(s, Notice{Kind: RoomDeleted})
		}
	}
}

func (n *notifier) add(s *State, notice Notice) {
	mark := &s.doc.Noticed
	mark.Last = max(mark.Last+1, s.now)
	notice.Sequence, notice.At, notice.Sessions, notice.Unreported = mark.Last, s.now, s.roster.visible(), mark.Unreported
	mark.Unreported, n.notices = 0, append(n.notices, notice)
}

// markReported notes that no notice is pending for the changes up to a timestamp.
func markReported(m *meta.NoticeMark, timestamp int64) {
	m.Changed, m.Authors, m.Credited = timestamp, nil, 0
}

// unreportedAuthors returns the authors of the unreported changes that led to a timestamp. Some are not known
// if the mark is older than the document, as after a crash, or comes from a node of an earlier release.
func unreportedAuthors(m *meta.NoticeMark, timestamp int64) *meta.Authors {
	if cmp.Or(m.Credited, m.Changed) != timestamp {
		return meta.WithUnknownAuthor(m.Authors)
	}
	return m.Authors
}

// attribute notes who has taken the document from one timestamp to another. x is the event's session.
func attribute(m *meta.NoticeMark, e *Event, x *session, before, after int64) {
	if e.Kind == Asked && e.Request.Kind == request.AskRecover { // the archive does not say whose changes these were
		m.Authors = meta.WithUnknownAuthor(m.Authors)
	} else {
		m.Authors = meta.WithAuthor(unreportedAuthors(m, before), e.author(x))
	}
	m.Credited = after
}

// Attribute adds the authors of replayed changes to a mark that is older than those changes.
func Attribute(m *meta.NoticeMark, changes []document.Change) {
	for _, c := range changes {
		if m.Last != 0 && c.Timestamp > max(m.Credited, m.Changed) {
			m.Authors = meta.WithAuthor(unreportedAuthors(m, c.Before), meta.Author{Subject: c.Subject, User: c.User, Client: c.Client})
			m.Credited = c.Timestamp
		}
	}
}

// A client that keeps joining and leaving, or creating and deleting a room, must not crowd out
// notices from other rooms. Join notices are therefore limited to a burst of 1000 plus two per
// current session, and then to two a second. Sessions over the limit produce neither a join nor a
// leave notice.
const (
	joinInterval = meta.Second / 2
	joinBurst    = 1000
)

// allowJoinNotice reports whether the rate limit allows a notice for a join at time now, given the number
// of sessions.
func allowJoinNotice(m *meta.NoticeMark, now int64, sessions int) bool {
	if now == 0 {
		return true
	}
	if m.Visits-now > 24*3600*meta.Second { // the clock went backwards
		m.Visits = now
	}
	if m.Visits-now >= int64(joinBurst+2*sessions)*joinInterval {
		m.Unreported++
		return false
	}
	m.Visits = max(m.Visits, now) + joinInterval
	return true
}
