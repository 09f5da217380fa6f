package engine

import (
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire"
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
	At       int64 `json:"at"` // [meta.Clock] time of the event; 0 if unknown
	// Session is the session that joined or left.
	Session *SessionInfo `json:"session,omitempty"`
	Cause   Cause        `json:"cause,omitempty"` // for SessionLeft
	// From and To are the document's timestamps before and after the changes.
	From int64 `json:"from,omitempty"`
	To   int64 `json:"to,omitempty"`
	// Authors made those changes. It is nil in a notice that an earlier release has queued.
	Authors *meta.Authors `json:"authors,omitempty"`
	// Sessions is the number of sessions in the room after the event.
	Sessions int `json:"sessions"`
	// Unreported counts the joins since the previous notice whose notices were suppressed; see
	// [meta.NoticeMark].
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
	DocumentChanged NoticeKind = "document.changed" // produced only on request; see [request.AskNotice]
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
func CauseOf(c wire.Close) Cause {
	switch c.Code {
	case wire.CodeRestart:
		return CauseDrained
	case wire.CodeGoingAway:
		return CauseTimeout
	case wire.CodeTryLater, wire.CodeTooBig:
		return CauseLimit
	case wire.CodePolicy, wire.CodeProtocolError, wire.CodeUnsupportedData, wire.CodeInvalidText:
		return CauseRefused
	}
	return CauseClosed
}

// Notify enables notices from the next event on, continuing from the given mark. Until it is
// called, the room produces no notices and pays nothing for them. [document.Snapshot.Noticed] returns a
// checkpoint's mark.
func (s *State) Notify(after meta.NoticeMark) {
	if after.Last == 0 {
		after = meta.NoticeMark{Last: 1, Changed: s.doc.Timestamp()}
	}
	if after.Changed >= s.doc.Timestamp() { // the document may have lost changes
		markReported(&after, s.doc.Timestamp())
	}
	s.notifier.enabled, s.doc.Noticed = true, after
}

// Notices returns the notices from the last Apply, in order. They are valid until the next Apply.
func (s *State) Notices() []Notice { return s.notifier.notices }

// Noticed returns the room's notice mark.
func (s *State) Noticed() meta.NoticeMark { return s.doc.Noticed }

// Unreported reports whether the document has changes that no notice covers yet. If so, the caller
// applies an [request.AskNotice] request as an event, no more often than it wants notices.
func (s *State) Unreported() bool {
	return s.notifier.enabled && s.doc.Noticed.Changed != s.doc.Timestamp()
}
