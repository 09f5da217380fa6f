package engine

import (
	"cmp"

	"github.com/weftsync/weft/room/protocol"
)

// Notice is a room event of interest to a backend. A [State] produces notices once [State.Notify]
// has been called; see [State.Notices]. Like everything a room does, notices are deterministic:
// applying the same events to the same checkpoint gives the same notices with the same sequence
// numbers, which can be used to detect duplicates.
//
// Hidden sessions produce no notices; see [IsHidden].
type Notice struct {
	Kind NoticeKind `json:"kind"`
	// Sequence increases with each of a room's notices, with gaps. It is not reset when the room is
	// reloaded, or deleted and recreated.
	Sequence int64 `json:"sequence"`
	At       int64 `json:"at"` // [Clock] time of the event; 0 if unknown
	// Session is the session that joined or left.
	Session *SessionInfo `json:"session,omitempty"`
	Cause   Cause        `json:"cause,omitempty"` // for SessionLeft
	// From and To are the document's timestamps before and after the changes.
	From int64 `json:"from,omitempty"`
	To   int64 `json:"to,omitempty"`
	// Authors made those changes. It is nil in a notice that an earlier release has queued.
	Authors *Authors `json:"authors,omitempty"`
	// Sessions is the number of sessions in the room after the event.
	Sessions int `json:"sessions"`
	// Unreported counts the joins since the previous notice whose notices were suppressed; see
	// [NoticeMark].
	Unreported int `json:"untold,omitempty"`
}

// NoticeKind is the type of a notice.
type NoticeKind string

// The kinds of notice. Joining an empty room produces RoomCreated (if the room is new),
// RoomOccupied and SessionJoined, in that order. The last session to leave produces SessionLeft,
// RoomVacated and, if the room was deleted, RoomDeleted.
const (
	RoomCreated     NoticeKind = "room.created"
	RoomOccupied    NoticeKind = "room.occupied"
	RoomVacated     NoticeKind = "room.vacated"
	RoomDeleted     NoticeKind = "room.deleted"
	SessionJoined   NoticeKind = "session.joined"
	SessionLeft     NoticeKind = "session.left"
	DocumentChanged NoticeKind = "document.changed" // produced only on request; see [AskNotice]
)

// Cause is why a session has left.
type Cause string

// The causes. The [Event] that removes a session carries the cause, unless the room itself closed
// the session.
const (
	CauseClosed   Cause = "closed"    // by the client, or unknown
	CauseKicked   Cause = "kicked"    // by the application: disconnected, banned, or the room was deleted
	CauseRefused  Cause = "refused"   // malformed message, or a token that is no longer valid
	CauseTimeout  Cause = "timeout"   // the client did not answer
	CauseLimit    Cause = "limit"     // it exceeded a limit or was too slow
	CauseDrained  Cause = "drained"   // its node left gracefully
	CauseNodeDied Cause = "node_died" // its node died
)

// CauseOf returns the cause for a session whose socket the server closes with c.
func CauseOf(c protocol.Close) Cause {
	switch c.Code {
	case protocol.CodeRestart:
		return CauseDrained
	case protocol.CodeGoingAway:
		return CauseTimeout
	case protocol.CodeTryLater, protocol.CodeTooBig:
		return CauseLimit
	case protocol.CodePolicy, protocol.CodeProtocolError, protocol.CodeUnsupportedData, protocol.CodeInvalidText:
		return CauseRefused
	}
	return CauseClosed
}

// NoticeMark records a room's progress in producing notices. The zero value means it has produced
// none.
type NoticeMark struct {
	Last    int64 `json:"last"`              // sequence of the last notice, or the base for the first
	Changed int64 `json:"changed"`           // document changes are reported up to this timestamp
	Created bool  `json:"created,omitempty"` // RoomCreated was reported, with no RoomDeleted since

	// Authors made the changes after Changed, up to the timestamp Credited. It is nil if none is known.
	Authors  *Authors `json:"authors,omitempty"`
	Credited int64    `json:"credited,omitempty"`

	// Visits is a [Clock] value that recent joins push into the future; see [NoticeMark.mayNotify].
	Visits int64 `json:"visits,omitempty"`
	// Unreported counts the joins suppressed since the last notice. Suppressed room creations and
	// deletions count too.
	Unreported int `json:"untold,omitempty"`
	// Unannounced means that the room has sessions, but RoomOccupied was suppressed.
	Unannounced bool `json:"unannounced,omitempty"`
}

// reported notes that no notice is owed for the changes up to a timestamp.
func (m *NoticeMark) reported(timestamp int64) { m.Changed, m.Authors, m.Credited = timestamp, nil, 0 }

// authorsUpto returns the authors of the unreported changes that led to a timestamp. Some are not known
// if the mark is older than the document, as after a crash, or comes from a node of an earlier release.
func (m *NoticeMark) authorsUpto(timestamp int64) *Authors {
	if cmp.Or(m.Credited, m.Changed) != timestamp {
		return m.Authors.andMore()
	}
	return m.Authors
}

// credit notes who has taken the document from one timestamp to another. x is the event's session.
func (m *NoticeMark) credit(e *Event, x *session, before, after int64) {
	if e.Kind == Asked && e.Request.Kind == AskRecover { // the archive does not say whose changes these were
		m.Authors = m.Authors.andMore()
	} else {
		m.Authors = m.authorsUpto(before).with(e.author(x))
	}
	m.Credited = after
}

// A client that keeps joining and leaving, or creating and deleting a room, must not crowd out
// notices from other rooms. Join notices are therefore limited to a burst of 1000 plus two per
// current session, and then to two a second. Sessions over the limit produce neither a join nor a
// leave notice.
const (
	visitTakes = clockSecond / 2
	visitsEver = 1000
)

// mayNotify reports whether the rate limit allows a notice for a join at time now, given the number
// of sessions.
func (m *NoticeMark) mayNotify(now int64, sessions int) bool {
	if now == 0 {
		return true
	}
	if m.Visits-now > 24*3600*clockSecond { // the clock went backwards
		m.Visits = now
	}
	if m.Visits-now >= int64(visitsEver+2*sessions)*visitTakes {
		m.Unreported++
		return false
	}
	m.Visits = max(m.Visits, now) + visitTakes
	return true
}

// Notify enables notices from the next event on, continuing from the given mark. Until it is
// called, the room produces no notices and pays nothing for them. [Snapshot.Noticed] returns a
// checkpoint's mark.
func (s *State) Notify(after NoticeMark) {
	if after.Last == 0 {
		after = NoticeMark{Last: 1, Changed: s.doc.timestamp}
	}
	if after.Changed >= s.doc.timestamp { // the document may have lost changes
		after.reported(s.doc.timestamp)
	}
	s.notifies, s.doc.noticed = true, after
}

// Notices returns the notices from the last Apply, in order. They are valid until the next Apply.
func (s *State) Notices() []Notice { return s.notices }

// Noticed returns the room's notice mark.
func (s *State) Noticed() NoticeMark { return s.doc.noticed }

// Noticed returns the room's notice mark as of the snapshot. The mark is included in
// [Snapshot.Record], for checkpoints paired with a notice log, but not in the snapshot's JSON.
func (s *Snapshot) Noticed() NoticeMark { return s.noticed }

// Unreported reports whether the document has changes that no notice covers yet. If so, the caller
// applies an [AskNotice] request as an event, no more often than it wants notices.
func (s *State) Unreported() bool { return s.notifies && s.doc.noticed.Changed != s.doc.timestamp }

// Unreported reports whether the document had changes that no notice covered.
func (s *Snapshot) Unreported() bool { return s.noticed.Last != 0 && s.noticed.Changed != s.timestamp }

// visible is the number of sessions that clients see.
func (s *State) visible() int { return len(s.sessions) - s.hidden }

// noticing applies an event and collects the resulting notices.
func (s *State) noticing(e *Event) []Effect {
	clear(s.notices)
	s.notices = s.notices[:0]
	existed, before, unannounced := s.exists(), s.visible(), s.doc.noticed.Unannounced
	x, known := s.sessions[e.Session] // the event may remove it
	timestamp := s.doc.timestamp
	effects := s.apply(e)
	if s.doc.timestamp != timestamp {
		s.doc.noticed.credit(e, x, timestamp, s.doc.timestamp)
	}
	after := s.visible()
	joined := e.Kind == Join && after > before
	announce := joined && s.doc.noticed.mayNotify(e.Now, after)
	if joined {
		s.sessions[e.Session].suppressed = !announce
	}

	if !existed && s.exists() && !s.doc.noticed.Created {
		s.doc.noticed.Created = true
		if e.Kind == Asked { // the initial document is not a change
			s.doc.noticed.reported(s.doc.timestamp)
		}
		if e.Kind != Asked || s.doc.noticed.mayNotify(e.Now, after) {
			s.notice(e, Notice{Kind: RoomCreated})
		}
	}
	if announce && (before == 0 || unannounced) {
		s.notice(e, Notice{Kind: RoomOccupied})
	}
	s.doc.noticed.Unannounced = after > 0 && !announce && (before == 0 || unannounced)
	if announce {
		s.notice(e, Notice{Kind: SessionJoined, Session: s.sessions[e.Session].info(e.Session)})
	}
	if e.Kind == Leave && known && !IsHidden(e.Session) && !x.suppressed {
		s.notice(e, Notice{Kind: SessionLeft, Session: x.info(e.Session), Cause: cmp.Or(e.Cause, x.cause, CauseClosed)})
	}
	if before > 0 && after == 0 && !unannounced {
		s.notice(e, Notice{Kind: RoomVacated})
	}
	if e.Kind == Asked && e.Request.Kind == AskNotice && s.Unreported() {
		s.notice(e, Notice{Kind: DocumentChanged, From: s.doc.noticed.Changed, To: s.doc.timestamp, Authors: s.doc.noticed.authorsUpto(s.doc.timestamp)})
		s.doc.noticed.reported(s.doc.timestamp)
	}
	if s.ending && after == 0 { // all sessions have now left
		s.ending = false
		s.doc.noticed.Created = false
		s.doc.noticed.reported(s.doc.timestamp)
		if s.doc.noticed.mayNotify(e.Now, 0) {
			s.notice(e, Notice{Kind: RoomDeleted})
		}
	}
	return effects
}

func (s *State) notice(e *Event, n Notice) {
	s.doc.noticed.Last = max(s.doc.noticed.Last+1, e.Now)
	n.Sequence, n.At, n.Sessions, n.Unreported = s.doc.noticed.Last, e.Now, s.visible(), s.doc.noticed.Unreported
	s.doc.noticed.Unreported = 0
	s.notices = append(s.notices, n)
}

func (x *session) info(id string) *SessionInfo {
	return &SessionInfo{ID: id, Client: x.client.id, Permission: x.grant.Permission, Metadata: x.grant.Metadata}
}
